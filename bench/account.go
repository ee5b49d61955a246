package bench

import (
	"errors"
	"fmt"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"github.com/parleychat/parley"
)

// account is what a process has to say at the end of a run, besides what it knows of the
// conversations.
type account struct {
	Counts  []uint64 // of tally
	Refused map[parley.Code]uint64
	Causes  map[string]int
	Seconds []uint32 // of the ledger, as each second counts them
	Unsent  int      // messages that were never sent
	Lost    int64    // connections

	Flaws     int
	FlawKinds map[string]int
	FlawWords []string // of the first

	Latencies []*hdrhistogram.Snapshot // as histograms lists them

	Returners int
	Reread    uint64 // messages
	Use       clientsUse
}

// clientsUse is what a process of clients took in the measured window.
type clientsUse struct {
	Connected   int // users
	Allocations uint64
	CPU         time.Duration
	Machine     time.Duration // CPU of everybody on its machine
	Cores       int           // that this has
}

// clientsUse is what this process took, and its children.
func (r *run) clientsUse() clientsUse {
	return clientsUse{
		Connected: len(r.present), Allocations: r.after.allocations - r.before.allocations, CPU: r.after.harness - r.before.harness,
		Machine: r.after.machine - r.before.machine, Cores: runtime.NumCPU(),
	}
}

// account is what this process has to say, once its users were judged.
func (r *run) account(unsent int) *account {
	var t tally
	for _, u := range r.came {
		u.mu.Lock()
		t.add(u.tally)
		u.mu.Unlock()
	}
	ack, deliver := r.latencies.merged()
	w := &account{
		Refused: t.refused, Causes: t.causes, Unsent: unsent, Lost: r.lost.Load(),
		Returners: len(r.returners()), Reread: r.reread, Use: r.clientsUse(),
	}
	for _, h := range r.histograms(ack, deliver) {
		w.Latencies = append(w.Latencies, h.Export())
	}
	w.Flaws, w.FlawKinds, w.FlawWords = r.flaws.all()
	for _, n := range t.counts() {
		w.Counts = append(w.Counts, *n)
	}
	for i := range r.ledger.seconds {
		for _, n := range r.ledger.seconds[i].counts() {
			w.Seconds = append(w.Seconds, n.Load())
		}
	}
	return w
}

// heardPart is another process, and what it told.
type heardPart struct {
	*Part
	*account
}

// errOtherBuild reports a process that counts other things than this one.
var errOtherBuild = errors.New("the other process is a different build of parley")

// hear takes in all that another process has to say.
func (r *run) hear(p *Part) (*account, error) {
	for from, end := uint64(0), uint64(len(r.conversations)); from < end; {
		a, err := p.ask(&order{Step: stepTell, Known: []uint64{from}})
		if err != nil {
			return nil, err
		}
		next, err := r.hearSaid(a.Known)
		if err != nil || next <= from {
			return nil, fmt.Errorf("%s: %w", p.Host, errOtherBuild)
		}
		from = next
	}
	a, err := p.ask(&order{Step: stepReport})
	if err != nil {
		return nil, err
	}
	if err := r.add(a.Account); err != nil {
		return nil, fmt.Errorf("%s: %w", p.Host, err)
	}
	r.heard = append(r.heard, &heardPart{p, a.Account})
	return a.Account, nil
}

// histograms are all that there are of a process, always in the same order.
func (r *run) histograms(ack, deliver *hdrhistogram.Histogram) []*hdrhistogram.Histogram {
	return append([]*hdrhistogram.Histogram{ack, deliver, r.late}, r.asides.of[:]...)
}

