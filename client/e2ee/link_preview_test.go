package e2ee

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/node"
)

func TestLinkPreviews(t *testing.T) {
	const link = "http://news.example/a"
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if q.URL.String() != link {
			w.WriteHeader(http.StatusNotFound)
		}
		_, _ = io.WriteString(w, "<html><title>News</title>")
	}))
	t.Cleanup(proxy.Close)
	w := newWorld(t, func(c *node.Config) { c.LinkPreviews = node.LinkPreviewConfig{Enabled: true, Proxy: proxy.URL} })
	ann := w.device("ann")
	id := ann.group()
	_, err := ann.PreviewLink(w.ctx, id, link, client.PreviewOptions{})
	fails(t, "a preview without the user's consent", err, parley.Encrypted)

	card, err := client.LinkPreview{URL: link, Title: "News"}.Card()
	check(t, err)
	seq := ann.sayWith(id, link, client.Extras{Card: card})
	check(t, ann.EditText(w.ctx, id, seq, "see "+link))
	ann.showsCard(id, seq, "see "+link, card)
	check(t, ann.EditText(w.ctx, id, seq, "no link"))
	ann.showsCard(id, seq, "no link", "")
	if ann.line.carried("news.example") {
		t.Error("the link has reached the server")
	}

	if p, err := ann.PreviewLink(w.ctx, id, link, client.PreviewOptions{EvenIfEncrypted: true}); p.Title != "News" {
		t.Errorf("preview %+v, %v", p, err)
	}
	_, err = ann.PreviewLink(w.ctx, ann.newGroup(false), link+"/missing", client.PreviewOptions{})
	fails(t, "a missing page", err, parley.BadRequest)
}
