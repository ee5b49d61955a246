package segment

import (
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/invariant"
	"github.com/parleychat/parley/internal/base/mutant"
)

// MergeOptions says how a merge goes about its work.
type MergeOptions struct {
	// Pace is called before bytes are read, a megabyte at most, and after some ten thousand were written, with
	// their number. It may wait; an error of it
	// ends the merge and is returned. Nil: full speed.
	Pace func(bytes int) error

	// Pages, where set, is a second segment that gets the runs that fill a page: those of
	// PageMessages messages, or with PageBytes of bodies. The other one gets the rest, and all
	// rows. So whoever reads a page of a conversation finds it whole, in one place or in
	// two. What was in one segment of pages stays there: a run goes on behind it.
	//
	// Pages has the ids of some of the inputs, up to the last. A run that has no message in
	// those stays with the rest, for its newest message is looked for by their ids.
	Pages *Writer

	// PagesByCount ignores PageBytes. Which runs go to Pages then does not depend on which
	// bodies were erased before.
	PagesByCount bool

	// Eraser, where set, takes bodies away on the way.
	Eraser Eraser

	// Concurrency is the number of blocks that other goroutines may compress at once, at most 16.
	// With 0 or 1, and for Pages, the caller compresses them. It does not change the file.
	// Above 1, other goroutines also read ahead in large inputs.
	Concurrency int

	// Keep, where set, chooses the partitions whose rows and messages are written.
	Keep func(parley.PartitionID) bool
}

// Eraser says which messages lose their bodies while their segments are merged. They keep
// their places, and all that is known of them besides.
type Eraser interface {
	// Begin is asked for each run, in the order of conversations, which of its messages do,
	// from its first on: ranges in order, which may go beyond the run. An error ends the merge
	// and is returned.
	Begin(k Key, from parley.Seq) ([]parley.SeqRange, error)

	// Erase is asked for each of those that the run has how many of the first bytes of the
	// body stay.
	Erase(m *Message) int
}

// What is enough for MergeOptions.Pages. A page with messages so long that PageBytes come first takes long to read
// wherever it lies, and is bounded here so that they do not stay for ever.
const (
	PageMessages = 50
	PageBytes    = 4 * blockTarget
)

// Merge fills a new segment with what the inputs hold, which follow each other,
// oldest first, and together have the ids of w. Of a conversation's rows the
// newest stays; its runs become one. A gap between two runs, or between two
// segments, is ErrCorrupt. A CorruptError or a ReadError names the input that cannot be
// used: what is written gives neither. It holds about two megabytes for each input, and a filter that is
// no larger than those of the inputs together. w is the caller's to finish, or to
// abort.
func Merge(w *Writer, inputs []*Reader, o MergeOptions) error {
	if w.info.Rows > 0 || w.started {
		invariant.Violated("merge into a non-empty segment")
	}
	keys := 0
	for i, r := range inputs {
		due := w.info.First
		if i > 0 {
			due = inputs[i-1].info.ID + 1
		}
		if r.info.First != due {
			return r.corrupt(24, "segment begins with ID %d, expected %d", r.info.First, due)
		}
		// A filter tells those with a row and a run from twice as many.
		keys += min(int(r.info.Rows)+int(r.info.Runs), r.filter.keys())
	}
	if n := len(inputs); n > 0 && inputs[n-1].info.ID != w.info.ID {
		return inputs[n-1].corrupt(16, "segment ends with ID %d, expected %d", inputs[n-1].info.ID, w.info.ID)
	}
	w.filter.expect(keys)
	w.setConcurrency(o.Concurrency)
	m := merge{w: w, pace: o.Pace, pages: o.Pages, byCount: o.PagesByCount, eraser: o.Eraser, keeps: o.Keep, concurrent: o.Concurrency > 1}
	if o.Pages != nil {
		o.Pages.filter.expect(keys)
	}
	if err := m.rows(inputs); err != nil {
		return err
	}
	return m.runs(inputs)
}

type merge struct {
	w       *Writer
	pages   *Writer // nil without one
	eraser  Eraser  // likewise
	byCount bool
	keeps   func(parley.PartitionID) bool // nil for all
	pace    func(bytes int) error
	paced   int64   // of the output
	message Message // the one that is passed on
	scratch []byte  // its body

	concurrent bool
	ahead      []*readAhead // of the open scans

	// The beginning of a run of which it is not known yet where it belongs.
	begun  []Message
	bodies []byte // theirs
}

