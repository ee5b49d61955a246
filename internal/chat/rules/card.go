package rules

import (
	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// Revision is what a command for which IsEdit holds gives its message. It is the whole content, so
// only a KindRevise leaves the message a card. After the Target, that command has:
//
//	after (5)  quiet (1)  card (long text)  body
//
// From Version9 on, quiet can be revisionImported. The time of the edit (8) then follows it.
type Revision struct {
	// After is the newest edit that the proposer has seen, or 0. The proposer copies the text or the card
	// from it, so apply refuses the command if another edit has come between.
	After parley.Seq
	Quiet bool // the message does not show as edited; only for the backend
	Card  string
	Body  []byte

	Imported int64 // when the edit was made in another system, or 0; only for the backend

	Failed bool // it ends a streamed reply that is incomplete or empty; the kind of command says so
}

const revisionImported = 2

// AppendTo completes the body of a revise command.
func (r *Revision) AppendTo(b []byte) []byte {
	b = append40(b, uint64(r.After))
	if r.Imported != 0 {
		b = AppendU64(append(b, revisionImported), uint64(r.Imported))
	} else {
		b = append(b, byte(one(r.Quiet)))
	}
	return append(AppendLongText(b, r.Card), r.Body...)
}

// RevisionOf reads an edit of at least TargetSize bytes. The body is the command's own.
func RevisionOf(c *engine.Command) (r Revision, ok bool) {
	d := Decoder{Rest: c.Body[TargetSize:]}
	if c.Kind != KindRevise {
		endsEmpty := c.Kind == KindFinish && len(d.Rest) == 0
		return Revision{Body: d.Rest, Failed: c.Kind == KindFail || endsEmpty}, true
	}
	after, quiet, imported := d.u40(), d.U8(), int64(0)
	if quiet == revisionImported {
		imported = int64(d.U64())
		d.Bad = d.Bad || imported <= 0 || imported > LastTime.UnixMicro()
	}
	card := d.LongText()
	if d.Bad || quiet > revisionImported || len(card) > parley.CardMax {
		return r, false
	}
	return Revision{After: parley.Seq(after), Quiet: quiet == 1, Card: card, Body: d.Rest, Imported: imported}, true
}

// WithoutCard returns a copy of a valid send that has no card.
func WithoutCard(body []byte) []byte {
	from, stream, number, kind := SendOf(body)
	d := parley.Draft{Conversation: parley.ConversationID(body), Stream: stream, Number: number, Kind: kind}
	d.Extras, d.Body, _ = ContentOf(body)
	d.Card = ""
	out := AppendSend(nil, from, &d)
	if d.Thread != 0 {
		SetRoot(out, parley.UserID(body[atRootAuthor:]))
	}
	return out
}

func (r *Revision) size() int { return len(r.Body) + len(r.Card) }

// hash tells a repeated edit from a new one.
func (r *Revision) hash() uint32 {
	if r.Card == "" {
		return bodyHash(r.Body)
	}
	return bodyHash(append(AppendLongText(nil, r.Card), r.Body...))
}

// outdates reports whether an edit would undo a change that its proposer has not seen. The proposer of a KindEdit saw no card.
func (a *AmendedMessage) outdates(kind uint8, r *Revision) bool {
	if kind == KindRevise {
		return r.After != a.Edit
	}
	return a.Flags&flagCard != 0
}

func (a *AmendedMessage) noteCard(r *Revision) {
	a.Flags = a.Flags&^flagCard | flagIf(flagCard, r.Card != "")
}
