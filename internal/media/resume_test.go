package media

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/shardtest"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/tiering/object"
)

// leftovers lists the local files that are not attachments yet.
func (h *house) leftovers() []string {
	h.t.Helper()
	others, err := h.fs.List(h.path(partialDir))
	unfinished, partsErr := h.fs.List(h.parts.dir)
	if err := errors.Join(err, partsErr); err != nil {
		h.t.Fatal(err)
	}
	return append(slices.DeleteFunc(others, func(name string) bool { return name == partsDir }), unfinished...)
}

func (h *house) ticketFor(file *File) Ticket {
	h.t.Helper()
	ticket, err := h.Upload(file)
	if err != nil {
		h.t.Fatal(err)
	}
	return ticket
}

// send serves a request of an upload without a network, so that the handler has returned when it does.
func (h *house) send(method string, to Ticket, offset int, body io.Reader, header ...string) *httptest.ResponseRecorder {
	w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(h.t.Context(), method, to.URL, body)
	if method == http.MethodPatch {
		header = append([]string{"Content-Type", tusType, offsetHeader, strconv.Itoa(offset)}, header...)
	}
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	h.ServeHTTP(w, r)
	return w
}

// patch appends b[from:to].
func (h *house) patch(ticket Ticket, b []byte, from, to int) {
	h.t.Helper()
	w := h.send("PATCH", ticket, from, bytes.NewReader(b[from:to]))
	if w.Code != http.StatusNoContent || w.Header().Get(offsetHeader) != strconv.Itoa(to) {
		h.t.Fatalf("PATCH of %d to %d: %d %v %s", from, to, w.Code, w.Header(), w.Body)
	}
}

func (h *house) wantOffset(ticket Ticket, want int) {
	h.t.Helper()
	w := h.send("HEAD", ticket, 0, nil)
	if got := w.Header(); w.Code != http.StatusOK || got.Get(offsetHeader) != strconv.Itoa(want) || got.Get("Tus-Resumable") != "1.0.0" ||
		got.Get("Cache-Control") != "no-store" || got.Get("Upload-Length") == "" {
		h.t.Fatalf("HEAD: %d %v, want offset %d", w.Code, got, want)
	}
}

// finish sends the rest of a file from the offset that the server must have.
func (h *house) finish(ticket Ticket, b []byte, from int) {
	h.t.Helper()
	h.wantOffset(ticket, from)
	h.patch(ticket, b, from, len(b))
	h.wantOffset(ticket, len(b))
	if _, got := h.do("GET", h.Download(ticket.Media).URL, nil); got != string(b) {
		h.t.Fatalf("the stored file has %d bytes that differ from the %d sent", len(got), len(b))
	}
}

// begun starts a folder with the first 100 bytes of a file.
func begun(t *testing.T, o Options) (*house, Ticket, []byte) {
	t.Helper()
	h, b := start(t, o), picture(100)
	ticket := h.ticketFor(fileOf(b, "image/png"))
	h.patch(ticket, b, 0, 100)
	return h, ticket, b
}

func TestUploadInPieces(t *testing.T) {
	for _, o := range []Options{{}, {Store: object.NewMemory(time.Now), Relay: true}} {
		h, b := start(t, o), picture(600_000)
		ticket := h.ticketFor(fileOf(b, "image/png"))
		from := 0
		for _, to := range []int{0, 5, 20, 3 << 20, len(b) - 1} {
			h.patch(ticket, b, from, to)
			h.wantOffset(ticket, to)
			from = to
		}
		if h.there(ticket.Media) {
			t.Error("an unfinished file is served")
		}
		h.finish(ticket, b, from)
		if w := h.send("PATCH", ticket, from, bytes.NewReader(b[from:])); w.Code != 409 || w.Header().Get(offsetHeader) != strconv.Itoa(len(b)) {
			t.Errorf("the last piece again: %d %v", w.Code, w.Header())
		}
		h.wantOffset(h.ticketFor(fileOf(b, "image/png")), 0)
		if left, s := h.leftovers(), h.Stats(); len(left) > 0 || s.Files != 1 || s.Uploads != 0 || h.parts.bytes.Load() != 0 {
			t.Errorf("left behind: %v, %+v", left, s)
		}
	}
}

