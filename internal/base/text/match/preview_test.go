package match

import (
	"testing"

	"github.com/parleychat/parley"
)

func TestLinkPreviewsAreSearched(t *testing.T) {
	const card = `{"description":"Huts","type":"link","url":"https://a.example","title":"The \"lake\" trail","image":"/9j/abcd"}`
	const body, all = "see a.example", "see a.example\nThe \"lake\" trail\nHuts"
	for _, c := range []struct{ query, body, card, want string }{
		{"lake", body, card, all},
		{"huts", body, card, all},
		{"see trail", body, card, all},
		{"see", body, card, body},
		{"abcd", body, card, ""},
		{"title", body, card, ""},
		{"lake", "a text without the link", card, ""},
		{"lake", body, `{"type":"shop.offer","url":"https://a.example","title":"lake"}`, ""},
	} {
		m, err := New(c.query)
		if err != nil {
			t.Fatal(err)
		}
		message := parley.Message{Kind: parley.KindText, Body: []byte(c.body)}
		message.Card = c.card
		got := ""
		if m.Finds(&message) {
			got = m.Found(&message)
		}
		if got != c.want {
			t.Errorf("%q in %q: found %q, want %q", c.query, c.body, got, c.want)
		}
	}
}
