package valuestore_test

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/cluster/convert"
	"github.com/parleychat/parley/internal/cluster/datadir"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/cluster/valuestore"
	"github.com/parleychat/parley/internal/media"
	"github.com/parleychat/parley/internal/rest"
	"github.com/parleychat/parley/internal/shard/values"
	"github.com/parleychat/parley/tiering/object"
)

// folder opens the attachments of a term, on a day after a fixed one.
func (m *soleMember) folder(table values.Table, store object.Store, day int) *media.Folder {
	m.t.Helper()
	f := media.New(vfs.Default, filepath.Join(m.dir, datadir.Media), media.Options{
		Shared: table, Store: store, UserFilesMax: 3, ReserveBytes: 1, Logger: quiet(),
		Now: func() time.Time { return time.Date(2026, 1, 1+day, 12, 0, 0, 0, time.UTC) },
	})
	m.check(f.Open())
	return f
}

const sharedContent = "an attachment"

func sharedFile() *media.File {
	return &media.File{
		Conversation: parley.ConversationID{1}, By: parley.UserID{2},
		Size: int64(len(sharedContent)), Type: "text/plain", SHA256: sha256.Sum256([]byte(sharedContent)),
	}
}

func sharedClaim() media.Claim {
	return media.Claim{Conversation: parley.ConversationID{1}, By: parley.UserID{2}, Stream: 1, Number: 1}
}

func useTicket(f *media.Folder, method string, t media.Ticket) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	f.ServeHTTP(w, httptest.NewRequest(method, t.URL, strings.NewReader(sharedContent)))
	return w
}

func (m *soleMember) wantStatus(f *media.Folder, method string, t media.Ticket, want int) {
	m.t.Helper()
	if w := useTicket(f, method, t); w.Code != want {
		m.t.Fatalf("%s: status %d, want %d: %s", method, w.Code, want, w.Body)
	}
}

func (m *soleMember) objects(store object.Store) (n int) {
	m.t.Helper()
	for _, err := range store.List(m.t.Context(), "") {
		m.check(err)
		n++
	}
	return n
}

func alwaysShown(context.Context, *media.Record) (bool, error) { return true, nil }

func TestSharedMedia(t *testing.T) {
	t.Parallel()
	m, store, ctx := foundSoleMember(t, t.TempDir(), nil), object.NewMemory(time.Now), t.Context()
	if _, err := m.folder(m.table, nil, 0).Upload(sharedFile()); !errors.Is(err, parley.Unsupported) ||
		!strings.Contains(err.Error(), "--media-store") {
		t.Fatalf("without a store: %v", err)
	}
	f := m.folder(m.table, store, 0)
	var tickets [3]media.Ticket
	for i := range tickets {
		var err error
		tickets[i], err = f.Upload(sharedFile())
		m.check(err)
	}
	claimed, unclaimed, erased := tickets[0], tickets[1], tickets[2]
	m.wantStatus(f, http.MethodPut, claimed, http.StatusCreated)
	m.check(f.Claim(claimed.Media, sharedClaim()))
	m.wantStatus(m.folder(afterSet{m.table, m.depose}, store, 0), http.MethodPut, unclaimed, http.StatusServiceUnavailable)

	m.reopen()
	f = m.folder(m.table, store, 0)
	if _, err := f.Upload(sharedFile()); !errors.Is(err, parley.OverQuota) {
		t.Errorf("a fourth file: %v", err)
	}
	m.wantStatus(f, http.MethodGet, f.Download(unclaimed.Media), http.StatusNotFound)
	m.wantStatus(f, http.MethodPut, unclaimed, http.StatusCreated)
	m.wantStatus(f, http.MethodPut, erased, http.StatusCreated)
	m.check(f.EraseFile(ctx, erased.Media, 0, sharedFile().By))
	m.wantStatus(f, http.MethodPut, erased, http.StatusNotFound)
	if n := m.objects(store); n != 2 {
		t.Errorf("%d objects after an erasure, want 2", n)
	}

	m.reopen()
	f = m.folder(m.table, store, 2)
	if s := f.Stats(); s.Files != 2 {
		t.Errorf("%d files before the sweep, want 2", s.Files)
	}
	m.check(f.Sweep(ctx, alwaysShown))

	m.reopen()
	f = m.folder(m.table, store, 2)
	if s := f.Stats(); s.Files != 1 || s.Bytes != sharedFile().Size || m.objects(store) != 1 || m.count("media/record/") != 1 {
		t.Errorf("after the sweep: %+v, %d objects, %d records", s, m.objects(store), m.count("media/record/"))
	}
	if w := useTicket(f, http.MethodGet, f.Download(claimed.Media)); w.Body.String() != sharedContent {
		t.Errorf("the claimed file: status %d, %q", w.Code, w.Body)
	}
	never := func(context.Context, *media.Record) (bool, error) { return false, nil }
	m.check(f.Sweep(ctx, never))
	if m.objects(store) != 1 {
		t.Error("a settled day was swept again")
	}
	m.check(f.Release(ctx, claimed.Media, never))
	if m.objects(store) != 0 || m.count("media/record/") != 0 || m.folder(m.table, store, 2).Stats().Files != 0 {
		t.Error("a released file is still there")
	}
}

