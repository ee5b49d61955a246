package chat

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
)

// TestMetamorphic carries out one plan under several sets of options: heads and
// segments of every size, rows in memory or not, merges raw and packed, with
// goroutines and without, closed and opened on the way, and with the power cut,
// whereupon 0 to 90 % of what was not synced is left. The model says what comes
// of each command, so there is one history: nothing that was acknowledged is lost,
// what is there is the plan's beginning without a gap, every set gives every
// command the same result, and those with the same partitions end in one state.
//
// PARLEY_SEED runs one seed, PARLEY_SEEDS that many.
func TestMetamorphic(t *testing.T) {
	seeds := testenv.Depth[uint64](4, 20, 100)
	first, last := testenv.Seeds(t, seeds)
	users := planUsers(t)
	var sum morphs
	t.Run("seeds", func(t *testing.T) {
		for seed := first; seed <= last; seed++ {
			t.Run(fmt.Sprint(seed), func(t *testing.T) {
				t.Parallel()
				if sum.failed.Load() {
					t.SkipNow()
				}
				if err := runPlan(t, seed, users, &sum); err != nil {
					sum.failed.Store(true)
					t.Errorf("%v\nrepeat with: PARLEY_SEED=%d go test ./internal/chat -run TestMetamorphic -count=20", err, seed)
				}
			})
		}
	})
	t.Logf("%d seeds: %d commands, %d cuts, %d restarts, %d flushes, %d merges, %d rows loaded, %d evicted; one history, 0 lost, 0 gaps",
		last-first+1, sum.commands.Load(), sum.cuts.Load(), sum.closes.Load(), sum.flushes.Load(), sum.merges.Load(), sum.loads.Load(), sum.evicted.Load())
	if first < last && (sum.cuts.Load() == 0 || sum.closes.Load() == 0 || sum.flushes.Load() == 0 || sum.merges.Load() == 0 || sum.loads.Load() == 0 || sum.evicted.Load() == 0) {
		t.Error("not everything was reached")
	}
}

// morphs is what happened in all runs.
type morphs struct {
	failed                                                  atomic.Bool
	commands, cuts, closes, flushes, merges, loads, evicted atomic.Uint64
}

func (m *morphs) add(s engine.Stats) {
	m.flushes.Add(s.Flushes)
	m.merges.Add(s.Merges)
	m.loads.Add(s.Loads)
	m.evicted.Add(s.Evicted)
}

const planSteps = 240

// runPlan has the same plan carried out by several stores.
func runPlan(t *testing.T, seed uint64, users []Login, sum *morphs) error {
	p := newPlan(seed, users, planSteps)
	partitions := []int{1, 2, partitionsMost}
	a, b := partitions[seed%3], partitions[(seed+1)%3]
	results := make([]engine.Result, len(p.steps))
	hashes := make(map[int][32]byte)
	var lists string
	for i, n := range []int{a, a, b, b} {
		m := morph{
			t: t, plan: p, rng: rand.New(rand.NewPCG(seed, uint64(i+1))), sum: sum, partitions: n, plain: i == 0,
			disk: vfs.NewCrashableMem(), results: results,
		}
		hash, users, err := m.run()
		if err != nil {
			return strict.Errorf("run %d, %d partitions, life %d, %s: %w", i, n, m.lives, m.described(), err)
		}
		if other, ok := hashes[n]; ok && other != hash {
			return strict.Errorf("run %d, %d partitions, %s: another state than before", i, n, m.described())
		}
		if lists != "" && lists != users {
			return strict.Errorf("run %d, %d partitions, %s: other lists than before", i, n, m.described())
		}
		hashes[n], lists = hash, users
	}
	return nil
}

// morph is one store that carries out a plan, over its lives.
type morph struct {
	t          *testing.T
	plan       *plan
	rng        *rand.Rand // what is done besides, and when it ends
	sum        *morphs
	partitions int
	plain      bool // one life, and options that leave everything in memory
	disk       *vfs.MemFS
	results    []engine.Result // the first that a run was told of each step; Time 0 for none

	set   engine.Options // in force
	lives int
	done  atomic.Int64 // steps that are done
	most  int          // that may be on the disk, but for those of one append
	model *model       // after them
}

