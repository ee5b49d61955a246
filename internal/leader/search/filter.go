package search

import (
	"fmt"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/text/match"
)

// matcher parses the text, which may be empty in a search by kind.
func (q *Query) matcher() (*match.Matcher, error) {
	if q.Text == "" && (q.Kind != 0 || len(q.Kinds) > 0) {
		return match.All(), nil
	}
	return match.New(q.Text)
}

func (q *Query) checkKinds() error {
	if k := slices.Max(append([]parley.Kind{q.Kind}, q.Kinds...)); k > parley.KindDocument {
		return fmt.Errorf("%w: messages of kind %v cannot be searched", parley.BadRequest, k)
	}
	return nil
}

// admits reports whether a message passes the filters.
func (q *Query) admits(m *parley.Message) bool {
	sent := sentAt(m)
	return (q.Kind == 0 || m.Kind == q.Kind) && (q.Sender.IsZero() || m.From == q.Sender) &&
		!sent.Before(q.Since) && (q.Until.IsZero() || sent.Before(q.Until)) && (len(q.Kinds) == 0 || match.HasKind(m, q.Kinds))
}

func sentAt(m *parley.Message) time.Time {
	if m.Imported.IsZero() {
		return m.At
	}
	return m.Imported
}
