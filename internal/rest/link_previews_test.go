package rest

import (
	"context"
	"testing"

	"github.com/parleychat/parley"
)

const previewRequest = `{"url":"https://news.example/a"}`

func TestLinkPreviewsAreOffByDefault(t *testing.T) {
	s := start(t, Options{})
	s.ask(s.as("ann"), "POST /link-previews", previewRequest).refused(parley.Unsupported)
	s.ask(s.operator, "POST /admin/link-previews", previewRequest).refused(parley.Unsupported)
}

func TestLinkPreviewsAreLimitedForEachUser(t *testing.T) {
	s := start(t, Options{PreviewLink: func(_ context.Context, url string) (LinkCard, error) {
		return LinkCard{Type: "link", URL: url, Title: "News"}, nil
	}})
	s.api.previews.users.each *= 3600 // so that a slow machine earns no further request
	s.api.previews.users.burst *= 3600
	for range 10 {
		s.ask(s.as("ann"), "POST /link-previews", previewRequest).into(nil)
	}
	s.ask(s.as("ann"), "POST /link-previews", previewRequest).refused(parley.Overloaded)
	s.ask(s.as("bob"), "POST /link-previews", previewRequest).into(nil)
	var card LinkCard
	s.ask(s.operator, "POST /admin/link-previews", previewRequest).into(&card)
	if card.URL != "https://news.example/a" || card.Title != "News" {
		t.Errorf("got %+v", card)
	}
}