func (m *morph) run() (hash [32]byte, lists string, err error) {
	for int(m.done.Load()) < len(m.plan.steps) {
		if err := m.live(); err != nil {
			return hash, "", err
		}
	}
	for range 2 { // the second has nothing to replay
		s, err := m.open(m.disk)
		if err != nil {
			return hash, "", err
		}
		before := hash
		err = m.arrive(s, len(m.plan.steps))
		if err == nil {
			hash, err = s.Engine().Hash()
		}
		if err == nil && before != [32]byte{} && before != hash {
			err = errors.New("another state after a clean close")
		}
		if err == nil {
			lists, err = m.lists(s)
		}
		if err := errors.Join(err, s.Close()); err != nil {
			return hash, "", err
		}
	}
	return hash, lists, nil
}

// options are another set for each life.
func (m *morph) options() engine.Options {
	o := engine.Options{Partitions: m.partitions, HeadSize: 64 << 10, HeadsMax: 400, Now: func() time.Time { return planBegins }}
	if m.plain {
		return o
	}
	o.HeadSize = []int{64 << 10, 100 << 10, 160 << 10}[m.rng.IntN(3)]
	o.HeadsMax = []int{2, 4, 400}[m.rng.IntN(3)]
	o.HeadRowsMax = []int{1, 3, 10, 1_000_000}[m.rng.IntN(4)]
	if o.HeadRowsMax == 3 { // not drawn, so that seeds stay what they are
		o.SealAfter, o.SealEvery = 1, 10*time.Millisecond
	}
	o.RowMemory = []int{1500, 6000, 1 << 30}[m.rng.IntN(3)]
	o.BlockCache = []int{1, 64 << 10, 1 << 20}[m.rng.IntN(3)]
	o.MergeRaw = m.rng.IntN(2) == 0
	o.Manual = m.rng.IntN(4) == 0
	return o
}

func (m *morph) open(disk vfs.FS) (*Service, error) {
	m.set = m.options()
	m.lives++
	opts := testOptions(m.plan.limit)
	set := m.set
	set.Logger = opts.Engine.Logger
	opts.Engine = set
	s, err := Open(disk, "data", opts)
	if err != nil {
		return nil, fmt.Errorf("open: %w", err)
	}
	return s, nil
}

func (m *morph) described() string {
	o := &m.set
	return fmt.Sprintf("HeadSize %d, HeadsMax %d, HeadRowsMax %d, RowMemory %d, BlockCache %d, MergeRaw %v, Manual %v",
		o.HeadSize, o.HeadsMax, o.HeadRowsMax, o.RowMemory, o.BlockCache, o.MergeRaw, o.Manual)
}

// live carries on with the plan until it is done, the power goes, or the store is
// closed.
func (m *morph) live() error {
	cut := m.powerCut()
	until := len(m.plan.steps)
	if m.plain {
		cut = &powerCut{} // never
	} else if m.rng.IntN(3) == 0 {
		until = m.rng.IntN(until)
	}
	s, err := m.open(cut.over(m))
	if err != nil {
		return err
	}
	least := int(m.done.Load())
	if err = m.arrive(s, least); err == nil {
		err = m.work(s, max(until, least+1), cut)
	}
	if err == nil && until < len(m.plan.steps) && m.rng.IntN(2) == 0 {
		cut.now(m) // not in the middle of anything
	}
	m.sum.add(s.Engine().Stats())
	if err := errors.Join(err, s.Close()); err != nil {
		return err
	}
	if cut.left == nil {
		m.sum.closes.Add(1)
		return nil
	}
	m.sum.cuts.Add(1)
	m.disk = cut.left
	m.done.Store(cut.told)
	m.most = max(m.most, int(cut.most))
	return nil
}

