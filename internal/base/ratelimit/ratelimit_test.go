package ratelimit

import (
	"testing"
	"time"

	"github.com/parleychat/parley"
)

func TestPerUser(t *testing.T) {
	l, now := New(10, time.Second), time.Unix(1_800_000_000, 0)
	ann, bob := parley.UserID{1}, parley.UserID{2}
	for i, step := range []struct {
		after time.Duration
		user  parley.UserID
		n     int
		want  bool
	}{
		{0, ann, 9, true}, {0, ann, 2, false}, {0, ann, 1, true}, {0, ann, 1, false}, {0, bob, 10, true},
		{3 * time.Second, ann, 4, false}, {0, ann, 3, true}, {time.Hour, ann, 11, false}, {0, ann, 10, true},
	} {
		now = now.Add(step.after)
		if l.Take(step.user, step.n, now) != step.want {
			t.Errorf("step %d: want %v", i, step.want)
		}
	}
	for i := range 10_000 {
		now = now.Add(time.Second)
		l.Take(parley.UserID{3, byte(i), byte(i >> 8)}, 1, now)
	}
	if len(l.full) > 2000 {
		t.Errorf("%d buckets are kept, although all but one are full", len(l.full))
	}
}
