package coordinator

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard"
)

func TestWhichSourceIsNewer(t *testing.T) {
	at := func(term, index uint64, second int64) *peer.Survivor {
		x := &peer.Survivor{Newest: time.Unix(second, 0)}
		x.Last.Term, x.Last.Index = term, index
		return x
	}
	logged := func(x *peer.Survivor, second int64) *peer.Survivor {
		x.Logged = time.Unix(second, 0)
		return x
	}
	for _, c := range []struct {
		name            string
		backup, replica *peer.Survivor
		want            bool
	}{
		{"a stale replica", at(2, 9, 9), at(2, 5, 5), true},
		{"the same entry, and an idle shard", at(2, 5, 9), at(2, 5, 5), false},
		{"a replica that has not applied its log", at(2, 5, 5), at(2, 9, 1), false},
		{"a deposed leader with uncommitted entries", at(3, 7, 7), at(2, 9, 5), true},
		{"a replica with timestamps in the future", at(2, 9, 9), at(2, 5, 1000), true},
		{"a history that a recovery has discarded", at(2, 9, 9), at(2+termGap, 6, 5), false},
		{"a backup without a log, and a stale replica", at(0, 0, 9), logged(at(2, 9, 1), 5), true},
		{"the same, and a replica that has not applied its log", at(0, 0, 9), logged(at(2, 9, 1), 9), false},
		{"the same, and a replica without a timestamp", at(0, 0, 9), at(2, 9, 1), false},
		{"an older log than another location's backup", at(2, 9, 5), logged(at(0, 0, 9), 9), false},
		{"a backup without a term", at(0, 9, 9), at(2, 5, 5), true},
	} {
		if got := isNewer(c.backup, c.replica); got != c.want {
			t.Errorf("%s: the backup is newer: %v, want %v", c.name, got, c.want)
		}
	}
}

func TestDoubtfulSources(t *testing.T) {
	const kept, restored = "restore: false", "restore: true"
	skip, partitions := Options{SkipRevocations: true}, shard.Range{From: 4, To: 8}
	own := peer.Survivor{Range: partitions}
	own.Members, own.Last.Term, own.Last.Index = &replica.Members{}, 6, 90
	usable, closed := []held{{own, "a"}}, []held{{node: "a"}}
	for name, c := range map[string]struct {
		opts   Options
		copies []held
		forked bool
		err    error // of the nodes' location
		want   string
	}{
		"an empty location":            {copies: usable, err: peer.ErrEmptyLocation, want: "mount it"},
		"an empty location, skipped":   {opts: skip, copies: usable, err: peer.ErrEmptyLocation, want: kept},
		"an empty location and --from": {opts: Options{From: "other"}, copies: usable, err: peer.ErrEmptyLocation, want: restored},
		"a fork":                       {copies: usable, forked: true, want: "has recorded a fork"},
		"a fork, skipped":              {opts: skip, copies: usable, forked: true, want: kept},
		"a fork and no replica":        {forked: true, want: restored},
		"a fork in --from only":        {opts: Options{From: "old"}, want: "own has no fork"},
		"a missed split, skipped":      {opts: skip, copies: usable, err: peer.ErrMissedSplit, want: "start a node that has the split"},
		"a store that does not open":   {copies: closed, want: "move shards/4 out"},
	} {
		g, l := group{partitions, c.copies}, Loss{}
		node := peer.Inventory{Location: peer.Location{Address: "a"}, Backup: "own"}
		p := Plan{opts: c.opts, seen: &survey{nodes: []peer.Inventory{node}, shards: []group{g}}}
		err := p.compareSources(t.Context(), func(_ context.Context, _ string, o peer.Order) (peer.Result, error) {
			if c.err != nil && o.Restore.Location == node.Backup {
				return peer.Result{}, c.err
			}
			x := peer.Survivor{Range: partitions, Forked: c.forked || o.Restore.Location == "old"}
			x.Last.Term, x.Last.Index = 9, 50
			return peer.Result{Survivors: []peer.Survivor{x}}, nil
		}, &g, &l)
		got := fmt.Sprint("restore: ", l.Restore)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
