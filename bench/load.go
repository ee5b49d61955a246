package bench

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"runtime/pprof"
	"sync"
	"sync/atomic"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"github.com/parleychat/parley"
)

// load is messages on their way into a store.
type load struct {
	o      *EngineOptions
	store  store
	bodies *bodies
	say    func(*flaw)

	began time.Time
	over  atomic.Bool // no more messages are wanted
	talks []*talk
	asks  chan markDue // marks for which the store must read
	tally []loadTally  // of each producer or caller

	shared sharedHistogram // of callers
	cold   coldTally

	slowest atomic.Int64 // the longest append since the watch last looked, as a time.Duration
}

// loadTally is what one goroutine did. It is read after it has ended, but for
// sent, which is read while it runs.
type loadTally struct {
	sent    atomic.Int64 // messages acknowledged
	marks   int64        // acknowledged
	asked   int64        // of them, those for which the store was read
	refused int64        // appends that were tried again
	again   int64        // messages likewise, which were refused one by one
	unsent  int          // messages that were due, and waited for room until the load was over
	ack     *hdrhistogram.Histogram
	_       [64]byte
}

// flight is one append on its way.
type flight struct {
	batch    storeBatch
	sends    []sentDue
	marks    []int32 // where the answers of owed are
	owed     []markDue
	intended time.Time
	took     time.Duration // since it was intended
	fresh    bool          // never sent
	again    int           // of sends, those that were refused before
}

type sentDue struct {
	since  time.Duration // when it was first intended, since the load began; 0 with its append
	room   int32
	number uint32
	at     int32 // where the answer is
	end    uint8
}

// askers is how many marks are read for at the same time.
const askers = 32

// overloadedPause is how long an append waits that was refused because the store
// is behind.
const overloadedPause = 200 * time.Microsecond

// The label of goroutines by which a profile tells the stages apart. The engine
// sets the other values on its own.
var (
	harnessStage = stageLabel("harness")
	appendStage  = stageLabel("append")
)

func stageLabel(stage string) context.Context {
	return pprof.WithLabels(context.Background(), pprof.Labels("stage", stage))
}

// initialProcs leaves out the processors that the program adds for blocked threads.
var initialProcs = runtime.GOMAXPROCS(0)

// producers is how many goroutines make the load. They share the conversations.
func (o *EngineOptions) producers() int {
	if o.Locality == LocalityOne {
		return 1
	}
	return min(initialProcs, 4, max(o.InFlight, 1), max(o.Conversations, o.Bursts))
}

func newLoad(o *EngineOptions, s store, c *crowd, p *bodies, say func(*flaw)) *load {
	l := &load{o: o, store: s, bodies: p, say: say, asks: make(chan markDue, 1<<12)}
	n := o.producers()
	if o.Callers > 0 {
		n = o.Callers
	}
	l.tally = make([]loadTally, n)
	for part := range o.producers() {
		l.talks = append(l.talks, newTalk(o, c, part, o.producers(), say))
	}
	return l
}

// next returns a load that continues the same conversations with other options.
func (l *load) next(o *EngineOptions) *load {
	return &load{o: o, store: l.store, bodies: l.bodies, say: l.say, talks: l.talks, asks: make(chan markDue, cap(l.asks)), tally: make([]loadTally, len(l.tally))}
}

// sent is the messages acknowledged so far.
func (l *load) sent() (n int64) {
	for i := range l.tally {
		n += l.tally[i].sent.Load()
	}
	return n
}

