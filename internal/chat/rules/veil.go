package rules

import (
	"encoding/binary"
	"sync/atomic"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// UserFilter is a set of users with false positives: a bit stands for all IDs that end alike, and is
// never cleared. The Machine adds a user who hides read receipts before the user's row says so.
type UserFilter struct {
	// Pages are allocated on first use, because a node has a filter for each replica.
	pages [filterPages]atomic.Pointer[[filterPageWords]atomic.Uint64]
}

const filterPages, filterPageWords = 1 << 8, 1 << 6

func filterBit(u parley.UserID) (page, word uint32, bit uint64) {
	end := binary.LittleEndian.Uint32(u[12:])
	return end / 64 / filterPageWords % filterPages, end / 64 % filterPageWords, 1 << (end % 64)
}

// Add adds a user permanently.
func (h *UserFilter) Add(u parley.UserID) {
	page, word, bit := filterBit(u)
	if h.pages[page].Load() == nil {
		h.pages[page].CompareAndSwap(nil, new([filterPageWords]atomic.Uint64))
	}
	h.pages[page].Load()[word].Or(bit)
}

// May reports false only for a user who was never added.
func (h *UserFilter) May(u parley.UserID) bool {
	page, word, bit := filterBit(u)
	words := h.pages[page].Load()
	return words != nil && words[word].Load()&bit != 0
}

// MayHideReads reports false only for a user who does not hide read receipts. It reads no row.
func MayHideReads(m *Machine, u parley.UserID) bool { return m.hiders.May(u) }

// ShownMarks are a member's watermarks as other members see them.
func (m Member) ShownMarks() parley.Watermarks {
	marks := m.Marks()
	if m.Flag(FlagConcealed) {
		marks.Read = 0
	}
	return marks
}

// conceal keeps a read watermark hidden until it next rises. It is no visible change.
func conceal(tx *engine.Tx, c *engine.Command, id parley.ConversationID, u parley.UserID) engine.Result {
	at, who := conversationOf(tx, c, id, u)
	switch {
	case who.None():
		return refuse(parley.NotMember)
	case who.Row.Kind() != parley.Direct:
		return refuse(parley.BadRequest)
	case who.Flag(FlagConcealed):
		return engine.Result{Repeat: true}
	}
	who.in(tx.Alter(at)).SetFlag(FlagConcealed, true)
	return engine.Result{}
}
