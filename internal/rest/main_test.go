package rest

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/events"
	"github.com/parleychat/parley/internal/media"
	"github.com/parleychat/parley/internal/test/leak"
	"github.com/parleychat/parley/tiering/object"
)

// TestMain fails when a test has left a goroutine of ours behind.
func TestMain(m *testing.M) { leak.Main(m) }

// server is an interface over a store in a folder, with real connections.
type server struct {
	t        *testing.T
	dir      string
	options  Options
	verifier *auth.Verifier
	service  *chat.Service
	api      *API
	http     *httptest.Server
	operator string // an API key with every scope
	heads    int    // size of the store's, if it is not to be small
	disk     disk
	claimed  func() // called for each message, if it is set

	archive object.Store // of the store, if it is set

	ahead atomic.Int64 // how far the store's clock is ahead

	consumers []events.Consumer // not nil: events are on
	hub       *events.Hub

	dismissed []parley.UserID
	deleted   atomic.Int32 // messages, with their files
}

// disk is the system's, and says that it is full when it is told to.
type disk struct {
	vfs.FS
	full atomic.Bool
}

func (d *disk) GetDiskUsage(dir string) (vfs.DiskUsage, error) {
	if d.full.Load() {
		return vfs.DiskUsage{TotalBytes: 1}, nil
	}
	return d.FS.GetDiskUsage(dir)
}

// alone are the sessions of a server without sockets.
type alone struct{ *server }

func (a alone) SetProfile(ctx context.Context, who parley.Identity, to chat.ProfileChange) (chat.Profile, error) {
	return a.service.SetProfile(ctx, who, to)
}

func (a alone) RevokeDevice(ctx context.Context, who parley.Identity, d parley.DeviceID) error {
	return a.service.Revoke(ctx, who, d)
}

func (a alone) Block(ctx context.Context, who parley.Identity, other parley.UserID, on bool) error {
	return a.service.Block(ctx, who, other, on)
}

func (a alone) Delete(ctx context.Context, who parley.Identity, c parley.ConversationID, seq parley.Seq) error {
	a.deleted.Add(1)
	return a.service.Delete(ctx, who, c, seq)
}

func (a alone) DeleteAny(ctx context.Context, t parley.TenantID, c parley.ConversationID, seq parley.Seq) error {
	a.deleted.Add(1)
	return a.service.DeleteAny(ctx, t, c, seq)
}

func (a alone) Upload(ctx context.Context, who parley.Identity, f *media.File) (media.Ticket, error) {
	return media.Ticket{Media: parley.MediaID{1}}, a.service.MaySend(ctx, who, f.Conversation)
}

func (a alone) ForwardFile(ctx context.Context, who parley.Identity, _, source parley.ConversationID, id parley.MediaID) (media.Ticket, error) {
	return a.Download(ctx, who, source, id)
}

func (a alone) Download(ctx context.Context, who parley.Identity, c parley.ConversationID, _ parley.MediaID) (media.Ticket, error) {
	if _, err := a.service.State(ctx, who, c); err != nil {
		return media.Ticket{}, err
	}
	return media.Ticket{}, parley.NoMedia
}

func (a alone) Claim(_ context.Context, _ parley.Identity, d *parley.Draft) error {
	if a.claimed != nil {
		a.claimed()
	}
	if len(d.Media) > 0 {
		return parley.NoMedia
	}
	return nil
}

func (alone) SameFile(a, b parley.MediaID) bool { return a == b }

func (alone) EraseFiles(context.Context, parley.Identity, ...parley.MediaID) error { return nil }

func (alone) ReplaceGroupPicture(_ context.Context, _ parley.Identity, _ parley.ConversationID, _ string, change func() error) error {
	return change()
}

func (a alone) Suspend(ctx context.Context, who parley.Identity, on bool) error {
	return chat.Admin{Service: a.service, Tenant: who.Tenant}.Suspend(ctx, who.User, on)
}

func (a alone) SuspendWith(ctx context.Context, who parley.Identity, terms chat.SuspensionTerms) error {
	return chat.Admin{Service: a.service, Tenant: who.Tenant}.SuspendWith(ctx, who.User, terms)
}

func (a alone) Dismiss(u parley.UserID) { a.dismissed = append(a.dismissed, u) }

func start(t *testing.T, o Options) *server {
	t.Helper()
	s := &server{t: t, dir: t.TempDir(), options: o}
	_, file, err := auth.LoadOrCreateDevelopmentKey(s.dir)
	s.check(err)
	s.verifier, err = auth.Open(file, auth.Options{})
	s.check(err)
	s.operator, err = auth.CreateAPIKey(s.dir, "test", parley.DefaultTenant, auth.Scopes...)
	s.check(err)
	s.open()
	t.Cleanup(s.close)
	return s
}

