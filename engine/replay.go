package engine

import (
	"errors"
	"fmt"
	"runtime"
	"sync"
	"unsafe"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/wal"
)

// replay is how a store comes back: the records behind the cut are decided again.
// They are gathered first, a file or so at a time, so that the rows they need are
// brought from the segments together. Partitions know nothing of each other: each
// replayer has some, and they work side by side.
type replay struct {
	cut       cut
	groups    []wal.Group
	records   int
	replayers []*replayer
}

const (
	// gatherMax bounds the records for which rows are brought at once.
	gatherMax = 1 << 20

	// pieceMax bounds the records behind which all replayers wait for each other, and
	// the head may be closed: by so many rows it may have more than its bound.
	pieceMax = 1 << 16

	replayersMax = 16
)

// init makes the replayers. In manual mode there is one, which works alone.
func (r *replay) init(e *Engine) {
	n := min(runtime.GOMAXPROCS(0), len(e.partitions), replayersMax)
	if e.opts.Manual {
		n = 1
	}
	for i := range n {
		r.replayers = append(r.replayers, &replayer{e: e, number: i, of: n, tx: Tx{engine: e}})
	}
}

// each has every replayer do something, and returns the error that stands first in
// the log.
func (r *replay) each(do func(x *replayer)) error {
	var others sync.WaitGroup
	for _, x := range r.replayers[1:] {
		others.Go(func() { do(x) })
	}
	do(r.replayers[0])
	others.Wait()
	var first *replayer
	for _, x := range r.replayers {
		if x.err != nil && (first == nil || x.failedAt < first.failedAt) {
			first = x
		}
	}
	if first == nil {
		return nil
	}
	return first.err
}

// replayLog brings the state from the cut to the end of the log.
func (e *Engine) replayLog() error {
	from := e.replay.cut.lsn + 1
	if mutant.On(mutant.LinkedAgain) && from > 1 {
		from--
	}
	if mutant.On(mutant.ReplaySkipped) && e.replay.cut.lsn > 0 {
		from++
	}
	open := e.opts.OpenLog
	if open == nil {
		open = openLocalLog(e.fs, e.fs.PathJoin(e.dir, logDir), e.opts)
	} else if err := e.catalogue.makeWritable(); err != nil { // that log need not call Checked
		return err
	}
	var late error // of what was gathered last
	var named sync.Once
	l, err := open(from, Sink{
		Replay:  e.gather,
		Checked: e.logChecked,
		Indexes: func() []uint64 { late = e.replayGathered(); return e.indexes() },
		Commit: func(g wal.Group) {
			named.Do(func() { stage("commit") })
			if g.More { // the next frame has nothing to collect
				e.hand(commit{group: g})
				return
			}
			e.commitThenWait(commit{group: g})
		},
		Lost:   e.lose,
		Failed: func(err error) { e.hand(commit{failed: err}) },
	})
	if errors.Is(err, wal.ErrShort) {
		return lostLog(err, e.replay.cut.lsn)
	}
	if err != nil {
		return err
	}
	e.intake.Lock()
	e.log = l
	for _, p := range e.partitions {
		e.stamped = max(e.stamped, p.time)
	}
	e.floor.Store(e.stamped)
	e.intake.Unlock()
	if late == nil {
		late = e.replayGathered() // of a log that did not ask for the indexes
	}
	if late != nil {
		return late
	}
	e.relieve()
	if err := e.failure(); err != nil {
		return err
	}
	e.trim(max(e.replay.cut.lsn, wal.LSN(e.trimmed.Load())))
	return nil
}

// logChecked runs when the log has been found usable, before it changes any file.
func (e *Engine) logChecked(torn bool) (err error) {
	if err := e.catalogue.makeWritable(); err != nil || !torn {
		return err
	}
	if e.tear, err = newIncarnation(e.fs, e.dir, tearFile, e.opts.Random); err == nil {
		e.opts.Logger.Warn("starting a new incarnation, so that clients compare their messages with the server's", "dir", e.dir)
	}
	return err
}

