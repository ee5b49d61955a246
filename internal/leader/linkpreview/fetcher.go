// Package linkpreview builds link cards from web pages, for senders who cannot fetch a page themselves.
//
// It connects only to public addresses, or to the configured proxy. It stores and logs nothing, and shares no
// connection between requests. docs/operate/link-previews.md lists the guards.
package linkpreview

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/fair"
)

const (
	fetchTimeout = 5 * time.Second // for the page, its redirects and its image together
	fetchesMax   = 16
	decodersMax  = 1
	headersMax   = 64 << 10
)

var (
	// ErrNoPreview is the one error for every failure, so that a caller cannot use the fetcher as a scanner.
	ErrNoPreview = fmt.Errorf("%w: no preview is available for this URL; send the message without one", parley.BadRequest)

	errBusy = fmt.Errorf("%w: the server is fetching too many link previews; retry later", parley.Overloaded)
)

// Options configure a Fetcher.
type Options struct {
	Deny  []string // networks, addresses and domains that are refused although they are public
	Proxy string   // the URL of a proxy, which resolves names and must filter addresses itself

	MemoryLimit int64 // of the process in bytes, or 0
}

// Card is a link card. Its JSON is at most parley.CardMax bytes.
type Card struct {
	Type        string `json:"type"`
	URL         string `json:"url"`
	Title       string `json:"title"`
	Description string `json:"description,omitempty"`
	Image       []byte `json:"image,omitempty"` // a JPEG
}

// Fetcher builds link cards. It is safe for concurrent use, and holds nothing that must be closed.
type Fetcher struct {
	// Immutable.
	guard     guard
	transport *http.Transport
	lookup    func(ctx context.Context, network, host string) ([]netip.Addr, error)
	dial      func(ctx context.Context, network, address string) (net.Conn, error)
	timeout   time.Duration
	decoding  int64 // bytes for one image

	fetches    fair.Places[[16]byte]
	fetchLimit fair.Limit
	decoders   semaphore
	hosts      hostLimiter
}

// New checks the options, and returns a fetcher.
func New(o Options) (*Fetcher, error) {
	g, err := newGuard(o.Deny)
	if err != nil {
		return nil, err
	}
	f := &Fetcher{
		guard: g, lookup: net.DefaultResolver.LookupNetIP, dial: new(net.Dialer).DialContext, timeout: fetchTimeout,
		fetchLimit: fair.WithReserve(int(fetchesWithin(o.MemoryLimit)), 1),
		decoders:   make(semaphore, decodersMax), decoding: decodingBudget(o.MemoryLimit),
	}
	f.transport = &http.Transport{DialContext: f.connect, DisableKeepAlives: true, MaxResponseHeaderBytes: headersMax}
	if o.Proxy != "" {
		proxy, err := url.Parse(o.Proxy)
		schemes := []string{"http", "https", "socks5"}
		if err != nil || proxy.Hostname() == "" || !slices.Contains(schemes, proxy.Scheme) { // the value may contain a password
			return nil, fmt.Errorf("--link-proxy must be a URL such as http://proxy:4750, with one of the schemes %v", schemes)
		}
		f.transport.Proxy = http.ProxyURL(proxy)
	}
	return f, nil
}

// Fetch returns the card of a page, with link unchanged as its URL. It leaves out an image that it cannot use.
// Its error is ErrNoPreview, or matches parley.Overloaded. Name the caller with fair.WithCaller.
func (f *Fetcher) Fetch(ctx context.Context, link string) (Card, error) {
	caller := fair.CallerOf(ctx)
	if !f.fetches.Take(caller, f.fetchLimit) {
		return Card{}, errBusy
	}
	defer f.fetches.Release(caller)
	ctx, cancel := context.WithTimeout(ctx, f.timeout)
	defer cancel()
	p, err := f.fetchPage(ctx, link)
	if err != nil || p.title == "" {
		return Card{}, ErrNoPreview
	}
	card := Card{Type: "link", URL: link, Title: p.title, Description: p.description}
	if !card.fits() {
		return Card{}, ErrNoPreview
	}
	if p.image != "" {
		card.Image, err = f.fetchThumbnail(ctx, p.image)
		if err != nil || !card.fits() {
			card.Image = nil
		}
	}
	return card, nil
}

func (c *Card) fits() bool {
	text, err := json.Marshal(c)
	return err == nil && len(text) <= parley.CardMax
}
