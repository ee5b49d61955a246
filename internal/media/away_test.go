package media

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/s3test"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/tiering/object"
)

// objects are the names in a store.
func objects(t *testing.T, s object.Store) (names []string) {
	t.Helper()
	for info, err := range s.List(t.Context(), "") {
		if err != nil {
			t.Fatal(err)
		}
		names = append(names, info.Name)
	}
	return names
}

func noneShown(context.Context, *Record) (bool, error) { return false, nil }

// TestAway: a file in a store is to clients what one in the folder is, and goes with it.
func TestAway(t *testing.T) {
	store, b := object.NewMemory(time.Now), picture(100_000)
	h := start(t, Options{Store: store})
	id := h.upload(b, "image/png")
	if want := []string{dayName(dayOf(id)) + "/" + id.String()}; !slices.Equal(objects(t, store), want) {
		t.Errorf("the store has %q, want %q", objects(t, store), want)
	}
	url := h.Download(id).URL
	if a, text := h.do("GET", url, nil); a.StatusCode != http.StatusOK || text != string(b) || a.Header.Get("Content-Type") != "image/png" {
		t.Errorf("get: %v with %d bytes", a.Status, len(text))
	}
	if a, text := h.do("GET", url, nil, "Range", "bytes=500-510"); a.StatusCode != http.StatusPartialContent || text != string(b[500:511]) {
		t.Errorf("a range: %v %.300q", a.Status, text)
	}
	if a, _ := h.do("HEAD", url, nil); a.ContentLength != int64(len(b)) {
		t.Errorf("head: %v, %d bytes", a.Status, a.ContentLength)
	}
	again := open(t, h.fs, h.time, Options{Store: store})
	if s := again.Stats(); s.Files != 1 || s.Bytes != int64(len(b)) || !again.there(id) {
		t.Errorf("after a restart: %+v", s)
	}
	h.time.sleep(48 * time.Hour)
	if err := again.Sweep(t.Context(), noneShown); err != nil {
		t.Fatal(err)
	}
	if s := again.Stats(); s.Files != 0 || s.Bytes != 0 || s.Swept != 1 || again.there(id) || objects(t, store) != nil {
		t.Errorf("after the sweep: %+v, %q", s, objects(t, store))
	}
}

// TestStoreBesideFolder: who turns to a store keeps the files of before, and who turns away
// from it is told what is missing.
func TestStoreBesideFolder(t *testing.T) {
	store, fs, c := object.NewMemory(time.Now), vfs.NewMem(), newClock()
	old := open(t, fs, c, Options{}).upload(picture(10), "image/png")
	h := open(t, fs, c, Options{Store: store})
	away := h.upload(picture(20), "image/png")
	if !h.there(old) || !h.there(away) || len(objects(t, store)) != 1 {
		t.Errorf("old %t, new %t, in the store %q", h.there(old), h.there(away), objects(t, store))
	}
	h = open(t, fs, c, Options{})
	if a, text := h.do("GET", h.Download(away).URL, nil); a.StatusCode != http.StatusServiceUnavailable || !h.there(old) {
		t.Errorf("without the store: %v %s", a.Status, text)
	}
}

// TestStoreFails: an upload that fails half-way can be made again, or is swept.
func TestStoreFails(t *testing.T) {
	for _, fault := range []object.Fault{object.Refused, object.Unanswered} {
		failing, store := true, object.NewMemory(time.Now)
		h := start(t, Options{Store: &object.Faulty{Store: store, Fault: func(string, string) object.Fault {
			if failing {
				return fault
			}
			return object.None
		}}})
		b := picture(10)
		var ids []parley.MediaID
		for range 2 {
			ticket, err := h.Upload(fileOf(b, "image/png"))
			if err != nil {
				t.Fatal(err)
			}
			failing = true
			if a, text := h.do("PUT", ticket.URL, bytes.NewReader(b)); a.StatusCode != http.StatusServiceUnavailable || a.Header.Get("Retry-After") == "" {
				t.Fatalf("put: %v %s", a.Status, text)
			}
			if h.there(ticket.Media) || h.Stats().Files != int64(len(ids)) {
				t.Error("half a file is there")
			}
			if err := h.Claim(ticket.Media, Claim{Conversation: room, By: ann}); err == nil {
				t.Error("half a file is claimed")
			}
			failing = false
			if ids = append(ids, ticket.Media); len(ids) == 1 {
				if a, text := h.do("PUT", ticket.URL, bytes.NewReader(b)); a.StatusCode != http.StatusCreated || !h.there(ticket.Media) {
					t.Errorf("again: %v %s", a.Status, text)
				}
			}
		}
		h.time.sleep(48 * time.Hour)
		if err := h.Sweep(t.Context(), func(_ context.Context, r *Record) (bool, error) { return r.Media == ids[0], nil }); err != nil {
			t.Fatal(err)
		}
		if s := h.Stats(); s.Files != 0 || s.Bytes != 0 || s.StoreFailed != 2 || objects(t, store) != nil { // nobody has claimed the first
			t.Errorf("%+v, %q", s, objects(t, store))
		}
	}
}

