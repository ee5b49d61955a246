package object

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestMonitor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var fault, calls atomic.Int32
		memory := NewMemory(time.Now)
		m := NewMonitor(Retry(&Faulty{Store: memory, StallTime: time.Hour, Fault: func(string, string) Fault {
			calls.Add(1)
			return Fault(fault.Load())
		}}, RetryOptions{}))
		expect := func(when, want string) {
			t.Helper()
			time.Sleep(3 * probeInterval)
			if got := m.Fault(); got != want {
				t.Errorf("%s: fault is %q, want %q", when, got, want)
			}
		}
		var log bytes.Buffer
		ctx, cancel := context.WithCancel(t.Context())
		fault.Store(int32(Refused))
		go m.Run(ctx, slog.New(slog.NewTextHandler(&log, nil)))
		expect("down at the start", "unreachable")
		fault.Store(int32(None))
		expect("repaired", "")
		for info, err := range memory.List(ctx, "") {
			t.Errorf("the probe left %s behind: %v", info.Name, err)
		}
		before := calls.Load()
		if expect("idle", ""); calls.Load() != before {
			t.Error("a working store was probed again")
		}
		if _, err := m.Get(ctx, "missing", 0, 1); !errors.Is(err, ErrNotFound) {
			t.Errorf("reading a missing object: %v", err)
		}
		before = calls.Load()
		if expect("missing object", ""); calls.Load() != before {
			t.Error("a missing object started a probe")
		}
		fault.Store(int32(Stalled))
		download, abort := context.WithCancel(ctx)
		time.AfterFunc(time.Second, abort)
		if _, err := m.Get(download, "a", 0, 1); err == nil {
			t.Error("a cancelled download succeeded")
		}
		fault.Store(int32(None))
		before = calls.Load()
		if expect("cancelled download", ""); calls.Load() != before {
			t.Error("a cancelled download started a probe")
		}
		fault.Store(int32(Stalled))
		if err := m.Delete(ctx, "a"); err == nil {
			t.Error("a store that hangs deleted an object")
		}
		expect("after a failed call", "unreachable")
		cancel()
		synctest.Wait()
		if got := log.String(); strings.Count(got, "check failed") != 2 || strings.Count(got, "works again") != 1 {
			t.Errorf("want one line for each change:\n%s", got)
		}
	})
}
