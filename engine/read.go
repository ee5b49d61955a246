package engine

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"sync"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/prefetch"
	"github.com/parleychat/parley/tiering/segment"
	"github.com/parleychat/parley/wal"
)

// Message is a linked command as a reader sees it.
type Message struct {
	Seq     parley.Seq
	Ordinal parley.Ordinal
	Erased  bool // of the body there is only what Machine.Stays left
	Command      // as it stands in the log
}

// skipBeyond is how far before the last message somebody reads who does not go back from there, but looks where to
// begin.
const skipBeyond = segment.PageMessages

// readChunk bounds what is copied under a partition's lock at once.
const readChunk = 128

// Read yields the messages of a conversation in a range, in order, from heads
// and segments alike. A range that ends beyond the last sequence is cut there.
// The bytes of a message are valid until the next is asked for, or the loop has ended. A sequence that
// should be there and is not is ErrCorrupt, never a short answer.
func (e *Engine) Read(ctx context.Context, p parley.PartitionID, c parley.ConversationID, want parley.SeqRange) iter.Seq2[Message, error] {
	return e.read(ctx, p, c, want, 0)
}

// read is Read. lastIn is the flushed head that has the last message wanted, or 0 if that is unknown.
func (e *Engine) read(ctx context.Context, p parley.PartitionID, c parley.ConversationID, want parley.SeqRange, lastIn uint64) iter.Seq2[Message, error] {
	return func(yield func(Message, error) bool) {
		r := reading{ctx: ctx, e: e, p: e.partitions[p], conversation: c, want: want, lastIn: lastIn, yield: yield}
		r.want.From = max(want.From, 1)
		defer r.release()
		for !r.want.Empty() && !r.stopped {
			if err := ctx.Err(); err != nil {
				yield(Message{}, err)
				return
			}
			if err := r.step(); err != nil {
				if !e.catalogue.owned().Has(p) { // its messages may have been purged meanwhile
					err = ErrForeign
				}
				if !r.stopped {
					yield(Message{}, err)
				}
				return
			}
		}
	}
}

// Newest calls f for the messages of a conversation from its last backwards,
// until f returns false or the next is not in a head. Their bytes are valid
// until f returns. It touches no disk and allocates nothing.
func (v *View) Newest(c *Conversation, f func(m Message) bool) {
	if v.p.closed {
		return
	}
	var m Message
	m.Seq = c.last
	for w := v.p.walk(c); w.next(); {
		if w.change.last == 0 {
			continue
		}
		for at := w.change.last; at != 0; m.Seq-- {
			x := w.head.entries.at(at - 1)
			if at = x.prev; at != 0 {
				prefetch.Line(prefetch.Address(w.head.entries.at(at - 1)))
			}
			m.Ordinal = x.ordinal
			if m.parse(wal.RecordAt(w.head.buffers[x.buffer], int(x.offset))) != nil || !f(m) {
				return
			}
		}
	}
}

// walk goes through the heads, not flushed, in which a conversation changed,
// newest first. The partition is locked.
type walk struct {
	e      *Engine
	head   *head
	change *change
	number uint64
	at     uint32
}

func (p *partition) walk(c *Conversation) walk {
	return walk{e: p.engine, number: uint64(c.head), at: c.change}
}

func (w *walk) next() bool {
	if w.number == 0 || w.number < w.e.oldest.Load() {
		return false
	}
	w.head = w.e.headOf(w.number)
	w.change = w.head.changes.at(w.at)
	w.number, w.at = uint64(w.change.before), w.change.beforeAt
	return true
}

// reading is one Read on its way; want shrinks from the front.
type reading struct {
	ctx          context.Context
	e            *Engine
	p            *partition
	conversation parley.ConversationID
	want         parley.SeqRange
	last         parley.Seq // of the conversation
	flushed      parley.Seq // its last in a segment
	lastIn       uint64     // see Engine.read
	yield        func(Message, error) bool
	stopped      bool
	oldest       segment.Run // with the first message wanted

	head  uint64     // the one that was read last, and of it:
	first parley.Seq // the message at the first of positions
	*chunk
}

