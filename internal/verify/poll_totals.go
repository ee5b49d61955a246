package verify

import "github.com/parleychat/parley"

// raiseTotals decides a vote of the backend; see version 9 in docs/internals/format/rules.md.
func (b *annotate) raiseTotals(m *Model, c *Command, conv *Conversation) parley.Code {
	value, retraction := &fields{b: []byte(b.value)}, *b
	retraction.value = ""
	voters := value.num(4)
	valid := retraction.valid() && len(b.value) == 4+4*int(b.terms.options) && voters <= 1<<30
	for range b.terms.options {
		valid = valid && value.num(4) <= voters
	}
	switch {
	case !valid:
		return parley.BadRequest
	case !m.backendReaches(b.Conversation, conv):
		return parley.NotMember
	case b.Seq == 0 || b.Seq > conv.last() || !b.Kind.BySender():
		return parley.BadRequest
	case conv.IsGone(b.Seq) || b.Seq <= conv.floor():
		return parley.TooLate
	case m.past || int(voters) <= conv.annotations(b.key()).count:
		return parley.OK
	}
	if code := b.conflict(c, conv, b.value); code != parley.OK { // as for a replaced value, which needs no room
		return code
	}
	set := conv.annotationSet(b.key())
	set.annotationShape, set.count, set.raised = b.shape(), int(voters), true
	return parley.OK
}

// covers reports whether no stored tally is below its recount.
func covers(stored, recounted []int) bool {
	for i := range min(len(stored), len(recounted)) {
		if stored[i] < recounted[i] {
			return false
		}
	}
	return len(stored) == len(recounted)
}
