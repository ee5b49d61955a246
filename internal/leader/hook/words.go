package hook

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/parleychat/parley"
)

const (
	errBlockedWord = rejection("The text contains a word that is not allowed.")

	// reportReason does not name the word, because a reason outlives the erasure of its message.
	reportReason  = "Contains a blocked word"
	reportTimeout = time.Minute
)

// checkWords rejects a message with a blocked word, or flags the turn for a report.
func (t *Turn) checkWords(m *message) error {
	e := t.gate.endpoint
	if e.opts.Words == nil || m.Kind == parley.KindCiphertext.String() {
		return nil
	}
	if !t.hasBlockedWord(m) {
		return nil
	}
	if e.opts.ReportWords {
		t.flagged = true
		return nil
	}
	e.rejected.Add(1)
	return errBlockedWord
}

// hasBlockedWord checks one text of a user at a time. Hostile Markdown is slow to parse, and
// a user who sends it to several conversations would otherwise occupy a CPU for each.
func (t *Turn) hasBlockedWord(m *message) bool {
	t.matching.Lock()
	defer t.matching.Unlock()
	list := t.gate.endpoint.opts.Words.List()
	return list.Matches(Value(m.Text)) || slices.ContainsFunc(m.cardStrings, list.Matches)
}

// withoutBlockedPreview returns a card, or nothing in place of a link preview that the word list rejects.
// Its words are a web page's, so they must not cost the sender their message.
func (t *Turn) withoutBlockedPreview(card string) string {
	if !t.gate.rejectsWords() || !isPreview(card) {
		return card
	}
	var preview message
	preview.setCard(card)
	if t.hasBlockedWord(&preview) {
		return ""
	}
	return card
}

// RejectsPreview reports whether a message would lose a link preview with these texts. It is false for a nil gate.
func RejectsPreview(g *Gate, title, description string) bool {
	return g.rejectsWords() && g.endpoint.opts.Words.List().Matches(title+"\n"+description)
}

func (g *Gate) rejectsWords() bool {
	return g != nil && g.endpoint.opts.Words != nil && !g.endpoint.opts.ReportWords
}

// Store calls a function that stores the allowed message, and then reports the message if it has a blocked word.
func (t *Turn) Store(ctx context.Context, store func(context.Context) (parley.Seq, error)) error {
	if !t.flagged {
		_, err := store(ctx)
		return err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), reportTimeout) // or a sender could disconnect to avoid the report
	defer cancel()
	seq, err := store(ctx)
	if err == nil {
		t.logUnreported(t.gate.service.ReportAutomatically(ctx, t.who, t.conversation, seq, reportReason))
	}
	return err
}

// Applied replaces Store for a numbered send whose result the caller does not learn.
func (t *Turn) Applied(ctx context.Context, d *parley.Draft) {
	if !t.flagged {
		return
	}
	err := t.Store(ctx, func(ctx context.Context) (parley.Seq, error) {
		r, err := t.gate.service.Repeated(ctx, t.who, d, true, 0)
		return r.Seq, err
	})
	if !errors.Is(err, parley.ResendUnknown) { // apply has refused it
		t.logUnreported(err)
	}
}

func (t *Turn) logUnreported(err error) {
	if e := t.gate.endpoint; err != nil && e.mayLog() {
		e.opts.Logger.Warn("cannot report a message with a blocked word", "conversation", t.conversation, "err", err)
	}
}
