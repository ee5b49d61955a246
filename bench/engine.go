package bench

import (
	"context"
	"errors"
	"maps"
	"os"
	"runtime"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/engine"
)

// bodiesPool is how many bodies a load draws from.
const bodiesPool = 200_000

// Engine puts load on an engine in this process, or on one of Baselines, and
// reports what it did and what it cost, with all that the load left to do
// included. A report with violations is no error.
func Engine(ctx context.Context, o EngineOptions) (*Report, error) {
	return runTrial(ctx, o, func(t *trial) (*Report, error) { return t.measure(ctx) })
}

func runTrial(ctx context.Context, o EngineOptions, measure func(*trial) (*Report, error)) (*Report, error) {
	if err := o.Check(); err != nil {
		return nil, err
	}
	o = o.withDefaults()
	if o.Baseline != "" {
		return runBaseline(ctx, &o)
	}
	f, err := openFolder(&o)
	if err != nil {
		return nil, err
	}
	t := &trial{o: &o, folder: f, bodies: newBodies(o.Seed, o.Bodies, o.Ciphertext)}
	report, err := t.run(ctx, measure)
	return report, errors.Join(err, f.close())
}

// trial is one run on one store.
type trial struct {
	o      *EngineOptions
	folder *folder
	store  store
	bodies *bodies
	crowd  *crowd
	load   *load
	flaws  flaws
	series []Interval
}

func (t *trial) run(ctx context.Context, measure func(*trial) (*Report, error)) (*Report, error) {
	if err := t.ready(ctx); err != nil {
		return nil, err
	}
	report, err := measure(t)
	if err == nil {
		err = t.readBack(ctx)
	}
	if err = errors.Join(err, t.store.close()); err != nil {
		return nil, err
	}
	t.judge(report)
	return report, nil
}

// ready opens the store, prepared. One with conversations on disk is opened anew,
// so that nothing is in memory that would not be.
func (t *trial) ready(ctx context.Context) error {
	if err := os.MkdirAll(t.folder.dir, 0o755); err != nil {
		return err
	}
	born := time.Now()
	var err error
	if t.store, err = openStore(t.o, vfs.Default, t.folder.dir); err != nil {
		return err
	}
	if t.folder.prepared {
		t.crowd = newCrowd(t.o.Seed, t.o.total(), t.o.Semantics == SemanticsFull, born)
		return nil
	}
	before := newCrowd(t.o.Seed, t.o.total(), t.o.Semantics == SemanticsFull, born.Add(-time.Second))
	if err := prepare(ctx, t.o, t.store, before, t.bodies); err != nil {
		return errors.Join(err, t.store.close())
	}
	if t.o.OnDisk > 0 {
		if err := t.store.close(); err != nil {
			return err
		}
		if t.store, err = openStore(t.o, vfs.Default, t.folder.dir); err != nil {
			return err
		}
	}
	t.crowd = newCrowd(t.o.Seed, t.o.total(), t.o.Semantics == SemanticsFull, time.Now())
	return t.folder.ready(t.o)
}

// measure runs the load, has the store pay its debts, and reports.
func (t *trial) measure(ctx context.Context) (*Report, error) {
	t.load = newLoad(t.o, t.store, t.crowd, t.bodies, t.flaws.add)
	if t.o.OnDisk > 0 {
		if err := warm(ctx, t.store, t.load.talks); err != nil {
			return nil, err
		}
	}
	runtime.GC()
	before, err := t.reading()
	if err != nil {
		return nil, err
	}
	profile, err := startStages()
	if err != nil {
		return nil, err
	}
	watch := t.startWatch(watchEvery)
	err = t.load.run(ctx)
	loaded, readErr := t.reading()
	t.series = watch.stop()
	err = errors.Join(err, readErr)
	if err == nil {
		err = settle(ctx, t.store.engine())
	}
	took, stageErr := profile.stop()
	settled, readErr := t.reading()
	if err = errors.Join(err, stageErr, readErr); err != nil {
		return nil, err
	}
	r := t.report(before, loaded, settled, took)
	return r, t.addCompressed(r.Metrics)
}

// reading is what is read before and after.
type reading struct {
	selfUsage
	stats engine.Stats
}

func (t *trial) reading() (reading, error) {
	s, err := readSelf()
	return reading{s, t.store.engine().Stats()}, err
}