// gather takes a group that was found at opening. It goes on to apply what it has
// when a file ends, for a log that cannot be opened frees its buffers.
func (e *Engine) gather(g wal.Group) error {
	r := &e.replay
	if n := len(r.groups); n > 0 && (r.groups[n-1].File != g.File || r.records+g.Count > gatherMax) {
		if err := e.replayGathered(); err != nil {
			return err
		}
	}
	r.groups = append(r.groups, g)
	r.records += g.Count
	return nil
}

// replayGathered applies what was gathered.
func (e *Engine) replayGathered() error {
	r := &e.replay
	groups := r.groups
	r.groups, r.records = r.groups[:0], 0
	if err := r.each(func(x *replayer) { x.prepare(groups) }); err != nil {
		return err
	}
	for len(groups) > 0 {
		n, records := e.piece(groups)
		if err := e.replayPiece(groups[:n], records); err != nil {
			return err
		}
		groups = groups[n:]
	}
	return e.failure()
}

// piece is how many groups are applied before it is asked whether the head is to be
// closed. One replayer asks before each, like the applier.
func (e *Engine) piece(groups []wal.Group) (n, records int) {
	most := min(pieceMax, e.opts.HeadRowsMax/8)
	if len(e.replay.replayers) == 1 {
		most = 0
	}
	for n == 0 || n < len(groups) && records+groups[n].Count <= most {
		records += groups[n].Count
		n++
	}
	return n, records
}

// replayPiece applies groups of one file to one head.
func (e *Engine) replayPiece(groups []wal.Group, records int) error {
	if e.closesHead(groups[0]) && !e.growHead(groups[0]) {
		e.closeHead()
	}
	h, last := e.head, groups[len(groups)-1].Last()
	if h.empty() {
		h.begin(groups[0])
	}
	if len(e.replay.replayers) > 1 {
		h.entries.beShared(records)
		h.changes.beShared(records * (1 + WideCompanionsMax))
	}
	err := e.replay.each(func(x *replayer) { x.apply(h, last) })
	h.entries.shared, h.changes.shared = false, false
	e.outbox.addReplayed(e.replay.replayers)
	h.last = last
	e.stats.groups.Add(uint64(len(groups)))
	return err
}

// replayer replays the records of the partitions whose id, divided by the number of
// replayers, leaves its own.
type replayer struct {
	e          *Engine
	number, of int
	tx         Tx

	turns  []turn       // its records of what was gathered
	beside []companions // of some of them
	at     int          // whose turn it is
	needed []load       // rows that may be on the disk

	err      error // ended it
	failedAt wal.LSN

	companions [WideCompanionsMax]parley.ConversationID

	n   int // of turns, those whose places are not looked up yet
	ids [prefetchTogether]parley.ConversationID
	ps  [prefetchTogether]*partition // nil: the record needs no conversation
}

// turn is a record to be decided. It holds no pointer that the collector knows.
type turn struct {
	place  uintptr // of its conversation, which is pinned; 0 where it needs none
	lsn    wal.LSN
	offset uint32 // in the buffer of the log file
	beside uint32 // in replayer.beside, from 1 on; 0 where it has no companions
}

func (x *replayer) fail(lsn wal.LSN, err error) { x.err, x.failedAt = err, lsn }

// prepare lists the replayer's records, and has their conversations in memory.
func (x *replayer) prepare(groups []wal.Group) {
	if x.find(groups); x.err != nil || len(groups) == 0 {
		return
	}
	if err := x.e.bring(x.needed); err != nil {
		x.fail(groups[0].First, err)
	}
}

// find lists the replayer's records, with the places of their conversations.
func (x *replayer) find(groups []wal.Group) {
	x.turns, x.at, x.needed, x.beside = x.turns[:0], 0, x.needed[:0], x.beside[:0]
	for _, g := range groups {
		off := g.Offset
		for lsn, record := range g.Records() {
			if !x.add(lsn, off, record) {
				x.fail(lsn, fmt.Errorf("%w: cannot decode record %d of log file %d", ErrCorrupt, lsn, g.File))
				return
			}
			off += 4 + len(record)
		}
	}
	x.pin()
}