// run sends until the end and returns when all is answered.
func (l *load) run(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	l.began = time.Now()
	if l.o.Duration > 0 {
		timer := time.AfterFunc(l.o.Duration, func() { l.over.Store(true) })
		defer timer.Stop()
	}
	stop := context.AfterFunc(ctx, func() { l.over.Store(true) })
	defer stop()
	failed := func(err error) {
		if err != nil {
			cancel(err)
		}
	}
	var asking sync.WaitGroup
	for range askers {
		asking.Go(func() { failed(l.ask(ctx)) })
	}
	var producing sync.WaitGroup
	if l.o.Callers > 0 {
		l.startCallers(ctx, &producing, failed)
	} else {
		for i, t := range l.talks {
			producing.Go(func() { failed(l.produce(ctx, t, i)) })
		}
	}
	if l.o.ColdRate > 0 {
		producing.Go(func() { failed(l.wake(ctx, l.talks[0].crowd)) })
	}
	producing.Wait()
	close(l.asks)
	asking.Wait()
	for _, t := range l.talks {
		t.judge()
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return nil
}

// ask raises the marks for which old messages must be read.
func (l *load) ask(ctx context.Context) error {
	pprof.SetGoroutineLabels(appendStage)
	for m := range l.asks {
		if err := insist(ctx, func() error { return l.store.acknowledge(ctx, &m) }); err != nil {
			if ctx.Err() != nil {
				continue // the queue is emptied all the same
			}
			l.say(newFlaw(refused, "watermark in conversation %v: %v", m.conversation, err))
		}
	}
	return nil
}

// again reports whether a refusal invites to try later.
func again(err error) bool {
	return errors.Is(err, parley.Overloaded) || errors.Is(err, parley.Unavailable)
}

// produce is the load of one part.
func (l *load) produce(ctx context.Context, t *talk, n int) error {
	pprof.SetGoroutineLabels(harnessStage)
	l.tally[n].ack = newHistogram()
	pace, err := l.pace(n)
	if err != nil {
		return err
	}
	defer pace.close()
	flights := max(l.o.InFlight/len(l.talks), 1)
	ready := make(chan *flight, flights)
	for range flights {
		f := &flight{fresh: true}
		f.batch = l.store.newBatch(func() {
			if f.took = time.Since(f.intended); int64(f.took) > l.slowest.Load() {
				l.slowest.Store(int64(f.took))
			}
			ready <- f
		})
		ready <- f
	}
	quota := l.o.Messages / len(l.talks)
	for away := 0; ; {
		intended, err := pace.next(&l.over)
		if err != nil {
			return err
		}
		f := <-ready
		if !f.fresh {
			away--
		}
		if err := l.answers(t, f, n); err != nil {
			return err
		}
		t.tick(time.Since(l.began))
		if l.over.Load() || l.o.Messages > 0 && quota <= 0 {
			if l.over.Load() {
				l.tally[n].unsent = l.o.Batch * pace.unmade(intended, l.began.Add(l.o.Duration))
			}
			return l.drain(ctx, t, n, f, ready, away)
		}
		room := l.o.Batch
		if l.o.Messages > 0 {
			room = min(room, quota)
		}
		var aside []*flight // there was nothing to send: who could write waits for answers
		for {
			f.intended = intended
			if err := l.fill(t, f, room); err != nil {
				return err
			}
			if len(f.sends)+len(f.marks) > 0 || away == 0 {
				break
			}
			f.fresh = true
			aside = append(aside, f)
			if f = <-ready; !f.fresh {
				away--
			}
			if err := l.answers(t, f, n); err != nil {
				return err
			}
		}
		for _, f := range aside {
			ready <- f
		}
		quota -= len(f.sends) - f.again
		if err := l.append(ctx, f, n); err != nil {
			return err
		}
		away++
	}
}

// drain takes the answers that are still to come, and what people owe by then.
func (l *load) drain(ctx context.Context, t *talk, n int, f *flight, ready chan *flight, away int) error {
	for {
		for ; away > 0; away-- {
			f = <-ready
			for f.fresh {
				f = <-ready
			}
			if err := l.answers(t, f, n); err != nil {
				return err
			}
			f.fresh = true
		}
		f.intended = time.Now()
		if err := l.fill(t, f, min(l.o.Batch, len(t.again))); err != nil {
			return err
		}
		if len(f.marks)+len(f.sends) == 0 {
			return nil
		}
		if err := l.append(ctx, f, n); err != nil {
			return err
		}
		away++
	}
}

// fill chooses what goes into an append, and hands it over.
func (l *load) fill(t *talk, f *flight, room int) error {
	f.owed = f.owed[:0]
	for len(f.owed) < max(4*l.o.Batch, 64) {
		m, ok := t.nextMark()
		if !ok {
			break
		}
		f.owed = append(f.owed, m)
	}
	for range room {
		due, again := t.pickAgain()
		if again {
			f.again++
		} else {
			at, end := t.pick()
			if at < 0 {
				break
			}
			due = sendAgain{room: int32(at), end: end}
		}
		r := &t.rooms[due.room]
		r.handed[due.end]++
		r.inFlight++
		f.sends = append(f.sends, sentDue{since: due.since, room: due.room, number: r.handed[due.end], end: due.end})
	}
	if err := l.fillMarks(f); err != nil {
		return err
	}
	for from := 0; from < len(f.sends); from += together {
		some := f.sends[from:min(from+together, len(f.sends))]
		l.aim(t, some)
		if err := l.fillSends(t, f, some); err != nil {
			return err
		}
	}
	return nil
}

func (l *load) fillMarks(f *flight) error {
	pprof.SetGoroutineLabels(appendStage)
	defer pprof.SetGoroutineLabels(harnessStage)
	for i := range f.owed {
		at, err := f.batch.mark(&f.owed[i])
		if err != nil {
			return fmt.Errorf("watermark in conversation %v: %w", f.owed[i].conversation, err)
		}
		f.marks = append(f.marks, int32(at))
	}
	return nil
}

// fillSends adds sends whose bodies were found.
func (l *load) fillSends(t *talk, f *flight, some []sentDue) error {
	pprof.SetGoroutineLabels(appendStage)
	defer pprof.SetGoroutineLabels(harnessStage)
	for i := range some {
		s := &some[i]
		r := &t.rooms[s.room]
		body, kind := l.bodies.at(t.aimed[i])
		at, err := f.batch.send(r, s.end, s.number, body, kind)
		if err != nil {
			return fmt.Errorf("message in conversation %v: %w", r.id, err)
		}
		s.at = int32(at)
	}
	return nil
}

// aim finds the bodies of some sends.
func (l *load) aim(t *talk, sends []sentDue) {
	for i, s := range sends {
		r := &t.rooms[s.room]
		t.aimed[i] = l.bodies.place(r.conversation, s.end, r.streams[s.end], s.number)
	}
	t.warmed += uint64(l.bodies.warm(t.aimed[:len(sends)]))
}

// append hands it over, again and again while the store is behind.
func (l *load) append(ctx context.Context, f *flight, n int) error {
	f.fresh = false
	pprof.SetGoroutineLabels(appendStage)
	defer pprof.SetGoroutineLabels(harnessStage)
	if f.intended.IsZero() {
		f.intended = time.Now()
	}
	for {
		err := f.batch.append()
		if err == nil || !again(err) {
			return err
		}
		l.tally[n].refused++
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(overloadedPause):
		}
	}
}

