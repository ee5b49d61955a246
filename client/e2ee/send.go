package e2ee

import (
	"bytes"
	"errors"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/client/internal/journal"
	"github.com/parleychat/parley/client/internal/layer"
	"github.com/parleychat/parley/wire"
)

const (
	aloneRetry  = 30 * time.Second // between checks whether a recipient has published keys
	staleAtOnce = 4                // stale_epoch errors in a row that cause no pause
)

// askGate returns the gate, and starts to open it if necessary.
func (w *worker) askGate() layer.Gate {
	w.s.mu.Lock()
	gate := w.gate
	start := gate != layer.Open && !w.opening && !time.Now().Before(w.openAt)
	w.opening = w.opening || start
	w.s.mu.Unlock()
	if start {
		w.post(task{run: w.openGate})
	}
	return gate
}

// openGate prepares the conversation for drafts. After a permanent error the gate opens too, so
// that they fail.
func (w *worker) openGate() error {
	err := w.prepare()
	gate, pause := layer.Open, time.Duration(0)
	w.refused = permanent(err)
	switch {
	case temporary(err) || errors.Is(err, errStore):
		gate, pause = layer.Opening, w.s.pause(err, w.failures)
		w.failures++
	case err == nil && w.alone:
		gate, pause, w.fresh = layer.Closed, aloneRetry, false
	}
	w.s.mu.Lock()
	w.opening = false
	w.s.mu.Unlock()
	w.setGate(gate, pause)
	return err
}

// setGate has the client look at the gate after a pause.
func (w *worker) setGate(gate layer.Gate, pause time.Duration) {
	w.s.mu.Lock()
	w.gate, w.openAt = gate, time.Now().Add(pause)
	w.s.mu.Unlock()
	if pause == 0 {
		w.s.host.Resume(w.id)
		return
	}
	w.s.spawn(func() {
		if w.s.sleep(pause) {
			w.s.host.Resume(w.id)
		}
	})
}

// expire requires the group to be reconciled before the next encryption.
func (w *worker) expire() {
	w.fresh, w.refused = false, false
	w.setGate(layer.Opening, 0)
}

// prepare makes the group ready for encrypting.
func (w *worker) prepare() error {
	if w.fresh && !w.worn() {
		return nil
	}
	w.fresh = false
	return w.reconcile(encrypt)
}

// resend is the reply that makes the client send a draft again, with those after it, once the
// gate is open.
func resend(q *wire.Request) *wire.ServerMessage {
	return &wire.ServerMessage{Error: &wire.Error{Code: uint32(parley.RetryInOrder), Expected: q.Send.Number}}
}

// attempt is a draft in a batch.
type attempt struct {
	draft   *wire.Request
	reply   *wire.ServerMessage
	content []byte
	sealed  *wire.Request // nil if the draft is answered without the server
	repeat  bool          // the ciphertext was sent before
}

func (a *attempt) slot() slot { return slot{a.draft.Send.Stream, a.draft.Send.Number} }

// send encrypts drafts, sends them and waits for the receipts. Nothing else is encrypted meanwhile.
func (w *worker) send(batch []task) (err error) {
	attempts := make([]*attempt, len(batch))
	for i, t := range batch {
		attempts[i] = &attempt{draft: t.send}
	}
	if w.refused {
		err = w.prepare()
		w.refused = permanent(err)
	}
	if w.fresh && !w.alone && !w.worn() {
		err = w.transmit(attempts)
	}
	answers := make([]layer.Answer, len(attempts))
	for i, a := range attempts {
		if a.reply == nil && w.refused {
			a.reply = replyOf(err)
		} else if a.reply == nil {
			a.reply = resend(a.draft)
		}
		answers[i] = layer.Answer{Request: a.draft, Reply: a.reply}
	}
	if !w.refused && (err != nil || !w.fresh || w.alone || w.worn()) {
		var pause time.Duration
		w.fresh = false
		if w.failures > staleAtOnce || err != nil {
			pause = w.s.pause(err, w.failures-staleAtOnce)
		}
		w.setGate(layer.Opening, pause)
	}
	if !errors.Is(err, client.ErrInterrupted) { // otherwise the client must assume that they were stored
		w.s.host.Answer(answers...)
	}
	return err
}

