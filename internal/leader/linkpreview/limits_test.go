package linkpreview

import (
	"compress/gzip"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/netip"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/fair"
)

func allocatedBy(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

// The page and its image never end, and with gzip they expand about a thousandfold.
func TestEndlessResponsesCostLimitedMemory(t *testing.T) {
	filler := []byte(strings.Repeat("a", 256<<10))
	n := newNetwork(t, Options{}, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/html")
		var out io.Writer = w
		if r.URL.Path == "/gzip" {
			w.Header().Set("Content-Encoding", "gzip")
			out = gzip.NewWriter(w)
		}
		_, err := io.WriteString(out, pageWithImage(r.URL.Path)+"<!--")
		for err == nil && r.Context().Err() == nil {
			_, err = out.Write(filler)
		}
	})
	for _, path := range []string{"plain", "gzip"} {
		var card Card
		allocated := allocatedBy(func() { card = n.card(t, siteURL+path) })
		if card.Title != "News" || card.Image != nil || allocated > 96<<20 {
			t.Errorf("%s: got %+v for %d bytes of memory", path, card, allocated)
		}
	}
}

// dripping returns a fetcher whose connections are pipes, which answer with a beginning and then a byte each second.
func dripping(t *testing.T, beginning string, open *atomic.Int32) *Fetcher {
	t.Helper()
	f, err := New(Options{})
	if err != nil {
		t.Fatal(err)
	}
	f.lookup = func(context.Context, string, string) ([]netip.Addr, error) {
		return []netip.Addr{netip.MustParseAddr(siteIP)}, nil
	}
	f.dial = func(context.Context, string, string) (net.Conn, error) {
		near, far := net.Pipe()
		open.Add(1)
		go func() {
			defer open.Add(-1)
			_, _ = far.Read(make([]byte, 4096))
			for _, err := io.WriteString(far, beginning); err == nil; _, err = io.WriteString(far, "a") {
				time.Sleep(time.Second)
			}
		}()
		return near, nil
	}
	t.Cleanup(func() {
		time.Sleep(2 * fetchTimeout)
		if open.Load() != 0 {
			t.Errorf("%d connections are still open", open.Load())
		}
	})
	return f
}

func TestDrippingResponsesEnd(t *testing.T) {
	const headers = "HTTP/1.1 200 OK\r\nContent-Type: text/html\r\n\r\n"
	for name, c := range map[string]struct {
		link, beginning, title string
		takes                  time.Duration // of simulated time
	}{
		"TLS handshake": {"https://news.example/", "\x16\x03\x03\x10\x00", "", fetchTimeout},
		"headers":       {siteURL, "HTTP/1.1 200 OK\r\nServer: ", "", fetchTimeout},
		"head":          {siteURL, headers + "<title>", "", fetchTimeout},
		"body":          {siteURL, headers + "<title>News</title></head>", "News", fetchTimeout},
		"complete head": {siteURL, headers + pageWithImage("data:") + "<meta property=og:title content=News></head>", "News", 0},
		"image":         {siteURL, headers + pageWithImage("/") + "</head>", "News", fetchTimeout},
	} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			card, err := dripping(t, c.beginning, new(atomic.Int32)).Fetch(t.Context(), c.link)
			if card.Title != c.title || time.Since(start) != c.takes {
				t.Errorf("%s: got %+v and %v after %v", name, card, err, time.Since(start))
			}
		})
	}
}

func TestConcurrentFetchesAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var open atomic.Int32
		f := dripping(t, "HTTP/1.1 200 ", &open)
		var running sync.WaitGroup
		for i := range byte((fetchesMax + fetchesMax/4) / 2) {
			running.Go(func() { _, _ = f.Fetch(fair.WithCaller(t.Context(), [16]byte{'a', i}), "http://a.example/") })
			running.Go(func() { _, _ = f.Fetch(fair.WithCaller(t.Context(), [16]byte{'b', i}), "http://b.example/") })
		}
		synctest.Wait()
		if _, err := f.Fetch(t.Context(), siteURL); !errors.Is(err, parley.Overloaded) || open.Load() != 2*hostRequestsMax {
			t.Errorf("got %v with %d connections to two hosts", err, open.Load())
		}
		running.Wait()
	})
}
