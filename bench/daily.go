package bench

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// The daily curve, as shares of the peak rate.
const (
	dailyBusy  = 0.8
	dailyQuiet = 1.0 / 3
)

// dailyRecoveryMax limits the quiet periods after the busy one. With the default duration, they
// outlast the 10 minutes for which the engine may defer compaction.
const dailyRecoveryMax = 30

// EngineDaily measures the peak rate of an engine, and then offers it a third of that rate, 0.8 of
// it for o.Duration (default one minute), and a third again until no compaction is due. The peak
// and each quiet period last half of o.Duration.
func EngineDaily(ctx context.Context, o EngineOptions) (*Report, error) {
	if o.Rate > 0 || o.Messages > 0 || o.Callers > 0 || o.ColdRate > 0 || o.Baseline != "" {
		return nil, fmt.Errorf("%w: --daily cannot be combined with --rate, --messages or --callers", ErrOptions)
	}
	if o.Duration == 0 {
		o.Duration = time.Minute
	}
	if o.Late > 0 && o.Late.Seconds()/o.withDefaults().TimeScale <= o.Duration.Seconds() {
		return nil, fmt.Errorf("%w: --daily plays no delayed reads; --late divided by --time-scale must exceed --duration", ErrOptions)
	}
	return runTrial(ctx, o, func(t *trial) (*Report, error) { return (&dailyRun{trial: t, acks: newHistogram()}).play(ctx) })
}

// dailyRun plays periods of load on one store, with the same conversations.
type dailyRun struct {
	*trial
	began  time.Time
	acks   *hdrhistogram.Histogram
	unsent int
}

func (d *dailyRun) play(ctx context.Context) (*Report, error) {
	d.load = newLoad(d.o, d.store, d.crowd, d.bodies, d.flaws.add)
	before, err := d.reading()
	if err == nil && d.o.OnDisk > 0 {
		err = warm(ctx, d.store, d.load.talks)
	}
	if err != nil {
		return nil, err
	}
	half := d.o.Duration / 2
	peak, err := d.period(ctx, half, 0)
	if err := errors.Join(err, settle(ctx, d.store.engine())); err != nil {
		return nil, err
	}
	d.began, d.series, d.acks = time.Now(), nil, newHistogram()
	if _, err := d.period(ctx, half, peak*dailyQuiet); err != nil {
		return nil, err
	}
	busy, err := d.period(ctx, d.o.Duration, peak*dailyBusy)
	m := map[string]float64{"peak_msgs_per_s": peak, "busy_msgs_per_s": busy}
	addPercentiles(m, "busy_ack", d.load.acks())
	busyEnd, first := time.Since(d.began).Seconds(), len(d.series)
	for n, paid := 0, -1; n < dailyRecoveryMax && paid < 0 && err == nil; n++ {
		_, err = d.period(ctx, half, peak*dailyQuiet)
		paid = slices.IndexFunc(d.series[first:], func(i Interval) bool { return i.Segments == 0 })
		if paid >= 0 {
			m["debt_paid_s"] = d.series[first+paid].At - busyEnd
		}
	}
	after, readErr := d.reading()
	if err := errors.Join(err, readErr); err != nil {
		return nil, err
	}
	addPercentiles(m, "ack", d.acks)
	m["unsent"], m["debt_left_mb"] = float64(d.unsent), float64(after.stats.MergeDebt)/(1<<20)
	for _, i := range d.series {
		m["debt_max_mb"] = max(m["debt_max_mb"], i.Debt)
	}
	if most, err := peakMemory(os.Getpid()); err == nil {
		m["daily_rss_mb"] = float64(most) / (1 << 20)
	}
	return &Report{
		Schema: schema, Command: command(), Commit: commit(), Machine: thisMachine(d.folder.dir),
		ForeignCPU: foreign(before.selfUsage, after.selfUsage), Params: d.o.params(), Metrics: m,
		Baselines: map[string]map[string]float64{}, Series: d.series,
	}, nil
}

// period offers a rate, or all that the store takes if that is 0. It returns the acknowledged rate.
func (d *dailyRun) period(ctx context.Context, length time.Duration, rate float64) (float64, error) {
	o := *d.o
	o.Duration, o.Rate = length, rate // InFlight stays: more would delay the receipts, which makes them dearer
	d.load = d.load.next(&o)
	began, w := time.Now(), d.startWatch(d.o.Duration/60)
	err := d.load.run(ctx)
	took := time.Since(began)
	for _, i := range w.stop() {
		i.At += began.Sub(d.began).Seconds()
		d.series = append(d.series, i)
	}
	d.acks.Merge(d.load.acks())
	for i := range d.load.tally {
		d.unsent += d.load.tally[i].unsent
	}
	return float64(d.load.sent()) / took.Seconds(), err
}

var dailyCurves = []curve[Interval]{
	{"messages/s", "%.0f", func(i *Interval) float64 { return i.Messages }},
	{"slowest acknowledgement, ms", "%.3g", func(i *Interval) float64 { return i.Slowest }},
	{"compaction debt, MiB", "%.0f", func(i *Interval) float64 { return i.Debt }},
	{"memory, MiB", "%.0f", func(i *Interval) float64 { return i.Resident }},
}

func (r *Report) writeDaily(w io.Writer) error {
	title := fmt.Sprintf("The daily curve: a third and 0.8 of the peak rate of %s", rateWords(r.Metrics["peak_msgs_per_s"]))
	return writeCurves(w, r, title, dailyCurves, r.Series, func(i *Interval) float64 { return i.At })
}
