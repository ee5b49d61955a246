package engine

import (
	"sync"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/shard"
)

// partition is conversations that share one order of commands.
type partition struct {
	engine        *Engine
	id            parley.PartitionID
	mu            sync.Mutex // guards below
	conversations conversations
	slots         slots
	waiting       map[*Conversation][]waiter
	index         uint64 // of the newest command applied
	time          int64  // its clamped stamp
	accounted     int    // of conversations.bytes, in Engine.rowBytes

	closed  bool // no row and no head may be read any longer
	foreign bool // it belongs to another shard

	view View // of this partition; one for all, so that a look allocates nothing
}

func newPartition(e *Engine, id parley.PartitionID, at cutPartition) *partition {
	p := &partition{
		engine: e, id: id, slots: newSlots(),
		index: at.index, time: at.time,
		foreign: !e.catalogue.owned().Has(id),
	}
	p.conversations.init(&e.memory, &e.slabs)
	p.view.p = p
	return p
}

// Partition is where a conversation, or any other key, belongs: the finaliser of
// MurmurHash3 over the two halves of the id and the tenant, little-endian, modulo
// the partitions (docs/internals/format/record.md).
func (e *Engine) Partition(tenant parley.TenantID, id [16]byte) parley.PartitionID {
	return shard.Partition(tenant, id, len(e.partitions))
}

// Partitions is their number.
func (e *Engine) Partitions() int { return len(e.partitions) }

// View shows what a partition has in memory, between two commands. The function
// must neither wait nor keep what it was shown. A partition of another shard is empty.
func (e *Engine) View(p parley.PartitionID, f func(v *View)) {
	part := e.partitions[p]
	part.mu.Lock()
	defer part.mu.Unlock()
	f(&part.view)
}

// View is a look at one partition.
type View struct{ p *partition }

// Conversation is one whose row is in memory, nil where there is none, or none in
// memory: Engine.Look tells which.
func (v *View) Conversation(id parley.ConversationID) *Conversation {
	if v.p.closed || v.p.foreign {
		return nil
	}
	c := v.p.conversations.find(&id)
	if c == nil || c.state != present {
		return nil
	}
	c.used = true
	return c
}

// Find is the slot of a row of another table, nil where there is none.
func (v *View) Find(k Key) *Slot {
	s := v.p.slots.find(&k)
	if s == nil || s.row == nil {
		return nil
	}
	return s
}

// Singleton returns the row with the key Key{Table: table}, or nil. It is faster than Find.
func (v *View) Singleton(table uint8) Row { return v.p.slots.singleton(table) }

// Each calls f for every row of a table other than that of conversations, in no
// order.
func (v *View) Each(table uint8, f func(k Key, s *Slot)) {
	for k, s := range v.p.slots.all() {
		if k.Table == table && s.row != nil {
			f(k, s)
		}
	}
}

// Time is the stamp of the newest command applied, in microseconds.
func (v *View) Time() int64 { return v.p.time }

// await queues a waiter for a conversation that is being loaded. The partition is locked.
func (p *partition) await(c *Conversation, w waiter) {
	if p.waiting == nil {
		p.waiting = make(map[*Conversation][]waiter)
	}
	p.waiting[c] = append(p.waiting[c], w)
}

// unpin ends a command's need of a conversation. The partition is locked.
func (p *partition) unpin(c *Conversation) {
	c.pins--
	if c.pins == 0 && (c.state == absent || c.state == broken) {
		p.conversations.remove(c)
	}
}

// account keeps the sum of all partitions, and has rows evicted where it is above
// the bound. The partition is locked.
func (e *Engine) account(p *partition) {
	n := p.conversations.bytes()
	if n == p.accounted {
		return
	}
	used := e.rowBytes.Add(int64(n - p.accounted))
	p.accounted = n
	if used > e.rowLimit.Load() {
		e.evict(p, evictOnce)
	}
}

// capture keeps the row of a conversation for the flush of the closed head in which
// it changed last. Such images count as rows do. The partition is locked.
func (e *Engine) capture(p *partition, head uint64, c *Conversation) {
	n := e.headOf(head).capture(p, c)
	if n > 0 && e.rowBytes.Add(int64(n)) > e.rowLimit.Load() {
		e.evict(p, evictOnce)
	}
}

// evict drops rows of a partition that nobody needs, up to so many bytes of what
// is above the bound. The partition is locked.
func (e *Engine) evict(p *partition, most int) {
	if p.closed {
		return
	}
	over := int(min(e.rowBytes.Load()-e.rowLimit.Load(), int64(most)))
	rows := p.conversations.evict(over, uint32(e.oldest.Load()))
	e.stats.evicted.Add(uint64(rows))
	n := p.conversations.bytes()
	e.rowBytes.Add(int64(n - p.accounted))
	p.accounted = n
}

// What is evicted at once of a partition, by a command and behind a flush.
const (
	evictOnce      = 16 << 10
	evictPartition = 1 << 20
)
