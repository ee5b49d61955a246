package engine

import (
	"runtime"
	"sync"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/wal"
)

// Timing is when messages of one batch, which became durable together, came how far. All
// moments are time since the process began.
type Timing struct {
	Origin   uint64        // of the batch
	Asked    time.Duration // Batch.Asked
	Proposed time.Duration // the log was given them
	Writing  time.Duration // the write that has them began
	Durable  time.Duration // it ended
	Applied  time.Duration // they were applied, and all that was applied with them
	Told     time.Duration // all that was told of them was handed over, see Options.Applied and Batch.Done
}

// Stages count how long messages spent on each part of their way, each message once. The
// buckets are for this module: internal/base/timing knows their bounds. Count and Sum are for all.
type Stages struct {
	Admission timing.Histogram // from Asked to Proposed: rules, rows that were read for it
	Log       timing.Histogram // from there to Writing: the write before was under way
	Sync      timing.Histogram // from there to Durable
	Apply     timing.Histogram // from there to Applied
	Tell      timing.Histogram // from there to Told
}

func (s *Stages) add(t *Timing, messages int) {
	s.Admission.Add(t.Proposed-t.Asked, messages)
	s.Log.Add(t.Writing-t.Proposed, messages)
	s.Sync.Add(t.Durable-t.Writing, messages)
	s.Apply.Add(t.Applied-t.Durable, messages)
	s.Tell.Add(t.Told-t.Applied, messages)
}

// Sample is a message that Options.Sampled is told of.
type Sample struct {
	Tenant       parley.TenantID
	Conversation parley.ConversationID
	Seq          parley.Seq
}

// What is remembered: the newest messages, and for longer those that were late, since
// somebody may ask for them.
const (
	timingsMax      = 1 << 15
	timedMax        = 1 << 17 // messages
	lateTimingsMax  = 1 << 12
	lateMessagesMax = 1 << 14

	// lateAfter is how long a message takes through the engine that is late.
	lateAfter = 100 * time.Millisecond
)

// timings know when messages came how far. Nothing is done for a message but to note its
// place in the log: clocks are read for batches and groups.
type timings struct {
	onlyStages bool // nobody can ask about single messages, which would take 5 MB

	// Owned by the applier, of what it has not told of yet.
	round   []timed
	places  []uint64 // of the messages, in order
	fresh   int      // of places, that are in no element of round
	samples []Sample
	counted int // messages since the last sample
	stamped int // of round, that have their Applied

	mu     sync.Mutex // guards below
	stages Stages
	recent memoryOfTimings
	late   memoryOfTimings
}

// timed is a Timing and how many messages it is of.
type timed struct {
	Timing
	messages int
}

// memoryOfTimings finds the Timing of a message by its place.
type memoryOfTimings struct {
	timings  timing.Recent[Timing]
	messages timing.Recent[timedMessage]
}

type timedMessage struct{ place, timing uint64 }

func (m *memoryOfTimings) add(t *Timing, places []uint64) {
	number := m.timings.Add(*t)
	for _, p := range places {
		m.messages.Add(timedMessage{p, number})
	}
}

func newTimings() *timings {
	t := new(timings)
	t.recent.timings.Max, t.recent.messages.Max = timingsMax, timedMax
	t.late.timings.Max, t.late.messages.Max = lateTimingsMax, lateMessagesMax
	return t
}

// placeOf is where a command stands in the log, as one number.
func placeOf(p parley.PartitionID, index uint64) uint64 { return uint64(p)<<48 | index }

// message notes one that was just given its sequence.
func (t *timings) message(tx *Tx, seq parley.Seq, sampleEvery int) {
	t.places = append(t.places, placeOf(tx.cmd.Partition, tx.cmd.Index))
	t.fresh++
	if sampleEvery == 0 {
		return
	}
	if t.counted++; t.counted >= sampleEvery && tx.place != nil {
		t.counted = 0
		t.samples = append(t.samples, Sample{tx.cmd.Tenant, tx.place.id, seq})
	}
}

// piece notes when the messages of a piece came so far. The batch must not be done.
func (t *timings) piece(x *piece, g *wal.Group) {
	if t.fresh == 0 {
		return
	}
	moments := Timing{Origin: x.batch.Origin, Asked: x.batch.asked, Proposed: x.proposed, Writing: g.Began, Durable: g.Durable}
	if g.Durable == 0 { // another log than ours does not say
		moments.Writing, moments.Durable = x.proposed, x.proposed
	}
	t.round = append(t.round, timed{moments, t.fresh})
	t.fresh = 0
}

// applied notes that the messages of the round so far were applied.
func (t *timings) applied(now time.Duration) {
	for ; t.stamped < len(t.round); t.stamped++ {
		t.round[t.stamped].Applied = now
	}
}

// told notes that all messages of the round were told of.
func (t *timings) told(sampled func(Sample)) {
	if len(t.round) == 0 {
		return
	}
	now, at := timing.Now(), 0
	t.mu.Lock()
	for i := range t.round {
		x := &t.round[i]
		x.Told = now
		t.stages.add(&x.Timing, x.messages)
		if t.onlyStages {
			continue
		}
		places := t.places[at : at+x.messages]
		at += x.messages
		t.recent.add(&x.Timing, places)
		if now-x.Asked >= lateAfter {
			t.late.add(&x.Timing, places)
		}
	}
	t.mu.Unlock()
	for _, s := range t.samples {
		sampled(s)
	}
	t.round, t.places, t.samples, t.stamped = t.round[:0], t.places[:0], t.samples[:0], 0
}

// Timing is when a message came how far, by its partition and index. It is false where
// that is not known any more: the newest hundred thousand messages are remembered, and
// some thousands before them that took 100 ms or longer.
func (e *Engine) Timing(p parley.PartitionID, index uint64) (Timing, bool) {
	t := e.timings
	for _, m := range []*memoryOfTimings{&t.recent, &t.late} {
		if found, ok := t.find(m, placeOf(p, index)); ok {
			return found, true
		}
	}
	return Timing{}, false
}

// lookedAtOnce bounds the messages that are looked at while the applier may have to wait.
const lookedAtOnce = 4096

// find looks for a message by its place, the newest first.
func (t *timings) find(m *memoryOfTimings, place uint64) (found Timing, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for n := m.messages.Newest(); ; n-- {
		at := m.messages.At(n)
		if at == nil {
			return Timing{}, false
		}
		if at.place == place {
			if moments := m.timings.At(at.timing); moments != nil {
				return *moments, true
			}
			return Timing{}, false
		}
		if n%lookedAtOnce == 0 {
			t.mu.Unlock()
			runtime.Gosched() // else this goroutine has the lock again before who waits for it
			t.mu.Lock()
		}
	}
}

// limit keeps only a part of the usual number of messages: one in 1<<shift.
func (t *timings) limit(shift int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.recent.timings.Resize(timingsMax >> shift)
	t.recent.messages.Resize(timedMax >> shift)
	t.late.timings.Resize(lateTimingsMax >> shift)
	t.late.messages.Resize(lateMessagesMax >> shift)
}

func (t *timings) stats() Stages {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.stages
}
