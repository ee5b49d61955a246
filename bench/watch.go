package bench

import (
	"os"
	"sync"
	"time"
)

// Interval is what happened in a stretch of a load.
type Interval struct {
	At       float64 `json:"at_s"` // when it ended, in seconds since the load began
	Messages float64 `json:"msgs_per_s"`
	// What was owed to the disk at its end: heads to be flushed, and segments that
	// wait to be merged.
	Heads    int `json:"heads_waiting"`
	Segments int `json:"merges_due"`

	Debt     float64 `json:"merge_debt_mb"` // the size of those segments
	Slowest  float64 `json:"ack_ms_max"`    // of the appends that ended in it
	Resident float64 `json:"rss_mb"`        // of the process, at its end
}

// watchEvery is the length of an interval; a short load has ten.
const watchEvery = 10 * time.Second

type watch struct {
	end    chan struct{}
	ended  sync.WaitGroup
	series []Interval
}

// startWatch begins to write down how the load goes.
func (t *trial) startWatch(every time.Duration) *watch {
	if d := t.o.Duration; d > 0 {
		every = max(min(every, d/10), 10*time.Millisecond)
	}
	w := &watch{end: make(chan struct{})}
	bar := newProgress(t.o.Progress, "load", t.steps())
	w.ended.Go(func() {
		defer bar.end()
		ticker := time.NewTicker(every)
		defer ticker.Stop()
		// The engine counts a message at once. At a low rate, the load takes its answers seconds later.
		began, last, first := time.Now(), time.Now(), t.store.engine().Stats().Stages.Sync.Count
		sent := int64(0)
		for {
			select {
			case <-w.end:
				return
			case now := <-ticker.C:
				stats := t.store.engine().Stats()
				all := int64(stats.Stages.Sync.Count - first)
				w.series = append(w.series, Interval{
					At: now.Sub(began).Seconds(), Messages: float64(all-sent) / now.Sub(last).Seconds(),
					Heads: stats.HeadsWaiting, Segments: stats.MergesDue, Debt: float64(stats.MergeDebt) / (1 << 20),
					Slowest: float64(t.load.slowest.Swap(0)) / 1e6, Resident: float64(footprintOf([]int{os.Getpid()}).resident) / (1 << 20),
				})
				last, sent = now, all
				if t.o.Messages > 0 {
					bar.set(int(all))
				} else {
					bar.set(int(now.Sub(began) / time.Millisecond))
				}
			}
		}
	})
	return w
}

// steps is the length of the bar.
func (t *trial) steps() int {
	if t.o.Messages > 0 {
		return t.o.Messages
	}
	return int(t.load.o.Duration / time.Millisecond)
}

func (w *watch) stop() []Interval {
	close(w.end)
	w.ended.Wait()
	return w.series
}

// addSteadiness compares the end of a load with its beginning: a minute of each
// where there are several, a tenth otherwise.
func addSteadiness(m map[string]float64, series []Interval) {
	if len(series) < 4 {
		return
	}
	part := max(1, len(series)/10)
	if every := series[0].At; every > 0 {
		part = max(part, min(int(time.Minute.Seconds()/every), len(series)/2))
	}
	var first, last float64
	for i := range part {
		first += series[i].Messages
		last += series[len(series)-1-i].Messages
	}
	if first > 0 {
		m["last_to_first"] = last / first
	}
}
