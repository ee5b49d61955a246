package engine

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/store/budget"
	"github.com/parleychat/parley/tiering/segment"
)

// waiter is who needs a conversation that is being loaded: a command of a batch,
// or a look.
type waiter struct {
	batch *Batch
	at    int

	look *look // nil for a command
}

// look is a Look that waits.
type look struct {
	show  func(v *View, c *Conversation)
	shown chan error
	gone  bool // nobody waits any more; guarded by partition.mu
}

// load is a conversation whose row is to be brought.
type load struct {
	p     *partition
	place *Conversation
	id    parley.ConversationID
}

// loadQueue is what the loaders have to bring.
type loadQueue struct {
	mu    sync.Mutex // guards below
	some  sync.Cond
	loads []load
	first int // those before it were taken
	ended bool

	// With a budget, the node's readers run the loaders, and only while there is work.
	start   func()
	running int
}

// A loader takes what waits, until it has loadTogether, and reads all at once; while it
// looks at what came, the disk works for the other. Where there is no io_uring each has
// readWidth goroutines. In manual mode a loader has few, so that more can come between
// them.
const (
	loaders        = 2
	loadTogether   = budget.ReadDepth
	readWidth      = budget.ReadWidth
	manualTogether = 3
)

// add reports false once the queue has ended: nobody would bring it.
func (q *loadQueue) add(l load) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.ended {
		return false
	}
	q.loads = append(q.loads, l)
	q.some.Signal()
	if q.start != nil && q.running < loaders {
		q.running++
		q.start()
	}
	return true
}

// take appends loads to dst until it has most. It waits only where dst is empty, and
// returns none once the queue has ended.
func (q *loadQueue) take(dst []load, most int) []load {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(dst) == 0 && q.first == len(q.loads) && !q.ended && q.start == nil {
		q.some.Wait()
	}
	n := min(len(q.loads)-q.first, most-len(dst))
	dst = append(dst, q.loads[q.first:q.first+n]...)
	if q.first += n; q.first >= len(q.loads)/2 { // it may never be empty
		q.loads, q.first = q.loads[:copy(q.loads, q.loads[q.first:])], 0
	}
	return dst
}

// empty reports whether there is nothing to take.
func (q *loadQueue) empty() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.first == len(q.loads)
}

func (q *loadQueue) end() {
	q.mu.Lock()
	q.ended = true
	q.mu.Unlock()
	q.some.Broadcast()
}

// loaded is what was found of a conversation.
type loaded struct {
	image []byte // empty: there is none
	err   error
	asked uint64 // the head with which the segments begin that were asked; 0: none was
	open  bool   // an older one may have it
}

// loadLoop brings rows until the queue has ended.
func (e *Engine) loadLoop() {
	stage("load")
	probe := segment.NewFinder(e.fs, 1, readWidth)
	e.stats.ioUring.Store(probe.HasRing())
	probe.Close()
	first := e.loads.take(nil, loadTogether) // an idle store needs no io_uring, nor a thread for it
	if len(first) == 0 {
		return
	}
	l := e.newLoader(loadTogether, readWidth)
	defer l.rows.Close()
	for l.loads = first; ; {
		l.loads = e.loads.take(l.loads, loadTogether)
		if len(l.loads) == 0 {
			return
		}
		e.bringSome(l)
	}
}

// bringSome reads once for each load that was taken. What was found lands; what was
// not where it might have been stays, to be read in an older segment beside the loads
// that are taken next, so that no read waits alone.
func (e *Engine) bringSome(l *loader) {
	l.read(e)
	e.land(l)
}

// loader is what one goroutine needs to bring rows.
type loader struct {
	rows     *segment.Finder
	loads    []load
	found    []loaded // of each of loads; behind them, memory that is used again
	commands []waiter // whose turn it is
	done     []*Batch
}

func (e *Engine) newLoader(together, width int) *loader {
	return &loader{rows: segment.NewFinder(e.fs, together, width), found: make([]loaded, together)}
}

// read looks for each row in the newest segment that may have it and was not asked.
func (l *loader) read(e *Engine) {
	set := e.segments.acquire()
	defer e.segments.release(set)
	for i := range l.loads {
		l.ask(set, i)
	}
	l.rows.Run(func(i int, image []byte, ok bool, err error) {
		f := &l.found[i]
		f.image, f.err, f.open = append(f.image, image...), err, !ok && err == nil
		if ok {
			f.err = e.checkImage(image)
		}
	})
}

// ask remembers which segments were asked by their heads: until the next time some may
// have been merged.
func (l *loader) ask(set *segmentSet, i int) {
	f, k := &l.found[i], segment.Key{Partition: l.loads[i].p.id, Conversation: l.loads[i].id}
	f.open = false
	for n := range set.all {
		if o := set.newest(n); (f.asked == 0 || o.first < f.asked) && l.rows.Ask(o.reader, k, i) {
			f.asked = o.first
			return
		}
	}
}

func (e *Engine) checkImage(image []byte) error {
	if len(image) < imageHeaderSize {
		return fmt.Errorf("%w: invalid row (%d bytes)", ErrCorrupt, len(image))
	}
	return e.machine.CheckConversation(image[imageHeaderSize:])
}