// unaware is the table of a leader that was deposed and does not know it: it still reads
// its old values, but cannot write or confirm.
type unaware struct {
	values.Table
	old valuestore.Reader
}

func (u unaware) Get(key string) ([]byte, error) { return u.old.Get(key) }

func (u unaware) List(prefix, after string, limit int) ([]values.Value, error) {
	return u.old.List(prefix, after, limit)
}

func TestSharedMediaDeposedLeader(t *testing.T) {
	t.Parallel()
	m, store := foundSoleMember(t, t.TempDir(), nil), object.NewMemory(time.Now)
	f := m.folder(m.table, store, 0)
	ticket, err := f.Upload(sharedFile())
	m.check(err)
	m.wantStatus(f, http.MethodPut, ticket, http.StatusCreated)

	deposed := m.folder(unaware{m.table, valuestore.ReaderOf(m.store.Engine())}, store, 2)
	m.depose()
	if err := deposed.Sweep(t.Context(), alwaysShown); !errors.Is(err, parley.Unavailable) {
		t.Errorf("a deposed leader's sweep: %v", err)
	}
	if _, err := deposed.Find(parley.MediaID{1}); !errors.Is(err, parley.Unavailable) {
		t.Errorf("a deposed leader's answer about an unknown file: %v", err)
	}

	m.reopen()
	f = m.folder(m.table, store, 2)
	m.check(f.Claim(ticket.Media, sharedClaim()))
	if w := useTicket(f, http.MethodGet, f.Download(ticket.Media)); w.Body.String() != sharedContent {
		t.Errorf("the file that the new leader has claimed: status %d, %q", w.Code, w.Body)
	}
}

// unpackReleased extracts the data directory that the first release wrote, and its description.
func (m *soleMember) unpackReleased() (key string, attachments []struct{ Path, SHA256 string }) {
	packed, err := os.ReadFile("../../test/compat/testdata/0.1.0/data.tar.gz")
	m.check(err)
	unzipped, err := gzip.NewReader(bytes.NewReader(packed))
	m.check(err)
	var expected struct {
		Key         string
		Attachments []struct{ Path, SHA256 string }
	}
	for archive := tar.NewReader(unzipped); ; {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return expected.Key, expected.Attachments
		}
		m.check(err)
		content, err := io.ReadAll(archive)
		m.check(err)
		switch name, inData := strings.CutPrefix(header.Name, "data/"); {
		case header.Name == "expected.json":
			m.check(json.Unmarshal(content, &expected))
		case inData && header.Typeflag == tar.TypeDir:
			m.check(os.MkdirAll(filepath.Join(m.dir, name), 0o700))
		case inData:
			m.check(os.WriteFile(filepath.Join(m.dir, name), content, 0o600))
		}
	}
}

