package e2ee

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"iter"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client/internal/archive"
	"github.com/parleychat/parley/internal/mls"
	"github.com/parleychat/parley/internal/mlswire"
	"github.com/parleychat/parley/wire"
)

const (
	answersMax  = 3                // to one device about one message
	answerEvery = 10 * time.Second // between two passes over one device's request
	answerScan  = 2000             // messages that one answer looks at

	ageOverhead = 1 << 10 // at most, for the size of a resend
)

// ResendRequest is a request for the user's own messages that waits for their approval. It comes from
// a device that its user's pinned account key has not signed, such as a new installation or a thief's.
type ResendRequest struct {
	User   string
	Device parley.DeviceID
	Seqs   []parley.Seq
}

// SetResendToUnverified makes this device resend without asking for approval. Anyone with a member's
// token can then read the messages that the member has not decrypted yet. The setting is not stored.
func (e *Encryption) SetResendToUnverified(on bool) {
	e.trusting.Store(on)
	if s := e.current(); on && s != nil {
		s.reviewRequests()
	}
}

// ResendRequests returns the requests that wait for ApproveResend. [client.EncryptionChanged] reports changes.
func (e *Encryption) ResendRequests(id parley.ConversationID) (all []ResendRequest, err error) {
	err = e.inGroup(id, func(t *txn) error {
		all = nil
		for key, r := range t.requests() {
			m, _ := t.member(r.User)
			next := ResendRequest{User: m.Name, Device: r.Device}
			for seq, p := range t.messages(r.Asking.without(r.Approved)) {
				decision, err := t.decide(seq, p, key, r.User)
				if err != nil {
					return err
				}
				if decision == mls.Ask && e.clock().Sub(time.UnixMicro(p.At)) <= resendAgeMax {
					next.Seqs = append(next.Seqs, parley.Seq(seq))
				}
			}
			if next.User != "" && len(next.Seqs) > 0 {
				all = append(all, next)
			}
		}
		return nil
	})
	slices.SortFunc(all, func(a, b ResendRequest) int { return cmp.Compare(a.User, b.User) })
	return all, err
}