// add adds what another process told to what is known here.
func (r *run) add(w *account) error {
	var t tally
	counts, each := t.counts(), len(new(second).counts())
	if w == nil || len(w.Counts) != len(counts) || len(w.Seconds) != len(r.ledger.seconds)*each {
		return errOtherBuild
	}
	shard := &r.latencies.shard[0] // nobody writes there any more
	latencies := r.histograms(shard.ack, shard.deliver)
	if len(w.Latencies) != len(latencies) {
		return errOtherBuild
	}
	for i, h := range latencies {
		h.Merge(hdrhistogram.Import(w.Latencies[i]))
	}
	for i, n := range counts {
		*n = w.Counts[i]
	}
	t.refused = w.Refused
	t.causes = w.Causes
	r.others.add(t)
	for i := range r.ledger.seconds {
		for j, n := range r.ledger.seconds[i].counts() {
			n.Add(w.Seconds[i*each+j])
		}
	}
	r.flaws.join(w.Flaws, w.FlawKinds, w.FlawWords)
	r.lost.Add(w.Lost)
	r.reread += w.Reread
	return nil
}

// withChildren adds what the other processes of clients on this machine have used.
func (r *run) withChildren(u usage, err error) (usage, error) {
	for _, p := range r.With {
		if p.child != nil && err == nil {
			var used time.Duration
			used, err = processCPU(p.child.command.Process.Pid)
			u.harness += used
		}
	}
	return u, err
}

// addParts adds what the other processes of clients used, and a row for each.
func (r *run) addParts(report *Report, messages float64) {
	if len(r.heard) == 0 {
		return
	}
	mine := r.clientsUse()
	elsewhere, allocations := time.Duration(0), 0.0
	for _, p := range r.heard {
		if p.child != nil {
			mine.CPU -= p.Use.CPU
		} else {
			elsewhere += p.Use.CPU
		}
		allocations += float64(p.Use.Allocations)
	}
	seconds := r.Scenario.Duration.Seconds()
	report.Rows = append(report.Rows, mine.row("process 1", seconds))
	for _, p := range r.heard {
		report.Rows = append(report.Rows, p.Use.row(p.Host, seconds))
	}
	m := report.Metrics
	m["harness_cores"] += elsewhere.Seconds() / seconds
	if messages > 0 {
		m["harness_cpu_us_per_msg"] += float64(elsewhere.Microseconds()) / messages
		m["harness_allocs_per_msg"] += allocations / messages
	}
}

// row is the line of a process in the report.
func (w *clientsUse) row(name string, seconds float64) Row {
	return Row{Name: name, Metrics: map[string]float64{
		"clients_connected": float64(w.Connected), "clients_cores": w.CPU.Seconds() / seconds,
		"clients_machine_cores": float64(w.Cores), "clients_busy_cores": w.Machine.Seconds() / seconds,
	}}
}

// saidAtOnce is about how many sequences are told in one answer.
const saidAtOnce = 1 << 20

// tellSaid tells whose messages stand in the conversations, from one on: first the
// conversation to ask for next, then of each its index, how many sequences are known of
// it, and those.
func (r *run) tellSaid(from uint64) []uint64 {
	known := []uint64{0}
	for ; from < uint64(len(r.conversations)) && len(known) < saidAtOnce; from++ {
		c := &r.conversations[from]
		c.mu.Lock()
		if len(c.said) > 0 {
			known = append(known, from, uint64(len(c.said)))
		}
		for _, of := range c.said {
			known = append(known, uint64(of.sender)<<32|uint64(of.number))
		}
		c.mu.Unlock()
	}
	known[0] = from
	return known
}

// hearSaid compares what tellSaid told with what is known here, and adds it. It returns
// the conversation to ask for next.
func (r *run) hearSaid(known []uint64) (next uint64, err error) {
	if len(known) == 0 {
		return 0, errOtherBuild
	}
	next, known = known[0], known[1:]
	for len(known) > 0 {
		if len(known) < 2 || known[0] >= uint64(len(r.conversations)) || known[1] > uint64(len(known)-2) {
			return 0, errOtherBuild
		}
		c, some := &r.conversations[known[0]], known[2:2+known[1]]
		known = known[2+known[1]:]
		for i, of := range some {
			if of != 0 {
				r.flaws.add(c.learn(c.base+uint64(i)+1, int32(of>>32)-1, uint32(of)))
			}
		}
	}
	return next, nil
}

// counts are what others count in, of a second.
func (s *second) counts() []*atomic.Uint32 {
	all := []*atomic.Uint32{&s.offered, &s.receipts, &s.delivered}
	for i := range s.acks {
		all = append(all, &s.acks[i])
	}
	return all
}
