package clustersim

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/simdisk"
)

// Counts say how often each thing happened.
type Counts map[string]int

// Run runs one seed. An error names the violated promise and the events before it. If trace is
// not nil, it receives the events and the nodes' logs.
func Run(seed uint64, trace io.Writer) (counts Counts, err error) {
	var key [32]byte
	binary.LittleEndian.PutUint64(key[:], seed)
	w := &world{entropy: rand.NewChaCha8(key), counts: make(Counts), trace: trace, shards: shard.NewMap(partitions)}
	w.repairs = seed%repairEvery == repairSeed
	for i := range w.histories {
		w.histories[i] = newHistory()
	}
	w.random = rand.New(w.entropy) //nolint:gosec // a simulation
	defer func() {
		if p := recover(); p != nil {
			w.fail("panic: %v\n%s", p, debug.Stack())
		}
		counts = w.counts
		if w.err != nil {
			err = fmt.Errorf("seed %d: %w\n%s", seed, w.err, strings.Join(w.events[max(len(w.events)-40, 0):], "\n"))
		}
	}()
	w.run()
	w.finished = true
	for _, n := range w.nodes {
		n.kill(false)
		n.reap()
	}
	return w.counts, nil
}

// Time passes in steps. In each, messages arrive and every node does some work.
const (
	stepsPerTick = 4
	stepTime     = replica.TickInterval / stepsPerTick
)

const (
	nodesMax   = 7
	partitions = 4
)

var allPartitions = shard.Range{To: partitions}

var epoch = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// world is one run.
type world struct {
	entropy *rand.ChaCha8
	random  *rand.Rand
	now     int           // steps
	skipped time.Duration // by all clocks
	timers  []timer
	erases  bool // erased text is due to leave the disks within the run
	seals   bool // so are segments to be sealed
	timed   bool // see clocks.go
	misled  bool // the only voter has started with a wrong clock
	sharded bool // shards are split and moved
	repairs bool // see repair_faults.go

	nodes   []*node
	network network
	clients clients
	leases  leases
	victim  victim
	ambush  ambush

	incarnation parley.Incarnation
	settings    chat.Settings
	rules       int                 // the highest version that a leader has tried to enable
	shards      shard.Map           // with every split that a member has finished
	histories   [partitions]history // by shard
	splitsDue   []shard.ID

	faulty   bool    // faults are being injected
	finished bool    // processes are expected to stop
	calling  *member // in which a call waits, and steps the world
	callEnds int
	stepping bool

	counts Counts
	events []string
	trace  io.Writer
	err    error
}

type timer struct {
	at int
	f  func()
}

func (w *world) run() {
	size := []int{3, 3, 3, 3, 5}[w.random.IntN(5)]
	w.erases, w.seals = w.chance(25), w.chance(25)
	ticks := 150 + w.random.IntN(280)
	w.sharded = w.chance(50) || w.repairs
	if w.sharded { // each shard costs as much as a cluster of one
		ticks = ticks * 3 / 5
	}
	w.timed = !w.erases && !w.repairs && w.chance(40)
	mixed := w.chance(30)
	for i := range nodesMax {
		n := &node{w: w, number: i, address: string(rune('a' + i)), disk: simdisk.NewWrites(), wanted: i < size, release: chat.NewestRules}
		if mixed {
			n.release = chat.OldestRules + w.random.IntN(chat.NewestRules-chat.OldestRules+1)
		}
		w.nodes = append(w.nodes, n)
	}
	w.counts[fmt.Sprintf("seeds with %d nodes", size)]++
	w.found(size, mixed)
	if w.chance(80) { // else the faults hit a cluster that is forming
		w.await("the cluster to form", w.settled)
		if w.chance(15) {
			w.lull()
		}
	}
	w.faulty, w.clients.active = true, true
	if w.sharded {
		w.planPlacement(ticks)
	}
	w.planErasure(ticks)
	w.planLeases()
	for end := w.after(ticks); w.now < end && w.err == nil; {
		w.advance()
	}
	w.stopFaults()
	w.runRepair()
	w.checkEnd()
}

