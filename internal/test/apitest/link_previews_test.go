package apitest

import (
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync/atomic"
	"testing"
)

// The server's proxy is the test's own site, so the server resolves no name and connects nowhere else.
func TestServerFetchesALinkOnlyOnRequestAndWithItsFlag(t *testing.T) {
	t.Parallel()
	const link = "http://news.example/article"
	var fetches atomic.Int32
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fetches.Add(1)
		w.Header().Set("Content-Type", "text/html")
		_, _ = io.WriteString(w, "<title>News</title>")
	}))
	defer site.Close()
	offered := func(u user) bool {
		return slices.Contains(u.connect(subprotocols[0]).conn.Welcome().Features, "link_previews")
	}

	ann := newBackend(t, ownServer(t, "--link-proxy", site.URL)).user("ann")
	equal(t, "offered without the flag", offered(ann), false)
	ann.call("POST /link-previews", object{"url": link}).fails("unsupported", "--link-previews")

	ann, bob, _ := newBackend(t, ownServer(t, "--link-proxy", site.URL, "--link-previews", "--link-deny", "corp.example")).trio()
	equal(t, "offered with the flag", offered(ann), true)
	ann.call("POST /link-previews", object{"url": "http://wiki.corp.example/"}).fails("bad_request", "no preview")
	card := ann.must("POST /link-previews", object{"url": link}).body
	c := ann.direct(bob)
	ann.must("POST "+c.path("messages"), []byte(spell(object{"text": link, "card": rawJSON(card)})))
	equal(t, "the title", bob.get(c.path("messages")).text("messages.0.card.title"), "News")
	equal(t, "fetches", fetches.Load(), 1)
}
