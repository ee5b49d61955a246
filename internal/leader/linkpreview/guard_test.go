package linkpreview

import (
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
)

// pointing redirects to the parameter "redirect", or serves a page whose image is the parameter "image".
func pointing(requests *atomic.Int32) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		if to := r.FormValue("redirect"); to != "" {
			w.Header().Set("Location", to)
			w.WriteHeader(http.StatusFound)
			return
		}
		writePage(w, pageWithImage(r.FormValue("image")))
	}
}

func redirectTo(link string) string { return siteURL + "?redirect=" + url.QueryEscape(link) }
func imageAt(link string) string    { return siteURL + "?image=" + url.QueryEscape(link) }

func TestRefusedDestinationsAreNeverDialled(t *testing.T) {
	var requests atomic.Int32
	n := newNetwork(t, Options{Deny: []string{"93.184.217.0/24", " Corp.Example.", "bücher.example", ""}}, pointing(&requests))
	n.answers = map[string][]string{
		"private.example": {"10.0.0.1"}, "mapped.example": {"::ffff:192.168.0.1"}, "denied.example": {"93.184.217.1"},
		"nat64.example": {"64:ff9b::93.184.217.1"}, "unspecified.example": {"::"},
	}
	links := []string{"ftp://news.example/", "javascript:alert(1)", "file:///page.html"}
	for host := range n.answers {
		links = append(links, "http://"+host+"/", "https://"+host+"/")
	}
	for host := range strings.FieldsSeq(`127.0.0.1 0.0.0.0 10.0.0.1 169.254.0.1 100.64.0.1 [::] [::1] [::ffff:10.0.0.1] [fd00::1]
		[fe80::1%25eth0] [64:ff9b::a00:1] [2002:a00:1::] 2130706433 0x7f.1 127.1 １２７.０.０.１ localhost a.localhost intranet
		93.184.217.1 corp.example WIKI.corp.example. ｃｏｒｐ。example xn--bcher-kva.example news.example:8080 ann@news.example`) {
		links = append(links, "http://"+host+"/")
	}
	for _, link := range links {
		n.refuses(t, link)
		n.refuses(t, redirectTo(link))
		n.card(t, imageAt(link))
		n.card(t, imageAt(redirectTo(link)))
		if got := requests.Swap(0); got != 4 {
			t.Errorf("%s: the site got %d requests, want the 4 that lead to the link", link, got)
		}
	}
	n.refuses(t, siteURL+strings.Repeat("a", urlMax))
	n.card(t, "HTTP://notcorp.example:80/?q=a b#part")
	n.card(t, "http://r3---a_b.münchen.example/")
}

func TestSecondDNSAnswerIsChecked(t *testing.T) {
	var requests atomic.Int32
	n := newNetwork(t, Options{}, pointing(&requests))
	n.answers = map[string][]string{"a.example": {siteIP, "10.0.0.1"}, "b.example": {siteIP, "10.0.0.1"}}
	n.refuses(t, "http://a.example/?redirect=/")
	n.card(t, "http://b.example/?image=/")
	if requests.Load() != 2 {
		t.Errorf("the site got %d requests, want 2", requests.Load())
	}
}

func TestRedirectsAreLimitedAndLeakNothing(t *testing.T) {
	n := newNetwork(t, Options{}, func(w http.ResponseWriter, r *http.Request) {
		if r.Referer() != "" || len(r.Cookies()) > 0 {
			t.Errorf("the site got the headers %v", r.Header)
		}
		w.Header().Set("Set-Cookie", "visitor=1")
		pointing(new(atomic.Int32))(w, r)
	})
	link := redirectTo(redirectTo(redirectTo(imageAt("/"))))
	if card := n.card(t, link); card.URL != link {
		t.Errorf("the card's URL is %s, want the requested one", card.URL)
	}
	n.refuses(t, redirectTo(link))
}

func TestProxyResolvesNames(t *testing.T) {
	n := newNetwork(t, Options{Proxy: "http://" + siteIP, Deny: []string{"corp.example"}}, func(w http.ResponseWriter, r *http.Request) {
		writePage(w, "<title>"+r.RequestURI+"</title>")
	})
	n.lookup = nil
	if card := n.card(t, siteURL); card.Title != siteURL {
		t.Errorf("the proxy was asked for %q", card.Title)
	}
	n.refuses(t, "http://10.0.0.1/")
	n.refuses(t, "http://corp.example/")
}

func TestBadOptionsNameTheirFlag(t *testing.T) {
	for _, entry := range []string{"10.0.0.0/33", "*.corp.example", "https://corp.example", "10.0.0", "::ffff:1.2.3.4"} {
		if _, err := New(Options{Deny: []string{entry}}); err == nil || !strings.Contains(err.Error(), "--link-deny") {
			t.Errorf("%s: got %v", entry, err)
		}
	}
	for _, proxy := range []string{"proxy:4750", "ftp://ann:secret@proxy", "http://"} {
		_, err := New(Options{Proxy: proxy})
		if err == nil || !strings.Contains(err.Error(), "--link-proxy") || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: got %v", proxy, err)
		}
	}
}