func TestSharedConversion(t *testing.T) {
	t.Parallel()
	m, store, ctx := &soleMember{t: t, dir: t.TempDir()}, object.NewMemory(time.Now), t.Context()
	key, attachments := m.unpackReleased()
	devKey, devErr := os.ReadFile(filepath.Join(m.dir, auth.DevelopmentKeyFile))
	ticketKey, ticketErr := os.ReadFile(filepath.Join(m.dir, datadir.Media, "key"))
	revoked, err := auth.CreateAPIKey(m.dir, "revoked after the first attempt", 0, auth.ScopeRead)
	m.check(errors.Join(devErr, ticketErr, err))

	e := m.openStore(false).Engine()
	if _, err := valuestore.Import(ctx, m.dir, nil, nil); err == nil || !strings.Contains(err.Error(), "3 attachments") {
		t.Errorf("without an object store: %v", err)
	}
	var progress string
	imported, err := valuestore.Import(ctx, m.dir, store, func(files, filesTotal int, bytes, bytesTotal int64) {
		progress = fmt.Sprint(files, filesTotal, bytes > 0 && bytes == bytesTotal)
	})
	if err != nil || progress != "3 3 true" {
		t.Fatalf("progress %q, %v", progress, err)
	}
	interrupted := errors.New("interrupted")
	err = replica.Found(ctx, vfs.Default, m.dir, e, []string{"sole"}, false, rand.Reader, func(set func(string, []byte) error) error {
		return errors.Join(imported(set), set("left over", []byte{}), interrupted)
	})
	if !errors.Is(err, interrupted) {
		t.Fatal(err)
	}
	id := strings.Split(revoked, "_")[1]
	m.check(auth.RevokeAPIKey(m.dir, id))

	m = foundSoleMember(t, m.dir, store)
	if m.count("left over") != 0 {
		t.Error("a value of the interrupted conversion was kept")
	}
	checker := auth.NewSharedAPIKeys(m.table).Checker()
	if _, err := checker.Check(key); err != nil {
		t.Errorf("the released API key: %v", err)
	}
	if _, err := checker.Check(revoked); !errors.Is(err, parley.BadToken) || m.count("api-key-revoked/"+id) != 1 {
		t.Errorf("the revoked API key: %v", err)
	}
	f := m.folder(m.table, store, 0)
	for _, a := range attachments {
		id, err := parley.ParseMediaID(path.Base(a.Path))
		m.check(err)
		record, err := f.Find(id)
		m.check(err)
		w := useTicket(f, http.MethodGet, f.Download(id))
		if sum := fmt.Sprintf("%x", sha256.Sum256(w.Body.Bytes())); sum != a.SHA256 || len(record.Claims) != 1 {
			t.Errorf("%s: status %d, SHA-256 %s, claims %v", a.Path, w.Code, sum, record.Claims)
		}
	}
	files, erasures, keys := f.Stats().Files, m.count(valuestore.ErasurePrefix), m.count("idempotency/0")
	if files != 3 || erasures != 1 || keys != 250 {
		t.Errorf("%d attachments, %d erasures and %d idempotency keys were imported", files, erasures, keys)
	}
	for name, want := range map[string][]byte{"media/key": ticketKey, "secret/dev.key": devKey} {
		if got, err := m.table.Get(name); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s has changed: %v", name, err)
		}
	}
	for _, pattern := range []string{
		"media/2*", "media/key", "api-keys*", "*.tmp", rest.IdempotencyFile, parley.ErasuresFolder, valuestore.ImportedFile,
	} {
		if left, _ := filepath.Glob(filepath.Join(m.dir, pattern)); len(left) > 0 {
			t.Errorf("left behind: %v", left)
		}
	}
}

func TestClusterInitChecksTheMediaStore(t *testing.T) {
	t.Parallel()
	for name, remedy := range map[string]func(c *convert.Config, former object.Store){
		"copied":  func(c *convert.Config, former object.Store) { c.FormerMedia = former },
		"allowed": func(c *convert.Config, _ object.Store) { c.AllowMissingMedia = true },
	} {
		t.Run(name, func(t *testing.T) {
			m, former := &soleMember{t: t, dir: t.TempDir()}, object.NewMemory(time.Now)
			m.check(m.openStore(false).Close())
			f := m.folder(nil, former, 0)
			ticket, err := f.Upload(sharedFile())
			m.check(err)
			m.wantStatus(f, http.MethodPut, ticket, http.StatusCreated)

			c := convert.Config{Data: m.dir, Addresses: []string{"sole"}, HeadSize: 64 << 10, Media: object.NewMemory(time.Now), Logger: quiet()}
			if _, err := convert.Run(t.Context(), c); err == nil || !strings.Contains(err.Error(), "lacks 1 of 1 attachments") {
				t.Fatalf("with an empty object store: %v", err)
			}
			remedy(&c, former)
			if done, err := convert.Run(t.Context(), c); err != nil || done.Already {
				t.Fatalf("second attempt: %+v, %v", done, err)
			}
			if copied := m.objects(c.Media) == 1; copied != (name == "copied") {
				t.Errorf("the attachment was copied: %v", copied)
			}
		})
	}
}