func TestRefusedPieces(t *testing.T) {
	b := picture(100)
	rest := func() io.Reader { return bytes.NewReader(b[100:]) }
	fails := func(err error) io.Reader { return io.MultiReader(bytes.NewReader(b[100:150]), iotest.ErrReader(err)) }
	for name, c := range map[string]struct {
		offset int
		body   io.Reader
		header []string
		after  time.Duration
		status int
		code   string
		kept   int
	}{
		"offset too low":     {99, rest(), nil, 0, 409, "bad_request", 100},
		"offset too high":    {101, bytes.NewReader(b[101:]), nil, 0, 409, "bad_request", 100},
		"negative offset":    {-1, rest(), nil, 0, 400, "bad_request", 100},
		"no offset":          {100, rest(), []string{offsetHeader, ""}, 0, 400, "bad_request", 100},
		"beyond the size":    {100, bytes.NewReader(b[99:]), nil, 0, 413, "too_large", 100},
		"chunks beyond it":   {100, io.MultiReader(rest(), rest()), nil, 0, 413, "too_large", 0},
		"wrong digest":       {100, bytes.NewReader(bytes.ToUpper(b[100:])), nil, 0, 422, "bad_request", 0},
		"expired ticket":     {100, rest(), nil, putTime, 403, "not_allowed", 100},
		"other version":      {100, rest(), []string{"Tus-Resumable", "0.2.2"}, 0, 412, "bad_request", 100},
		"other content type": {100, rest(), []string{"Content-Type", "image/png"}, 0, 415, "bad_request", 100},
		"stalled":            {100, fails(os.ErrDeadlineExceeded), nil, 0, 408, "unavailable", 150},
		"broken off":         {100, fails(io.ErrUnexpectedEOF), nil, 0, 400, "bad_request", 150},
	} {
		t.Run(name, func(t *testing.T) {
			h, ticket, _ := begun(t, Options{})
			h.time.sleep(c.after)
			w := h.send("PATCH", ticket, c.offset, c.body, c.header...)
			var p problem
			if err := json.Unmarshal(w.Body.Bytes(), &p); err != nil || w.Code != c.status || p.Code != c.code {
				t.Errorf("%d %s, want %d %s", w.Code, w.Body, c.status, c.code)
			}
			if got := w.Header().Get(offsetHeader); c.status == 409 && got != "100" {
				t.Errorf("the offset in the response is %q", got)
			}
			if left := h.leftovers(); h.there(ticket.Media) || len(left) != min(c.kept, 1) {
				t.Errorf("the file is served, or these parts are wrong: %v", left)
			}
			h.finish(h.ticketFor(fileOf(b, "image/png")), b, c.kept)
			if left := h.leftovers(); len(left) > 0 {
				t.Errorf("left behind: %v", left)
			}
		})
	}
}

func TestTypeIsCheckedAcrossPieces(t *testing.T) {
	h, b := start(t, Options{}), picture(100)
	ticket := h.ticketFor(fileOf(b, "image/jpeg"))
	h.patch(ticket, b, 0, 5)
	if w := h.send("PATCH", ticket, 5, bytes.NewReader(b[5:50])); w.Code != 415 || len(h.leftovers()) > 0 {
		t.Errorf("%d %s, with %v", w.Code, w.Body, h.leftovers())
	}
}

func TestInterruptedPutIsResumed(t *testing.T) {
	h, ticket, b := begun(t, Options{})
	h.send("PUT", ticket, 0, io.MultiReader(bytes.NewReader(b[:50]), iotest.ErrReader(io.ErrUnexpectedEOF)))
	h.finish(ticket, b, 50)
	if w := h.send("PUT", ticket, 0, bytes.NewReader(b)); w.Code != 200 || w.Header().Get(offsetHeader) != strconv.Itoa(len(b)) {
		t.Errorf("PUT of a stored file: %d %v", w.Code, w.Header())
	}
}

