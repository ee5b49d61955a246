package e2ee

import (
	"cmp"
	"iter"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client/internal/archive"
	"github.com/parleychat/parley/internal/mls"
	"github.com/parleychat/parley/wire"
)

const (
	answersMax  = 3                // to one device about one message
	answerEvery = 10 * time.Second // between two passes over one device's request
)

// request is the latest request of a device, and how it was answered.
type request struct {
	User      []byte
	Device    parley.DeviceID
	Want      spans  `json:",omitempty"`
	Recipient string `json:",omitempty"`

	Responses spans `json:",omitempty"` // the messages whose reactions and votes it has ever asked for
	Held      spans `json:",omitempty"` // the part of Want of which it asks only for those

	Due      bool              `json:",omitempty"` // it needs another pass
	PassAt   int64             `json:",omitempty"` // when the last pass began, by the device's clock
	Todo     spans             `json:",omitempty"` // the rest of the current pass
	Answered [answersMax]spans // once, twice and so on
	Asking   spans             `json:",omitempty"`
	Approved spans             `json:",omitempty"`
	Refused  spans             `json:",omitempty"` // declined or withheld under the pins of the time

	Direct []byte `json:",omitempty"` // if it came as a direct note, a digest that identifies that
}

// count records one more answer about some messages.
func (r *request) count(done spans) {
	for i := range r.Answered {
		first := done.without(r.Answered[i])
		r.Answered[i], done = r.Answered[i].with(first), done.without(first)
	}
}

// uncount forgets the answers about some messages.
func (r *request) uncount(seqs spans) {
	for i := range r.Answered {
		r.Answered[i] = r.Answered[i].without(seqs)
	}
}

// requests yields the requests by their device's signature key.
func (t *txn) requests() iter.Seq2[[]byte, *request] {
	return func(yield func([]byte, *request) bool) {
		for key, value := range t.scan(t.key(tableRequest)) {
			r := &request{}
			if t.decode(value, r); !yield(key[keyFields:], r) {
				return
			}
		}
	}
}

func (c *change) putRequest(key []byte, r *request) {
	c.put(c.key(tableRequest, key), r)
	if r.Due || len(r.Todo) > 0 {
		c.state.Answer, c.w.answerAt = true, time.Time{}
	}
}

// keepRequest replaces a device's request.
func (c *change) keepRequest(from *mls.Message, messages, responses spans, recipient string) {
	want := messages.with(responses)
	r := &request{User: from.User[:], Device: from.Device}
	if !c.get(c.key(tableRequest, from.Key), r) && len(want) == 0 {
		return
	}
	if from.User == c.w.s.hash && recipient != r.Recipient { // it has dropped any answers that came before it had the account key
		r.uncount(everything)
		r.PassAt = 0
	}
	if fresh := responses.without(r.Responses); len(fresh) > 0 {
		if len(r.Responses) == 0 {
			r.PassAt = 0
		}
		r.uncount(fresh)
		r.Responses, r.Due = r.Responses.with(fresh).limit(noteSpansMax), true
	}
	r.Held = responses.without(messages)
	dropped := everything.without(want)
	c.changed = c.changed || len(r.Asking) > 0
	r.Due = len(want) > 0 && (r.Due || len(r.Todo) == 0 || len(want.without(r.Want)) > 0 || recipient != r.Recipient)
	r.Want, r.Recipient, r.Todo, r.Asking = want, recipient, r.Todo.without(dropped), r.Asking.without(dropped)
	c.putRequest(from.Key, r)
}

// reopenRequests has the requests that f selects looked at again without delay.
func (c *change) reopenRequests(f func(*request) bool) {
	for key, r := range c.requests() {
		if len(r.Want) > 0 && f(r) {
			r.Due, r.PassAt = true, 0
			c.putRequest(key, r)
		}
	}
}

// reconsiderRequests has what was not resent decided again, because a pin has changed. A device that has
// stopped asking will ask again once it is signed, and must then find neither a limit nor a pause.
func (c *change) reconsiderRequests() {
	for key, r := range c.requests() {
		if len(r.Asking)+len(r.Refused) > 0 {
			r.uncount(r.Refused)
			r.Refused, r.Due, r.PassAt = nil, len(r.Want) > 0, 0
			c.putRequest(key, r)
		}
	}
}

// reviewRequests looks again at every request that waits for approval.
func (s *session) reviewRequests() {
	s.report("read resend requests", mls.DeviceScope, s.e.vault.view(mls.DeviceScope, func(t *txn) error {
		for id := range t.states() {
			t.id = id
			if t.any(t.key(tableRequest)) {
				s.worker(id).followTrust()
			}
		}
		return nil
	}))
}

