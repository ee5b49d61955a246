package sim

import (
	"bytes"
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime/debug"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/test/simdisk"
	"github.com/parleychat/parley/internal/verify"
)

// Run runs one seed in simulated time, all of it on the calling goroutine: the same
// seed goes the same way each time. An error names the broken promise, and what
// happened last.
func Run(o Options) (Figures, error) {
	f, err := runOnce(o, &trace{})
	if err == nil {
		return f, nil
	}
	said := newTrace()
	_, again := runOnce(o, said)
	if again == nil || again.Error() != err.Error() {
		err = fmt.Errorf("%w (and at the second try: %w)", err, again)
	}
	return f, fmt.Errorf("seed %d: %w\n%s", o.Seed, err, said)
}

// runOnce runs a seed and writes down what happens.
func runOnce(o Options, said *trace) (f Figures, err error) {
	s, err := newSimulation(o, said)
	if err != nil {
		return f, err
	}
	defer func() {
		if p := recover(); p != nil {
			f, err = s.figures, fmt.Errorf("panic: %v\n%s", p, debug.Stack())
		}
	}()
	o = o.withDefaults()
	for life := range o.Generations {
		s.trace.add("life %d", life+1)
		s.chooseRules(o, life)
		p := drawPlan(s.rng)
		if s.feed != nil {
			s.feed.aim(p)
		}
		if err := s.live(p, o.Steps); err != nil {
			return s.figures, fmt.Errorf("life %d: %w", life+1, err)
		}
		if err := s.judge(); err != nil {
			return s.figures, fmt.Errorf("after life %d: %w", life+1, err)
		}
	}
	return s.figures, nil
}

func newSimulation(o Options, said *trace) (s *simulation, err error) {
	s = &simulation{world: newWorld(o.Seed), disk: simdisk.NewSectors(), durable: make(map[uint32]bool), model: verify.NewModel(), checkRows: o.Guests}
	s.trace, s.world.node = said, s
	if o.Guests {
		s.guestShare = 90
	}
	if o.Seed%2 == 0 {
		s.feed = &feed{s: s, delivered: make(map[slot]delivery), pushes: pushes{w: s.world, known: make(map[pushDevice]string)}}
	}
	s.catalogue, err = newCatalogue()
	return s, err
}

// simulation is one run: the clients, and the node that serves them, a life after
// the other, on one disk.
type simulation struct {
	*world
	disk      *simdisk.Inode
	catalogue *vfs.MemFS      // as a power cut leaves it
	durable   map[uint32]bool // tokens of drafts in the log, on the disk
	checkRows bool            // see Options.Guests
	feed      *feed           // nil in seeds without the outbox

	mount   *mount
	plan    *plan
	loss    simdisk.Loss
	starved engine.Piece  // that is done last, in this life; Pieces: none is
	model   *verify.Model // of what the last life left
	state   [32]byte      // of the same
	due     *[32]byte     // what it must be; nil: not known
}

// Work is in pieces; these are their names in a trace.
var pieceNames = [engine.Pieces]string{"log", "apply", "load", "flush", "merge", "room"}

// step does a piece of work and judges what the clients heard.
func (s *simulation) step(p engine.Piece) bool {
	if s.world.off {
		return false
	}
	worked := s.world.engine.Load().Step(p)
	if worked {
		s.figures.Pieces++
		s.trace.add("%s", pieceNames[p])
	}
	return worked && s.err == nil
}

// stepUntil implements stepped: the pieces come in any order.
func (s *simulation) stepUntil(come func() bool) {
	for !come() && s.err == nil {
		first, worked := s.rng.IntN(engine.Pieces), false
		for i := 0; i < engine.Pieces && !worked; i++ {
			worked = s.step(engine.Piece((first + i) % engine.Pieces))
		}
		if !worked {
			return
		}
	}
}

// synced implements stepped.
func (s *simulation) synced(token uint32) bool { return s.durable[token] }

// excuses implements stepped.
func (s *simulation) excuses() bool { return s.plan.excuses() }

// tokenMark stands before a draft's token, and nowhere else in a draft.
const tokenMark = "#"

// reached finds the tokens in bytes of the log that have become durable.
func (s *simulation) reached(path string, stretch []byte) {
	for strings.HasSuffix(path, ".wal") {
		at := bytes.IndexByte(stretch, tokenMark[0])
		if at < 0 || at+9 > len(stretch) {
			return
		}
		var b [4]byte
		if _, err := hex.Decode(b[:], stretch[at+1:at+9]); err == nil {
			s.durable[uint32(b[0])<<24|uint32(b[1])<<16|uint32(b[2])<<8|uint32(b[3])] = true
		}
		stretch = stretch[at+1:]
	}
}

// byHand is options of a node that is told what to do.
func (s *simulation) byHand() chat.Options {
	o := s.options()
	o.Engine.Manual = true
	var seed [32]byte
	for i := range seed {
		seed[i] = byte(s.rng.Uint32())
	}
	o.Engine.Random = rand.NewChaCha8(seed)
	return o
}

// live is one life of the node: it is opened, works, and ends.
func (s *simulation) live(p *plan, steps int) error {
	s.plan = p
	s.plan.clock, s.plan.trace = func(µs int64) { s.world.clock.Add(µs) }, s.trace
	s.starved = engine.Piece(s.rng.IntN(engine.Pieces + 1))
	s.trace.add("disk: %v", s.plan)
	s.loss = simdisk.Loss{Kept: []int{0, 100, s.rng.IntN(101), s.rng.IntN(101)}[s.rng.IntN(4)], Hole: s.rng.IntN(3) == 0}
	s.mount = newMount(s.disk, s.catalogue)
	s.mount.Reached = s.reached
	s.mount.Fault = func(op simdisk.Op, path string, do func()) error {
		if s.feed != nil {
			s.feed.beforeChange(op, path)
		}
		met := s.plan.meets(s.mount, op, path)
		if isEvents(path) {
			s.figures.countEventsChange(op, met, s.mount.Full)
		}
		return s.inflict(met, op, path, do)
	}
	s.world.off, s.waiting = false, 0
	s.world.engine.Store(nil)
	node, err := chat.OpenAtAnyRules(s.mount, dir, s.byHand())
	switch {
	case err != nil && !s.world.off && !s.plan.excuses():
		return fmt.Errorf("open: %w", err)
	case err != nil:
		s.trace.add("the start ends: %v", err)
		s.end(nil)
		return nil
	}
	s.world.engine.Store(node.Engine())
	if !s.plan.on {
		if err := s.compare(node, s.model); err != nil {
			return errors.Join(err, s.kill(node))
		}
	}
	if s.feed != nil {
		if err := s.feed.start(node); err != nil {
			return errors.Join(err, s.kill(node))
		}
	}
	s.plan.on = true
	if s.feed != nil && !s.world.off {
		err = ignoreOff(s.world, s.feed.turn(context.Background()))
	}
	if err == nil {
		err = s.work(node, steps)
	}
	s.err = cmp.Or(s.err, err)
	s.end(node)
	return s.err
}

// cutPower is a power cut.
func (s *simulation) cutPower() {
	s.trace.add("the power is cut, %d %% of what is not synced stay (in files all but a stretch: %v)", s.loss.Kept, s.loss.Hole)
	s.mount.Off, s.world.off = true, true
	s.count()
	s.disk.CutSectors(s.rng, s.loss)
	s.catalogue = s.catalogue.CrashClone(vfs.CrashCloneCfg{})
}
