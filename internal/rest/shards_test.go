package rest

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/shardtest"
	"github.com/parleychat/parley/internal/test/testenv"
)

// twoShards has the shards 0 and 1, of one partition each.
type twoShards struct {
	server
	cluster *shardtest.Cluster
	tables  [2]*shardtest.Table
	key     string // an API key that both have
}

func newTwoShards(t *testing.T) *twoShards {
	t.Parallel()
	w := &twoShards{server: server{t: t}, cluster: shardtest.New(t, shard.NewMap(2, 1))}
	key, text, err := auth.NewAPIKey("test", 0, auth.Scopes...)
	w.check(err)
	w.key = text
	for i := range w.tables {
		w.tables[i] = shardtest.NewTable()
		w.check(auth.NewSharedAPIKeys(w.tables[i]).Add(key))
	}
	return w
}

// lead starts a leader of a shard, with an empty store.
func (w *twoShards) lead(i int) *API {
	quiet := slog.New(slog.DiscardHandler)
	o := chat.Options{Shard: w.cluster.Lead(w.cluster.Map()[i]), Shared: w.tables[i]}
	o.Engine.Partitions, o.Engine.HeadSize, o.Engine.Logger = 2, 1<<20, quiet
	s, err := chat.Open(vfs.NewMem(), "data", o)
	w.check(err)
	a, err := Open(s, alone{&server{service: s}}, Options{Shared: w.tables[i], Logger: quiet})
	w.check(err)
	w.t.Cleanup(func() { w.check(errors.Join(a.Close(), s.Close())) })
	return a
}

func TestKeyCopyExpires(t *testing.T) {
	w := newTwoShards(t)
	want := func(a *API, want error) {
		t.Helper()
		if _, err := a.checkKey(w.key); !errors.Is(err, want) {
			t.Fatalf("the key's check returned %v, want %v", err, want)
		}
	}
	a := w.lead(1)
	want(a, nil)
	a.copies.refreshed.Store(new(time.Now().Add(-KeyCopyMaxAge - time.Second)))
	want(a, parley.Unavailable)
	if a.copies.refresh(t.Context()) == nil {
		t.Fatal("a refresh without shard 0 succeeded")
	}
	a.stop()
	a = w.lead(1)
	want(a, parley.Unavailable)

	w.lead(0)
	testenv.Eventually(w.t, "a refresh", func() bool { return a.copies.refresh(t.Context()) == nil })
	want(a, nil)
	a.stop()
	a.copies.running.Wait()
	w.cluster.Stop(0)
	want(w.lead(1), nil)
}

func TestMissedKeyChangeIsFetched(t *testing.T) {
	w := newTwoShards(t)
	first, second := w.lead(0), w.lead(1)
	key, err := second.checkKey(w.key)
	w.check(err)
	second.copies.refreshed.Store(new(time.Now().Add(-KeyCopyMaxAge - time.Second)))
	testenv.Eventually(w.t, "the copy is found current", func() bool { _, err := second.checkKey(w.key); return err == nil })

	w.cluster.Stop(1) // it can still call shard 0
	w.check(auth.NewSharedAPIKeys(w.tables[0]).Revoke(key.ID))
	if got := first.KeysChanged(t.Context()); len(got) != 1 {
		t.Fatalf("the unconfirmed shards are %v", got)
	}
	testenv.Eventually(w.t, "the key is revoked", func() bool { _, err := second.checkKey(w.key); return err != nil })
}

func TestKeysChangedNamesSilentShards(t *testing.T) {
	w := newTwoShards(t)
	a := w.lead(0)
	if got := a.KeysChanged(context.Background()); !slices.Equal(got, []parley.PartitionID{1}) {
		t.Errorf("the unconfirmed shards are %v", got)
	}
	w.lead(1)
	testenv.Eventually(w.t, "all shards confirm", func() bool { return a.KeysChanged(context.Background()) == nil })
}

// The handlers stand for one whose user has left the cache while its shard is down.
func TestWriteFailsIfItsAnswerLacksAName(t *testing.T) {
	w := newTwoShards(t)
	a := w.lead(0)
	var peer chat.Member
	for peer.User[0] = 1; a.directory().IsHome(peer.User); {
		peer.User[0]++
	}
	a.prepare.Do(func() { a.routeTable = newAPI().routeTable })       // the shared one must not get these routes
	for _, a.operations = range []map[string]operationFunc{nil, {}} { // the routes, and then their handlers
		for path, show := range map[string]func(Member) Conversation{
			"/direct": func(m Member) Conversation { return Conversation{Peer: &m} },
			"/group":  func(Member) Conversation { return Conversation{} },
		} {
			forOperators(a, anyShard.post(path, path, ""), auth.ScopeUsers,
				func(context.Context, parley.TenantID, *struct{}) (*content[Conversation], error) {
					return answer(show(a.member(&peer)), nil)
				})
		}
	}
	for path, want := range map[string]int{"/v1/direct": http.StatusServiceUnavailable, "/v1/group": http.StatusOK} {
		q, got := httptest.NewRequestWithContext(t.Context(), http.MethodPost, path, nil), httptest.NewRecorder()
		q.Header.Set("Authorization", "Bearer "+w.key)
		if a.ServeHTTP(got, q); got.Code != want {
			t.Errorf("%s: status %d, want %d: %s", path, got.Code, want, got.Body)
		}
	}
}
