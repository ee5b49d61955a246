package shardlog

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"

	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/tiering/object"
)

// Each process replaces one object, its mark, with a claim for every shard that it has led. That is
// how a restore tells an idle shard from one whose log is missing.
const marksDir = "marks/"

// claim says that a shard had acknowledged no entry after Index at the time Until, in microseconds.
type claim struct {
	Index uint64 `json:"index"`
	Term  uint64 `json:"term"`
	Until int64  `json:"until"`

	// Stopped says that the term ended at Until, and that its node has stopped gracefully since.
	Stopped bool `json:"stopped,omitempty"`
}

type mark map[shard.ID]claim

// Marks returns the prefix of the objects that a running cluster replaces every few seconds, even if it is idle.
func (l Log) Marks() string { return l.prefix() + marksDir }

// claims returns those of all marks.
func (l Log) claims(ctx context.Context) (map[shard.ID][]claim, error) {
	var names []string
	for info, err := range l.Store.List(ctx, l.Marks()) {
		if err != nil {
			return nil, err
		}
		names = append(names, info.Name)
	}
	marks := make([]mark, len(names))
	err := each(len(names), func(i int) error {
		b, err := l.get(ctx, names[i])
		if err == nil && json.Unmarshal(b, &marks[i]) != nil {
			return fmt.Errorf("%w: cannot decode %s", ErrDamaged, names[i])
		}
		if errors.Is(err, object.ErrNotFound) { // it was pruned
			return nil
		}
		return err
	})
	all := make(map[shard.ID][]claim)
	for _, m := range marks {
		for id, c := range m {
			all[id] = append(all[id], c)
		}
	}
	return all, err
}

// requestsMax limits the requests that one call has in flight.
const requestsMax = 16

// each calls do for 0 to n-1, several at once, and returns the error with the lowest number.
func each(n int, do func(i int) error) error {
	var running sync.WaitGroup
	failures, slots := make([]error, n), make(chan struct{}, requestsMax)
	for i := range n {
		slots <- struct{}{}
		running.Go(func() {
			failures[i] = do(i)
			<-slots
		})
	}
	running.Wait()
	for _, err := range failures {
		if err != nil {
			return err
		}
	}
	return nil
}
