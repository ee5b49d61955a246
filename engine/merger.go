package engine

import (
	"errors"
	"runtime"
	"slices"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley/internal/base/durable"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/tiering/segment"
)

// merger writes segments in place of others, for merges, seals and rewrites. Its callers
// choose the segments.
type merger struct {
	*segmentStore
	machine    Machine
	stats      *counters
	clear      func(path string) error // sets aside a file that has the name of an output
	flushesLag func() bool
	throttle   *throttle
	stopping   atomic.Bool // running work gives up
	closing    atomic.Bool // long work gives up
}

// merge writes one segment in place of several: first the file, then the
// catalogue, and only then are the old files deleted.
func (m *merger) merge(from []*openSegment) error {
	defer m.throttle.merged()
	first, id := from[0].first, from[len(from)-1].id
	level := mergedLevel(from)
	if err := m.space.roomToMerge(from); err != nil {
		return err
	}
	raw := mergedAgainSoon(from) || (level == 1 && m.inBusyPeriod(from[0]))
	out, err := m.output(listed{first: first, id: id, level: level}, m.opts.compresses(level) && !raw)
	if err != nil {
		return err
	}
	out.UseShortBlocks(m.segments.cache, readersOf(from))
	erased, _, err := m.mergeSegments(&pacer{m: m}, out.Writer, readersOf(from), nil)
	if err != nil {
		return errors.Join(err, out.abort())
	}
	if err := out.finish(from); err != nil {
		out.remove()
		return err
	}
	return m.putMerged(from, erased, out)
}

func readersOf(from []*openSegment) (list []*segment.Reader) {
	for _, o := range from {
		list = append(list, o.reader)
	}
	return list
}

// output is a segment that a merge writes.
type output struct {
	*segment.Writer
	listed
	m     *merger
	files []string
}

func (m *merger) output(l listed, compress bool) (*output, error) {
	o := &output{listed: l, m: m, files: l.files(m.fs, m.dir)}
	for _, path := range o.files {
		if err := m.clear(path); err != nil {
			return nil, err
		}
	}
	w, err := segment.Create(m.fs, o.files[0], l.id, l.first, segment.WriterOptions{Compress: compress})
	o.Writer = w
	return o, err
}

// abort removes what was written.
func (o *output) abort() error {
	defer o.remove()
	return o.Abort()
}

// remove removes the files, which nothing names: they take room.
func (o *output) remove() {
	for _, path := range o.files {
		o.m.segments.undeleted.remove(path)
	}
}

// finish makes the files durable, with their names. After an error they are the caller's to remove.
func (o *output) finish(from []*openSegment) error {
	info, err := o.Finish()
	if err == nil && o.role == pages {
		err = o.writeDirectory()
	}
	if err != nil {
		return err
	}
	o.size, o.messages, o.rows, o.until = info.Size, info.Messages, info.Rows, from[len(from)-1].until
	return durable.SyncDir(o.m.fs, o.m.fs.PathDir(o.files[0]))
}

func (o *output) writeDirectory() error {
	r, err := segment.Open(o.m.fs, o.files[0])
	if err != nil {
		return err
	}
	pace := pacer{m: o.m, quiet: true}
	return errors.Join(segment.WriteDirectory(o.m.fs, o.files[1], r, pace.pace), r.Close())
}

// putMerged names what a merge has written in place of what it read, and has readers find
// it. The first output is that of the rows, if there are any. The messages that were erased
// on the way wait for it no longer.
func (m *merger) putMerged(from []*openSegment, erased []erasure, outputs ...*output) error {
	if mutant.On(mutant.DeleteBeforeCommit) {
		for _, o := range from {
			_ = m.fs.Remove(o.files[0])
		}
	}
	var old, names []listed
	for _, o := range from {
		old = append(old, o.listed)
	}
	for _, o := range outputs {
		names = append(names, o.listed)
	}
	if err := m.space.roomForCatalogue(); err != nil {
		for _, o := range outputs {
			o.remove()
		}
		return err
	}
	m.naming.RLock()
	defer m.naming.RUnlock()
	if err := m.catalogue.merge(m.opts.Now().UnixMicro(), old, erased, names...); err != nil {
		return err
	}
	m.stats.merges.Add(1)
	opened := make([]*openSegment, len(names))
	for i, l := range names {
		m.stats.mergedBytes.Add(uint64(l.size))
		var err error
		opened[i], err = m.segments.openOne(l)
		if err != nil {
			return err
		}
	}
	return m.segments.replace(func(next *segmentSet) {
		list := &next.all
		if from[0].role == pages {
			list = &next.pages
		}
		at := slices.Index(*list, from[0])
		*list = slices.Replace(*list, at, at+len(from), opened[0])
		next.pages = append(next.pages, opened[1:]...)
	})
}

// compresses says whether merged segments of a level are compressed.
func (o *Options) compresses(level uint8) bool { return !o.MergeRaw && level > 0 }

// rawMergeMin is the size from which the first merge of flushed segments does not compress.
const rawMergeMin = 128 << 20

