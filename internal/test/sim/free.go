package sim

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
)

// RunFree runs one seed on a node whose goroutines run freely. An error names the
// broken promise.
func RunFree(o Options) (f Figures, err error) {
	o = o.withDefaults()
	w := freely{newWorld(o.Seed)}
	disk := vfs.NewCrashableMem()
	for gen := range o.Generations {
		var left *vfs.MemFS
		w.chooseRules(o, gen)
		if left, err = w.live(disk, o.Steps); err != nil {
			return w.figures, fmt.Errorf("seed %d, generation %d: %w", o.Seed, gen, err)
		}
		if err = w.judge(left); err != nil {
			return w.figures, fmt.Errorf("seed %d, after power cut %d: %w", o.Seed, gen+1, err)
		}
		disk = left
	}
	return w.figures, nil
}

// freely is the clients of a node whose goroutines run.
type freely struct{ *world }

// live runs the node until the power goes and returns the disk that is left.
func (w freely) live(disk *vfs.MemFS, steps int) (*vfs.MemFS, error) {
	at := int64(1 + w.rng.IntN(1500))
	clone := vfs.CrashCloneCfg{UnsyncedDataPercent: w.rng.IntN(91), RNG: rand.New(rand.NewPCG(w.rng.Uint64(), 2))}
	var left *vfs.MemFS
	cut := func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		if !w.off {
			w.off = true
			w.count()
			left = disk.CrashClone(clone)
		}
	}
	slow := []string{"", "catalogue", "wal", "segments"}[w.rng.IntN(4)]
	var ops, slowed atomic.Int64
	fs := errorfs.Wrap(disk, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind.ReadOrWrite() == errorfs.OpIsWrite && ops.Add(1) == at {
			time.Sleep(time.Millisecond) // this one hangs, the others go on
			cut()
		}
		// One folder's disk may be slow, so that the others run ahead of it.
		if slow != "" && strings.Contains(op.Path, slow) && slowed.Add(1)%8 == 0 {
			time.Sleep(3 * time.Millisecond)
		}
		return nil
	}))
	w.mu.Lock()
	w.off = false
	w.mu.Unlock()
	w.engine.Store(nil)
	s, err := chat.OpenAtAnyRules(fs, dir, w.options())
	if err != nil {
		return nil, fmt.Errorf("open: %w", err)
	}
	w.engine.Store(s.Engine())
	if err := w.work(s, steps); err != nil {
		return nil, err
	}
	cut()
	w.figures.Flushes += s.Engine().Stats().Flushes
	err = s.Close()
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.err != nil {
		return nil, w.err
	}
	return left, err
}

// count notes where the power cut lands.
func (w *world) count() {
	w.figures.Cuts++
	e := w.engine.Load()
	if e == nil {
		w.figures.Opening++
		return
	}
	st := e.Stats()
	if st.Flushes > 0 {
		w.figures.Below++
	}
	if st.HeadsWaiting > 0 {
		w.figures.Closed++
	}
	if st.Applied > 0 {
		w.figures.Open++
	}
}

// judge holds the disk that a power cut left to the promises.
func (w freely) judge(left *vfs.MemFS) error {
	report, err := inspect(left)
	if err != nil {
		return err
	}
	if err := w.twins(left); err != nil {
		return err
	}
	s, err := chat.OpenAtAnyRules(left, dir, w.options())
	if err != nil {
		return fmt.Errorf("open: %w", err)
	}
	return errors.Join(w.compare(s, report.Model), s.Close())
}

// twins opens copies of a disk under different options: they must have one
// state.
func (w freely) twins(left *vfs.MemFS) error {
	var states [2][32]byte
	for i := range states {
		o := w.options().Engine
		o.EraseWithin = 0 // a week: to renew its log a node appends a command, and then has another state
		e, err := engine.Open(left.CrashClone(vfs.CrashCloneCfg{}), dir, &chat.Machine{}, o)
		if err != nil {
			return fmt.Errorf("open a copy: %w", err)
		}
		if states[i], err = e.Hash(); err != nil {
			return fmt.Errorf("state of a copy: %w", err)
		}
		if err := e.Close(); err != nil {
			return fmt.Errorf("close a copy: %w", err)
		}
	}
	if states[0] != states[1] {
		return fmt.Errorf("two nodes on one disk have two states")
	}
	return nil
}
