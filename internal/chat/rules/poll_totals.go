package rules

import (
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// From Version9 on, a vote of the backend raises a poll's totals, for votes that were cast elsewhere. Its value is:
//
//	voters (4)  for each option: votes (4)

// AppendTotals appends that value.
func AppendTotals(b []byte, voters uint32, votes []uint32) []byte {
	b = AppendU32(b, voters)
	for _, n := range votes {
		b = AppendU32(b, n)
	}
	return b
}

// TotalsMax leaves room for the votes that follow.
const TotalsMax = 1 << 30

// raisesTotals is false for a member's value, which has 2 bytes at most.
func (a *Annotate) raisesTotals() bool {
	return a.Type == parley.AnnotationVote && a.Actor.IsZero() && len(a.Value) > 2
}

// raiseTotals applies such a vote. No count falls, so the members' own votes stay counted. Without more voters it is a repeat.
func (m *Machine) raiseTotals(tx *engine.Tx, c *engine.Command, w *annotating) engine.Result {
	w.totals = true
	d := Decoder{Rest: w.Value}
	voters, votes := d.U32(), make([]uint32, w.Terms.Options)
	for i := range votes {
		votes[i] = d.U32()
	}
	if !d.Whole() || w.encrypted || !isVote(w.Terms, nil) || voters > TotalsMax || slices.Max(votes) > voters {
		return refuse(parley.BadRequest)
	}
	if code := w.authorize(tx, c, m.obeyed(tx)); code != parley.OK {
		return refuse(code)
	}
	set := w.message.setOf(w.Type)
	if voters <= set.count {
		return engine.Result{Repeat: true, Version: Conversation(w.at.Row()).Version()}
	}
	if code := w.checkChange(tx, set, false); code != parley.OK {
		return refuse(code)
	}
	for i := range min(len(votes), len(set.tallies)) {
		votes[i] = max(votes[i], set.tallies[i])
	}
	set.flags, set.count, set.tallies = w.flags()|setRaised, voters, votes
	return m.annotated(tx, c, w)
}
