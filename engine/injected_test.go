package engine

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
)

// injectedOperations is how many operations that change the disk below the log
// and the segments a workload has, at least.
const injectedOperations = 2000

// TestInjectedErrors has one operation of a workload fail, each in turn, with EIO
// and with ENOSPC, and then cuts the power: what was acknowledged is there, once
// and in order, and nothing has a gap. A disk that was full for a moment does not
// end the engine, which goes on by itself.
//
// It takes a sample of the operations; PARLEY_INJECT_STEP=1 takes all.
func TestInjectedErrors(t *testing.T) {
	testenv.SkipSlow(t)
	step := int64(setting(t, "PARLEY_INJECT_STEP", testenv.Depth[uint64](200, 200, 40)))
	var runs, ended, acknowledged int
	for at := step; at <= injectedOperations && !t.Failed(); at += step {
		for _, failure := range []syscall.Errno{syscall.EIO, syscall.ENOSPC} {
			synctest.Test(t, func(t *testing.T) {
				r := injected{at: at, failure: failure}
				if err := r.run(t); err != nil {
					t.Errorf("operation %d (%v) fails with %v: %v", at, r.failed, failure, err)
				}
				runs++
				acknowledged += r.traffic.told()
				if r.ended {
					ended++
				}
			})
		}
	}
	t.Logf("%d runs, of which %d ended the engine; %d acknowledged, 0 lost, 0 gaps", runs, ended, acknowledged)
}

// injected is a run in which the operation at fails.
type injected struct {
	at      int64
	failure syscall.Errno

	traffic *traffic
	failed  atomic.Value // string: the operation
	inLog   atomic.Bool  // it was a write or a sync of the log
	ended   bool
}

func (r *injected) options() Options {
	return Options{HeadRowsMax: 3, HeadsMax: 4, RowMemory: []int{1500, 1 << 30}[r.at%2], BlockCache: 64 << 10, MergeRaw: r.at%3 == 0}
}

func (r *injected) run(t *testing.T) error {
	mem := vfs.NewCrashableMem()
	var count atomic.Int64
	disk := hooked(mem, func(op errorfs.Op) error {
		if !writes(op) || count.Add(1) != r.at {
			return nil
		}
		r.failed.Store(fmt.Sprint(op.Kind, " ", op.Path))
		r.inLog.Store(inFolder(op, logDir) && (op.Kind == errorfs.OpFileWriteAt || op.Kind == errorfs.OpFileSync || op.Kind == errorfs.OpFileSyncData))
		return r.failure
	})
	r.traffic = newTraffic(5, 3, 300, 4)
	e, err := Open(disk, testDir, Plain{}, testOptions(r.options()))
	switch {
	case err == nil:
		err = r.work(t, e, &count)
	case errors.Is(err, r.failure):
		err = nil // nothing was acknowledged
	}
	rng := rand.New(rand.NewPCG(uint64(r.at), uint64(r.failure)))
	left := mem.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: rng.IntN(91), RNG: rng})
	if e != nil {
		if failed := e.Close(); err == nil && (failed != nil) != r.ended {
			err = strict.Errorf("close: %w; ended: %v", failed, r.ended)
		}
	}
	if err != nil {
		return err
	}
	return r.judge(t, left)
}

// work goes on until there were operations enough, or the engine has ended.
func (r *injected) work(t *testing.T, e *Engine, count *atomic.Int64) error {
	stop := make(chan struct{})
	timer := time.AfterFunc(10*time.Minute, func() { close(stop) })
	defer timer.Stop()
	for round := uint64(0); e.Err() == nil && count.Load() < max(r.at+20, injectedOperations); round++ {
		if round > 1000 || isClosed(stop) {
			return fmt.Errorf("%d operations after %d rounds", count.Load(), round)
		}
		if err := r.traffic.run(e, uint64(r.at)<<16|round, 4, stop); err != nil {
			return err
		}
		synctest.Wait()          // whoever met the failure has told of it
		if e.Health().ReadOnly { // sends are refused, until it is tried again
			time.Sleep(time.Second)
		}
	}
	r.ended = e.Err() != nil
	switch {
	case !r.ended:
		return r.traffic.check(t, e, true)
	case !errors.Is(e.Err(), r.failure):
		return e.Err()
	case r.failure == syscall.ENOSPC && !r.inLog.Load():
		return fmt.Errorf("a full disk has ended the engine: %w", e.Err())
	}
	return nil
}

// judge opens what the power cut left, and goes on with it.
func (r *injected) judge(t *testing.T, left *vfs.MemFS) error {
	e, err := Open(left, testDir, Plain{}, testOptions(Options{HeadRowsMax: 10}))
	if err != nil {
		return strict.Errorf("open after the power cut: %w", err)
	}
	err = r.traffic.check(t, e, false)
	if err == nil {
		err = r.traffic.run(e, uint64(r.at), 3, nil)
	}
	if err == nil {
		err = r.traffic.check(t, e, false)
	}
	return errors.Join(err, e.Close())
}