func (s *server) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *server) open() {
	s.t.Helper()
	quiet := slog.New(slog.DiscardHandler)
	var o chat.Options
	o.Engine.Partitions, o.Engine.HeadSize, o.Engine.ReserveBytes, o.Engine.Logger = 3, max(s.heads, 1<<20), 1, quiet
	o.Engine.Now = func() time.Time { return time.Now().Add(time.Duration(s.ahead.Load())) }
	o.Engine.Archive = s.archive
	var err error
	s.disk.FS = vfs.Default
	s.service, err = chat.Open(&s.disk, s.dir, o)
	s.check(err)
	r := s.options
	r.Data, r.Logger = s.dir, quiet
	r.Verify = func(token string) (parley.TenantID, string, time.Time, error) {
		c, err := s.verifier.Verify(token)
		return c.Tenant, c.Subject, c.Expires, err
	}
	r.Sign = func(tenant parley.TenantID, subject string, expires time.Time) (string, error) {
		return s.verifier.Sign(auth.Claims{Tenant: tenant, Subject: subject, Expires: expires})
	}
	if s.consumers != nil {
		s.hub = events.New(s.service, events.Options{Logger: quiet})
		for _, c := range s.consumers {
			s.check(s.hub.Add(c))
		}
		s.check(s.hub.Start(true))
		r.Events = s.hub
	}
	s.api, err = Open(s.service, alone{s}, r)
	s.check(err)
	s.http = httptest.NewServer(s.api)
}

func (s *server) close() {
	s.http.Close()
	s.check(s.api.Close())
	if s.hub != nil {
		s.hub.Close()
	}
	s.check(s.service.Close())
}

func (s *server) restart() {
	s.t.Helper()
	s.close()
	s.open()
}

// as is a token of a user.
func (s *server) as(subject string) string {
	s.t.Helper()
	token, err := s.verifier.Sign(auth.Claims{Subject: subject, Expires: time.Now().Add(time.Hour)})
	s.check(err)
	return token
}

// reply is what a request is answered with.
type reply struct {
	t      *testing.T
	what   string
	status int
	header http.Header
	body   []byte
}

// ask sends a request: "GET /path", with a JSON body unless it is "". Headers are pairs.
func (s *server) ask(token, what, body string, headers ...string) reply {
	s.t.Helper()
	method, path, _ := strings.Cut(what, " ")
	q, err := http.NewRequestWithContext(s.t.Context(), method, s.http.URL+"/v1"+path, strings.NewReader(body))
	s.check(err)
	if token != "" {
		q.Header.Set("Authorization", "Bearer "+token)
	}
	if body != "" {
		q.Header.Set("Content-Type", "application/json")
	}
	for i := 0; i < len(headers); i += 2 {
		q.Header.Set(headers[i], headers[i+1])
	}
	r, err := s.http.Client().Do(q)
	s.check(err)
	defer func() { _ = r.Body.Close() }()
	b, err := io.ReadAll(r.Body)
	s.check(err)
	return reply{s.t, what, r.StatusCode, r.Header, b}
}

// into reads the answer of a request that was carried out.
func (r reply) into(v any) {
	r.t.Helper()
	if r.status >= 300 {
		r.t.Fatalf("%s: %d %s", r.what, r.status, r.body)
	}
	if v == nil {
		return
	}
	d := json.NewDecoder(bytes.NewReader(r.body))
	d.DisallowUnknownFields()
	if err := d.Decode(v); err != nil {
		r.t.Fatalf("%s: %v in %s", r.what, err, r.body)
	}
}

// refused wants a refusal with a code.
func (r reply) refused(c parley.Code) {
	r.t.Helper()
	var p Problem
	if err := json.Unmarshal(r.body, &p); err != nil || p.Code != uint16(c) || p.Status != r.status || r.header.Get("Content-Type") != "application/problem+json" {
		r.t.Errorf("%s: %d %s %s; want %v", r.what, r.status, r.header.Get("Content-Type"), r.body, c)
	}
}

// group makes one, whose owner is the first.
func (s *server) group(members ...string) string {
	s.t.Helper()
	for _, m := range members {
		s.ask(s.as(m), "GET /profile", "").into(nil)
	}
	b, _ := json.Marshal(NewConversation{Kind: "group", Title: "group", Members: members[1:]})
	var c Conversation
	s.ask(s.as(members[0]), "POST /conversations", string(b)).into(&c)
	return c.ID
}
