package linkpreview

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"sync"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/test/leak"
)

func TestMain(m *testing.M) { leak.Main(m) }

const (
	// siteIP is only a label: the stub dialer connects it to the test's loopback server, and any other address nowhere.
	siteIP  = "93.184.216.34"
	siteURL = "http://news.example/"
)

// network is a fetcher with a stub resolver and a stub dialer.
type network struct {
	*Fetcher
	site *httptest.Server

	mu      sync.Mutex          // guards below
	answers map[string][]string // a name's successive DNS answers, of which the last repeats; the default is siteIP
	strays  []string            // what was dialled other than the site
}

func newNetwork(t *testing.T, o Options, site http.HandlerFunc) *network {
	t.Helper()
	f, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	n := &network{Fetcher: f, site: httptest.NewServer(site)}
	f.lookup, f.dial, f.timeout = n.stubLookup, n.stubDial, time.Hour
	t.Cleanup(func() {
		n.site.Close()
		n.mu.Lock()
		defer n.mu.Unlock()
		if len(n.strays) > 0 || len(f.hosts.hosts)+f.fetches.Used()+len(f.decoders) > 0 {
			t.Errorf("dialled %v; still held: hosts %v, %d fetches, %d decoders", n.strays, f.hosts.hosts, f.fetches.Used(), len(f.decoders))
		}
	})
	return n
}

func (n *network) stubLookup(_ context.Context, _, host string) ([]netip.Addr, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if ip, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{ip}, nil
	}
	answers := n.answers[host]
	if len(answers) == 0 {
		answers = []string{siteIP}
	} else if len(answers) > 1 {
		n.answers[host] = answers[1:]
	}
	return []netip.Addr{netip.MustParseAddr(answers[0])}, nil
}

func (n *network) stubDial(ctx context.Context, network, address string) (net.Conn, error) {
	if address == siteIP+":80" {
		return new(net.Dialer).DialContext(ctx, network, n.site.Listener.Addr().String())
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.strays = append(n.strays, address)
	return nil, errors.New("the stub connects nowhere")
}

func (n *network) card(t *testing.T, link string) Card {
	t.Helper()
	card, err := n.Fetch(t.Context(), link)
	if err != nil {
		t.Errorf("%s: %v", link, err)
	}
	return card
}

func (n *network) refuses(t *testing.T, link string) {
	t.Helper()
	if card, err := n.Fetch(t.Context(), link); !errors.Is(err, ErrNoPreview) {
		t.Errorf("%.100s: got %+v and %v, want no preview", link, card, err)
	}
}

func writePage(w http.ResponseWriter, text string) {
	w.Header().Set("Content-Type", "text/html")
	_, _ = io.WriteString(w, text)
}

func pageWithImage(image string) string {
	return `<title>News</title><meta property="og:image" content="` + image + `">`
}