func TestPartIsFoundOnlyByItsOwnUpload(t *testing.T) {
	h, first, b := begun(t, Options{})
	for _, change := range []func(*File){
		func(f *File) { f.By = bob },
		func(f *File) { f.Tenant++ },
		func(f *File) { f.Conversation[1]++ },
		func(f *File) { f.SHA256[0]++ },
		func(f *File) { f.Size++ },
		func(f *File) { f.Type = "image/gif" },
	} {
		other := fileOf(b, "image/png")
		change(other)
		h.wantOffset(h.ticketFor(other), 0)
	}
	// Of two uploads of one file, the later gets the part, and both end.
	second := h.ticketFor(fileOf(b, "image/png"))
	h.wantOffset(second, 100)
	h.wantOffset(first, 0)
	h.patch(first, b, 0, 200)
	h.finish(second, b, 100)
	h.finish(first, b, 200)
}

func TestNewerRequestEndsOneThatHangs(t *testing.T) {
	for _, renewed := range []bool{false, true} {
		h, ticket, b := begun(t, Options{})
		conn, err := net.Dial("tcp", strings.TrimPrefix(h.url, "http://"))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		_, _ = fmt.Fprintf(conn, "PATCH %s HTTP/1.1\r\nHost: parley\r\nContent-Type: %s\r\n", ticket.URL, tusType)
		_, _ = fmt.Fprintf(conn, "Upload-Offset: 100\r\nContent-Length: 200\r\n\r\n%s", b[100:150])
		testenv.Eventually(t, "the bytes have arrived", func() bool {
			info, err := h.fs.Stat(h.fs.PathJoin(h.parts.dir, h.leftovers()[0]))
			return err == nil && info.Size() == 150
		})
		if renewed {
			ticket = h.ticketFor(fileOf(b, "image/png"))
		}
		h.finish(ticket, b, 150)
		if answer, _ := io.ReadAll(conn); !bytes.HasPrefix(answer, []byte("HTTP/1.1 409 ")) {
			t.Errorf("the older request got %q", answer)
		}
	}
}

func TestPartsSurviveARestart(t *testing.T) {
	h, ticket, b := begun(t, Options{})
	open(t, h.fs, h.time, Options{}).finish(ticket, b, 100)

	h, ticket, _ = begun(t, Options{})
	torn, err := h.fs.OpenReadWrite(h.fs.PathJoin(h.parts.dir, h.leftovers()[0]), vfs.WriteCategoryUnspecified)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := torn.WriteAt(make([]byte, 20), 80); errors.Join(err, torn.Close()) != nil {
		t.Fatal("cannot tear the part")
	}
	h = open(t, h.fs, h.time, Options{})
	if w := h.send("PATCH", ticket, 100, bytes.NewReader(b[100:])); w.Code != 422 || h.there(ticket.Media) {
		t.Errorf("after a torn tail: %d %s", w.Code, w.Body)
	}
	h.finish(ticket, b, 0)
}

// failingStore refuses files while it is down.
type failingStore struct {
	object.Store
	down atomic.Bool
}

func (s *failingStore) Put(ctx context.Context, name string, r io.ReaderAt, size int64, o object.PutOptions) (object.Info, error) {
	if s.down.Load() {
		return object.Info{}, object.ErrUnavailable
	}
	return s.Store.Put(ctx, name, r, size, o)
}

func TestFullOffsetMeansStored(t *testing.T) {
	store := &failingStore{Store: object.NewMemory(time.Now)}
	o := Options{Store: store, Relay: true}
	for _, restart := range []bool{false, true} {
		h, ticket, b := begun(t, o)
		store.down.Store(true)
		if w := h.send("PATCH", ticket, 100, bytes.NewReader(b[100:])); w.Code != 503 {
			t.Fatalf("while the store is down: %d %s", w.Code, w.Body)
		}
		store.down.Store(false)
		if restart {
			h = open(t, h.fs, h.time, o)
		}
		h.finish(ticket, b, len(b)-1)
	}
}