func (t *trial) report(before, loaded, settled reading, stages map[string]time.Duration) *Report {
	m := map[string]float64{}
	n := float64(t.load.sent())
	m["messages"] = n
	m["msgs_per_s"] = n / settled.at.Sub(before.at).Seconds()
	m["load_msgs_per_s"] = n / loaded.at.Sub(before.at).Seconds()
	m["drain_s"] = settled.at.Sub(loaded.at).Seconds()
	addPercentiles(m, "ack", t.load.acks())
	addCost(m, n, before.selfUsage, settled.selfUsage, stages)
	busy := loaded.at.Sub(before.at).Seconds()
	m["load_cores"] = (loaded.harness - before.harness).Seconds() / busy
	m["log_write_share"] = float64(loaded.stats.Log.Syncs.Sum-before.stats.Log.Syncs.Sum) / 1e6 / busy
	m["apply_share"] = stages["apply"].Seconds() / busy
	m["machine_memory_ns"] = float64(memoryTime())
	m["gc_pause_ms_p99"] = pauseSince(before.selfUsage, settled.selfUsage, 0.99).Seconds() * 1000
	var marks, asked, tried, again int64
	unsent := 0
	for i := range t.load.tally {
		unsent += t.load.tally[i].unsent
		marks += t.load.tally[i].marks
		asked += t.load.tally[i].asked
		tried += t.load.tally[i].refused
		again += t.load.tally[i].again
	}
	m["appends_again"], m["sends_again"] = float64(tried), float64(again)
	if t.o.Rate > 0 {
		m["unsent"] = float64(unsent)
	}
	if !t.o.NoReceipts && n > 0 {
		m["marks_per_msg"], m["marks_read_for_per_msg"] = float64(marks)/n, float64(asked)/n
	}
	if t.o.ColdRate > 0 {
		m["cold_msgs_per_s"] = float64(t.load.cold.sent.Load()) / loaded.at.Sub(before.at).Seconds()
		m["cold_refused"] = float64(t.load.cold.refused.Load())
		h := newHistogram()
		t.load.cold.ack.addTo(h)
		addPercentiles(m, "cold_ack", h)
	}
	t.addEngine(m, n, before, settled)
	addSteadiness(m, t.series)
	return &Report{
		Schema: schema, Command: command(), Commit: commit(), Machine: thisMachine(t.folder.dir),
		ForeignCPU: foreign(before.selfUsage, settled.selfUsage), Params: t.o.params(), Metrics: m,
		Baselines: map[string]map[string]float64{}, Series: t.series,
	}
}

// addEngine adds what the engine says of itself.
func (t *trial) addEngine(m map[string]float64, n float64, before, settled reading) {
	since := func(of func(*engine.Stats) uint64) float64 { return float64(of(&settled.stats) - of(&before.stats)) }
	flushes := since(func(s *engine.Stats) uint64 { return s.Flushes })
	m["flushes"] = flushes
	if flushes > 0 {
		m["flush_window_s"] = settled.at.Sub(before.at).Seconds() / flushes
	}
	if groups := since(func(s *engine.Stats) uint64 { return s.Groups }); groups > 0 {
		m["records_per_group"] = since(func(s *engine.Stats) uint64 { return s.Applied }) / groups
	}
	m["loads"] = since(func(s *engine.Stats) uint64 { return s.Loads })
	m["loads_per_s"] = m["loads"] / settled.at.Sub(before.at).Seconds()
	m["evicted"] = since(func(s *engine.Stats) uint64 { return s.Evicted })
	m["merges"] = since(func(s *engine.Stats) uint64 { return s.Merges })
	m["row_memory_mb"] = float64(settled.stats.RowBytes) / (1 << 20)
	if n == 0 {
		return
	}
	rows := since(func(s *engine.Stats) uint64 { return s.RowsFlushed })
	m["row_writes_per_msg"] = rows / n
	m["stored_bytes_per_msg"] = float64(settled.stats.SegmentBytes-before.stats.SegmentBytes) / n
	m["merged_bytes_per_msg"] = since(func(s *engine.Stats) uint64 { return s.MergedBytes }) / n
	if written := m[stagePrefix+rowsStage]; rows > 0 && written > 0 {
		m["cpu_us_per_row_write"] = written * n / rows
	}
}

// messageSize is what a message of the load counts as when bytes written are
// compared with it: its body, its header and its record's.
const messageSize = 200

// addCost adds what the process, and so the store and the load together, has
// used, and how it falls on the stages.
func addCost(m map[string]float64, n float64, before, after selfUsage, stages map[string]time.Duration) {
	if n == 0 {
		return
	}
	cpu := after.harness - before.harness
	m["cpu_us_per_msg"] = cpu.Seconds() * 1e6 / n
	m["cores"] = cpu.Seconds() / after.at.Sub(before.at).Seconds()
	m["allocs_per_msg"] = float64(after.allocations-before.allocations) / n
	m["write_amplification"] = float64(after.written-before.written) / (messageSize * n)
	m["disk_bytes_per_msg"] = float64(after.written-before.written) / n
	if peak, err := peakMemory(os.Getpid()); err == nil {
		m["rss_mb"] = float64(peak) / (1 << 20)
	}
	if addStageCosts(m, stages) {
		m["harness_cpu_us_per_msg"] = m["cpu_us_per_msg_harness"]
		delete(m, "cpu_us_per_msg_harness")
	}
}

// addStageCosts divides the CPU per message among the stages. It reports false for an empty profile.
func addStageCosts(m map[string]float64, stages map[string]time.Duration) bool {
	// The profile counts in samples; what getrusage says is shared out by them.
	var sampled time.Duration
	for _, d := range stages {
		sampled += d
	}
	if sampled == 0 {
		return false
	}
	for stage, d := range stages {
		m["cpu_us_per_msg_"+stage] = m["cpu_us_per_msg"] * d.Seconds() / sampled.Seconds()
	}
	addCaps(m)
	return true
}

// foreign is the share of the machine, in per cent, that others took.
func foreign(before, after selfUsage) float64 {
	wall := after.at.Sub(before.at).Seconds() * float64(runtime.NumCPU())
	others := (after.machine - before.machine) - (after.harness - before.harness)
	return max(0, 100*others.Seconds()/wall)
}

// judge adds what was found wrong.
func (t *trial) judge(r *Report) {
	t.flaws.mu.Lock()
	defer t.flaws.mu.Unlock()
	r.Metrics["violations"] = float64(t.flaws.count)
	for _, kind := range slices.Sorted(maps.Keys(t.flaws.kinds)) {
		r.Metrics["violations_"+kind] = float64(t.flaws.kinds[kind])
	}
	r.Violations = slices.Clone(t.flaws.first)
}
