package linkpreview

import (
	"cmp"
	"context"
	"io"
	"mime"
	"net/http"
	"net/url"
	"path"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/net/html"

	"github.com/parleychat/parley/internal/base/text/textcut"
)

const (
	pageMax        = 2 << 20 // bytes after decompression
	titleMax       = 200     // code points
	descriptionMax = 400
	refreshesMax   = 2
)

// page is what a web page says about itself.
type page struct {
	title, description string
	image              string // an absolute URL, or empty
	next               string // the target of a meta refresh, or empty
}

// fetchPage follows meta refreshes, each of which is checked like any other URL.
func (f *Fetcher) fetchPage(ctx context.Context, link string) (p page, err error) {
	for range 1 + refreshesMax {
		err = f.get(ctx, link, "text/html, application/xhtml+xml, image/*;q=0.1", func(r *http.Response) (err error) {
			p, err = readPage(r.Body, r.Header.Get("Content-Type"), r.Request.URL)
			return err
		})
		if err != nil || p.next == "" {
			return p, err
		}
		link = p.next
	}
	return page{}, errUnusable
}

func readPage(body io.Reader, contentType string, address *url.URL) (page, error) {
	switch mediaType, _, _ := mime.ParseMediaType(contentType); mediaType {
	case "image/jpeg", "image/png", "image/gif", "image/webp":
		return page{title: displayText(path.Base(address.Host+address.Path), titleMax), image: address.String()}, nil
	case "text/html", "application/xhtml+xml":
	default:
		return page{}, errUnusable
	}
	h, err := readTags(body, contentType)
	if err != nil {
		return page{}, err
	}
	base, err := address.Parse(h["base"])
	if err != nil {
		base = address
	}
	p := page{title: h.text(titleTags, titleMax), description: h.text(descriptionTags, descriptionMax)}
	for _, name := range imageTags {
		p.image = cmp.Or(p.image, resolve(base, unescape(h[name])))
	}
	if refresh := promptRefresh.FindStringSubmatch(h["refresh"]); refresh != nil && !h.complete() {
		if next := resolve(base, strings.Trim(refresh[1], `'" `)); next != resolve(address, address.String()) {
			p.next = next
		}
	}
	return p, nil
}

// promptRefresh captures the target of a refresh within five seconds. A later one ends a session or reloads the news.
var promptRefresh = regexp.MustCompile(`(?i)^[0-5](?:\.\d*)?[;,\s]+(?:url\s*=\s*)?(.*)`)

// resolve returns an absolute HTTP URL without a fragment, or the empty string.
func resolve(base *url.URL, reference string) string {
	u, err := base.Parse(reference)
	if err != nil || reference == "" || (u.Scheme != "http" && u.Scheme != "https") {
		return ""
	}
	u.Fragment = ""
	return u.String()
}

// text returns the first of the named values that shows anything.
func (h tags) text(names []string, limit int) string {
	for _, name := range names {
		if text := displayText(unescape(h[name]), limit); text != "" {
			return text
		}
	}
	return ""
}

var entity = regexp.MustCompile(`&#?\w+;`)

// unescape decodes what a site has escaped twice. It requires the semicolon, so that "?a&copy=1" stays.
func unescape(text string) string { return entity.ReplaceAllStringFunc(text, html.UnescapeString) }

// displayText returns one line of at most limit code points, without control characters or bidirectional controls.
func displayText(text string, limit int) string {
	text = strings.Map(func(r rune) rune {
		if unicode.Is(unicode.Bidi_Control, r) || (unicode.IsControl(r) && !unicode.IsSpace(r)) {
			return -1
		}
		return r
	}, text)
	text = strings.Join(strings.Fields(text), " ")
	if utf8.RuneCountInString(text) <= limit {
		return text
	}
	size := len(string([]rune(text)[:limit-1]))
	return textcut.Prefix(text, size) + "…"
}