func (w *worker) transmit(attempts []*attempt) error {
	if err := w.update(func(c *change) error { return c.sealDrafts(attempts) }); err != nil {
		return err
	}
	attempts = slices.DeleteFunc(slices.Clone(attempts), func(a *attempt) bool { return a.sealed == nil })
	requests := make([]*wire.Request, len(attempts))
	for i, a := range attempts {
		requests[i] = a.sealed
	}
	replies := w.s.pipeline(requests...)
	if slices.Contains(replies, nil) {
		return client.ErrInterrupted
	}
	stale, repeated := false, false
	for i, a := range attempts {
		a.reply = replies[i]
		switch code := parley.Code(a.reply.Error.GetCode()); {
		case code == parley.StaleEpoch:
			a.reply, stale = resend(a.draft), true
		case code == parley.NumberReused:
			a.reply = w.resolve(a)
		case a.reply.Sent != nil:
			w.failures = 0
		}
		repeated = repeated || (a.reply.Sent != nil && a.reply.Sent.Version == 0)
	}
	if stale {
		w.fresh = false
		w.failures++
	}
	if repeated { // the message may have been deleted since, or be an earlier ciphertext
		if err := w.catchUp(); err != nil {
			return err
		}
	}
	return w.update(func(c *change) error {
		// The plaintext is already durable. If a power failure undoes this, the next catch-up
		// recognizes the messages by their digests.
		c.level = journal.Written
		c.settleDrafts(attempts)
		return nil
	})
}

// sealDrafts encrypts drafts up to the first that fails.
func (c *change) sealDrafts(attempts []*attempt) error {
	stored, budget := c.outgoing(), epochSendsMax-c.w.info.Sent
	audience, err := c.audience(c.people().WaitingFor)
	if err != nil {
		return err
	}
	for _, a := range attempts {
		s := a.draft.Send
		content := contentOf(s)
		content.Timer, content.ReplyDigest, content.ThreadDigest = c.w.timer, c.digestAt(s.ReplyTo), c.digestAt(s.Thread)
		for _, media := range s.Media {
			content.Files = append(content.Files, c.fileKey(media))
		}
		err := refuse(parley.NoMedia, "this device has no key for an attachment; upload it again")
		if s.Streaming {
			err = refuse(parley.Encrypted, "an encrypted conversation takes only the final text of a streamed reply")
		} else if isAnonymousPoll(s.Card) {
			err = refuse(parley.Encrypted, "a poll in an encrypted conversation cannot be anonymous")
		} else if !slices.Contains(content.Files, nil) {
			err = checkContent(content)
		}
		if err != nil {
			a.reply = replyOf(err)
			return nil
		}
		a.content, err = content.MarshalVT()
		if err != nil {
			return err
		}
		if sent := c.w.landed[a.slot()]; sent != nil && c.holds(sent.Seq, a.content) {
			a.reply = &wire.ServerMessage{Sent: sent}
			continue
		}
		var ciphertext []byte
		for _, o := range stored {
			if o.Slot == a.slot() && sameDraft(o.Content, a.content) && c.w.inEpoch(o.Ciphertext) {
				ciphertext, a.repeat = o.Ciphertext, true
			}
		}
		if ciphertext == nil {
			if budget == 0 {
				return nil
			}
			budget--
			ciphertext, err = c.encrypt(a.content, stored, a.slot())
			if err != nil {
				return err
			}
			d := digestOf(ciphertext)
			c.put(c.key(tableOutgoing, d[:]), outgoing{Slot: a.slot(), Content: a.content, Audience: audience, Ciphertext: ciphertext})
		}
		a.sealed = &wire.Request{Send: &wire.Send{
			Conversation: s.Conversation, Stream: s.Stream, Number: s.Number, Kind: wire.Kind_KIND_CIPHERTEXT, Data: ciphertext,
			ReplyTo: s.ReplyTo, Mentions: s.Mentions, MentionsEveryone: s.MentionsEveryone, Media: s.Media,
			Thread: s.Thread, ThreadOnly: s.ThreadOnly,
		}}
	}
	return nil
}

