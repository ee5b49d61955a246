package rules

import (
	"slices"

	"github.com/parleychat/parley"
)

// The heir of a conversation is the member whose newest interval begins first. With open history
// a member's only interval begins at 1, which hides when they joined. A dated add, join or role
// command therefore gives a new member two intervals: the history, and the membership.
//
// The command says so, and not the rules version alone, because the stored message must be enough
// to tell who became the owner.

const datedMark = 1

// AppendDated completes the body of an add, join or role command. It needs Version5.
func AppendDated(b []byte) []byte { return append(b, datedMark) }

// dated reads what AppendDated wrote, if that is all that is left.
func (d *Decoder) dated() bool {
	if len(d.Rest) != 1 || d.Rest[0] != datedMark {
		return false
	}
	d.Rest = nil
	return true
}

// beginAgain splits the only interval of the last member before a sequence above 1.
func (b *builder) beginAgain(seq parley.Seq) {
	m := b.last()
	at := len(b.parts) - m.size()
	put40(b.parts[at+5:], uint64(seq-1))
	b.parts = slices.Insert(b.parts, at+IntervalSize, append40(append40(nil, uint64(seq)), 0)...)
	m.Row[m.At+atIntervals]++
}
