package events

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/shardtest"
	"github.com/parleychat/parley/internal/test/testenv"
)

// fleet is shards of one partition, whose hubs are on two nodes.
type fleet struct {
	*store // of shard 0
	calls  atomic.Int32
	owner  parley.Identity
	made   []string
}

func newFleet(t *testing.T, shards int) *fleet {
	var starts []parley.PartitionID
	for p := 1; p < shards; p++ {
		starts = append(starts, parley.PartitionID(p))
	}
	f, nodes, logger := &fleet{}, make([]Node, 2), slog.New(slog.DiscardHandler)
	cluster := shardtest.New(t, shard.NewMap(shards, starts...))
	for i, r := range cluster.Map() {
		s, node := &store{t: t}, &nodes[i%2]
		s.Service = must(chat.Open(vfs.NewMem(), "data", chat.Options{
			Engine: engine.Options{Partitions: shards, HeadSize: 256 << 10, Logger: logger}, Shard: cluster.Lead(r), Shared: shardtest.NewTable(),
		}))
		s.hub = New(s.Service, Options{Node: node, Logger: logger})
		s.check(s.hub.Start(true))
		t.Cleanup(s.close)
		callRead.Handle(s.hub.peers, func(ctx context.Context, q Query) (stretch, error) {
			f.calls.Add(1)
			return s.hub.read(ctx, q)
		})
		if i == 0 {
			f.store = s
		}
	}
	f.owner = f.user(0, "ann")
	return f
}

// create makes groups, which a hash spreads over the shards.
func (f *fleet) create(n int) {
	for range n {
		c := must(chat.Create(f.t.Context(), f.Service, f.owner, chat.Creation{Kind: parley.Group, Title: "title", Key: fmt.Sprint(len(f.made))}))
		f.made = append(f.made, c.String())
	}
}

func TestFeedAsksEachNodeOnce(t *testing.T) {
	t.Parallel()
	const shards = readShardsMax + 8
	f := newFleet(t, shards)
	q := Query{Filter: FilterOf(chat.ConversationCreated), Limit: 7}
	f.create(100)
	var got []string
	for len(got) < len(f.made) {
		events, cursor := f.feed(q)
		for _, e := range events {
			got = append(got, e.Subject)
		}
		q.Cursor = cursor
		if len(events) == 0 {
			t.Fatalf("the feed ends after %d of %d events", len(got), len(f.made))
		}
	}
	if !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(f.made))) {
		t.Errorf("the feed has %q, want %q", got, f.made)
	}
	if !strings.HasPrefix(q.Cursor, packedPrefix) {
		t.Errorf("the cursor of %d shards is %s", shards, q.Cursor)
	}
	released := must(parseComposite(q.Cursor, shards)).text(shards)
	if must(f.hub.Feed(t.Context(), Query{Filter: q.Filter, Cursor: released})).Cursor != q.Cursor {
		t.Error("a cursor in the form of 0.2.0 continues elsewhere")
	}

	// On a slow machine a survey may time out, and the next ones find the delegates again.
	testenv.Await(t, func() error {
		f.calls.Store(0)
		if events, _ := f.feed(q); len(events) > 0 {
			t.Fatalf("an idle feed has %d events", len(events))
		}
		if calls := f.calls.Load(); calls != 2 {
			return fmt.Errorf("an idle feed makes %d calls to 2 nodes", calls)
		}
		return nil
	})

	for q.Wait = time.Minute; len(f.made) < 104; {
		pages := make(chan Page)
		go func() { pages <- must(f.hub.Feed(t.Context(), q)) }()
		f.create(1)
		page := <-pages
		q.Cursor = page.Cursor
		if len(page.Events) != 1 || parse(page.Events[0]).Subject != f.made[len(f.made)-1] {
			t.Fatalf("a long poll returns %s", page.Events)
		}
	}
}
