package valuestore_test

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/cluster/apikeys"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/cluster/valuestore"
	"github.com/parleychat/parley/internal/rest"
	"github.com/parleychat/parley/internal/routing/link"
	"github.com/parleychat/parley/internal/shard/values"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/tiering/object"
)

func quiet() *slog.Logger { return slog.New(slog.DiscardHandler) }

// soleMember is a cluster of one. Reopening it starts a new term.
type soleMember struct {
	t     *testing.T
	dir   string
	store *chat.Service
	group *replica.Group
	led   *chat.Service
	table *valuestore.Table
}

func (*soleMember) Send(string, *replica.Message) {}

func (m *soleMember) check(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatal(err)
	}
}

func (m *soleMember) openStore(replicated bool) *chat.Service {
	m.t.Helper()
	var o chat.Options
	o.Engine = engine.Options{Partitions: 4, HeadSize: 64 << 10, ReserveBytes: 1, Replicated: replicated, Logger: quiet()}
	s, err := chat.Open(vfs.Default, m.dir, o)
	m.check(err)
	return s
}

func foundSoleMember(t *testing.T, dir string, store object.Store) *soleMember {
	t.Helper()
	m := &soleMember{t: t, dir: dir}
	e := m.openStore(false).Engine()
	values, err := valuestore.Import(t.Context(), dir, store, nil)
	m.check(err)
	m.check(replica.Found(t.Context(), vfs.Default, dir, e, []string{"sole"}, false, rand.Reader, values))
	m.open()
	t.Cleanup(m.close)
	return m
}

func (m *soleMember) open() {
	m.t.Helper()
	m.store = m.openStore(true)
	e, elected := m.store.Engine(), make(chan *replica.Term, 1)
	m.check(valuestore.Adopt(e, m.dir, true, quiet()))
	var err error
	m.group, err = replica.Open(vfs.Default, m.dir, e, replica.Options{
		Address: "sole", Transport: m, Rules: chat.NewestRules, Logger: quiet(), Elected: func(t *replica.Term) { elected <- t },
	})
	m.check(err)
	select {
	case term := <-elected:
		if !term.Begin() {
			m.t.Fatal("the term is over")
		}
		m.table = valuestore.NewTable(e, term)
	case <-time.After(testenv.Patience):
		m.t.Fatal("no election")
	}
	m.led, err = chat.Lead(m.table.Context(), m.store, chat.Options{})
	m.check(err)
}

func (m *soleMember) close() {
	m.table.Close()
	if m.group != nil {
		m.check(m.group.Close())
	}
	m.check(errors.Join(m.led.Close(), m.store.Close()))
}

// depose ends the term and leaves the store open.
func (m *soleMember) depose() {
	m.check(m.group.Close())
	m.group = nil
}

func (m *soleMember) reopen() {
	m.t.Helper()
	m.close()
	m.open()
}

func (m *soleMember) count(prefix string) (n int) {
	m.t.Helper()
	m.check(values.Each(m.table, prefix, func(values.Value) error { n++; return nil }))
	return n
}

// noSessions are those of a REST API without sockets and attachments.
type noSessions struct{ rest.Sessions }

func (noSessions) Claim(context.Context, parley.Identity, *parley.Draft) error { return nil }

// restAPI returns a function that makes requests with an API key in the current term.
func (m *soleMember) restAPI(table values.Table, key string) func(route, idempotencyKey, body string, into any) int {
	api, err := rest.Open(m.led, noSessions{}, rest.Options{Data: m.dir, Shared: table, Logger: quiet()})
	m.check(err)
	m.t.Cleanup(func() { m.check(api.Close()) })
	ctx := m.table.Context()
	return func(route, idempotencyKey, body string, into any) int {
		method, path, _ := strings.Cut(route, " ")
		q, w := httptest.NewRequestWithContext(ctx, method, path, strings.NewReader(body)), httptest.NewRecorder()
		q.Header.Set("Authorization", "Bearer "+key)
		q.Header.Set("Content-Type", "application/json")
		q.Header.Set("Idempotency-Key", idempotencyKey)
		if api.ServeHTTP(w, q); into != nil && w.Code < 300 {
			m.check(json.Unmarshal(w.Body.Bytes(), into))
		}
		return w.Code
	}
}