// chunk is what was copied of a head; its memory is used again.
type chunk struct {
	positions []uint32 // of all the messages wanted
	bytes     []byte
	copied    []copied
}

var chunks = sync.Pool{New: func() any { return new(chunk) }}

// chunkKept bounds the bytes that a chunk keeps for the next one who reads, and its positions.
const chunkKept = 256 << 10

// release gives the chunk back. Nobody has its messages any more.
func (r *reading) release() {
	if r.chunk != nil && max(cap(r.bytes), 4*cap(r.positions)) <= chunkKept {
		chunks.Put(r.chunk)
	}
	r.chunk = nil
}

type copied struct {
	seq      parley.Seq
	ordinal  parley.Ordinal
	from, to int
}

// step reads on: a chunk of a head, or all that is wanted of the segments.
func (r *reading) step() error {
	newest, found, err := r.copyFromHeads()
	if err != nil {
		return err
	}
	if found {
		return r.yieldChunk()
	}
	if r.want.Empty() {
		return nil
	}
	return r.readSegments(newest)
}

// copyFromHeads copies the next messages if a head has them; else it returns
// the head, flushed, with the newest messages.
func (r *reading) copyFromHeads() (newest uint64, found bool, err error) {
	err = r.e.Look(r.ctx, r.p.id, r.conversation, func(_ *View, c *Conversation) {
		if c == nil {
			r.want.To = 0
			return
		}
		r.last = c.last
		r.want.To = min(r.want.To, c.last)
		newest, r.flushed = c.newest, c.last
		for w := r.p.walk(c); w.next(); {
			if w.change.last == 0 {
				continue
			}
			if w.change.run().Contains(r.want.From) {
				r.copyChunk(w.head, w.change)
				found = true
				return
			}
			newest, r.flushed = w.change.previous, w.change.first-1
		}
	})
	return newest, found, err
}

// copyChunk copies the next messages, whose places it looks for once in each head.
func (r *reading) copyChunk(h *head, ch *change) {
	if r.chunk == nil {
		r.chunk = chunks.Get().(*chunk)
	}
	if r.head != h.number {
		r.head, r.first = h.number, r.want.From
		r.positions = h.positions(ch, r.want, r.positions[:0])
	}
	rest := r.positions[r.want.From-r.first:]
	r.bytes, r.copied = r.bytes[:0], r.copied[:0]
	for i, at := range rest[:min(len(rest), readChunk)] {
		from := len(r.bytes)
		r.bytes = append(r.bytes, h.record(at)...)
		r.copied = append(r.copied, copied{r.want.From + parley.Seq(i), h.entries.at(at).ordinal, from, len(r.bytes)})
	}
}

func (r *reading) yieldChunk() error {
	for _, m := range r.copied {
		c, err := ParseRecord(r.bytes[m.from:m.to])
		if err != nil {
			return err
		}
		if err := r.give(Message{Seq: m.seq, Ordinal: m.ordinal, Command: c}); err != nil || r.stopped {
			return err
		}
	}
	return nil
}

// give passes one message on.
func (r *reading) give(m Message) error {
	if m.Seq != r.want.From {
		return fmt.Errorf("%w: found sequence %d in conversation %v, expected %d", ErrCorrupt, m.Seq, r.conversation, r.want.From)
	}
	r.want.From++
	if !r.yield(m, nil) {
		r.stopped = true
	}
	return nil
}

// readSegments reads what segments have, and newest is the head of the last message there.
func (r *reading) readSegments(newest uint64) error {
	set := r.e.segments.acquire()
	defer r.e.segments.release(set)
	k := segment.Key{Partition: r.p.id, Conversation: r.conversation}
	s := newSeeker(set, k, r.want)
	defer s.release()
	way, err := r.way(s, newest)
	if err != nil {
		return err
	}
	if o := way[0]; o.remote != nil && o.copy == nil && !r.e.opts.Manual && o.remote.Holds(k.Partition, k.Conversation, r.want.To) {
		r.e.archive.readAhead(set, k, r.oldest)
	}
	due := r.want.From
	for _, o := range slices.Backward(way) {
		if err := r.readSegment(s, o); err != nil || r.stopped || r.want.Empty() {
			return err
		}
	}
	if r.want.From == due {
		return fmt.Errorf("%w: sequence %d of conversation %v is missing from its newest segment (head %d)", ErrCorrupt, due, r.conversation, newest)
	}
	return nil
}

