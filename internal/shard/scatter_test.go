package shard_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/shardtest"
	"github.com/parleychat/parley/internal/test/testenv"
)

func TestScatter(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		type list = []parley.PartitionID
		same := func(_ context.Context, in list) (list, error) { return in, nil }
		echo, m := shard.Method[list, list]{Name: "echo", Alone: same}, shard.NewMap(6, 2, 4)
		c := shardtest.New(t, m)
		p := c.Lead(m[0])
		echo.Handle(p, same)
		echo.Handle(c.Lead(m[1]), same)
		items := list{3, 1, 5, 2}
		for peers, want := range map[*shard.Peers]list{nil: items, p: {3, 1, 0, 2}} { // the last shard is down
			got := make(list, len(items))
			err := shard.Scatter(t.Context(), peers, echo, items, func(p parley.PartitionID) parley.PartitionID { return p },
				func(some list) list { return some }, func(asked []int, out list) {
					for i, at := range asked {
						got[at] = out[i]
					}
				})
			if !slices.Equal(got, want) || errors.Is(err, shard.ErrUnreachable) != peers.Several() {
				t.Errorf("got %v, %v, want %v", got, err, want)
			}
		}
	})
}

func TestEndOfTermDiscardsTheResult(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		m := shard.NewMap(2)
		p := shardtest.New(t, m).Lead(m[0])
		for _, once := range []bool{false, true} {
			method, runs := shard.Method[bool, bool]{Name: "last", Once: once}, 0
			term, end := context.WithCancel(t.Context())
			defer end()
			method.HandleDuring(term, p, func(ctx context.Context, _ bool) (bool, error) {
				runs++
				end()
				<-ctx.Done()
				return true, nil
			})
			for range 2 {
				_, err := method.Call(t.Context(), p, 0, true)
				if !errors.Is(err, shard.ErrStopped) || errors.Is(err, parley.Stopping) == once || runs != 1 {
					t.Errorf("Once is %v: %v after %d runs", once, err, runs)
				}
			}
		}
	})
}

func TestOptionalCallDoesNotWaitForAHandler(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		m := shard.NewMap(4, 2)
		c := shardtest.New(t, m)
		p := c.Lead(m[0])
		c.Lead(m[1])
		for _, optional := range []bool{true, false} {
			start := time.Now()
			_, err := shard.Method[bool, bool]{Name: "new", Optional: optional}.Call(t.Context(), p, 3, true)
			if waited := time.Since(start) > time.Second; !errors.Is(err, parley.Unavailable) || waited == optional {
				t.Errorf("Optional is %v: %v after %v", optional, err, time.Since(start))
			}
		}
	})
}
