package media

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley"
)

func TestPutAndFetch(t *testing.T) {
	h := start(t, Options{})
	b := picture(40_000) // below 256 KiB: of more a server does not read what it has already, and ends the connection
	ticket, err := h.Upload(fileOf(b, "image/png; a=b"))
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []int{http.StatusCreated, http.StatusOK} { // the second time for a lost answer
		if a, text := h.do("PUT", ticket.URL, bytes.NewReader(b)); a.StatusCode != want {
			t.Fatalf("put: %v %s, want %d", a.Status, text, want)
		}
	}
	url := h.Download(ticket.Media).URL
	a, text := h.do("GET", url, nil)
	if a.StatusCode != http.StatusOK || text != string(b) {
		t.Fatalf("%v with %d bytes, want %d", a.Status, len(text), len(b))
	}
	for name, want := range map[string]string{
		"Content-Type": "image/png", "X-Content-Type-Options": "nosniff",
		"Content-Security-Policy": "default-src 'none'; sandbox", "Cache-Control": "private, max-age=31536000, immutable",
	} {
		if got := a.Header.Get(name); got != want {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}
	for until := time.Now().Add(10 * time.Second); h.Stats().ServedBytes == 0 && time.Now().Before(until); {
		time.Sleep(time.Millisecond) // it is counted behind the last byte
	}
	if s := h.Stats(); s.Files != 1 || s.Bytes != int64(len(b)) || s.Taken != 1 || s.ServedBytes != uint64(len(b)) {
		t.Errorf("stats = %+v", s)
	}
}

func TestRanges(t *testing.T) {
	h := start(t, Options{})
	b := picture(1000)
	url := h.Download(h.upload(b, "image/png")).URL
	for ask, want := range map[string]struct {
		status int
		body   string
	}{
		"bytes=0-7":       {206, string(b[:8])},
		"bytes=1000-1099": {206, string(b[1000:1100])},
		"bytes=-5":        {206, string(b[len(b)-5:])},
		"bytes=999999-":   {416, ""},
		"bytes=x":         {416, ""},
	} {
		a, text := h.do("GET", url, nil, "Range", ask)
		if a.StatusCode != want.status || want.status == 206 && text != want.body {
			t.Errorf("%s: %v with %d bytes", ask, a.Status, len(text))
		}
	}
	many := "bytes=" + strings.TrimSuffix(strings.Repeat("0-,", 1000), ",")
	if a, text := h.do("GET", url, nil, "Range", many); len(text) > 2*len(b) {
		t.Errorf("%v with %d bytes for a file of %d", a.Status, len(text), len(b))
	}
}

// A document is whatever it is, and no browser learns its type.
func TestDocumentsRunNowhere(t *testing.T) {
	h := start(t, Options{})
	page := []byte("<html><script>alert(1)</script></html>")
	for _, kind := range []string{"text/html", "application/pdf", "application/octet-stream"} {
		a, _ := h.do("GET", h.Download(h.upload(page, kind)).URL, nil)
		if got := a.Header.Get("Content-Type"); got != "application/octet-stream" || !strings.HasPrefix(a.Header.Get("Content-Disposition"), "attachment;") {
			t.Errorf("%s is served as %s, %s", kind, got, a.Header.Get("Content-Disposition"))
		}
	}
}

func TestTicketsThatAreRefused(t *testing.T) {
	h := start(t, Options{SizeMax: 1000, UserFilesMax: 3, UserBytesMax: 2500})
	ask := func(size int64, kind string) error {
		f := fileOf([]byte("x"), kind)
		f.Size = size
		_, err := h.Upload(f)
		return err
	}
	for _, c := range []struct {
		size int64
		kind string
		want error
	}{
		{0, "image/png", parley.BadRequest},
		{-1, "image/png", parley.BadRequest},
		{1001, "image/png", parley.TooLarge},
		{10, "", parley.BadRequest},
		{10, "png", parley.BadRequest},
		{10, "a/" + strings.Repeat("b", typeMax), parley.BadRequest},
		{1000, "image/png", nil},
		{1000, "image/png", nil},
		{1000, "image/png", parley.OverQuota}, // of bytes
		{400, "image/png", nil},
		{1, "image/png", parley.OverQuota}, // of files
	} {
		if err := ask(c.size, c.kind); !errors.Is(err, c.want) {
			t.Errorf("%d bytes of %.20s: %v, want %v", c.size, c.kind, err, c.want)
		}
	}
	h.time.sleep(24 * time.Hour)
	if err := ask(1000, "image/png"); err != nil {
		t.Errorf("a day later: %v", err)
	}
}

func TestUploadsThatAreRefused(t *testing.T) {
	h := start(t, Options{})
	b := picture(10)
	ticket := func(kind string) string {
		x, err := h.Upload(fileOf(b, kind))
		if err != nil {
			t.Fatal(err)
		}
		return x.URL
	}
	other := bytes.Clone(b)
	other[len(other)-1]++
	png := ticket("image/png")
	for name, c := range map[string]struct {
		url  string
		body io.Reader
		want int
	}{
		"too short":       {png, bytes.NewReader(b[1:]), 400},
		"too long":        {png, bytes.NewReader(append(b[:len(b):len(b)], 0)), 400},
		"too few chunks":  {png, io.MultiReader(bytes.NewReader(b[:len(b)-1])), 400},
		"too many chunks": {png, io.MultiReader(bytes.NewReader(b), bytes.NewReader(b)), 400},
		"other bytes":     {png, bytes.NewReader(other), 422},
		"another type":    {ticket("image/jpeg"), bytes.NewReader(b), 415},
		"another ticket":  {strings.Replace(png, "/media/", "/media/c", 1), bytes.NewReader(b), 403},
		"no ticket":       {Path, bytes.NewReader(b), 403},
		"a path":          {Path + "../../etc/passwd", bytes.NewReader(b), 403},
		"a long ticket":   {Path + strings.Repeat("A", 5000), bytes.NewReader(b), 403},
		"one to download": {h.Download(parley.MediaID{}).URL, bytes.NewReader(b), 405},
	} {
		a, text := h.do("PUT", c.url, c.body)
		var p problem
		if err := json.Unmarshal([]byte(text), &p); a.StatusCode != c.want || err != nil || p.Status != c.want || p.Code == "" {
			t.Errorf("%s: %v %q, want %d", name, a.Status, text, c.want)
		}
	}
	if a, _ := h.do("GET", png, nil); a.StatusCode != 405 {
		t.Errorf("GET with a ticket to upload: %v", a.Status)
	}
	if left := h.leftovers(); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
	h.time.sleep(putTime)
	if a, _ := h.do("PUT", png, bytes.NewReader(b)); a.StatusCode != 403 {
		t.Errorf("an hour later: %v", a.Status)
	}
}

// Every bit of a ticket counts.
func TestForgedTickets(t *testing.T) {
	h := start(t, Options{})
	text := strings.TrimPrefix(h.Download(h.upload(picture(1), "image/png")).URL, Path)
	for i := range text {
		for _, c := range []byte("Ab-") {
			forged := text[:i] + string(c) + text[i+1:]
			if _, err := h.key.open(forged, h.time.now()); err == nil && forged != text {
				t.Fatalf("%s is taken for %s", forged, text)
			}
		}
	}
	h.time.sleep(3 * time.Hour)
	if _, err := h.key.open(text, h.time.now()); err == nil {
		t.Error("a ticket lasts for ever")
	}
}

// slow is a body that comes when it is told to.
type slow struct {
	first []byte
	rest  chan []byte
}

func (s *slow) Read(b []byte) (int, error) {
	if len(s.first) == 0 {
		s.first = <-s.rest
	}
	if len(s.first) == 0 {
		return 0, io.EOF
	}
	n := copy(b, s.first)
	s.first = s.first[n:]
	return n, nil
}

// What comes at once is bounded, and a user has no more than his share.
func TestUploadsAtOnce(t *testing.T) {
	h := start(t, Options{UploadsMax: 3})
	b := picture(10)
	begin := func(by parley.UserID) (end func() int) {
		f := fileOf(b, "image/png")
		f.By = by
		x, err := h.Upload(f)
		if err != nil {
			t.Fatal(err)
		}
		body := &slow{first: b[:20], rest: make(chan []byte, 2)}
		r, _ := http.NewRequestWithContext(context.Background(), "PUT", h.url+x.URL, io.NopCloser(body))
		r.ContentLength = int64(len(b))
		status := make(chan int, 1)
		before := h.Stats()
		go func() {
			a, err := http.DefaultClient.Do(r)
			if err != nil {
				status <- 0
				return
			}
			_ = a.Body.Close()
			status <- a.StatusCode
		}()
		for s := before; s.Uploads == before.Uploads && s.RefusedUploads == before.RefusedUploads; s = h.Stats() {
			time.Sleep(time.Millisecond)
		}
		return func() int {
			body.rest <- b[20:]
			close(body.rest)
			return <-status
		}
	}
	first, second := begin(ann), begin(ann)
	if got := begin(ann)(); got != 503 {
		t.Errorf("a user's third at once: %d", got)
	}
	third := begin(bob)
	if got := begin(parley.UserID{9})(); got != 503 {
		t.Errorf("the fourth at once: %d", got)
	}
	for _, end := range []func() int{first, second, third} {
		if got := end(); got != 201 {
			t.Errorf("answer %d, want 201", got)
		}
	}
	if s := h.Stats(); s.Uploads != 0 || s.Files != 3 {
		t.Errorf("stats = %+v", s)
	}
}

func TestRoom(t *testing.T) {
	h := start(t, Options{BytesMax: 150})
	b := picture(10)
	h.upload(b, "image/png")
	late, err := h.Upload(fileOf(b, "image/png"))
	if err != nil {
		t.Fatal(err)
	}
	h.upload(b, "image/png")
	if a, _ := h.do("PUT", late.URL, bytes.NewReader(b)); a.StatusCode != http.StatusInsufficientStorage {
		t.Errorf("an upload past the bound: %v", a.Status)
	}
	if _, err := h.Upload(fileOf(b, "image/png")); !errors.Is(err, parley.DiskFull) {
		t.Errorf("a ticket past the bound: %v", err)
	}
}