// slowStore calls wait before it stores a file.
type slowStore struct {
	object.Store
	wait func()
}

func (s slowStore) Put(ctx context.Context, name string, r io.ReaderAt, size int64, o object.PutOptions) (object.Info, error) {
	s.wait()
	if err := ctx.Err(); err != nil {
		return object.Info{}, err
	}
	return s.Store.Put(ctx, name, r, size, o)
}

func TestStoringOutlastsTheConnection(t *testing.T) {
	for name, c := range map[string]struct {
		takes           time.Duration
		stopped, stored bool
	}{
		"slow store":     {time.Minute, false, true},
		"frozen store":   {2 * time.Hour, false, false},
		"stopped server": {time.Minute, true, false},
	} {
		t.Run(name, func(t *testing.T) {
			testenv.Simulate(t, func(t *testing.T) {
				ctx, disconnect := context.WithCancel(t.Context())
				defer disconnect()
				store := slowStore{object.NewMemory(time.Now), func() { disconnect(); time.Sleep(c.takes) }}
				f, b := New(vfs.NewMem(), "media", Options{Store: store}), picture(100)
				opened := f.Open()
				ticket, err := f.Upload(fileOf(b, "image/png"))
				if err := errors.Join(opened, err); err != nil {
					t.Fatal(err)
				}
				if c.stopped {
					f.Stop()
				}
				f.ServeHTTP(httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, "PUT", ticket.URL, bytes.NewReader(b)))
				if _, err := f.Find(ticket.Media); (err == nil) != c.stored {
					t.Errorf("Find: %v, want stored: %v", err, c.stored)
				}
			})
		})
	}
}

// openingFS calls before when a file is opened to be continued.
type openingFS struct {
	vfs.FS
	before func()
}

func (o openingFS) OpenReadWrite(name string, category vfs.DiskWriteCategory, opts ...vfs.OpenOption) (vfs.File, error) {
	o.before()
	return o.FS.OpenReadWrite(name, category, opts...)
}

func TestPartDeletedBeforeItIsOpened(t *testing.T) {
	var h *house
	h = open(t, openingFS{vfs.NewMem(), func() { h.DropParts() }}, newClock(), Options{})
	b := append([]byte("PK"), bytes.Repeat([]byte{1}, 200)...)
	ticket := h.ticketFor(fileOf(b, "application/zip"))
	h.patch(ticket, b, 0, 100)
	if w := h.send("PATCH", ticket, 100, bytes.NewReader(b[100:])); w.Code != 503 || h.there(ticket.Media) {
		t.Errorf("%d %s; a file without its first bytes is stored: %v", w.Code, w.Body, h.there(ticket.Media))
	}
	h.wantOffset(ticket, 0)
}

// lateBody lets time pass before its bytes arrive.
type lateBody struct {
	io.Reader
	wait func()
}

func (b lateBody) Read(p []byte) (int, error) {
	b.wait()
	return b.Reader.Read(p)
}

func TestTransferOutlastsItsTicketButNotItsDay(t *testing.T) {
	for late, status := range map[time.Duration]int{2 * putTime: 204, 48 * time.Hour: 403} {
		h, ticket, b := begun(t, Options{})
		if w := h.send("PATCH", ticket, 100, lateBody{bytes.NewReader(b[100:]), func() { h.time.sleep(late) }}); w.Code != status {
			t.Fatalf("after %v: %d %s", late, w.Code, w.Body)
		}
		if status == 403 {
			h.finish(h.ticketFor(fileOf(b, "image/png")), b, len(b)-1)
		}
	}
}

