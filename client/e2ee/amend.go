package e2ee

import (
	"bytes"
	"cmp"
	"errors"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// amendRetries is how often an edit or reaction is encrypted again before the client backs off.
const amendRetries = 5

// amend encrypts and sends an edit, a reaction, a vote or a poll's closing.
func (w *worker) amend(q *wire.Request) (*wire.ServerMessage, error) {
	for attempt := 1; ; attempt++ {
		out, err := w.sealAmendment(q)
		if errors.Is(err, ErrNotEncrypted) && !permanent(err) {
			out, err = &wire.Request{Edit: q.Edit, React: q.React, Annotate: q.Annotate}, nil
		}
		if err != nil {
			return nil, err
		}
		done, err := call(w.s, out, (*wire.ServerMessage).GetDone)
		if attempt < amendRetries && (errors.Is(err, parley.StaleEpoch) || errors.Is(err, parley.Encrypted)) {
			w.expire()
			continue
		}
		if w.loaded && !temporary(err) {
			err = errors.Join(err, w.update(func(c *change) error {
				if d := digestOf(c.state.Amend); err != nil && !c.w.repeated {
					c.remove(c.key(tableMessage, seqField(amendedSeq(q)), d[:]))
				}
				c.state.Amend = nil
				return nil
			}))
		}
		return &wire.ServerMessage{Done: done}, err
	}
}

func amendedSeq(q *wire.Request) uint64 {
	return max(q.Edit.GetSeq(), q.React.GetSeq(), q.Annotate.GetSeq())
}

// sealAmendment returns the encrypted form of an amendment, and stores its plaintext.
func (w *worker) sealAmendment(q *wire.Request) (*wire.Request, error) {
	if err := w.prepare(); err != nil {
		return nil, err
	}
	seq := amendedSeq(q)
	content, err := w.amendmentOf(q, seq)
	if err == nil && content == nil { // a closing without counts
		return &wire.Request{Annotate: q.Annotate}, nil
	}
	if err == nil {
		err = checkContent(content)
	}
	if err == nil {
		err = w.prepare() // finding the message may have led to an epoch that is not approved yet
	}
	if err != nil {
		return nil, err
	}
	err = w.update(func(c *change) error {
		plain, err := content.MarshalVT()
		if err != nil {
			return err
		}
		d := digestOf(c.state.Amend)
		p, _ := c.plaintext(seq, d[:])
		w.repeated = p != nil && bytes.Equal(p.Content, plain)
		if w.repeated {
			return nil // its reply was lost
		}
		p = &plaintext{Sender: w.s.hash[:], Content: plain}
		if isResponse(content) {
			p.Audience, err = c.audience(c.people().WaitingFor)
		}
		if err != nil {
			return err
		}
		c.state.Amend, err = c.encrypt(plain, c.outgoing(), slot{})
		d = digestOf(c.state.Amend)
		c.keep(seq, d[:], p)
		return err
	})
	if q.Edit != nil {
		return &wire.Request{Edit: &wire.Edit{Conversation: w.id[:], Seq: seq, Data: w.state.Amend}}, err
	}
	if q.Annotate != nil {
		return &wire.Request{Annotate: &wire.Annotate{Conversation: w.id[:], Seq: seq, Type: q.Annotate.Type, Data: w.state.Amend}}, err
	}
	return &wire.Request{React: &wire.React{Conversation: w.id[:], Seq: seq, Data: w.state.Amend}}, err
}

// amendmentOf returns the content of an amendment, which names its message by digest.
func (w *worker) amendmentOf(q *wire.Request, seq uint64) (*wire.Content, error) {
	switch q.Annotate.GetType() {
	case wire.AnnotationType_ANNOTATION_VOTE:
		return w.voteOf(q.Annotate)
	case wire.AnnotationType_ANNOTATION_CLOSED:
		return w.closingOf(seq)
	}
	if seq > w.state.Seq {
		if err := w.catchUp(); err != nil {
			return nil, err
		}
	}
	var message *plaintext
	var original, edit *wire.Content
	err := w.s.e.vault.view(w.id, func(t *txn) error {
		message, original = t.plaintext(seq, nil)
		if q.Edit != nil && original != nil {
			_, edit = w.reader(t).amended(seq, message.Edit, wire.ContentType_CONTENT_EDIT)
		}
		return nil
	})
	switch {
	case err != nil:
		return nil, err
	case q.Edit != nil && original == nil:
		return nil, refuse(parley.TooLate, "message %d is deleted, is from before encryption, or cannot be read on this device", seq)
	case q.Edit != nil && !bytes.Equal(message.Sender, w.s.hash[:]):
		return nil, refuse(parley.NotAllowed, "only its author can edit message %d", seq)
	case q.Edit != nil:
		return editOf(q.Edit, cmp.Or(edit, original), message.Digest)
	}
	content := &wire.Content{Type: wire.ContentType_CONTENT_REACTION, Text: q.React.Emoji}
	if message != nil {
		content.Target = message.Digest
	} else if seq > w.since() {
		m, err := w.fetchMessage(seq)
		if err != nil {
			return nil, err
		}
		d := digestOf(m.Data)
		content.Target = d[:]
	}
	return content, nil
}