// add lists a record, if it is the replayer's and behind the cut. It reports false
// for one that cannot be read.
func (x *replayer) add(lsn wal.LSN, off int, record []byte) bool {
	if len(record) >= recordShortSize && int(recordPartition(record))%x.of != x.number {
		return true
	}
	c, err := ParseRecord(record)
	if err != nil || int(c.Partition) >= len(x.e.partitions) {
		return false
	}
	if c.Index <= x.e.replay.cut.partitions[c.Partition].index && !mutant.On(mutant.LinkedAgain) {
		return true
	}
	if x.n == prefetchTogether {
		x.pin()
	}
	x.tx.cmd = c // it outlives the call, so that c need not escape
	id, ok := x.e.machine.Conversation(&x.tx.cmd)
	if x.ps[x.n] = nil; ok {
		x.ps[x.n], x.ids[x.n] = x.e.partitions[c.Partition], id
	}
	x.n++
	t := turn{lsn: lsn, offset: uint32(off)}
	if ok && x.e.companions != nil {
		t.beside = x.accompany(x.e.partitions[c.Partition])
	}
	x.turns = append(x.turns, t)
	return true
}

// accompany pins the companions of the record at hand.
func (x *replayer) accompany(p *partition) uint32 {
	n := x.e.companions(&x.tx.cmd, &x.companions)
	if n == 0 {
		return 0
	}
	x.beside = append(x.beside, companions{})
	s := &x.beside[len(x.beside)-1]
	for i := range n {
		s.add(x.place(p, &x.companions[i]))
	}
	return uint32(len(x.beside))
}

// pin finds or makes the places of the records listed last.
func (x *replayer) pin() {
	prefetchPlaces(x.ps[:x.n], x.ids[:x.n])
	turns := x.turns[len(x.turns)-x.n:]
	for i, p := range x.ps[:x.n] {
		if p != nil {
			c := x.place(p, &x.ids[i])
			c.pins++
			turns[i].place = uintptr(unsafe.Pointer(c))
		}
	}
	x.n = 0
}

func (x *replayer) place(p *partition, id *parley.ConversationID) *Conversation {
	if c := p.conversations.find(id); c != nil {
		return c
	}
	c := p.conversations.add(id, absent)
	if x.e.segments.mayHave(p.id, *id) {
		c.state = loading
		x.needed = append(x.needed, load{p, c, *id})
	}
	return c
}

// apply decides the records up to last, which belong into h.
func (x *replayer) apply(h *head, last wal.LSN) {
	x.tx.head = h
	for ; x.at < len(x.turns) && x.turns[x.at].lsn <= last; x.at++ {
		x.ahead(h)
		if err := x.decide(&x.turns[x.at]); err != nil {
			x.fail(x.turns[x.at].lsn, fmt.Errorf("record %d of log file %d: %w", x.turns[x.at].lsn, h.file, err))
			return
		}
	}
}

// decide decides one record. Nobody else is in the partition.
func (x *replayer) decide(t *turn) (err error) {
	e, tx := x.e, &x.tx
	c := &tx.cmd
	if *c, err = ParseRecord(wal.RecordAt(tx.head.buffers[tx.head.extra], int(t.offset))); err != nil {
		return err
	}
	p := e.partitions[c.Partition]
	if c.Index != p.index+1 && !mutant.On(mutant.LinkedAgain) {
		return fmt.Errorf("%w: found index %d in partition %d, expected %d", ErrCorrupt, c.Index, p.id, p.index+1)
	}
	p.index, p.time = c.Index, advance(p.time, c)
	tx.p, tx.time, tx.offset, tx.place, tx.beside, tx.lsn = p, p.time, t.offset, nil, nil, t.lsn
	if t.beside != 0 {
		tx.beside = &x.beside[t.beside-1]
	}
	if t.place != 0 {
		tx.place = placeAt(uint64(t.place))
	}
	e.machine.Apply(tx, c)
	if tx.place != nil {
		p.unpin(tx.place)
	}
	for _, c := range tx.beside.all() {
		p.unpin(c)
	}
	e.account(p)
	return nil
}

func (e *Engine) indexes() []uint64 {
	all := make([]uint64, len(e.partitions))
	for i, p := range e.partitions {
		p.mu.Lock()
		all[i] = p.index
		p.mu.Unlock()
	}
	return all
}
