package migrate

import (
	"context"
	"slices"

	"github.com/parleychat/parley/internal/migrate/export"
)

// turns orders the conversations that share a member. It holds those that may be running.
type turns []*turn

type turn struct {
	users map[string]bool
	after []chan struct{}
	done  chan struct{}
}

func (all *turns) next(members []export.Member) *turn {
	t := &turn{users: map[string]bool{}, done: make(chan struct{})}
	for _, m := range members {
		t.users[m.User] = true
	}
	*all = slices.DeleteFunc(*all, (*turn).isDone)
	for _, earlier := range *all {
		if slices.ContainsFunc(members, func(m export.Member) bool { return earlier.users[m.User] }) {
			t.after = append(t.after, earlier.done)
		}
	}
	*all = append(*all, t)
	return t
}

func (t *turn) isDone() bool {
	select {
	case <-t.done:
		return true
	default:
		return false
	}
}

func (t *turn) wait(ctx context.Context) {
	for _, done := range t.after {
		select {
		case <-done:
		case <-ctx.Done():
		}
	}
}
