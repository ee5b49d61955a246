package bench

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
	"github.com/schollz/progressbar/v3"

	"github.com/parleychat/parley/bench/benchtls"
)

// RunOptions say which scenario is played, and where.
type RunOptions struct {
	Scenario Scenario

	// Server is a server of ours, whose cost is measured too. Without it URL is
	// the one to connect to, as ws://host:port/ws; it must give tokens to whoever asks.
	Server *Server
	URL    string

	// With are other processes that play users, too: each as many as this one. Sources are
	// the addresses from which the users of this one connect, in turns. Without any they are
	// those of 127.0.0.0/8 where the server is there, and else what the system chooses.
	With    []*Part
	Sources []net.IP

	// Profiles is a folder for CPU profiles of Server and of this process, as go tool
	// pprof reads them. Empty is none.
	Profiles string

	// Progress, where set, gets a bar that is drawn for a terminal.
	Progress io.Writer

	stuckAfter time.Duration // how long nothing may move before a run is judged as it is
}

// run is one run of Run.
type run struct {
	RunOptions
	id    uint64 // random, in every body
	names string // what the names of its users begin with
	part  int    // the number of this process
	parts int    // of all
	began time.Time

	access access
	trust  *tls.Config // nil for the system's roots

	users         []*user
	conversations []conversation
	members       [][]int32 // of each; the first one makes it

	mu      sync.Mutex
	present []*user // those who are connected. Their number stays
	away    []*user // the others who talk to anybody
	came    []*user // all who were ever to be connected; of the goroutine of Run

	// The measured window; the load goes on until its end. Zero before the load.
	from, until atomic.Int64

	ledger    ledger
	latencies *latencies
	late      *hdrhistogram.Histogram // by how much the harness sent too late; of the pacer
	profiling *profiling              // while it is measured; nil where that is not possible
	flaws     flaws
	asides    *asides
	files     *http.Client // for files alone

	before, after usage // at both ends of the window
	heard         []*heardPart
	others        tally // of those
	reported      bool  // to the process that leads

	lost       atomic.Int64   // connections that ended by themselves
	backingOff atomic.Int64   // users that were refused something
	refusals   atomic.Int64   // so far
	drained    atomic.Bool    // the load is over, and the run reads back
	met        map[string]int // troubles, by their names
	downMax    time.Duration  // from the end of a server until the next one listened
	vitals     []Vital
	reread     uint64 // messages that were read again at the end

	dialers chan struct{}
	living  sync.WaitGroup
	ctx     context.Context // ends with the run
	giveUp  context.CancelCauseFunc
}

// dialersMax is how many users log in at once, of all processes: a server that writes each login to its
// disk writes many together.
const dialersMax = 256

// Run plays a scenario, and judges it. It returns an error where no report could be
// made; a report of a run that went wrong says so by Failed.
func Run(ctx context.Context, o RunOptions) (*Report, error) {
	if err := o.Scenario.Check(); err != nil {
		return nil, err
	}
	if o.Server != nil {
		o.URL = o.Server.URL()
	}
	if err := o.checkServer(); err != nil {
		return nil, err
	}
	r := newRun(o)
	ctx = r.under(ctx)
	defer r.living.Wait()
	defer r.giveUp(nil)
	metrics := map[string]float64{}
	if err := r.play(ctx, metrics); err != nil {
		return nil, err
	}
	profile, err := r.profiling.stop()
	if err != nil {
		return nil, err
	}
	report := r.report(metrics)
	report.addStages(profile)
	return report, nil
}

// checkServer refuses a server that cannot be given the scenario's troubles.
func (o *RunOptions) checkServer() error {
	switch {
	case o.URL == "":
		return fmt.Errorf("%w: a server or a URL is required", ErrOptions)
	case len(o.Scenario.Troubles) > 0 && o.Server == nil:
		return fmt.Errorf("%w: a scenario with troubles must start its own server and cannot use --url", ErrOptions)
	case slices.Contains(o.Scenario.Troubles, "full_disk"):
		return fillable(o.Server.data)
	}
	return nil
}

// newRun makes the run that this process leads.
func newRun(o RunOptions) *run {
	return newPartOfRun(o, role{ID: rand.Uint64(), Parts: 1 + len(o.With), Access: o.Server.access()})
}

func newPartOfRun(o RunOptions, as role) *run {
	r := &run{
		RunOptions: o, id: as.ID, part: as.Part, parts: as.Parts, began: time.Now().Add(-as.At),
		latencies: newLatencies(), late: newHistogram(), dialers: make(chan struct{}, max(1, dialersMax/as.Parts)), met: make(map[string]int),
		asides: newAsides(), access: as.Access, trust: benchtls.Trust(as.Access.Certificate),
	}
	r.files = newTransfers(r.trust)
	if r.stuckAfter == 0 {
		r.stuckAfter = 15 * time.Second
	}
	if len(r.Sources) == 0 {
		r.Sources = loopbackSources(o.URL, as.Part)
	}
	Text() // now, so that no message waits for them
	noise()
	r.ledger = ledger{from: &r.from, seconds: make([]second, (o.Scenario.Duration+time.Second-1)/time.Second)}
	r.cast()
	return r
}