// land puts what is decided in its places, and proposes the commands that waited,
// in their order. The intake is locked meanwhile, so that no later command of one
// of these conversations comes before them.
func (e *Engine) land(l *loader) {
	l.commands, l.done = l.commands[:0], l.done[:0]
	e.intake.Lock()
	left := 0
	for i := range l.loads {
		if l.found[i].open {
			l.loads[left] = l.loads[i]
			l.found[left], l.found[i] = l.found[i], l.found[left]
			left++
			continue
		}
		e.landOne(l, &l.loads[i], &l.found[i])
		l.found[i] = loaded{image: l.found[i].image[:0]}
	}
	l.loads = l.loads[:left]
	for _, w := range l.commands {
		if err := e.propose(w.batch, w.at, 1); err != nil {
			p := e.partitions[w.batch.Commands[w.at].Partition]
			p.mu.Lock()
			e.end(p, w.batch, w.at, Result{Code: codeOf(err), Time: p.time})
			p.mu.Unlock()
			l.finish(e, w.batch)
		}
	}
	e.intake.Unlock()
	e.waiting.Add(int64(-len(l.commands)))
	e.tell(l.done)
	clear(l.commands)
	clear(l.done)
}

func (l *loader) finish(e *Engine, b *Batch) {
	if e.finish(b, 1) {
		l.done = append(l.done, b)
	}
}

// landOne puts a row in its place and takes up who waited for it.
func (e *Engine) landOne(l *loader, at *load, found *loaded) {
	p, c := at.p, at.place
	p.mu.Lock()
	defer p.mu.Unlock()
	e.stats.loads.Add(1)
	c.pins++ // until all who waited are taken up
	switch {
	case found.err != nil:
		c.state = broken
		e.stats.loadErrors.Add(1)
		e.opts.Logger.Error("cannot load conversation", "partition", p.id, "conversation", at.id, "err", found.err)
	case len(found.image) == 0:
		c.state = absent
	default:
		p.conversations.take(c, found.image)
	}
	waiters := p.waiting[c]
	delete(p.waiting, c)
	if mutant.On(mutant.LoadedOutOfOrder) {
		slices.Reverse(waiters)
	}
	for _, w := range waiters {
		e.takeUp(l, p, c, w, found.err)
	}
	p.unpin(c)
	e.account(p)
}

// takeUp goes on with who waited for a conversation. A command that waits for another
// one too stands behind those that wait there.
func (e *Engine) takeUp(l *loader, p *partition, c *Conversation, w waiter, err error) {
	if w.look != nil {
		p.unpin(c)
		if p.foreign {
			err = ErrForeign
		}
		if err == nil && !w.look.gone {
			shown := c
			if c.state != present {
				shown = nil
			}
			w.look.show(&p.view, shown)
		}
		w.look.shown <- err
		return
	}
	switch next := w.batch.Commands[w.at].lacks(); {
	case next != nil && next.state == broken:
		e.waiting.Add(-1)
		e.end(p, w.batch, w.at, Result{Code: parley.Unavailable, Time: p.time})
		l.finish(e, w.batch)
	case next != nil:
		p.await(next, w)
	case e.prepare(p, w.batch, w.at):
		l.commands = append(l.commands, w)
	default:
		e.waiting.Add(-1)
		l.finish(e, w.batch)
	}
}

// take fills a place with an image.
func (t *conversations) take(c *Conversation, image []byte) {
	c.last = parley.Seq(binary.LittleEndian.Uint64(image))
	c.newest = binary.LittleEndian.Uint64(image[8:])
	copy(t.setRow(c, len(image)-imageHeaderSize), image[imageHeaderSize:])
	c.state = present
	t.vain = 0
}

// bring loads the rows of conversations that a replay needs, those of one segment
// together: sorted, so that neighbours are read at once.
func (e *Engine) bring(needed []load) error {
	if len(needed) == 0 {
		return nil
	}
	set := e.segments.acquire()
	defer e.segments.release(set)
	keys := make([]segment.Key, len(needed))
	slices.SortFunc(needed, func(a, b load) int {
		return segment.Key{Partition: a.p.id, Conversation: a.id}.Compare(segment.Key{Partition: b.p.id, Conversation: b.id})
	})
	for i, n := range needed {
		keys[i] = segment.Key{Partition: n.p.id, Conversation: n.id}
	}
	var errs []error
	err := set.rows(keys, func(i int, image []byte) {
		if err := e.checkImage(image); err != nil {
			errs = append(errs, fmt.Errorf("conversation %v: %w", keys[i].Conversation, err))
			return
		}
		needed[i].p.conversations.take(needed[i].place, image)
	})
	for _, n := range needed {
		if n.place.state == loading {
			n.place.state = absent
		}
		e.account(n.p)
	}
	return errors.Join(append(errs, err)...)
}

// loadSlot takes a row of another table from the catalogue: key is partition,
// table, A, B.
func (e *Engine) loadSlot(key, value []byte) error {
	if len(key) != 2+1+16+16 {
		return fmt.Errorf("%w: invalid row key (%d bytes)", ErrCorrupt, len(key))
	}
	at := int(binary.BigEndian.Uint16(key))
	if at >= len(e.partitions) {
		return fmt.Errorf("%w: row belongs to partition %d, but there are %d partitions", ErrCorrupt, at, len(e.partitions))
	}
	k := Key{Table: key[2], A: [16]byte(key[3:19]), B: [16]byte(key[19:35])}
	if k.Table == TableConversation {
		return fmt.Errorf("%w: unexpected conversation row %x in the catalogue", ErrCorrupt, k.A)
	}
	row, err := e.machine.DecodeRow(k, value)
	if err != nil {
		return fmt.Errorf("row %d/%x/%x: %w", k.Table, k.A, k.B, err)
	}
	e.partitions[at].slots.put(&Slot{key: k, row: row})
	e.rowCount.Add(1)
	return nil
}
