package rest

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/base/clock"
)

func TestIdempotencyKeysOutlastAClockJump(t *testing.T) {
	var skew atomic.Int64
	booted := time.Now()
	monitor := clock.New(clock.Options{Read: func() (time.Time, time.Duration) {
		return time.Now().Add(time.Duration(skew.Load())), time.Since(booted)
	}})
	s := start(t, Options{Clock: monitor})
	post := "POST /conversations/" + s.group("ann", "bob") + "/messages"
	send := func(key string) uint64 {
		var sent Sent
		s.ask(s.as("ann"), post, `{"text":"hello"}`, "Idempotency-Key", key).into(&sent)
		return sent.Seq
	}
	first := send("one")
	skew.Store(int64(365 * 24 * time.Hour))
	send("two") // the first key of a day deletes the old ones
	if again := send("one"); again != first {
		t.Errorf("during a jump, a repeat is message %d, want %d", again, first)
	}
	monitor.Confirm()
	if again := send("one"); again == first {
		t.Error("a key has outlived a confirmed jump of a year")
	}
}
