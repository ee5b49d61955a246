package e2ee

import (
	"bytes"
	"errors"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client/internal/card"
	"github.com/parleychat/parley/wire"
)

// poll is the current state of an encrypted poll.
type poll struct {
	message *plaintext
	terms   *card.PollTerms
	sum     *wire.Annotation
	closed  bool
}

// fetchPoll counts the votes that the server lists now.
func (w *worker) fetchPoll(seq uint64) (p poll, err error) {
	m, err := w.fetchMessage(seq)
	if err != nil {
		return p, err
	}
	w.tick = w.s.ticks.Add(1) // the message may list a vote that is not decrypted yet
	if err := w.prepareReading(&wire.ServerMessage{Message: m}); err != nil {
		return p, err
	}
	p.closed = annotationOf(m.Annotations, wire.AnnotationType_ANNOTATION_CLOSED) != nil
	err = w.s.e.vault.view(w.id, func(t *txn) error {
		r := w.reader(t)
		p.message, _ = t.plaintext(seq, nil)
		p.terms = r.poll(seq)
		if p.terms != nil {
			p.sum = r.count(seq, p.terms, m.Annotations)
		}
		return nil
	})
	if err == nil && p.terms == nil {
		err = refuse(parley.BadRequest, "message %d is not a poll that this device can read", seq)
	}
	return p, err
}

// voteOf returns the content of a vote. A retraction has the same size, so the server cannot tell them apart.
func (w *worker) voteOf(q *wire.Annotate) (*wire.Content, error) {
	if q.Seq < w.since() {
		return nil, refuse(parley.TooLate, "message %d was sent before encryption was turned on, and takes no votes", q.Seq)
	}
	p, err := w.fetchPoll(q.Seq)
	choices := card.ChoicesOf(q.Value)
	switch {
	case err != nil:
		return nil, err
	case !p.terms.Allows(choices):
		return nil, refuse(parley.BadRequest, "a vote can choose up to %d of the poll's %d options", p.terms.MaxChoices, len(p.terms.Options))
	case p.terms.OverAt(w.s.now()):
		return nil, refuse(parley.TooLate, "the poll is closed")
	}
	return &wire.Content{Type: wire.ContentType_CONTENT_VOTE, Data: choices.Bytes(), Target: p.message.Digest}, nil
}

// closingOf returns the final counts. It returns nil if the poll must be closed without them, because only an author
// who has every vote can vouch for them.
func (w *worker) closingOf(seq uint64) (*wire.Content, error) {
	if seq < w.since() {
		return nil, nil
	}
	p, err := w.fetchPoll(seq)
	if err != nil || p.closed || p.sum.Incomplete || !bytes.Equal(p.message.Sender, w.s.hash[:]) {
		return nil, err
	}
	return &wire.Content{Type: wire.ContentType_CONTENT_POLL_CLOSE, Data: encodeCounts(p.sum), Target: p.message.Digest}, nil
}

// voters answers from this device's count, in one page.
func (w *worker) voters(q *wire.GetVoters) (*wire.ServerMessage, error) {
	if err := w.open(); errors.Is(err, ErrNotEncrypted) || (err == nil && q.Seq < w.since()) {
		voters, err := call(w.s, &wire.Request{Voters: q}, (*wire.ServerMessage).GetVoters)
		return &wire.ServerMessage{Voters: voters}, err
	} else if err != nil {
		return nil, err
	}
	p, err := w.fetchPoll(q.Seq)
	if err != nil {
		return nil, err
	}
	if int(q.Option) >= len(p.sum.Tallies) {
		return nil, refuse(parley.BadRequest, "the poll has no option %d", q.Option)
	}
	return &wire.ServerMessage{Voters: &wire.Voters{Users: p.sum.Tallies[q.Option].Users}}, nil
}