// mergedAgainSoon reports whether segments are the full heads of a busy store. Their next merge
// would decompress and compress everything again, so compression is left to it.
func mergedAgainSoon(from []*openSegment) bool {
	size := int64(0)
	for _, o := range from {
		size += o.size
	}
	return mergedLevel(from) == 1 && size >= rawMergeMin
}

// inBusyPeriod reports whether the heads before a segment, in its seal period, were enough for a second merge.
// Segments of level 1 are then short-lived, and decompressing them would be the largest cost of reading recent messages.
func (m *merger) inBusyPeriod(o *openSegment) bool {
	for _, first := range m.segments.current.Load().all {
		if first.role == young && period(first.until, m.opts.SealEvery) == period(o.until, m.opts.SealEvery) {
			return o.first >= first.first+wideMergeHeads
		}
	}
	return false
}

// pacer lets what waits for senders go first: a merge sleeps while heads wait for their flush, or the throttle says so.
// One that is quiet can wait for days. While somebody sends it rests quietRest times as long as it worked,
// or less where it would fall behind: for each message that comes it may read and write quietBytes.
type pacer struct {
	m     *merger
	quiet bool
	input int64  // bytes in the segments that it reads
	keep  uint64 // the disk space that it leaves free; 0: it ends when the disk is low

	since time.Time // when it went on last
	sent  uint64    // messages applied, for which it had done all that they allow
	owed  uint64    // bytes that it has read and written since
	seen  uint64    // commands, until it looked last
}

const (
	paceStep   = 5 * time.Millisecond // how long a merge waits before it looks again
	quietRest  = 31
	quietBytes = 320  // a message of 200 is read, written in less, and some are written again
	quietAhead = 2000 // messages that may come before it does what they allow: it wakes late, and waits for a processor
)

func (p *pacer) pace(n int) error {
	if p.m.opts.Manual {
		return nil // nobody else works meanwhile
	}
	runtime.Gosched() // as a flush does
	now := time.Now()
	if p.since.IsZero() {
		p.since = now
	}
	if !p.quiet {
		n /= spreadFaster
	}
	p.owed += uint64(n)
	until, enough := now.Add(quietRest*now.Sub(p.since)), p.sent+p.owed/quietBytes
	for {
		select {
		case <-p.m.failed:
			return errMergeEnds
		default:
		}
		if p.m.stopping.Load() || (p.input > shortMergeBytes && p.m.closing.Load()) {
			return errMergeEnds
		}
		if p.lacksSpace() {
			return errNoRoom
		}
		before := p.seen
		p.seen = p.m.stats.applied.Load()
		messages := p.m.stats.messages.Load()
		rests := p.spreads() && p.seen != before && messages < enough && time.Now().Before(until)
		if !p.yields() && !rests { // in this order, so that the throttle's sample stays fresh
			p.since = time.Now()
			if messages >= enough {
				p.sent, p.owed = max(enough, messages-min(messages, quietAhead)), 0
			}
			return nil
		}
		time.Sleep(paceStep)
	}
}

// spreadFaster is how many times quietBytes an ordinary merge may read and write for each message.
const spreadFaster = 2

// spreads reports whether the merge rests while messages arrive. In an embedded store ordinary merges do too, unless
// they are urgent: at full speed one takes a fifth of the rate of a lone writer, which the throttle sees as no peak.
func (p *pacer) spreads() bool {
	t := p.m.throttle
	return p.quiet || (p.m.opts.embedded && t.settling.Load() == 0 && !t.urgent.Load())
}

// yields reports whether flushes or senders go first. At the limit of the debt, neither do: a steady load would starve the merges.
func (p *pacer) yields() bool {
	if p.quiet {
		return p.m.flushesLag()
	}
	return p.m.throttle.wait(timing.Now()) || (p.m.flushesLag() && !p.m.throttle.full.Load())
}

// mergeConcurrency is the number of blocks that a merge compresses at once. That is two thirds of its work.
const mergeConcurrency = 4

// mergeSegments is segment.Merge without the bodies that are to go, of which it returns the
// messages. It also reports whether it has erased the image of a row.
func (m *merger) mergeSegments(pace *pacer, w *segment.Writer, from []*segment.Reader, pages *segment.Writer) ([]erasure, bool, error) {
	x := eraser{machine: m.machine, lines: &erasureLines{c: m.catalogue}} // which the first run opens
	if err := x.loadRows(m.catalogue, from[len(from)-1].Info().ID); err != nil {
		return nil, false, err
	}
	o := segment.MergeOptions{Pace: pace.pace, Pages: pages, PagesByCount: m.opts.Replicated, Eraser: &x}
	if !pace.quiet { // other goroutines would not have the low priority
		o.Concurrency = mergeConcurrency
		if pace.spreads() { // one core is left to the program
			o.Concurrency = min(mergeConcurrency, m.throttle.cores-1)
		}
	}
	for _, r := range from {
		pace.input += r.Info().Size
	}
	if m.catalogue.wasSplit() {
		o.Keep = m.catalogue.owned().Has
	}
	if err := segment.Merge(w, from, o); err != nil {
		return nil, false, errors.Join(inputError{err}, x.lines.close())
	}
	return x.erased, x.erasedRows, x.lines.close()
}
