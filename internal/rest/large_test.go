package rest

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/testenv"
)

func TestLargeRequestsShareTheCPUs(t *testing.T) {
	const work = 10 * time.Millisecond
	for _, c := range []struct {
		name string
		cpus int
		busy bool
		work time.Duration
		want time.Duration // for 8 requests
	}{
		{"idle", 1, false, work, 8 * work},
		{"idle with two CPUs", 2, false, work, 4 * work},
		{"beside chat", 1, true, work, 15 * work},
		{"slow clients", 1, false, time.Second, 7*turnMax + time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			turns, began := newCPUTurns(c.cpus, func() bool { return c.busy }), time.Now()
			var running sync.WaitGroup
			for range 8 {
				running.Go(func() {
					defer turns.take(t.Context(), [16]byte{})()
					time.Sleep(c.work)
				})
			}
			running.Wait()
			if took := time.Since(began); took != c.want || len(turns.cpus) != c.cpus {
				t.Errorf("%s: took %v and left %d CPUs, want %v", c.name, took, len(turns.cpus), c.want)
			}
		})
	}
}

func TestLargeRequestsOfCallersAlternate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		turns := newCPUTurns(1, func() bool { return false })
		end, order := turns.take(t.Context(), [16]byte{}), make(chan byte, 5)
		for _, caller := range []byte("aaaab") {
			go func() {
				defer turns.take(t.Context(), [16]byte{caller})()
				order <- caller
			}()
			synctest.Wait()
		}
		end()
		synctest.Wait()
		if got := string([]byte{<-order, <-order, <-order}); got != "aba" {
			t.Errorf("the first turns went to %q", got)
		}
	})
}

func TestOnlyLargeRequestsWaitForATurn(t *testing.T) {
	s := start(t, Options{})
	group := s.group("ann", "bob")
	one := `{"from":"ann","at":"2020-01-01T00:00:00Z","text":"old"}`
	importOf := func(n int, key string) reply {
		body := `{"messages":[` + strings.Join(slices.Repeat([]string{one}, n), ",") + "]}"
		return s.ask(s.operator, "POST /admin/conversations/"+group+"/messages", body, "Idempotency-Key", key)
	}
	defer func(was *cpuTurns) { processTurns = was }(processTurns)
	processTurns = &cpuTurns{cpus: make(chan time.Time, 1), busy: func() bool { return false }, waitMax: time.Millisecond} // none is free

	s.ask(s.as("ann"), "POST /conversations/"+group+"/messages", fmt.Sprintf(`{"text":%q}`, strings.Repeat(`",`, 20_000))).into(nil)
	importOf(10, "small").into(nil)
	r := importOf(1000, "large")
	r.refused(parley.Overloaded)
	if r.status != http.StatusTooManyRequests || r.header.Get("Retry-After") != "1" {
		t.Errorf("status %d, Retry-After %q", r.status, r.header.Get("Retry-After"))
	}

	processTurns.cpus <- time.Time{}
	processTurns.waitMax = testenv.Patience
	operation := s.api.operations["import-messages"]
	s.api.operations["import-messages"] = func(ctx context.Context, in any) (any, error) {
		if len(processTurns.cpus) != 1 {
			t.Error("the operation, which can wait for a lock or a disk, holds a turn")
		}
		return operation(ctx, in)
	}
	var out Outcomes
	importOf(1000, "large").into(&out)
	if first := out.Messages[0].Seq; first != 13 {
		t.Errorf("the retry begins at %d, want 13", first)
	}
}

func TestValuesAreCountedInPieces(t *testing.T) {
	text := []byte(`{"a\\":["\",[{",1],"b":{}}`)
	for cut := range text {
		var c valueCounter
		c.add(text[:cut])
		c.add(nil)
		c.add(text[cut:])
		if c.n != 5 {
			t.Errorf("cut at %d: %d values, want 5", cut, c.n)
		}
	}
}
