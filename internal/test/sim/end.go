package sim

import (
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/test/simdisk"
	"github.com/parleychat/parley/internal/verify"
)

// end ends a life, if the power has not gone already: it goes now, or the process is
// killed, or it closes in good order. The node is nil where it could not be opened.
func (s *simulation) end(node *chat.Service) {
	defer func() {
		s.figures.Changes += s.plan.ops
		s.figures.Failed += s.plan.failed
		s.figures.Syncs += s.plan.syncs
		s.figures.Writes += s.plan.writes
		s.figures.Full += s.plan.full
		s.figures.Slow += s.plan.slowed
	}()
	how := s.rng.IntN(10)
	if node != nil {
		st := node.Engine().Stats()
		s.figures.Flushes += st.Flushes
		s.figures.Merges += st.Merges
		s.figures.Loads += st.Loads
		s.figures.Evictions += st.Evicted
	}
	if node != nil && !s.world.off && how >= 4 {
		s.settleState(node.Engine())
	}
	if node != nil && node.Engine().Err() != nil {
		how = 4 + (how+9)/10 // the process ends with it, and seldom the power
	}
	switch {
	case s.world.off:
	case how < 5:
		s.cutPower()
	case how < 8 || node == nil:
		s.trace.add("the process is killed")
		s.figures.Kills++
		s.dies()
	default:
		s.close(node)
		return
	}
	if node != nil {
		_ = s.kill(node)
	}
}

// settleState has the node do all that is left to do. Whatever becomes of it then, its
// state is what the next one begins with: unless the disk is full, where the log may
// hold what cannot be applied before there is room.
func (s *simulation) settleState(e *engine.Engine) {
	s.stepUntil(func() bool { return false })
	// A merge step that reports no work can still have appended a command, to renew the log.
	for s.step(engine.PieceLog) || s.step(engine.PieceApply) || s.step(engine.PieceFlush) {
	}
	if s.world.off || s.mount.Full || s.waiting > 0 || s.err != nil || e.Err() != nil {
		return
	}
	state, err := e.Hash()
	if err != nil {
		s.fail("state: %w", err)
		return
	}
	s.due = &state
}

// dies leaves the disk as it is.
func (s *simulation) dies() {
	s.mount.Off, s.world.off = true, true
	s.catalogue = s.catalogue.CrashClone(vfs.CrashCloneCfg{})
}

// kill lets go of the memory of a node that nobody hears of any more.
func (s *simulation) kill(node *chat.Service) error {
	if !s.world.off {
		s.dies()
	}
	_ = node.Close() // its disk is gone
	return nil
}

// close closes the node in good order: nothing that it took stays open.
func (s *simulation) close(node *chat.Service) {
	s.trace.add("the node is closed")
	s.figures.Closings++
	s.plan.on, s.mount.Full = false, false
	err := node.Close()
	switch {
	case s.err != nil || s.plan.excuses():
	case err != nil:
		s.fail("close: %w", err)
	case s.waiting > 0:
		s.fail("%d batches were not done when the node was closed", s.waiting)
	}
	s.dies()
}

// rest implements stepped: some pieces of work are done before the clients go on. A
// node that has ended is not asked for long.
func (s *simulation) rest() (ended bool, err error) {
	for range s.rng.IntN(8) {
		if p := engine.Piece(s.rng.IntN(engine.Pieces)); p != s.starved || s.rng.IntN(8) == 0 {
			s.step(p)
		}
	}
	if s.mount.Full && s.rng.IntN(20) == 0 {
		s.trace.add("disk: there is room again")
		s.mount.Full = false
	}
	if s.feed != nil && s.err == nil && !s.world.off {
		if err := s.feed.step(); err != nil {
			return true, fmt.Errorf("outbox: %w", err)
		}
	}
	if s.err != nil || s.world.off {
		return true, s.err
	}
	failed := s.world.engine.Load().Err()
	switch {
	case failed == nil:
		return false, nil
	case s.excuses():
		return s.rng.IntN(4) == 0, nil
	}
	return true, fmt.Errorf("the engine has ended by itself: %w", failed)
}

// judge holds what a life has left to the promises.
func (s *simulation) judge() error {
	report, err := inspect(newMount(s.disk, s.catalogue))
	if err != nil {
		return err
	}
	s.model = report.Model
	for _, r := range s.rooms {
		if err := s.world.compareReceipts(s.model, r); err != nil {
			return err
		}
		r.last = 0
		if c := s.model.Conversations[r.id]; c != nil {
			r.last = lastOf(c)
		}
	}
	if err := s.guests.check(s.model); err != nil {
		return err
	}
	if s.feed != nil {
		if err := s.feed.check(report); err != nil {
			return err
		}
	}
	if s.checkRows {
		if err := s.compareCheckpointed(); err != nil {
			return err
		}
	}
	if s.state, err = s.twins(s.disk); err != nil {
		return err
	}
	if s.due != nil && s.state != *s.due {
		return errors.New("the state is not that which the node had")
	}
	if s.due = nil; s.rng.IntN(6) == 0 {
		return s.flip(report)
	}
	return nil
}