// arrive finds out how far a store that was opened is, which must be at least so
// many steps, and holds it to the model.
func (m *morph) arrive(s *Service, least int) error {
	times := make([]int64, m.partitions)
	newest := int64(0)
	for p := range times {
		s.Engine().View(parley.PartitionID(p), func(v *engine.View) { times[p] = v.Time() })
		newest = max(newest, times[p])
	}
	n, due := 0, make([]int64, m.partitions)
	for p := range due {
		due[p] = planBegins.UnixMicro() // of the settings
	}
	for ; n < len(m.plan.steps) && m.plan.steps[n].Time <= newest; n++ {
		due[s.Engine().Partition(parley.DefaultTenant, m.plan.steps[n].of)] = m.plan.steps[n].Time
	}
	most := max(least, m.most)
	switch {
	case n < least:
		return fmt.Errorf("step %d was acknowledged, the store ends at %d", least, n)
	case n > most && slices.ContainsFunc(m.plan.steps[most:n-1], func(st step) bool { return !st.more }):
		return fmt.Errorf("step %d was not asked for yet, the newest acknowledged was %d", n, most)
	case !slices.Equal(times, due):
		return fmt.Errorf("the partitions are at %v, with %d steps done they should be at %v", times, n, due)
	}
	m.done.Store(int64(n))
	m.most = n
	m.model = m.plan.after(n)
	return m.compare(s)
}

// work does steps, and what comes to its mind in between.
func (m *morph) work(s *Service, until int, cut *powerCut) error {
	stop := m.beside(s)
	defer stop()
	for !cut.off.Load() {
		n := int(m.done.Load())
		if n >= until {
			return nil
		}
		if err := m.between(s); err != nil {
			return err
		}
		to := n + 1
		for to < until && m.plan.steps[to-1].more {
			to++
		}
		results, err := m.append(s, m.plan.steps[n:to])
		if err != nil {
			return err
		}
		for i := range results {
			if err := m.told(n+i, results[i]); err != nil {
				return err
			}
		}
		to = n + len(results)
		m.done.Store(int64(to))
		m.sum.commands.Add(uint64(to - n))
	}
	return nil
}

// between flushes, merges, compares, or steps in manual mode.
func (m *morph) between(s *Service) error {
	e, ctx := s.Engine(), context.Background()
	for m.set.Manual && m.rng.IntN(3) > 0 {
		e.Step(engine.Piece(m.rng.IntN(engine.Pieces)))
	}
	if m.plain {
		return nil
	}
	switch m.rng.IntN(40) {
	case 0, 1, 2:
		return e.Checkpoint(ctx)
	case 3:
		return e.Settle(ctx)
	case 4:
		return m.compare(s)
	}
	return nil
}

// append does steps as one batch, again while the store is overloaded. Where the log was full before
// the last, there are results of those before that.
func (m *morph) append(s *Service, steps []step) ([]engine.Result, error) {
	for began := time.Now(); ; {
		if time.Since(began) > time.Minute {
			return nil, fmt.Errorf("overloaded for a minute: %+v", s.Engine().Stats())
		}
		cmds := make([]engine.Command, len(steps))
		for i := range steps {
			cmds[i] = steps[i].Command
			cmds[i].Partition = s.Engine().Partition(parley.DefaultTenant, steps[i].of)
		}
		results, err := s.Engine().AppendWait(context.Background(), cmds...)
		full := func(r engine.Result) bool { return r.Code == parley.Overloaded }
		if i := slices.IndexFunc(results, full); i > 0 {
			results = results[:i]
		}
		if err == nil && !full(results[0]) {
			return results, nil
		}
		if err != nil && !errors.Is(err, parley.Overloaded) {
			return nil, err
		}
		if m.set.Manual {
			for p := range engine.Pieces {
				s.Engine().Step(engine.Piece(p))
			}
			continue
		}
		time.Sleep(100 * time.Microsecond)
	}
}

// told holds what a step was told to the model, and to what another run was told.
func (m *morph) told(n int, r engine.Result) error {
	st := &m.plan.steps[n]
	st.do(m.model)
	switch {
	case r.Code != st.code:
		return fmt.Errorf("step %d, kind %d: %v, the model says %v", n, st.Kind, r.Code, st.code)
	case st.Kind == rules.KindSend && r.Code == parley.OK && r.Seq != st.seq && !(r.Repeat && r.Seq == 0):
		return fmt.Errorf("step %d: sequence %d, the model says %d", n, r.Seq, st.seq)
	case m.results[n].Time != 0 && m.results[n] != r:
		return fmt.Errorf("step %d, kind %d: %+v, and %+v before", n, st.Kind, r, m.results[n])
	}
	m.results[n] = r
	return nil
}
