package shardlog

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/tiering/object"
)

func TestOldCopyLeavesTheShippedLogAlone(t *testing.T) {
	for name, goOn := range map[string]func(l *raftLog){
		"behind, in an earlier term": func(l *raftLog) { l.elect(3) },
		"behind, in the same term":   func(l *raftLog) { l.elect(4) },
		"as far, in the same term":   func(l *raftLog) { l.elect(4); l.say(11, 12, 13) },
		"ahead, in a later term":     func(l *raftLog) { l.elect(5); l.say(11, 12, 13, 14, 15) },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.a.say(1)
			old := &raftLog{entries: slices.Clone(w.a.entries)}
			w.a.elect(4)
			w.a.say(2, 3, 4)
			w.ship(5, w.a, w.b)
			goOn(old)

			w.bucket.puts = nil
			node, reported := w.newNode(), 0
			node.Forked = func(shard.ID, uint64) error { reported++; return nil }
			leader := Leader{
				Source: old, Term: old.term, Confirm: func(context.Context) error { return nil },
				Notices: func(time.Time) ([]string, error) { return nil, nil },
			}
			for range 2 {
				if err := node.Round(t.Context(), at(20), []Leader{leader}); !errors.Is(err, ErrForked) {
					t.Fatalf("got %v, want ErrForked", err)
				}
			}
			if want := []string{w.Marks() + node.name + "-0", w.prefix() + forkedObject}; reported != 1 || !slices.Equal(w.bucket.puts, want) {
				t.Errorf("the fork was reported %d times, with the uploads %q", reported, w.bucket.puts)
			}
			if err := w.Begin(t.Context()); !errors.Is(err, ErrForked) {
				t.Errorf("a backup: got %v, want ErrForked", err)
			}
		})
	}
}

func TestForkAtAReadOnlyLocationHasOneName(t *testing.T) {
	w := newWorld(t)
	w.a.say(1)
	old := &raftLog{entries: slices.Clone(w.a.entries)}
	w.a.elect(4)
	w.a.say(2, 3, 4)
	w.ship(5, w.a, w.b)
	readOnly := &object.Faulty{Store: w.Store, Fault: func(call, _ string) object.Fault {
		if call == "put" {
			return object.Refused
		}
		return object.None
	}}
	var names []uint64
	for _, term := range []uint64{3, 4} {
		old.elect(term)
		node := w.newNode()
		node.log.Store = readOnly
		node.Forked = func(_ shard.ID, name uint64) error { names = append(names, name); return nil }
		leader := Leader{Source: old, Term: term, Confirm: func(context.Context) error { return nil }}
		if err := node.Round(t.Context(), at(20), []Leader{leader}); !errors.Is(err, ErrForked) {
			t.Fatalf("got %v, want ErrForked", err)
		}
	}
	if len(names) != 2 || names[0] == 0 || names[0] != names[1] {
		t.Errorf("two leaders have named the loss %d", names)
	}
}

func TestBackupAwaitsTheForkCheckOfEveryShard(t *testing.T) {
	const limit = 30 * time.Second
	for name, test := range map[string]struct {
		object, body string // what the leader of shard 1 writes after 5.5 seconds
		want         error
		after        time.Duration
	}{
		"no fork":          {marksDir + "b", `{"1":{"until":2}}`, nil, 6 * time.Second},
		"a fork":           {forkedObject, "{}", ErrForked, 6 * time.Second},
		"another location": {marksDir + "b", "{}", nil, limit},
	} {
		synctest.Test(t, func(t *testing.T) {
			l, began := Log{Store: object.NewMemory(time.Now), Incarnation: 7}, time.Now()
			put := func(name, body string) {
				if err := l.put(t.Context(), l.prefix()+name, []byte(body)); err != nil {
					t.Error(err)
				}
			}
			put(begunObject, "")
			put(marksDir+"old", `{"0":{"until":1},"1":{"until":1}}`)
			time.AfterFunc(time.Second/2, func() { put(marksDir+"a", `{"0":{"until":2}}`) })
			time.AfterFunc(11*time.Second/2, func() { put(test.object, test.body) })
			if err := l.AwaitChecked(t.Context(), []shard.ID{0, 1}, limit); !errors.Is(err, test.want) || time.Since(began) != test.after {
				t.Errorf("%s: got %v after %v", name, err, time.Since(began))
			}
		})
	}
}