// advance takes a step, and then does what may have to wait for further steps.
func (w *world) advance() {
	w.step()
	for _, n := range w.nodes {
		n.tend()
	}
	if w.clients.active && w.chance(4) {
		w.callLeader()
	}
	if w.clients.active && w.timed && w.chance(3) {
		w.expire()
	}
	if w.clients.active && len(w.shards) > 1 && w.chance(3) {
		w.callShards()
	}
	w.useLeases()
	w.eraseVictimIfDue()
	for _, r := range w.shards {
		if h := &w.histories[r.From]; h.cutsDue > 0 && w.now%(10*stepsPerTick) == 0 {
			if p := w.leader(r.From); p != nil && w.call(p, p.engine.Checkpoint) == nil {
				h.cutsDue--
			}
		}
	}
}

// step never waits, and closes no member, so a call that waits can repeat it.
func (w *world) step() {
	w.now++
	w.stepping = true
	defer func() { w.stepping = false }()
	w.deliver()
	for _, n := range w.nodes {
		if w.now >= n.pausedUntil {
			n.work()
		}
		for _, p := range n.members {
			if p != nil && n.running(p.shard) != nil && w.now >= n.pausedUntil {
				p.work()
			}
		}
	}
	w.stepClients()
	w.stepVictim()
	if w.now%stepsPerTick != 0 {
		return
	}
	w.checkLeases()
	for i := 0; i < len(w.timers); i++ {
		if t := w.timers[i]; t.at <= w.now {
			w.timers = slices.Delete(w.timers, i, i+1)
			i--
			t.f()
		}
	}
	for _, r := range w.shards {
		w.repeatChange(r.From)
	}
	if w.faulty && w.chance(4) {
		w.injectFault()
	}
}

// patience is how many ticks a cluster without faults may take for anything.
const patience = 4000

func (w *world) await(what string, done func() bool) {
	for end := w.after(patience); w.err == nil && (w.now%stepsPerTick != 0 || !done()); w.advance() {
		if w.now > end {
			w.fail("no progress: waited %v for %s%s", patience*replica.TickInterval, what, w.describe())
		}
	}
}

func (w *world) describe() (s string) {
	for _, n := range w.nodes {
		for _, p := range n.members {
			if p != nil && n.running(p.shard) != nil {
				status := p.group.Status()
				s += fmt.Sprintf("\n%v: %v, leader %q, commit %d, %+v", p, p.id, status.LeaderAddress(), status.Commit, p.report())
			} else if p != nil {
				s += fmt.Sprintf("\n%v: %v has no group", p, p.id)
			}
		}
	}
	for _, r := range w.shards {
		s += fmt.Sprintf("\nshard %v: %+v", r, w.histories[r.From].members)
	}
	return s
}

// call runs f, which may wait in a member. The world goes on meanwhile, and f fails if that takes long.
func (w *world) call(p *member, f func(ctx context.Context) error) error {
	outer := w.calling
	w.calling, p.busy = p, true
	if outer == nil {
		w.callEnds = w.after(25)
	}
	err := f(context.Background())
	w.calling, p.busy = outer, true
	if p.mount.dead {
		return errDead
	}
	return err
}

// drive is engine.Replica.Drive.
func (p *member) drive() bool {
	w := p.w
	if w.calling != p || w.stepping || p.mount.dead || w.now >= w.callEnds || w.err != nil {
		return false
	}
	p.busy = true
	w.step()
	return true
}

func (w *world) after(ticks int) int { return w.now + ticks*stepsPerTick }

func (w *world) later(ticks int, f func()) { w.timers = append(w.timers, timer{w.after(ticks), f}) }

func (w *world) chance(percent int) bool { return w.random.IntN(100) < percent }

// pick returns the zero value for an empty list.
func pick[T any](w *world, list []T) (x T) {
	if len(list) == 0 {
		return x
	}
	return list[w.random.IntN(len(list))]
}

// event counts something, and keeps it for the report of a failure.
func (w *world) event(where fmt.Stringer, what string, details ...any) {
	w.counts[what]++
	line := fmt.Sprintf("%7.3fs %v: %s %v", (time.Duration(w.now) * stepTime).Seconds(), where, what, details)
	w.events = append(w.events, line)
	if w.trace != nil {
		_, _ = fmt.Fprintln(w.trace, line)
	}
}

func (w *world) logger(n *node) *slog.Logger {
	if w.trace == nil {
		return slog.New(slog.DiscardHandler)
	}
	return slog.New(slog.NewTextHandler(w.trace, &slog.HandlerOptions{ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == slog.TimeKey {
			return slog.String("node", n.address)
		}
		return a
	}}))
}

func (w *world) fail(format string, args ...any) {
	if w.err == nil {
		w.err = fmt.Errorf(format, args...)
	}
}