// TestReleaseFails: a file that could not be deleted is, by a later sweep.
func TestReleaseFails(t *testing.T) {
	fault, store := object.None, object.NewMemory(time.Now)
	h := start(t, Options{Store: &object.Faulty{Store: store, Fault: func(string, string) object.Fault { return fault }}})
	id := h.upload(picture(10), "image/png")
	if err := h.Claim(id, Claim{Conversation: room, By: ann, Number: 1}); err != nil {
		t.Fatal(err)
	}
	h.time.sleep(48 * time.Hour)
	if err := h.Sweep(t.Context(), func(context.Context, *Record) (bool, error) { return true, nil }); err != nil || !h.there(id) {
		t.Fatalf("%v, there %t", err, h.there(id))
	}
	down := errors.New("it stops")
	if err := h.Release(t.Context(), id, func(context.Context, *Record) (bool, error) { return false, down }); !errors.Is(err, down) || h.dayAt(dayOf(id)).settled {
		t.Errorf("released without an answer: %v", err)
	}
	fault = object.Refused
	if err := h.Release(t.Context(), id, noneShown); err == nil {
		t.Error("released without the store")
	}
	fault = object.None
	if err := h.Sweep(t.Context(), noneShown); err != nil || objects(t, store) != nil || h.Stats().Files != 0 {
		t.Errorf("%v, %q, %+v", err, objects(t, store), h.Stats())
	}
}

// TestRelay: whoever asks for many ranges does not make a request to the store for each, and an
// answer that breaks off is counted.
func TestRelay(t *testing.T) {
	gets, fault := 0, object.None
	h := start(t, Options{Store: &object.Faulty{Store: object.NewMemory(time.Now), Fault: func(call, _ string) object.Fault {
		if call == "get" {
			gets++
		}
		return fault
	}}})
	b := picture(1000)
	url := h.Download(h.upload(b, "image/png")).URL
	if a, text := h.do("GET", url, nil, "Range", "bytes=0-0"+strings.Repeat(",9-9", 500)); text != string(b) || gets != 1 {
		t.Errorf("%v with %d bytes, after %d requests to the store", a.Status, len(text), gets)
	}
	fault = object.Refused
	if a, err := http.Get(h.url + url); err == nil {
		if _, err = io.ReadAll(a.Body); err == nil {
			t.Error("a file came from a store that refuses")
		}
		a.Body.Close()
	}
	if s := h.Stats(); s.StoreFailed != 1 {
		t.Errorf("%+v", s)
	}
}

// TestLateObject: what a store does behind an upload that it has not answered is swept.
func TestLateObject(t *testing.T) {
	failing, store, b := true, object.NewMemory(time.Now), picture(10)
	h := start(t, Options{Store: &object.Faulty{Store: store, Fault: func(call, _ string) object.Fault {
		if failing && call == "put" {
			return object.Refused
		}
		return object.None
	}}})
	ticket, err := h.Upload(fileOf(b, "image/png"))
	if err != nil {
		t.Fatal(err)
	}
	if a, text := h.do("PUT", ticket.URL, bytes.NewReader(b)); a.StatusCode != http.StatusServiceUnavailable {
		t.Fatalf("put: %v %s", a.Status, text)
	}
	failing = false
	name := dayName(dayOf(ticket.Media)) + "/" + ticket.Media.String()
	if _, err := store.Put(t.Context(), name, bytes.NewReader(b), int64(len(b)), object.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	h.time.sleep(48 * time.Hour)
	if err := h.Sweep(t.Context(), noneShown); err != nil || objects(t, store) != nil {
		t.Errorf("%v; %q are left", err, objects(t, store))
	}
}

// TestReleaseStalls: when the store hangs, whoever deletes messages waits for it once a minute,
// and whoever sends one not at all.
func TestReleaseStalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fault, store := object.None, object.NewMemory(time.Now)
		away := object.Retry(&object.Faulty{Store: store, StallTime: time.Hour, Fault: func(string, string) object.Fault { return fault }}, object.RetryOptions{})
		f := New(vfs.NewMem(), "media", Options{Store: away, Logger: quiet()})
		if err := f.Open(); err != nil {
			t.Fatal(err)
		}
		ids := make([]parley.MediaID, 130) // with 64 locks
		for i := range ids {
			ticket, err := f.Upload(fileOf(picture(i), "image/png"))
			if err != nil {
				t.Fatal(err)
			}
			ids[i] = ticket.Media
			f.ServeHTTP(httptest.NewRecorder(), httptest.NewRequestWithContext(t.Context(), "PUT", ticket.URL, bytes.NewReader(picture(i))))
		}
		slices.SortFunc(ids, func(a, b parley.MediaID) int { return int(a[15]%64) - int(b[15]%64) })
		i := 0
		for f.lock(ids[i]) != f.lock(ids[i+1]) {
			i++
		}
		ids = slices.Concat(ids[i:], ids[:i]) // the first two share a lock
		fault = object.Stalled
		began := time.Now()
		var releases sync.WaitGroup
		releases.Go(func() {
			for _, id := range ids[1:] {
				if err := f.Release(t.Context(), id, noneShown); err == nil {
					t.Error("released without the store")
				}
			}
		})
		time.Sleep(time.Second)
		if err := f.Claim(ids[0], Claim{Conversation: room, By: ann, Number: 1}); err != nil || time.Since(began) > time.Second {
			t.Errorf("claimed after %v: %v", time.Since(began), err)
		}
		releases.Wait()
		if took := time.Since(began); took > 5*time.Second || f.Stats().Files != 1 {
			t.Errorf("released after %v, %d files are there", took, f.Stats().Files)
		}
		fault = object.None
		time.Sleep(48 * time.Hour)
		if err := f.Sweep(t.Context(), func(context.Context, *Record) (bool, error) { return true, nil }); err != nil || len(objects(t, store)) != 1 {
			t.Errorf("%v; %d are left", err, len(objects(t, store)))
		}
	})
}