// answers takes what became of an append, and empties it.
func (l *load) answers(t *talk, f *flight, n int) error {
	if f.fresh {
		return nil
	}
	tally := &l.tally[n]
	if err := f.batch.err(); err != nil {
		return err
	}
	acknowledged := int64(0)
	for i, s := range f.sends {
		if i%together == 0 {
			for _, next := range f.sends[i:min(i+together, len(f.sends))] {
				t.warmed += t.rooms[next.room].touch()
			}
		}
		code, seq, _ := f.batch.answer(int(s.at))
		since := s.since
		switch {
		case code != parley.OK:
			tally.again++
			if since == 0 {
				since = f.intended.Sub(l.began)
			}
		case since > 0:
			late := f.intended.Add(f.took).Sub(l.began) - since
			_ = tally.ack.RecordValue(min(max(late, 0), latencyMax).Microseconds())
			tally.sent.Add(1)
		default:
			acknowledged++
		}
		t.answered(s.room, s.end, since, code, seq)
	}
	for i, at := range f.marks {
		switch code, _, facts := f.batch.answer(int(at)); {
		case facts:
			l.asks <- f.owed[i]
			tally.asked++
		case code == parley.Overloaded || code == parley.Unavailable:
			t.marks = append(t.marks, f.owed[i])
			tally.marks--
		case code != parley.OK:
			l.say(newFlaw(refused, "watermark in conversation %v: %v", f.owed[i].conversation, code))
		}
	}
	tally.sent.Add(acknowledged)
	tally.marks += int64(len(f.marks))
	if acknowledged > 0 {
		_ = tally.ack.RecordValues(min(max(f.took, 0), latencyMax).Microseconds(), acknowledged)
	}
	f.batch.reset()
	f.sends, f.marks, f.again, f.intended = f.sends[:0], f.marks[:0], 0, time.Time{}
	return nil
}

// acks is the latencies of all.
func (l *load) acks() *hdrhistogram.Histogram {
	h := newHistogram()
	for i := range l.tally {
		if l.tally[i].ack != nil {
			h.Merge(l.tally[i].ack)
		}
	}
	l.shared.addTo(h)
	return h
}
