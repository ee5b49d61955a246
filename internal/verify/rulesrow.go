package verify

import (
	"slices"

	"github.com/parleychat/parley"
)

// This file checks what rules version 2 adds to conversation rows and lists.

// cutoffLifted is the cutoff after a block has ended.
const cutoffLifted = 1<<40 - 1

func (f *folder) hasRules2(id parley.ConversationID, r *row) bool {
	return f.report.Model.RulesVersion(partitionOf(f.report.Partitions, r.tenant, id)) >= rules2
}

// mayHaveWoken reports whether a create command, which segments do not store, can have set
// the row's active time.
func (f *folder) mayHaveWoken(id parley.ConversationID, r *row) bool {
	return r.kind == parley.Direct && !r.dormant && r.ordinal == 0 && f.hasRules2(id, r)
}

// checkRules2 checks that a row has only what its rules version allows, and checks its cutoffs.
func (f *folder) checkRules2(id parley.ConversationID, r *row, conv *Conversation) {
	newFlags := slices.ContainsFunc(r.members, func(m rowMember) bool { return m.flags&^flagsOfMember != 0 })
	if (newFlags || r.hasTail() || r.dormant || r.closed) && !f.hasRules2(id, r) {
		f.report.flaw("%v: row uses rules version 2, but its partition has version 1", id)
	}
	for i, cutoff := range r.cutoffs {
		if cutoff == 0 {
			continue
		}
		if conv.Kind != parley.Direct || r.kind != parley.Direct {
			f.report.flaw("%v: row has a cutoff, but is not a direct conversation", id)
		} else if m := &r.members[i]; cutoff != cutoffLifted && (cutoff > m.left || m.flags&flagBlocks == 0) {
			f.report.flaw("%v: %v has invalid cutoff %d (leave version %d, flags %x)", id, m.user, cutoff, m.left, m.flags)
		}
	}
}

// takeDirect copies into the model what only the row of a direct conversation records, and
// checks that it is consistent.
func (f *folder) takeDirect(id parley.ConversationID, r *row, conv *Conversation) {
	erased, strangers := 0, 0
	for _, m := range r.members {
		who := conv.Members[m.user]
		switch {
		case who == nil:
			continue // checkRow reports it
		case m.flags&flagErased != 0:
			who.Role = 0
			erased++
		case who.Erased:
			f.report.flaw("%v: %v is erased in an older row, but not in this one", id, m.user)
		case r.dormant && m.role == 0:
			who.Role = 0
			strangers++
		default:
			who.Role = parley.RoleMember
		}
	}
	if r.closed != (erased > 0) || (r.deletion == nil && (strangers > 1 || (r.dormant && r.ordinal > 0))) {
		f.report.flaw("%v: invalid direct conversation (closed=%v with %d erased users, dormant=%v with %d strangers and %d messages)",
			id, r.closed, erased, r.dormant, strangers, r.ordinal)
	}
	conv.Dormant, conv.Closed = r.dormant, r.closed
	if conv.metadataUnknown {
		conv.Metadata, conv.withheldFrom = r.metadata, r.withheldFrom()
		conv.metadataUnknown = r.dormant // it may wake with metadata
	}
}

// withheldFrom returns the user who is not shown the metadata, or zero.
func (r *row) withheldFrom() parley.UserID {
	if r.withheld == 0 || int(r.withheld) > len(r.members) {
		return parley.UserID{}
	}
	return r.members[r.withheld-1].user
}

// checkRules6 checks that a row has the fields of rules version 6 only where they can be.
func (f *folder) checkRules6(id parley.ConversationID, r *row) {
	used := r.withheld != 0 || r.tagged.present
	for _, m := range r.members {
		used = used || m.replyFailed
		if m.replyFailed && m.lastOwn == 0 {
			f.report.flaw("%v: %v has a failed reply, but has sent nothing", id, m.user)
		}
	}
	if version := f.report.Model.RulesVersion(partitionOf(f.report.Partitions, r.tenant, id)); used && version < rules6 {
		f.report.flaw("%v: row uses rules version 6, but its partition has version %d", id, version)
	}
}

// dormantListID names the list of the conversations that were created dormant with u as the stranger.
func dormantListID(u parley.UserID) parley.UserID {
	return parley.UserID(companionID('d', parley.ConversationID{}, u))
}

// isDormantEntry reports whether an entry belongs to such a list. It stays when the conversation wakes.
func (f *folder) isDormantEntry(entry listKey) bool {
	conv := f.report.Model.Conversations[entry.conversation]
	if conv == nil || conv.Kind != parley.Direct || conv.Members[entry.user] != nil {
		return false
	}
	for u := range conv.Members {
		if dormantListID(u) == entry.user {
			return true
		}
	}
	return false
}

// checkStranger checks that erasure can find a dormant conversation in which u has no role.
func (f *folder) checkStranger(id parley.ConversationID, u parley.UserID) {
	_, dormant := f.lists[listKey{dormantListID(u), id}]
	if _, own := f.lists[listKey{u, id}]; !dormant && !own {
		f.report.flaw("%v is missing from the dormant conversations of %v", id, u)
	}
}