// way walks back from the newest segment to the one that holds the first message wanted, and
// returns those on its way that have some. Where a message of long ago is wanted it begins in its neighbourhood.
func (r *reading) way(s *seeker, newest uint64) ([]*openSegment, error) {
	if r.e.segments.isClosed() { // else their files stay open as long as the set is held
		return nil, ErrClosed
	}
	set, k := s.set, s.key
	head, from, last := newest, young, r.flushed
	if o := holding(set.all, r.lastIn); r.lastIn != 0 && o != nil && o.role == young { // a seal moves messages to other heads' segments
		head, last = r.lastIn, r.want.To
	} else if r.last >= r.want.To+skipBeyond {
		if o, run := set.skip(k, r.want.To); o != nil {
			head, from, last = run.Previous, o.role, run.First-1
		}
	}
	for {
		o, run, err := s.run(head, from, last)
		if err != nil {
			return nil, err
		}
		if run.First <= r.want.To {
			s.way = append(s.way, o)
		}
		if run.First <= r.want.From {
			r.oldest = run
			return s.way, nil
		}
		if run.Previous >= head {
			return nil, fmt.Errorf("%w: segment of heads %d to %d has an invalid link to previous head %d", ErrCorrupt, o.first, o.id, run.Previous)
		}
		head, from, last = run.Previous, o.role, run.First-1
	}
}

// Away reports whether a message is in the archive, where it may take long to read it. It asks
// nothing there.
func (e *Engine) Away(ctx context.Context, p parley.PartitionID, c parley.ConversationID, s parley.Seq) (bool, error) {
	if e.opts.Archive == nil && !e.opts.WithoutArchive && !e.segments.isClosed() {
		return false, nil
	}
	r := reading{ctx: ctx, e: e, p: e.partitions[p], conversation: c, want: parley.SeqRange{From: max(s, 1), To: s}}
	defer r.release()
	newest, found, err := r.copyFromHeads()
	if err != nil || found || r.want.Empty() {
		return false, err
	}
	set := e.segments.acquire()
	defer e.segments.release(set)
	seek := newSeeker(set, segment.Key{Partition: p, Conversation: c}, r.want)
	defer seek.release()
	way, err := r.way(seek, newest)
	if err != nil {
		return false, err
	}
	first := way[len(way)-1]
	return first.remote != nil && first.copy == nil, nil
}

func (r *reading) readSegment(s *seeker, o *openSegment) error {
	if r.e.segments.isClosed() {
		return ErrClosed
	}
	if o.reader == nil {
		return r.readArchived(s.key, o)
	}
	s.Want(s.key, r.want)
	for s.Begin(o.reader); !r.stopped; {
		m, err := s.Next()
		if m == nil {
			return err
		}
		if err := r.giveStored(m); err != nil {
			return err
		}
	}
	return nil
}

func (r *reading) readArchived(k segment.Key, o *openSegment) error {
	for m, err := range o.read(r.ctx, k, r.want) {
		if err != nil {
			return err
		}
		if err := r.giveStored(&m); err != nil || r.stopped {
			return err
		}
	}
	return nil
}

func (r *reading) giveStored(m *segment.Message) error {
	return r.give(Message{Seq: m.Seq, Ordinal: m.Ordinal, Erased: m.Erased, Command: Command{
		Partition: r.p.id, Kind: m.Kind, Version: m.Version, Tenant: m.Tenant, Key: m.Key, Term: m.Term,
		Index: m.Index, Time: m.Time, Body: m.Body,
	}})
}