// under has the run end with a context, or by giveUp.
func (r *run) under(ctx context.Context) context.Context {
	r.ctx, r.giveUp = context.WithCancelCause(ctx)
	context.AfterFunc(r.ctx, r.files.CloseIdleConnections)
	return r.ctx
}

// size is how long the body of a message is. It is the same when it is sent again.
func (r *run) size(s stamp) int {
	sizes := r.Scenario.Sizes
	return sizes[mix(uint64(s.conversation)<<32|uint64(s.number)^uint64(s.sender)<<16)%uint64(len(sizes))]
}

// seed is that of what happens by chance in this process, and in no other.
func (r *run) seed() uint64 { return r.Scenario.Seed + uint64(r.part)<<32 }

// now is the time since the run began.
func (r *run) now() time.Duration { return time.Since(r.began) }

// loading reports whether the load still wants messages sent.
func (r *run) loading(now time.Duration) bool { return int64(now) < r.until.Load() }

// inWindow reports whether a moment is measured.
func (r *run) inWindow(at time.Duration) bool {
	return int64(at) >= r.from.Load() && int64(at) < r.until.Load()
}

// load runs the load from a moment on, and reads the use of the machine at both ends of
// the measured window.
func (r *run) load(ctx context.Context, start time.Duration) error {
	s := &r.Scenario
	from, until := start+s.Warmup, start+s.Warmup+s.Duration
	r.from.Store(int64(from))
	r.until.Store(int64(until))
	pacing, stop := context.WithCancel(ctx)
	defer stop()
	paced := make(chan error, 1)
	if s.InFlight == 0 {
		go func() { paced <- r.pace(pacing, start) }()
	} else {
		paced <- nil
		r.proceedAll()
	}
	bar := newProgress(r.Progress, "load", int((s.Warmup + s.Duration).Milliseconds()), progressbar.OptionSetPredictTime(false)) // the words need the room
	defer bar.end()
	beside := r.newBother(start)
	err := beside.wait(ctx, from, bar)
	if err == nil {
		r.before, err = r.withChildren(r.Server.usage(ctx))
		r.profiling = r.profile(ctx)
	}
	last := r.before
	for i := 0; i < len(r.ledger.seconds) && err == nil; i++ {
		end := min(from+time.Duration(i+1)*time.Second, until)
		if err = beside.wait(ctx, end, bar); err == nil && r.now()-end < time.Second/2 { // else it has waited for a start of the server
			r.ledger.seconds[i].use, err = r.withChildren(r.Server.used())
			bar.say(r.live(stepOf(r.ledger.seconds[i:i+1], &last)))
			if beside.under == nil { // a server that is held does not answer, and would be held for longer
				r.readVitals(ctx, end-from)
			}
		}
	}
	if err = errors.Join(err, beside.calm()); err == nil {
		r.after, err = r.withChildren(r.Server.usage(ctx))
	}
	if err != nil {
		stop()
	}
	return errors.Join(err, <-paced)
}

// live says how the load goes, by what this process has seen of its last second. The others
// have as many users each. A line of 80 characters must hold it, with the time.
func (r *run) live(s Step) string {
	wrong := ""
	violations, _, _ := r.flaws.all()
	if n := r.refusals.Load() + int64(violations); n > 0 {
		wrong = fmt.Sprintf(", %d errors", n)
	}
	return fmt.Sprintf("%.0f/s, p50 %.3g, p99 %.3g ms%s, cores %.1f + %.1f",
		s.Receipts*float64(r.parts), s.latency(50), s.latency(99), wrong, s.Server, s.Harness)
}

// pause waits a little, and sends again what was refused.
func (r *run) pause(ctx context.Context, d time.Duration) error {
	if r.backingOff.Load() > 0 {
		d = min(d, backOff)
	}
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-time.After(d):
	}
	if r.backingOff.Load() > 0 {
		r.proceedAll()
	}
	return nil
}

// proceedAll gives every user a turn.
func (r *run) proceedAll() {
	for _, u := range r.came {
		u.mu.Lock()
		u.proceed(r.now())
		u.mu.Unlock()
	}
}

// pace gives users their messages at the moments of the schedule.
func (r *run) pace(ctx context.Context, start time.Duration) error {
	p, err := newPacer()
	if err != nil {
		return err
	}
	defer p.close()
	s := &r.Scenario
	end := time.Duration(r.until.Load())
	if len(r.present) == 0 {
		return nil
	}
	of := newSchedule(r.seed(), s.perSecond()/float64(r.parts), len(r.present), start, newDay(time.Duration(r.from.Load()), s.day(), s.Peak))
	for ctx.Err() == nil {
		now := r.now()
		for a, ok := of.due(now); ok && a.at < end; a, ok = of.due(now) {
			r.mu.Lock()
			u := r.present[a.user]
			r.mu.Unlock()
			u.want(a.at, now)
			now = r.now()
			if r.inWindow(a.at) {
				recordLatency(r.late, now-a.at)
			}
		}
		if of.next.at >= end {
			return nil
		}
		if err := p.sleep(of.next.at - r.now()); err != nil {
			return err
		}
	}
	return nil
}