// encrypt uses the next key. Receivers keep few skipped keys, so ciphertexts must be stored
// in the order of their keys: an older one that could follow this one is never sent again. Its
// plaintext stays, in case it was stored already. Edits and reactions have the zero slot.
func (c *change) encrypt(content []byte, stored map[digest]*outgoing, at slot) ([]byte, error) {
	for d, o := range stored {
		if o.Ciphertext != nil && (o.Slot.Stream != at.Stream || o.Slot.Number >= at.Number) {
			o.Ciphertext = nil
			c.put(c.key(tableOutgoing, d[:]), o)
		}
	}
	c.state.Amend = nil
	return c.mls.Encrypt(c.id, content)
}

// digestAt returns the digest of a message's ciphertext, or nil if it is unknown.
func (t *txn) digestAt(seq uint64) []byte {
	var p plaintext
	if seq > 0 {
		t.get(t.key(tableMessage, seqField(seq)), &p)
	}
	return p.Digest
}

// holds reports whether a stored message has this content.
func (t *txn) holds(seq uint64, content []byte) bool {
	p, _ := t.plaintext(seq, nil)
	return p != nil && sameDraft(p.Content, content)
}

// keepOwn moves the plaintext of an outgoing ciphertext to its sequence, if there is one.
// A receipt cannot make it replace a stored message.
func (c *change) keepOwn(d digest, seq uint64, at int64) bool {
	var o outgoing
	if !c.get(c.key(tableOutgoing, d[:]), &o) || c.getBytes(c.key(tableMessage, seqField(seq))) != nil {
		return false
	}
	c.remove(c.key(tableOutgoing, d[:]))
	p := &plaintext{Sender: c.w.s.hash[:], Content: o.Content, At: at, Digest: d[:], Audience: o.Audience}
	c.keepMessage(seq, p, parseContent(o.Content), true)
	return true
}

// settleDrafts applies the server's replies to the outgoing records.
func (c *change) settleDrafts(attempts []*attempt) {
	settled := make(map[slot]bool)
	for _, a := range attempts {
		d := digestOf(a.sealed.Send.Data)
		switch sent, failed := a.reply.Sent, a.reply.Error; {
		case sent != nil:
			settled[a.slot()] = true
			if sent.Version > 0 {
				c.keepOwn(d, sent.Seq, sent.At)
			}
		case failed != nil && permanent(errorOf(failed)) && !a.repeat:
			c.remove(c.key(tableOutgoing, d[:]))
		}
	}
	for d, o := range c.outgoing() {
		if settled[o.Slot] {
			c.remove(c.key(tableOutgoing, d[:]))
		}
	}
	c.skipOwn()
}

// resolve answers a draft whose number is taken. It may be taken by the same draft: as another
// ciphertext, or as plaintext from before encryption was turned on.
func (w *worker) resolve(a *attempt) *wire.ServerMessage {
	s, same := a.draft.Send, false
	q := &wire.FindSent{Conversation: s.Conversation, Stream: s.Stream, Number: s.Number}
	sent, err := call(w.s, &wire.Request{FindSent: q}, (*wire.ServerMessage).GetSent)
	if err == nil && sent.Seq < w.since() {
		var m *wire.Message
		m, err = w.fetchMessage(sent.Seq)
		if err == nil {
			same = m.Kind == s.Kind && m.Text == s.Text && bytes.Equal(m.Data, s.Data)
		}
	} else if err == nil {
		if sent.Seq > w.state.Seq {
			err = w.catchUp()
		}
		err = errors.Join(err, w.s.e.vault.view(w.id, func(t *txn) error {
			same = t.holds(sent.Seq, a.content)
			return nil
		}))
	}
	switch {
	case same:
		return &wire.ServerMessage{Sent: &wire.Sent{Seq: sent.Seq, At: sent.At}}
	case err != nil && !permanent(err):
		return replyOf(later(0, err.Error()))
	}
	return a.reply
}
