package node

import (
	"bytes"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/tiering/object"
	"github.com/parleychat/parley/tiering/segment"
	"github.com/parleychat/parley/wire"
)

// searchAll follows a search to its end, and returns the sorted texts and what was left out.
func (d *device) searchAll(q *wire.SearchMessages) (texts []string, archived, unavailable bool) {
	d.t.Helper()
	for more := true; more; more = len(q.Cursor) > 0 {
		m := d.persist(&wire.Request{SearchMessages: q})
		if m.SearchPage == nil {
			d.t.Fatalf("search: %v", m)
		}
		for _, hit := range m.SearchPage.Hits {
			texts = append(texts, hit.Message.From+": "+hit.Text)
		}
		q.Cursor, archived, unavailable = m.SearchPage.Cursor, archived || m.SearchPage.Archived, unavailable || m.SearchPage.Unavailable
	}
	slices.Sort(texts)
	return texts, archived, unavailable
}

func TestSearchAcrossASplitAndALostShard(t *testing.T) {
	testenv.SkipSlow(t)
	t.Parallel()
	const child = shard.ID(4)
	w := startShards(t, 2, 1, func(_ int, c *ReplicaConfig) { c.Replicas = 1 })
	home, _ := w.shardLeader(0)
	var ann *device
	var name string
	for i := 0; ann == nil; i++ { // whose home stays in shard 0
		name = fmt.Sprint("ann", i)
		d := connect(t, w.nodes[home], name, wire.JSON)
		_, l := w.shardLeader(0)
		if users, err := l.service.Users(parley.DefaultTenant, []string{name}); err == nil &&
			shard.Partition(parley.DefaultTenant, users[0], 8) < child {
			ann = d
		}
	}
	var halves [2][]string
	for i := 0; len(halves[0]) < 2 || len(halves[1]) < 2; i++ {
		room := ann.persist(&wire.Request{Create: &wire.Create{Title: "garden"}}).GetState().GetConversation()
		wantCode(t, ann.persist(ann.text(room, 1, fmt.Sprintf("rose %02d", i))), parley.OK)
		half := &halves[shard.Partition(parley.DefaultTenant, [16]byte(room), 8)/child]
		*half = append(*half, fmt.Sprintf("%s: rose %02d", name, i))
	}

	first := ann.persist(&wire.Request{SearchMessages: &wire.SearchMessages{Query: "rose", Limit: 1}}).SearchPage
	w.split(child)
	w.awaitShards(2)
	if at, _ := w.shardLeader(child); at == home {
		w.move(child, home, 1-home)
	}
	var got []string
	testenv.Eventually(t, "a search that all shards answer", func() (whole bool) {
		rest, _, unavailable := ann.searchAll(&wire.SearchMessages{Query: "rose", Limit: 1, Cursor: first.Cursor})
		got = append(rest, name+": "+first.Hits[0].Text)
		return !unavailable
	})
	if want := slices.Sorted(slices.Values(slices.Concat(halves[:]...))); !slices.Equal(slices.Sorted(slices.Values(got)), want) {
		t.Errorf("across the split: found %q, want %q", got, want)
	}

	w.kill(1 - home)
	if got, _, unavailable := ann.searchAll(&wire.SearchMessages{Query: "rose"}); !unavailable || !slices.Equal(got, halves[0]) {
		t.Errorf("without the second shard: found %q, unavailable %v; want %q", got, unavailable, halves[0])
	}
}

func TestSearchReadsTheArchiveOnRequest(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	var clock testClock
	n := start(t, t.TempDir(), func(c *Config) {
		e := &c.Chat.Engine
		e.Archive, e.Now = object.NewMemory(clock.now), clock.now
		e.SealEvery, e.SealAfter, e.ArchiveAfter = day, day, day
	})
	ann, store := connect(t, n, "ann", wire.Binary), n.shardLeader.service.Engine()
	room := ann.ask(&wire.Request{Create: &wire.Create{Title: "garden"}}).GetState().GetConversation()
	for i := range uint32(segment.PageMessages) {
		wantCode(t, ann.persist(ann.text(room, i+1, "old rose")), parley.OK)
	}
	if err := store.Checkpoint(t.Context()); err != nil {
		t.Fatal(err)
	}
	clock.pass(3 * day)
	testenv.Eventually(t, "the upload", func() bool { return store.Settle(t.Context()) == nil && store.Stats().Archive.Segments == 1 })
	wantCode(t, ann.persist(ann.text(room, segment.PageMessages+1, "new rose")), parley.OK)

	reads := store.Stats().Archive.Reads
	got, archived, _ := ann.searchAll(&wire.SearchMessages{Query: "rose"})
	if !archived || !slices.Equal(got, []string{"ann: new rose"}) || store.Stats().Archive.Reads != reads {
		t.Errorf("found %q, archived %v, with %d reads of the archive", got, archived, store.Stats().Archive.Reads-reads)
	}
	if got, archived, _ := ann.searchAll(&wire.SearchMessages{Query: "rose", Archive: true}); archived || len(got) != segment.PageMessages+1 {
		t.Errorf("with the archive: found %d messages, archived %v", len(got), archived)
	}
}

// searchLog collects a node's log.
type searchLog struct {
	sync.Mutex
	text bytes.Buffer
}

func (l *searchLog) Write(b []byte) (int, error) {
	l.Lock()
	defer l.Unlock()
	return l.text.Write(b)
}

func TestSearchQueriesAreNotLogged(t *testing.T) {
	t.Parallel()
	var log searchLog
	n := start(t, t.TempDir(), func(c *Config) {
		c.Logger = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	})
	ann := connect(t, n, "ann", wire.Binary)
	_, token := askToken(t, n, "application/json", `{"user":"ann"}`)
	for query, code := range map[string]parley.Code{
		"private": parley.OK, "": parley.BadRequest, strings.Repeat("private", 5000): parley.BadRequest,
		"private a b c d e f g h i j k l m n o p": parley.OK,
	} {
		m := ann.ask(&wire.Request{SearchMessages: &wire.SearchMessages{Query: query}})
		if wantCode(t, m, code); strings.Contains(m.String(), "private") {
			t.Errorf("the reply repeats the query: %.200v", m)
		}
		q, err := http.NewRequestWithContext(t.Context(), http.MethodGet,
			n.URL()+"/v1/search/messages?q="+strings.ReplaceAll(query, " ", "+"), nil)
		if err != nil {
			t.Fatal(err)
		}
		q.Header.Set("Authorization", "Bearer "+token)
		r, err := http.DefaultClient.Do(q)
		if err != nil || r.Body.Close() != nil || (r.StatusCode == http.StatusOK) != (code == parley.OK) {
			t.Errorf("%.50q over HTTP: %v, %v", query, r, err)
		}
	}
	log.Lock()
	defer log.Unlock()
	if strings.Contains(log.text.String(), "private") {
		t.Errorf("the log has a query:\n%.2000s", &log.text)
	}
}
