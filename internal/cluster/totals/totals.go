package totals

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/parleychat/parley/internal/shard"
)

// Sample is a metric whose parts can be read again. Other metrics are passed on with the label "shard".
type Sample struct {
	prometheus.Metric
	Name   string
	Kind   string // counter, gauge or histogram
	Labels []string
	Value  float64 // of a histogram: the sum

	// Of a histogram.
	Count   uint64
	Buckets map[float64]uint64
}

// Collector is an unchecked prometheus.Collector, for series that come and go.
type Collector func(chan<- prometheus.Metric)

// Describe implements prometheus.Collector.
func (Collector) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (f Collector) Collect(to chan<- prometheus.Metric) { f(to) }

// byShard reports whether a series keeps the label "shard" in the totals, and whether
// it is exported at all. These are what alerts need in order to name a shard.
func byShard(name string, id shard.ID, leads bool) (kept, exported bool) {
	switch name {
	case "parley_replica_leader", "parley_replica_leader_changes_total":
		return true, true
	case "parley_replica_member_reachable", "parley_replica_member_lag_entries", "parley_replica_member_stuck":
		return true, leads
	case "parley_link_gateways":
		return true, id == shard.Meta
	}
	return false, true
}

// combinerOf returns how the gauges of a node's replicas become one: sizes and counts are added up,
// and states, ages and whatever is compared with a limit for each replica are those of the worst.
func combinerOf(name string) func(a, b float64) float64 {
	name = strings.TrimPrefix(name, "parley_")
	switch name {
	case "replica_voter", "replica_has_leader", "replica_voters_reachable", "events_enabled":
		return func(a, b float64) float64 { return min(a, b) }
	case "engine_erase_oldest_seconds", "engine_scrub_began_seconds", "engine_scrub_passed_seconds":
		return func(a, b float64) float64 {
			if a == 0 || (b != 0 && b < a) {
				return b
			}
			return a
		}
	case "engine_block_bytes_max", "archive_local_bytes_max", "media_bytes_max":
	case "engine_rows", "engine_waiting", "engine_heads_waiting",
		"engine_merges_due", "engine_flush_debt_bytes", "engine_checkpoint_debt_bytes", "engine_disk_size_bytes",
		"engine_io_uring", "engine_disk_free_bytes", "engine_disk_low", "wal_files", "archive_reading", "media_uploads", "rest_running",
		"cluster_submissions", "cluster_queue", "cluster_watches", "cluster_watched", "cluster_followers", "cluster_badges", "cluster_farewells",
		"presence_queue", "presence_away", "presence_superseded", "hook_queue", "events_bytes", "events_consumer_backlog_bytes",
		"events_consumer_suspended", "replica_term", "replica_voters", "replica_suspect":
		return func(a, b float64) float64 { return max(a, b) }
	default:
		if strings.HasSuffix(name, "_max") || strings.HasSuffix(name, "_seconds") {
			return func(a, b float64) float64 { return max(a, b) }
		}
	}
	return func(a, b float64) float64 { return a + b }
}

// Node combines the metrics of a node's replicas. A replica's counters start again with each term
// and vanish when it moves away, so Node adds up their increases: a sum that fell would count as a restart.
type Node struct {
	mu     sync.Mutex // held during a scrape; guards below
	series map[string]*total
	width  int                    // of all series' counts
	last   map[shard.ID][]float64 // the counts of each replica at the last scrape
}

// total is one series.
type total struct {
	first   Sample
	combine func(a, b float64) float64 // of a gauge
	seen    bool                       // a gauge, in this scrape
	value   float64                    // likewise

	// A counter has one count. A histogram has its count, its sum, and one for each bucket.
	bounds []float64
	counts []float64
	at     int // in Node.last
}

// Replica is a replica and the function that collects its metrics.
type Replica struct {
	ID      shard.ID
	Leads   bool
	Collect Collector
}

// Collect scrapes the replicas, and sends their totals.
func (t *Node) Collect(to chan<- prometheus.Metric, replicas []Replica) {
	t.mu.Lock()
	defer t.mu.Unlock()
	last := t.last
	t.last = make(map[shard.ID][]float64, len(replicas))
	for _, r := range replicas {
		var kept []prometheus.Metric
		counts, samples := make([]float64, t.width), make(chan prometheus.Metric, 256)
		go func() {
			defer close(samples)
			r.Collect(samples)
		}()
		for m := range samples {
			s, ok := m.(Sample)
			if keep, exported := byShard(s.Name, r.ID, r.Leads); ok && !keep {
				counts = t.add(&s, last[r.ID], counts)
			} else if exported {
				kept = append(kept, m)
			}
		}
		t.last[r.ID] = counts
		WithShard(r.ID, func(to chan<- prometheus.Metric) {
			for _, m := range kept {
				to <- m
			}
		}).Collect(to)
	}
	for _, x := range t.series {
		if x.combine == nil || x.seen {
			to <- x.metric()
		}
		x.seen = false
	}
}

// WithShard gives a collector's metrics the label "shard".
func WithShard(id shard.ID, c Collector) prometheus.Collector {
	return prometheus.WrapCollectorWith(prometheus.Labels{"shard": strconv.Itoa(int(id))}, c)
}

// add takes a replica's sample, and returns the replica's counts with it.
func (t *Node) add(s *Sample, last, counts []float64) []float64 {
	x := t.of(s)
	if x.combine != nil {
		if x.seen {
			s.Value = x.combine(x.value, s.Value)
		}
		x.value, x.seen = s.Value, true
		return counts
	}
	counts = append(counts, make([]float64, t.width-len(counts))...)
	now := counts[x.at : x.at+len(x.counts)]
	now[0] = s.Value
	if s.Kind == "histogram" {
		now[0], now[1] = float64(s.Count), s.Value
		for i, bound := range x.bounds {
			now[2+i] = float64(s.Buckets[bound])
		}
	}
	continues := x.at < len(last)
	for i := 0; continues && i < len(now); i++ {
		continues = now[i] >= last[x.at+i]
	}
	for i := range now {
		x.counts[i] += now[i]
		if continues {
			x.counts[i] -= last[x.at+i]
		}
	}
	return counts
}

func (t *Node) of(s *Sample) *total {
	key := s.Name
	for _, label := range s.Labels {
		key += "\x00" + label
	}
	if x := t.series[key]; x != nil {
		return x
	}
	x := &total{first: *s, at: t.width}
	switch s.Kind {
	case "counter":
		x.counts = make([]float64, 1)
	case "histogram":
		x.bounds = slices.Sorted(maps.Keys(s.Buckets))
		x.counts = make([]float64, 2+len(x.bounds))
	default:
		x.combine = combinerOf(s.Name)
	}
	t.width += len(x.counts)
	if t.series == nil {
		t.series = map[string]*total{}
	}
	t.series[key] = x
	return x
}

func (x *total) metric() prometheus.Metric {
	desc, labels := x.first.Desc(), x.first.Labels
	switch x.first.Kind {
	case "counter":
		return prometheus.MustNewConstMetric(desc, prometheus.CounterValue, x.counts[0], labels...)
	case "histogram":
		buckets := make(map[float64]uint64, len(x.bounds))
		for i, bound := range x.bounds {
			buckets[bound] = uint64(x.counts[2+i])
		}
		return prometheus.MustNewConstHistogram(desc, uint64(x.counts[0]), x.counts[1], buckets, labels...)
	}
	return prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, x.value, labels...)
}