// afterSet calls a function after each successful write.
type afterSet struct {
	values.Table
	f func()
}

func (a afterSet) Set(changes ...values.Value) error {
	err := a.Table.Set(changes...)
	if err == nil {
		a.f()
	}
	return err
}

func TestSharedIdempotencyKeys(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	key, err := auth.CreateAPIKey(dir, "test", 0, auth.Scopes...)
	if err != nil {
		t.Fatal(err)
	}
	m := foundSoleMember(t, dir, nil)
	call := m.restAPI(m.table, key)
	if status := call("POST /v1/admin/users", "", `{"users":[{"user":"ann"},{"user":"bob"}]}`, nil); status >= 300 {
		t.Fatalf("create users: status %d", status)
	}
	send := func(name string, wantStatus int, wantSeq uint64) {
		t.Helper()
		var sent struct{ Messages []struct{ Seq uint64 } }
		status := call("POST /v1/admin/messages", name, `{"from":"ann","users":["bob"],"text":"`+name+`"}`, &sent)
		if status != wantStatus || (wantSeq != 0 && (len(sent.Messages) != 1 || sent.Messages[0].Seq != wantSeq)) {
			t.Fatalf("send %q: status %d, %+v; want status %d, sequence %d", name, status, sent, wantStatus, wantSeq)
		}
	}
	send("stored", http.StatusOK, 1)

	m.reopen()
	writes := 0
	deposeAfterKey := func() { // a send first stores its recipient, and then its key
		writes++
		if writes == 2 {
			m.depose()
		}
	}
	call = m.restAPI(afterSet{m.table, deposeAfterKey}, key)
	send("stored", http.StatusOK, 1)
	send("only the key is stored", http.StatusServiceUnavailable, 0)

	m.reopen()
	if n := m.count("idempotency/0"); n != 4 {
		t.Fatalf("%d values are stored, want two keys with their recipients", n)
	}
	call = m.restAPI(m.table, key)
	send("in between", http.StatusOK, 2)
	send("only the key is stored", http.StatusOK, 3)

	m.reopen()
	call = m.restAPI(m.table, key)
	send("only the key is stored", http.StatusOK, 3)
	send("in between", http.StatusOK, 2)
	send("last", http.StatusOK, 4)
	if _, err := os.Stat(filepath.Join(dir, rest.IdempotencyFile)); err == nil {
		t.Error("a cluster has written the standalone file")
	}
}

func TestSharedOldDaysExpire(t *testing.T) {
	t.Parallel()
	m := foundSoleMember(t, t.TempDir(), nil)
	days := &values.Daily{Table: m.table, Prefix: "test/"}
	for day, n := range []int{4000, 3} {
		var batch []values.Value
		for i := range n {
			batch = append(batch, values.Value{Key: days.Key(int64(day+10), fmt.Appendf(nil, "%32d", i)), Value: make([]byte, 12)})
		}
		for some := range slices.Chunk(batch, 200) {
			m.check(days.Set(int64(day+10), some...))
		}
	}
	m.reopen()
	if n := m.count("test/0"); n != 4003 {
		t.Fatalf("today and yesterday have %d values, want 4003", n)
	}
	m.check((&values.Daily{Table: m.table, Prefix: "test/"}).Set(12))
	testenv.Await(t, func() error {
		if n := m.count("test/"); n != 3+2 { // with two markers
			return fmt.Errorf("%d values are left", n)
		}
		return nil
	})
}

// serveKeysOf serves the leader's routes, and a node's tools socket that leads to them.
func serveKeysOf(m *soleMember) (stop func()) {
	leader, tools := http.NewServeMux(), http.NewServeMux()
	apikeys.Serve(leader, m.table, func(context.Context) []parley.PartitionID { return nil })
	port := httptest.NewServer(leader)
	apikeys.Forward(tools, func(ctx context.Context) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", port.Listener.Addr().String())
	})
	at, err := link.ListenForTools(m.dir)
	m.check(err)
	socket := &httptest.Server{Listener: at, Config: &http.Server{Handler: tools, ReadHeaderTimeout: testenv.Patience}}
	socket.Start()
	return func() { socket.Close(); port.Close() }
}

