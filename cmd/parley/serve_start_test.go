package main

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/parleychat/parley/node"
)

func TestStopInterruptsALongStart(t *testing.T) {
	for _, c := range []struct {
		start, stop time.Duration
		opened      bool
	}{{time.Hour, time.Minute, false}, {time.Minute + time.Second, time.Minute, true}, {time.Hour, 2 * time.Hour, true}} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), c.stop)
			defer cancel()
			began := time.Now()
			p, err := openUnlessStopped(ctx, func() (storeProcess, error) {
				time.Sleep(c.start)
				return &node.Node{}, nil
			})
			if took := time.Since(began); err != nil || (p != nil) != c.opened || took > c.stop+startGrace {
				t.Errorf("a start of %v that is stopped after %v returned %v, %v after %v", c.start, c.stop, p, err, took)
			}
			time.Sleep(c.start) // for the abandoned start
		})
	}
}