// written tells the pace what came to the output.
func (m *merge) written() error {
	n := m.w.out.Offset() - m.paced
	if m.pages != nil {
		n += m.pages.out.Offset()
	}
	if m.pace == nil || n < blockTarget {
		return nil
	}
	m.paced += n
	return m.pace(int(n))
}

// rowEraser is an Eraser that also decides which image of a row is written.
type rowEraser interface {
	EraseRow(k Key, image []byte) []byte
}

func (m *merge) rows(inputs []*Reader) error {
	defer m.endScans()
	eraser, _ := m.eraser.(rowEraser)
	var at []*rowCursor
	var f front
	for _, r := range inputs {
		c := &rowCursor{scan: m.scan(r, 0, r.blocks)}
		ok, err := c.next()
		if err != nil {
			return err
		}
		if ok {
			at = append(at, c)
			f.add(c.Key)
		}
	}
	for len(at) > 0 {
		same := f.least()
		newest := at[same[len(same)-1]]
		if mutant.On(mutant.MergeKeepsOlder) {
			newest = at[same[0]]
		}
		if m.keeps == nil || m.keeps(newest.Partition) {
			image := newest.Image
			if eraser != nil {
				image = eraser.EraseRow(newest.Key, image)
			}
			if err := m.w.Row(newest.Partition, newest.Conversation, image); err != nil {
				return err
			}
		}
		if err := m.written(); err != nil {
			return err
		}
		for n := len(same) - 1; n >= 0; n-- {
			i := same[n]
			more, err := at[i].next()
			if err != nil {
				return err
			}
			if more {
				f.set(i, at[i].Key)
			} else {
				at = slices.Delete(at, i, i+1)
				f.remove(i)
			}
		}
	}
	return nil
}

func (m *merge) runs(inputs []*Reader) error {
	defer m.endScans()
	var at []*runCursor
	var f front
	for _, r := range inputs {
		c := &runCursor{scan: m.scan(r, r.blocks, r.end)}
		ok, err := c.next()
		if err != nil {
			return err
		}
		if ok {
			at = append(at, c)
			f.add(c.piece.key())
		}
	}
	for len(at) > 0 {
		same := f.least()
		if err := m.run(f.keys[same[0]], at, same); err != nil {
			return err
		}
		for n := len(same) - 1; n >= 0; n-- {
			i := same[n]
			if at[i].piece != nil {
				f.set(i, at[i].piece.key())
			} else {
				at = slices.Delete(at, i, i+1)
				f.remove(i)
			}
		}
	}
	return nil
}

// run joins or drops the runs of a conversation, at which some of the cursors stand.
func (m *merge) run(k Key, at []*runCursor, same []int) error {
	if m.keeps != nil && !m.keeps(k.Partition) {
		for _, i := range same {
			for c := at[i]; c.piece != nil && c.piece.key() == k; {
				if _, err := c.next(); err != nil {
					return err
				}
			}
		}
		return nil
	}
	j := joined{merge: m, key: k}
	for _, i := range same {
		if err := j.add(at[i]); err != nil {
			return err
		}
	}
	return j.finish()
}

// front is the keys at which cursors stand. There are few, so that looking at the
// beginnings of all, which stand together, is faster than to keep them in order.
type front struct {
	prefixes []uint64
	keys     []Key
	same     []int
}

func (f *front) add(k Key) {
	f.prefixes, f.keys = append(f.prefixes, k.prefix()), append(f.keys, k)
}

func (f *front) set(i int, k Key) { f.prefixes[i], f.keys[i] = k.prefix(), k }

func (f *front) remove(i int) {
	f.prefixes, f.keys = slices.Delete(f.prefixes, i, i+1), slices.Delete(f.keys, i, i+1)
}

// least returns the places of the least key, in order; valid until the next call.
func (f *front) least() []int {
	least, same := f.prefixes[0], append(f.same[:0], 0)
	for i, p := range f.prefixes[1:] {
		if p > least {
			continue
		}
		if p == least {
			if d := f.keys[i+1].Compare(f.keys[same[0]]); d > 0 {
				continue
			} else if d == 0 {
				same = append(same, i+1)
				continue
			}
		}
		least, same = p, append(same[:0], i+1)
	}
	f.same = same
	return same
}

// joined is one run of the output.
type joined struct {
	*merge
	key  Key
	end  uint64 // the sequence that comes next
	from *Reader
	run  Run
	to   *Writer // nil while that is not decided

	erased []parley.SeqRange // of the messages that come
}