func TestOnlyAnExpiredTicketIsRenewedWithoutQuota(t *testing.T) {
	h, _, b := begun(t, Options{UserFilesMax: 1})
	refused := func(when string) {
		if _, err := h.Upload(fileOf(b, "image/png")); !errors.Is(err, parley.OverQuota) {
			t.Errorf("%s: %v", when, err)
		}
	}
	refused("while the first ticket is valid")
	h.time.sleep(putTime)
	renewed := h.ticketFor(fileOf(b, "image/png"))
	refused("after the renewal")
	h.finish(renewed, b, 100)
}

func TestPartsTakeSpace(t *testing.T) {
	size := int64(len(picture(100)))
	h, _, b := begun(t, Options{BytesMax: size + 50})
	other := fileOf(b, "image/png")
	other.By = bob
	if _, err := h.Upload(other); !errors.Is(err, parley.DiskFull) {
		t.Errorf("a file beside the part: %v", err)
	}
	h.finish(h.ticketFor(fileOf(b, "image/png")), b, 100)
}

func TestPartsAreDeleted(t *testing.T) {
	for name, c := range map[string]struct {
		do   func(h *house) error
		left int
	}{
		"too early":    {func(h *house) error { h.time.sleep(23 * time.Hour); return h.Sweep(t.Context(), noneShown) }, 1},
		"expiry":       {func(h *house) error { h.time.sleep(24 * time.Hour); return h.Sweep(t.Context(), noneShown) }, 0},
		"erasure":      {func(h *house) error { return h.Erase(t.Context(), 0, ann, noneShown) }, 0},
		"another user": {func(h *house) error { return h.Erase(t.Context(), 0, bob, noneShown) }, 1},
		"erasure after a restart": {func(h *house) error {
			return open(t, h.fs, h.time, Options{}).Erase(t.Context(), 0, ann, noneShown)
		}, 0},
		"deleted conversation": {func(h *house) error {
			return h.EraseDeleted(t.Context(), map[parley.ConversationID]parley.TenantID{room: 0}, nil, noneShown)
		}, 0},
		"end of a term": {func(h *house) error { h.DropParts(); return nil }, 0},
		"new term":      {func(h *house) error { return New(h.fs, h.dir, Options{Shared: shardtest.NewTable()}).Open() }, 0},
		"limit of a user": {func(h *house) error {
			for i := range 2 * userPartsMax {
				h.patch(h.ticketFor(fileOf(picture(200+i), "image/png")), picture(200+i), 0, 100)
			}
			return nil
		}, userPartsMax},
	} {
		h, _, _ := begun(t, Options{})
		if err := c.do(h); err != nil || len(h.leftovers()) != c.left {
			t.Errorf("%s: %v, with %d parts, want %d", name, err, len(h.leftovers()), c.left)
		}
	}
}

func TestBrowsersMayResume(t *testing.T) {
	h := start(t, Options{})
	got := h.send("OPTIONS", Ticket{URL: Path + "x"}, 0, nil).Header()
	for name, want := range map[string]string{
		"Access-Control-Allow-Methods": "PATCH", "Access-Control-Allow-Headers": "Tus-Resumable, Upload-Offset",
		"Access-Control-Expose-Headers": "Upload-Length, Upload-Offset", "Tus-Version": "1.0.0",
	} {
		if !strings.Contains(got.Get(name), want) {
			t.Errorf("%s is %q, want %s in it", name, got.Get(name), want)
		}
	}
}

func TestPostCanStandForPatch(t *testing.T) {
	h, ticket, b := begun(t, Options{})
	header := []string{"Content-Type", tusType, offsetHeader, "100"}
	if w := h.send("POST", ticket, 0, bytes.NewReader(b[100:110]), header...); w.Code != http.StatusMethodNotAllowed {
		t.Errorf("a plain POST: %d", w.Code)
	}
	header = append(header, "X-HTTP-Method-Override", "PATCH")
	if w := h.send("POST", ticket, 0, bytes.NewReader(b[100:110]), header...); w.Code != http.StatusNoContent {
		t.Errorf("a POST with the override: %d %s", w.Code, w.Body)
	}
	h.finish(ticket, b, 110)
}
