package chat

import (
	"slices"
	"sync"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/access/revocation"
)

// revocationOrder gives entries the order in which their commands were applied, and knows the last entry
// about recent subjects. Its lock is never held during I/O, because the engine's applier takes it.
type revocationOrder struct {
	mu    sync.Mutex // guards below
	turns map[parley.PartitionID]revocationTurn
	last  map[revocation.Entry]listedEntry // by entrySubject
}

// lastEntriesMax limits revocationOrder.last.
const lastEntriesMax = 4096

// revocationTurn is the place of a batch in the order of its partition.
type revocationTurn struct {
	time   int64 // of its first command
	at     int64 // of its entries: raised above that of the previous batch while timestamps stand still
	repeat bool  // it has changed nothing
}

type listedEntry struct {
	revocation.Entry
	stored bool
}

// next is called from Batch.Done, for a batch of one partition. Callers wake up in any order.
func (o *revocationOrder) next(b *engine.Batch) revocationTurn {
	if b.Err != nil || len(b.Results) == 0 {
		return revocationTurn{}
	}
	p, now := b.Commands[0].Partition, b.Results[0].Time
	changed := slices.ContainsFunc(b.Results, func(r engine.Result) bool { return r.Code == parley.OK && !r.Repeat })
	turn := revocationTurn{time: now, at: now, repeat: !changed}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.turns == nil {
		o.turns = make(map[parley.PartitionID]revocationTurn)
	}
	if before := o.turns[p]; now >= before.time { // otherwise Done is late, or the timestamps were repaired
		turn.at = max(now, before.at+1)
	}
	o.turns[p] = turn
	return turn
}

// entrySubject returns what the entries that replace each other have in common.
func entrySubject(e revocation.Entry) revocation.Entry {
	subject := revocation.Entry{Tenant: e.Tenant, Kind: e.Kind, Of: e.Of, Target: e.Target}
	switch {
	case e.OfMembership():
		subject.Kind = revocation.Removal
	case e.Kind == revocation.Unban:
		subject.Kind = revocation.Ban
	case e.Kind == revocation.Unblock:
		subject.Kind = revocation.Block
	case e.Kind == revocation.Reinstatement:
		subject.Kind = revocation.Suspension
	}
	return subject
}

// begin reports whether an entry must be added. That of a repeat need not if the last one about its subject says the same.
func (o *revocationOrder) begin(e revocation.Entry, repeat bool) bool {
	subject := entrySubject(e)
	o.mu.Lock()
	defer o.mu.Unlock()
	last := o.last[subject]
	switch {
	case repeat && last.stored && last.Kind == e.Kind && last.Value == e.Value:
		return false
	case e.At < last.At: // either may be the last
		o.last[subject] = listedEntry{Entry: revocation.Entry{At: last.At}} // no repeat matches it, and no older entry replaces it
		return true
	case o.last == nil || len(o.last) >= lastEntriesMax:
		o.last = make(map[revocation.Entry]listedEntry)
	}
	o.last[subject] = listedEntry{Entry: e}
	return true
}

// latest returns the last entry about a subject, if it is remembered.
func (o *revocationOrder) latest(e revocation.Entry) listedEntry {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.last[entrySubject(e)]
}

// stored notes that entries for which begin has returned true are durable.
func (o *revocationOrder) stored(entries []revocation.Entry) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, e := range entries {
		if subject := entrySubject(e); o.last[subject].Entry == e {
			o.last[subject] = listedEntry{e, true}
		}
	}
}
