package activity

import (
	"hash/maphash"
	"slices"

	"github.com/parleychat/parley"
)

// term is the hash of something that a filter can ask for, within a tenant. A collision only costs
// a row read, and the random seed keeps users from causing one.
type term uint32

type field uint8

const (
	byTenant field = iota
	byKind
	byMember
	byValue
	byAnyMember // in place of byMember, beyond membersMax
	byAnyValue  // in place of byValue, beyond valuesMax
)

// A conversation with more members or metadata values than this is proposed for every filter of
// that field. That limits its memory, and the cost of moving it after a message.
const (
	membersMax = 1000
	valuesMax  = 64
)

var seed = maphash.MakeSeed()

func termOf[T comparable](tenant parley.TenantID, f field, value T) term {
	type key struct {
		tenant parley.TenantID
		field  field
		value  T
	}
	return term(maphash.Comparable(seed, key{tenant, f, value}))
}

// terms returns a conversation's terms, each once.
func (f *facts) terms() []term {
	all := append(make([]term, 0, 16), termOf(f.tenant, byTenant, 0), termOf(f.tenant, byKind, f.kind))
	if len(f.members) > membersMax {
		all = append(all, termOf(f.tenant, byAnyMember, 0))
	} else {
		for _, u := range f.members {
			all = append(all, termOf(f.tenant, byMember, u))
		}
	}
	if found := values(f.metadata); len(found) > valuesMax {
		all = append(all, termOf(f.tenant, byAnyValue, 0))
	} else {
		for _, v := range found {
			all = append(all, termOf(f.tenant, byValue, v))
		}
	}
	slices.Sort(all)
	return slices.Clone(slices.Compact(all))
}

// clauses returns what a conversation needs to be proposed: a term of each clause.
func (q *Query) clauses() (all [][]term) {
	for _, u := range q.Members {
		all = append(all, []term{termOf(q.Tenant, byMember, u), termOf(q.Tenant, byAnyMember, 0)})
	}
	for _, v := range q.Metadata {
		all = append(all, []term{termOf(q.Tenant, byValue, v), termOf(q.Tenant, byAnyValue, 0)})
	}
	if q.Kind != 0 {
		all = append(all, []term{termOf(q.Tenant, byKind, q.Kind)})
	}
	if len(all) == 0 {
		all = append(all, []term{termOf(q.Tenant, byTenant, 0)})
	}
	return all
}