// erases reports whether some messages from a sequence up to another lose their bodies.
// Sequences are asked for in order.
func (j *joined) erases(from, to parley.Seq) bool {
	for len(j.erased) > 0 && j.erased[0].To < from {
		j.erased = j.erased[1:]
	}
	return len(j.erased) > 0 && j.erased[0].From <= to
}

// erase takes the body of a message away.
func (m *merge) erase(x *Message) {
	if n := m.eraser.Erase(x); n < len(x.Body) {
		x.Body, x.Erased = x.Body[:n], true
	}
}

// begin has the run's messages go to w from now on, after those that were kept back.
func (j *joined) begin(w *Writer) error {
	j.to = w
	if err := w.Run(j.run); err != nil {
		return err
	}
	for i := range j.begun {
		if err := w.add(&j.begun[i]); err != nil {
			return err
		}
	}
	j.begun, j.bodies = j.begun[:0], j.bodies[:0]
	return nil
}

// finish ends the run: one that has not filled a page stays with the rows.
func (j *joined) finish() error {
	if j.to != nil {
		return nil
	}
	return j.begin(j.w)
}

// keep puts a message where its run goes, and decides that once it is known.
func (j *joined) keep(from *Reader, m *Message) error {
	if j.to != nil {
		return j.to.add(m)
	}
	at := len(j.bodies)
	j.bodies = append(j.bodies, m.Body...)
	j.begun = append(j.begun, *m)
	j.begun[len(j.begun)-1].Body = j.bodies[at:]
	if j.mayLeave(from) && (len(j.begun) >= PageMessages || !j.byCount && len(j.bodies) >= PageBytes) {
		return j.begin(j.pages)
	}
	return nil
}

// mayLeave reports whether a run with messages in an input can be one of the pages.
func (j *joined) mayLeave(from *Reader) bool { return from.info.First >= j.pages.info.First }

func (j *joined) beginErasing(from parley.Seq) (err error) {
	if j.eraser != nil {
		j.erased, err = j.eraser.Begin(j.key, from)
	}
	return err
}

// add appends all pieces of the run in one input, and leaves the cursor behind
// them.
func (j *joined) add(c *runCursor) error {
	p := c.piece
	at, _ := c.r.messageBlock(c.block - 1)
	if j.from == nil {
		if err := j.beginErasing(p.First); err != nil {
			return err
		}
		if j.run = p.Run; j.pages == nil {
			if err := j.begin(j.w); err != nil {
				return err
			}
		}
	} else if p.Previous < j.from.info.First || p.Previous > j.from.info.ID {
		return c.r.corrupt(at, "run of %v links to previous segment %d, expected %d", p.Conversation, p.Previous, j.from.info.ID)
	}
	previous, first := p.Previous, j.from == nil
	for ; p != nil && p.key() == j.key; p = c.piece {
		if at, _ = c.r.messageBlock(c.block - 1); !first && uint64(p.First) != j.end {
			return c.r.corrupt(at, "run of %v continues with sequence %d, expected %d", p.Conversation, p.First, j.end)
		}
		if p.Previous != previous {
			return c.r.corrupt(at, "run of %v links to two previous segments, %d and %d", p.Conversation, previous, p.Previous)
		}
		first = false
		j.end = uint64(p.end())
		if err := j.messages(c, p); err != nil {
			return err
		}
		if _, err := c.next(); err != nil {
			return err
		}
	}
	j.from = c.r
	return nil
}

func (j *joined) messages(c *runCursor, p *piece) error {
	// What is packed already, and fills a block, need not be packed again. A block
	// that is cut short for it is the price.
	if b := &c.decoded; j.w.mayCopyFrom(c.r) && b.packed != nil && len(b.pieces) == 1 && b.unpacked+len(b.apart) >= blockTarget/2 && (j.to != nil || j.mayLeave(c.r) && p.to-p.from >= PageMessages) && !j.erases(p.First, p.end()-1) {
		if j.to == nil {
			if err := j.begin(j.pages); err != nil {
				return err
			}
		}
		if err := j.to.copy(b); err != nil {
			return err
		}
		return j.written()
	}
	if err := c.r.open(c.block-1, &c.decoded); err != nil {
		return err
	}
	for i := p.from; i < p.to; i++ {
		j.scratch = c.decoded.message(&j.message, p, i, j.scratch)
		if s := j.message.Seq; j.erases(s, s) {
			j.erase(&j.message)
		}
		if err := j.keep(c.r, &j.message); err != nil {
			return err
		}
	}
	return j.written()
}