// ApproveResend resends the messages that ResendRequests lists for a user. It returns once the
// approval is stored. It does not cover later requests.
func (e *Encryption) ApproveResend(ctx context.Context, id parley.ConversationID, user string) error {
	hash := mlswire.UserHash(user)
	var shown map[string]spans // now, because more may arrive before there is a connection
	err := e.inGroup(id, func(t *txn) error {
		shown = make(map[string]spans)
		for key, r := range t.requests() {
			if bytes.Equal(r.User, hash[:]) {
				shown[string(key)] = r.Asking
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	return e.supported(ctx, func(s *session) error {
		w := s.worker(id)
		return w.do(ctx, func() error {
			if err := w.open(); err != nil {
				return err
			}
			return w.update(func(c *change) error {
				for key, r := range c.requests() {
					if asking := shown[string(key)]; len(asking) > 0 {
						r.Approved, r.Due, r.PassAt = r.Approved.with(asking), true, 0
						c.putRequest(key, r)
						c.changed = true
					}
				}
				return nil
			})
		})
	})
}

// request is the latest request of a device, and how it was answered.
type request struct {
	User      []byte
	Device    parley.DeviceID
	Want      spans  `json:",omitempty"`
	Recipient string `json:",omitempty"`

	Due      bool              `json:",omitempty"` // it needs another pass
	PassAt   int64             `json:",omitempty"` // when the last pass began, by the device's clock
	Todo     spans             `json:",omitempty"` // the rest of the current pass
	Answered [answersMax]spans // once, twice and so on
	Asking   spans             `json:",omitempty"`
	Approved spans             `json:",omitempty"`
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
func (c *change) keepRequest(from *mls.Message, want spans, recipient string) {
	r := &request{User: from.User[:], Device: from.Device}
	if !c.get(c.key(tableRequest, from.Key), r) && len(want) == 0 {
		return
	}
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

// decide is Decide for a stored message, which may not be the user's own or have content.
func (t *txn) decide(seq uint64, p *plaintext, key, user []byte) (mls.Decision, error) {
	if p.Audience == nil || len(p.Content) == 0 {
		return mls.Decline, nil
	}
	decision, err := t.mls.Decide(t.id, mls.Audience(p.Audience), seq, key)
	if errors.Is(err, mls.ErrNoUser) || errors.Is(err, mls.ErrNoGroup) {
		return mls.Decline, nil
	}
	// A relayed message got its audience when this device read it. A key that was pinned after
	// the message was sent may be a thief's.
	var pinnedAt int64
	if decision == mls.Resend && p.Relayed && t.get(pinnedAtKey(user), &pinnedAt) && pinnedAt > p.At {
		return mls.Ask, err
	}
	return decision, err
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
	look := func(c *change) (err error) {
		a, key = (answer{}), c.nextRequest()
		if key != nil {
			a, err = c.answer(key)
		}
		return err
	}
	if err := w.update(look); err != nil || key == nil {
		return err
	}
	var err error
	if !a.empty() { // most requests concern other authors, and cost nothing more
		err = w.prepareAnswer()
		if err == nil {
			err = w.update(look)
		}
		if err == nil {
			err = w.sendAnswer(a)
		}
	}
	if err != nil && !permanent(err) || key == nil {
		return err
	}
	return w.update(func(c *change) error {
		c.settleAnswer(key, a)
		return nil
	})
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

// answer is the author's reply to the start of a request's Todo.
type answer struct {
	recipient        string
	covered          spans
	records          []*wire.ArchiveRecord
	declined, asking spans
}

func (a *answer) empty() bool { return len(a.records)+len(a.declined) == 0 }

func (c *change) answer(key []byte) (answer, error) {
	var r request
	c.get(c.key(tableRequest, key), &r)
	a, size, scanned := answer{recipient: r.Recipient, covered: r.Todo}, 0, 0
	var last uint64 // the sequence up to which the latest declined span may grow
	for seq, p := range c.messages(r.Todo) {
		decision, record, err := c.verdict(seq, p, key, &r)
		if err != nil {
			return a, err
		}
		size += record.SizeVT()
		if scanned == answerScan || len(a.declined) == noteSpansMax ||
			record != nil && len(a.records) > 0 && size > resendPartSize-ageOverhead-4*len(a.records) {
			a.covered = r.Todo.within(1, seq-1)
			break
		}
		scanned++
		switch own := bytes.Equal(p.Sender, c.w.s.hash[:]); {
		case !own && last == seq-1:
			last = seq
		case !own:
		case decision == mls.Resend:
			a.records = append(a.records, record)
		case decision == mls.Ask:
			a.asking.push(seq, false)
		case !p.Relayed: // the device that sent it knows its audience better
			a.declined.push(seq, last == seq-1 && len(a.declined) > 0)
			last = seq
		}
	}
	return a, nil
}

// verdict decides about one message, and returns its record if it is to be resent.
func (c *change) verdict(seq uint64, p *plaintext, key []byte, r *request) (mls.Decision, *wire.ArchiveRecord, error) {
	e := c.w.s.e
	if c.w.s.tooOld(p.At) || p.Expires > 0 && p.Expires <= e.clock().UnixMicro() {
		return mls.Decline, nil, nil
	}
	decision, err := c.decide(seq, p, key, r.User)
	if err != nil || decision == mls.Decline || decision == mls.Ask && !r.Approved.has(seq) && !e.trusting.Load() {
		return decision, nil, err
	}
	m := &wire.ArchiveMessage{Seq: seq, At: p.At, Sender: p.Sender, Digest: p.Digest, Content: parseContent(p.Content)}
	if edit, content := c.plaintext(seq, p.Edit); p.Edit != nil && content != nil {
		m.Amendments = []*wire.ArchiveAmendment{{Sender: edit.Sender, Digest: p.Edit, Content: content}}
	}
	if m.SizeVT() > resendPartsMax*resendPartSize-ageOverhead {
		return mls.Decline, nil, nil
	}
	return mls.Resend, &wire.ArchiveRecord{Message: m}, nil
}

// sendAnswer encrypts the messages to the requesting device, because the group may have gained members.
func (w *worker) sendAnswer(a answer) error {
	if a.empty() {
		return nil
	}
	resends := []*wire.Resend{{Recipient: a.recipient}}
	if len(a.records) > 0 {
		file, err := archive.Encrypt(a.recipient, a.records)
		if err != nil {
			return err
		}
		chunks := slices.Collect(slices.Chunk(file, resendPartSize))
		resends = nil
		for i, data := range chunks {
			resends = append(resends, &wire.Resend{Recipient: a.recipient, Data: data, Part: uint32(i), Parts: uint32(len(chunks))})
		}
	}
	resends[0].Declined = a.declined.wire()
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
	done := a.covered.without(a.asking)
	for i := range r.Answered {
		first := done.without(r.Answered[i])
		r.Answered[i], done = r.Answered[i].with(first), done.without(first)
	}
	c.putRequest(key, r)
}