func TestSharedAPIKeysAndErasures(t *testing.T) {
	t.Parallel()
	m, ctx := foundSoleMember(t, t.TempDir(), nil), t.Context()
	if _, err := apikeys.Open(ctx, m.dir); err == nil || !strings.Contains(err.Error(), "belongs to a cluster") {
		t.Fatalf("without a running node: %v", err)
	}
	stop := serveKeysOf(m)
	client, err := apikeys.Open(ctx, m.dir)
	m.check(err)
	kept, err := client.Create(ctx, "kept", 7, auth.ScopeRead)
	m.check(err)
	revoked, err := client.Create(ctx, "revoked", 0, auth.ScopeUsers)
	m.check(err)
	gone, err := auth.NewSharedAPIKeys(m.table).Checker().Check(revoked)
	m.check(err)
	m.check(errors.Join(client.Revoke(ctx, gone.ID), client.Revoke(ctx, gone.ID)))
	if err := client.Revoke(ctx, "../no such"); err == nil || !strings.Contains(err.Error(), "no API key with ID") {
		t.Errorf("revoke an unknown key: %v", err)
	}
	if list, err := client.List(ctx); err != nil || len(list) != 1 || list[0].Name != "kept" {
		t.Errorf("list: %v, %v", list, err)
	}
	stop()
	login, err := m.led.Login(ctx, 0, "ann", chat.Device{})
	m.check(err)
	who := login.Identity
	m.check(m.led.Erase(ctx, who, true))

	m.reopen()
	keys := auth.NewSharedAPIKeys(m.table)
	if err := keys.Add(gone); !errors.Is(err, parley.BadRequest) {
		t.Errorf("a late repetition of the request that created a revoked key: %v", err)
	}
	exported := t.TempDir()
	m.check(valuestore.Export(m.store.Engine(), exported))
	for _, checker := range []*auth.APIKeys{keys.Checker(), auth.OpenAPIKeys(exported)} {
		if k, err := checker.Check(kept); err != nil || k.Tenant != 7 {
			t.Errorf("the kept key: %v, %v", k, err)
		}
		for _, text := range []string{revoked, kept + "x"} {
			if _, err := checker.Check(text); !errors.Is(err, parley.BadToken) {
				t.Errorf("%s: %v", text, err)
			}
		}
	}
	if text, _ := os.ReadFile(filepath.Join(exported, "api-keys.revoked")); string(text) != gone.ID+"\n" {
		t.Errorf("exported revoked IDs: %q", text)
	}
	erasures, err := os.ReadDir(filepath.Join(exported, parley.ErasuresFolder))
	if err != nil || len(erasures) != 1 {
		t.Fatalf("exported erasures: %v, %v", erasures, err)
	}
	if e, err := parley.ParseErasure(erasures[0].Name()); err != nil || e.User != who.User || !e.Messages {
		t.Errorf("exported erasure: %v, %v", e, err)
	}
	for _, name := range append(auth.APIKeyFiles(), parley.ErasuresFolder) {
		if _, err := os.Stat(filepath.Join(m.dir, name)); err == nil {
			t.Errorf("a cluster has written %s", name)
		}
	}
	m.depose()
	if _, err := keys.Checker().Check(kept); !errors.Is(err, parley.Unavailable) {
		t.Errorf("after the term: %v", err)
	}
}

func TestSharedSecrets(t *testing.T) {
	t.Parallel()
	m, other := foundSoleMember(t, t.TempDir(), nil), t.TempDir()
	m.check(valuestore.Adopt(m.store.Engine(), other, false, quiet()))
	if _, err := os.Stat(filepath.Join(other, auth.DevelopmentKeyFile)); err == nil {
		t.Error("the development key was written without development mode")
	}
	_, _, err := auth.LoadOrCreateDevelopmentKey(other) // one of its own
	m.check(errors.Join(err, valuestore.Adopt(m.store.Engine(), other, true, quiet())))
	for _, name := range []string{auth.DevelopmentKeyFile, "vapid.key"} {
		want, _ := os.ReadFile(filepath.Join(m.dir, name))
		got, _ := os.ReadFile(filepath.Join(other, name))
		info, err := os.Stat(filepath.Join(other, name))
		if err != nil || len(want) == 0 || string(got) != string(want) || info.Mode().Perm() != 0o600 {
			t.Errorf("%s differs from the founder's, or is not private: %v, %v", name, info, err)
		}
	}
}
