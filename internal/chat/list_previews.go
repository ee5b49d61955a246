package chat

import (
	"sync/atomic"
	"unicode/utf8"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/text/textcut"
)

const (
	// wholePreviewsMax limits the bytes of a list's whole previews. Without it, each request could hold 12 MB.
	wholePreviewsMax = 512 << 10
	// shortPreviewMax is how many bytes of text the other previews keep.
	shortPreviewMax = 400
)

// previewBudget counts the bytes of the previews of one list. It is safe for concurrent use.
type previewBudget struct{ used atomic.Int64 }

// fit shortens a preview if the list has no space left for it.
func (b *previewBudget) fit(m *parley.Message) {
	if b.used.Add(int64(len(m.Body))) <= wholePreviewsMax || len(m.Body) <= shortPreviewMax {
		return
	}
	if m.Kind == parley.KindText {
		start := m.Body[:min(len(m.Body), shortPreviewMax+utf8.UTFMax)]
		m.Body = []byte(textcut.Prefix(string(start), shortPreviewMax))
	} else {
		m.Body = nil
	}
}