// nextRequest returns the key of a request whose turn has come. Otherwise it sets answerAt.
func (c *change) nextRequest() []byte {
	now, wait := c.w.s.e.clock(), time.Duration(0)
	for key, r := range c.requests() {
		left := answerEvery - now.Sub(time.UnixMicro(r.PassAt))
		switch {
		case len(r.Todo) > 0:
			return key
		case !r.Due:
		case left > 0 && left <= answerEvery:
			wait = min(cmp.Or(wait, left), left)
		default:
			r.Todo, r.Due, r.PassAt = r.Want.without(r.Answered[answersMax-1]), false, now.UnixMicro()
			if c.putRequest(key, r); len(r.Todo) > 0 {
				return key
			}
		}
	}
	c.state.Answer, c.w.answerAt = wait > 0, time.Now().Add(wait)
	return nil
}

// answerRequests sends one answer, so that other tasks can run before the next.
func (w *worker) answerRequests() error {
	if !w.state.Answer || !w.s.notes.Load() || time.Now().Before(w.answerAt) {
		return nil
	}
	var key []byte
	var a answer
	err := w.update(func(c *change) (err error) {
		key = c.nextRequest()
		if key != nil {
			a, err = c.answerTo(key)
		}
		return err
	})
	if err != nil || key == nil {
		return err
	}
	switch { // most requests concern other authors, and cost nothing more
	case !a.empty():
		a, err = w.sendFreshAnswer(key, a)
	case len(a.asking)+len(a.withheld)+len(a.heldBack) > 0:
		err = w.refetchList(a.user) // if it has changed, followTrust comes next
	}
	if err != nil && !permanent(err) {
		return err
	}
	return w.update(func(c *change) error {
		c.settleAnswer(key, a)
		return nil
	})
}

// answerTo plans the reply to a stored request. It is empty if the device has left the group.
func (c *change) answerTo(key []byte) (answer, error) {
	r := &request{}
	if !c.get(c.key(tableRequest, key), r) {
		return answer{}, nil
	}
	return c.answer(key, r)
}

// sendFreshAnswer plans an answer again with all that the server has, and sends it.
func (w *worker) sendFreshAnswer(key []byte, a answer) (answer, error) {
	err := w.prepareAnswer()
	if err == nil {
		err = w.refetchList(a.user) // the device may have been signed or revoked since
	}
	if err == nil {
		err = w.update(func(c *change) (err error) {
			a, err = c.answerTo(key)
			return err
		})
	}
	if err == nil {
		err = w.sendAnswer(a)
	}
	return a, err
}

// prepareAnswer applies every edit, deletion and change of devices that the server has.
func (w *worker) prepareAnswer() error {
	if err := w.prepare(); err != nil {
		return err
	}
	st, err := w.fetchState()
	if err == nil {
		err = w.catchUp()
	}
	if err == nil && st.Amended > w.state.Amended {
		err = w.sweep(st.Amended)
	}
	return err
}

// resends encrypts the messages to the requesting device, because the group may have gained members.
func (a *answer) resends() ([]*wire.Resend, error) {
	if a.empty() {
		return nil, nil
	}
	resends := []*wire.Resend{{Recipient: a.recipient}}
	if len(a.records) > 0 {
		file, err := archive.Encrypt(a.recipient, a.records)
		if err != nil {
			return nil, err
		}
		chunks := slices.Collect(slices.Chunk(file, resendPartSize))
		resends = nil
		for i, data := range chunks {
			resends = append(resends, &wire.Resend{Recipient: a.recipient, Data: data, Part: uint32(i), Parts: uint32(len(chunks))})
		}
	}
	resends[0].Declined = a.declined.wire()
	return resends, nil
}

func (w *worker) sendAnswer(a answer) error {
	resends, err := a.resends()
	if err != nil {
		return err
	}
	for _, resend := range resends {
		if err := w.sendNote(func(*change) (*wire.Note, error) { return &wire.Note{Resend: resend}, nil }); err != nil {
			return err
		}
	}
	return nil
}

// settleAnswer counts an answer, unless the request was replaced meanwhile.
func (c *change) settleAnswer(key []byte, a answer) {
	r := &request{}
	if !c.get(c.key(tableRequest, key), r) || r.Recipient != a.recipient {
		return
	}
	asking := r.Asking.without(a.covered).with(a.asking)
	c.changed = c.changed || !slices.Equal(asking, r.Asking)
	r.Todo, r.Asking = r.Todo.without(a.covered), asking
	r.Refused = r.Refused.without(a.covered).with(a.declined).with(a.withheld).with(a.heldBack)
	r.count(a.covered.without(a.asking).without(a.withheld))
	c.putRequest(key, r)
}
