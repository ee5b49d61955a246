package linkpreview

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"unicode/utf8"
)

func TestTitleAndDescription(t *testing.T) {
	const shiftJIS, windows1251 = "<title>\x93\xfa\x96\x7b</title>", "<title>\xcc\xe8\xf0</title>"
	const plain = `<title>Plain</title><meta name="Description" content="About">`
	padding := "<!--" + strings.Repeat(" ", 2000) + "-->"
	for name, c := range map[string]struct{ charset, page, title, description string }{
		"plain":      {"", plain + `<meta property="og:title" content=" ">`, "Plain", "About"},
		"Open Graph": {"", plain + `<meta content="A &amp; B" property="og:title"/><meta name=og:description content=C>`, "A & B", "C"},
		"body":       {"", plain + `<body><meta property="og:title" content="Streamed">`, "Streamed", "About"},
		"script":     {"", `<script>"</head><title>No</title>"</script><title><b>Yes</b></title>`, "<b>Yes</b>", ""},
		"controls":   {"", "<title>\n a\u202e\x1b\tb </title>", "a b", ""},
		"long":       {"", "<title>" + strings.Repeat("🇩🇪", 101) + "</title>", strings.Repeat("🇩🇪", 99) + "…", ""},

		"Shift JIS in the header": {"; charset=Shift_JIS", `<meta charset="utf-8">` + shiftJIS, "日本", ""},
		"Shift JIS declared late": {"", shiftJIS + padding + `<meta charset="shift_jis">`, "日本", ""},
		"Windows-1251":            {"", `<meta http-equiv="Content-Type" content="text/html; charset=windows-1251">` + windows1251, "Мир", ""},
		"undeclared UTF-8":        {"", padding + "<title>Мир</title>", "Мир", ""},
		"undeclared Latin-1":      {"", "<title>caf\xe9</title>", "café", ""},
	} {
		n := newNetwork(t, Options{}, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "text/html"+c.charset)
			_, _ = io.WriteString(w, c.page)
		})
		if card := n.card(t, siteURL); card.Title != c.title || card.Description != c.description {
			t.Errorf("%s: got %q and %q, want %q and %q", name, card.Title, card.Description, c.title, c.description)
		}
	}
}

func TestResponsesWithoutAPreview(t *testing.T) {
	n := newNetwork(t, Options{}, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/html")
		switch r.URL.Path {
		case "/svg":
			w.Header().Set("Content-Type", "image/svg+xml")
		case "/headers":
			w.Header().Set("Padding", strings.Repeat("a", 2*headersMax))
		case "/missing":
			w.WriteHeader(http.StatusNotFound)
		case "/empty":
			return
		}
		_, _ = io.WriteString(w, "<title>News</title>")
	})
	for _, path := range []string{"svg", "headers", "missing", "empty"} {
		n.refuses(t, siteURL+path)
	}
}

func FuzzTitle(f *testing.F) {
	f.Add("<meta charset=sjis><title>\x93\xfa&amp;</title>")
	f.Add("\xff\xfe<\x00")
	f.Fuzz(func(t *testing.T, page string) {
		h, _ := readTags(strings.NewReader(page), "text/html")
		if title := h.text(titleTags, titleMax); !utf8.ValidString(title) || utf8.RuneCountInString(title) > titleMax {
			t.Errorf("the title is %q", title)
		}
	})
}