// TestReleaseWithoutRoom: a file of which it can not be noted that it goes stays whole.
func TestReleaseWithoutRoom(t *testing.T) {
	full, store := false, object.NewMemory(time.Now)
	disk := errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
		if full && op.Kind == errorfs.OpCreate {
			return syscall.ENOSPC
		}
		return nil
	}))
	h := open(t, disk, newClock(), Options{Store: store})
	id := h.upload(picture(10), "image/png")
	full = true
	if err := h.Release(t.Context(), id, noneShown); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("released: %v", err)
	}
	if !h.there(id) || len(objects(t, store)) != 1 || h.Stats().Files != 1 {
		t.Errorf("%q, %+v", objects(t, store), h.Stats())
	}
}

// TestReleaseInSweep: a file that is released while its day is swept, and does not go, is not
// forgotten with the day.
func TestReleaseInSweep(t *testing.T) {
	fault, store := object.None, object.NewMemory(time.Now)
	h := start(t, Options{Store: &object.Faulty{Store: store, Fault: func(string, string) object.Fault { return fault }}})
	for n := range parley.Number(2) {
		if err := h.Claim(h.upload(picture(10), "image/png"), claimBy(ann, n)); err != nil {
			t.Fatal(err)
		}
	}
	h.time.sleep(48 * time.Hour)
	var before *Record
	err := h.Sweep(t.Context(), func(ctx context.Context, r *Record) (bool, error) {
		if before != nil {
			fault = object.Refused
			if err := h.Release(ctx, before.Media, noneShown); err == nil {
				t.Error("released without the store")
			}
			fault = object.None
		}
		before = r
		return true, nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := h.Sweep(t.Context(), func(context.Context, *Record) (bool, error) { return true, nil }); err != nil || len(objects(t, store)) != 1 {
		t.Errorf("%v; %q are left", err, objects(t, store))
	}
}

// TestDirect: clients fetch files from S3 itself.
func TestDirect(t *testing.T) {
	testenv.Require(t, "versitygw")
	server, err := s3test.Start(t.TempDir()+"/data", s3test.Versity)
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	t.Setenv("AWS_ACCESS_KEY_ID", s3test.AccessKey)
	t.Setenv("AWS_SECRET_ACCESS_KEY", s3test.SecretKey)
	store, err := object.Open(server.URL("media"))
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	h, b := start(t, Options{Store: store}), picture(1000)
	for _, c := range []struct{ kind, as, disposition string }{
		{"image/png", "image/png", "inline"}, {"text/html", "application/octet-stream", "attachment"},
	} {
		url := h.Download(h.upload(b, c.kind)).URL + "?name=%C3%A4%201.png"
		a, text := h.do("GET", url, nil)
		if a.StatusCode != http.StatusOK || text != string(b) || a.Request.URL.Host == h.url[len("http://"):] {
			t.Errorf("%s: %v with %d bytes from %s", c.kind, a.Status, len(text), a.Request.URL.Host)
		}
		if got := a.Header; got.Get("Content-Type") != c.as || got.Get("Content-Disposition") != c.disposition+`; filename="_ 1.png"; filename*=UTF-8''%C3%A4%201.png` || got.Get("Cache-Control") != "private, max-age=31536000, immutable" {
			t.Errorf("%s: %v", c.kind, got)
		}
		if a, text := h.do("GET", url, nil, "Range", "bytes=10-20"); a.StatusCode != http.StatusPartialContent || text != string(b[10:21]) {
			t.Errorf("range: %v %q", a.Status, text)
		}
	}
	if s := h.Stats(); s.Directed != 4 || s.ServedBytes != 0 {
		t.Errorf("%+v", s)
	}
	h = open(t, h.fs, h.time, Options{Store: store, Relay: true})
	if id := h.upload(b, "image/png"); !h.there(id) {
		t.Errorf("passed on: %+v", h.Stats())
	}
	// The server counts the bytes after it has sent them.
	testenv.Eventually(t, "the count of the served bytes", func() bool { return h.Stats().ServedBytes == uint64(len(b)) })
}