// twins opens a copy of a disk twice, with different options, the second time
// closed in good order: they must have one state.
func (s *simulation) twins(d *simdisk.Inode) (state [32]byte, err error) {
	copied := newMount(d.Clone(), s.catalogue.CrashClone(vfs.CrashCloneCfg{}))
	var states [2][32]byte
	for i := range states {
		e, err := engine.Open(copied, dir, &chat.Machine{}, s.byHand().Engine)
		if err != nil {
			return state, fmt.Errorf("open a copy: %w", err)
		}
		states[i], err = e.Hash()
		if i == 0 && err == nil {
			if n := s.scrub(e); n != 0 {
				err = fmt.Errorf("the scrubber finds %d damaged segments where there are none", n)
			}
		}
		if err := errors.Join(err, e.Close()); err != nil {
			return state, fmt.Errorf("a copy: %w", err)
		}
	}
	if states[0] != states[1] {
		return state, errors.New("two nodes on one disk have two states")
	}
	return states[0], nil
}

// scrub has a node read all its segments, and tells how many are damaged; -1 where it
// does not come to an end. For the others no time has passed.
func (s *simulation) scrub(e *engine.Engine) (damaged int) {
	defer s.clock.Store(s.clock.Load())
	before := e.Stats().ScrubPassed
	for range 1000 { // minutes of a pass that is to take an hour
		s.clock.Add(time.Minute.Microseconds())
		for e.Step(engine.PieceFlush) || e.Step(engine.PieceScrub) {
		}
		if !e.Stats().ScrubPassed.Equal(before) {
			return e.Health().Damaged
		}
	}
	return -1
}

// scrubFinds reports whether a node on a disk that is damaged in a segment finds that,
// unless it refuses the folder.
func (s *simulation) scrubFinds(d *simdisk.Inode) bool {
	defer s.clock.Store(s.clock.Load())
	copied := newMount(d.Clone(), s.catalogue.CrashClone(vfs.CrashCloneCfg{}))
	e, err := engine.Open(copied, dir, &chat.Machine{}, engine.Options{
		HeadSize: 256 << 10, Manual: true, Random: rand.NewChaCha8([32]byte{}), Now: s.now, ScrubEvery: time.Hour,
		Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		return true
	}
	damaged := s.scrub(e)
	return e.Close() == nil && damaged == 1
}

// flip flips a bit on a copy of the disk: it is named, or the node refuses the
// folder, or the write that it is in passes for torn, or nothing that can be read is
// another.
func (s *simulation) flip(clean *verify.Report) error {
	d := s.disk.Clone()
	path, at := flipBit(d, s.rng)
	if path == "" {
		return nil
	}
	s.figures.Flips++
	s.trace.add("a bit is flipped in byte %d of %s", at, path)
	name := filepath.Base(path)
	report, err := verify.Folder(newMount(d, s.catalogue), dir, nil)
	switch {
	case err == nil && len(report.Flaws) > 0 && strings.HasPrefix(report.Flaws[0], "segment "+name) && !s.scrubFinds(d):
		return fmt.Errorf("the scrubber does not find the bit flipped in byte %d of %s", at, path)
	case err != nil || len(report.Flaws) > 0:
		s.figures.Named++
		return nil
	case report.Torn != clean.Torn:
		s.figures.Dropped++
		return nil
	}
	if state, err := s.twins(d); err != nil {
		s.figures.Named++
		return nil
	} else if state != s.state {
		return fmt.Errorf("a bit flipped in byte %d of %s is not noticed, and the state is another", at, path)
	}
	s.figures.Equal++
	s.world.off = false
	node, err := chat.OpenAtAnyRules(newMount(d, s.catalogue.CrashClone(vfs.CrashCloneCfg{})), dir, s.byHand())
	if err != nil {
		return fmt.Errorf("with a bit flipped in byte %d of %s, the node cannot be opened: %w", at, path, err)
	}
	if err := errors.Join(s.compare(node, s.model), node.Close()); err != nil {
		return fmt.Errorf("a bit flipped in byte %d of %s is not noticed: %w", at, path, err)
	}
	return nil
}
