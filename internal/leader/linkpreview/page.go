package linkpreview

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"mime"
	"net/http"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/net/html"
	"golang.org/x/net/html/charset"
	"golang.org/x/text/encoding"

	"github.com/parleychat/parley/internal/text/textcut"
)

const (
	pageMax        = 1 << 20 // bytes after decompression
	titleMax       = 200     // code points
	descriptionMax = 400
)

// page is what a web page says about itself.
type page struct {
	title, description string
	image              string // an absolute URL, or empty
}

func (f *Fetcher) fetchPage(ctx context.Context, link string) (p page, err error) {
	err = f.get(ctx, link, "text/html, application/xhtml+xml", func(r *http.Response) error {
		h, err := readHead(r.Body, r.Header.Get("Content-Type"))
		if err != nil {
			return err
		}
		p.title = cmp.Or(displayText(h["og:title"], titleMax), displayText(h["title"], titleMax))
		p.description = cmp.Or(displayText(h["og:description"], descriptionMax), displayText(h["description"], descriptionMax))
		if image, err := r.Request.URL.Parse(h["og:image"]); err == nil && h["og:image"] != "" {
			p.image = image.String()
		}
		return nil
	})
	return p, err
}

// head has the first value of each element that a preview needs.
type head map[string]string

func (h head) add(name, value string) {
	h[name] = cmp.Or(h[name], strings.TrimSpace(value))
}

// readHead reads a document up to the end of its head. It scans twice, because the character set may be declared after the title.
func readHead(body io.Reader, contentType string) (head, error) {
	mediaType, _, _ := mime.ParseMediaType(contentType)
	if mediaType != "text/html" && mediaType != "application/xhtml+xml" {
		return nil, errUnusable
	}
	var raw bytes.Buffer
	undecoded, err := scanHead(io.TeeReader(io.LimitReader(body, pageMax), &raw))
	if err != nil {
		return nil, err
	}
	return scanHead(encodingOf(raw.Bytes(), contentType, undecoded).NewDecoder().Reader(&raw))
}

// encodingOf completes charset.DetermineEncoding, which looks at only the first kilobyte.
func encodingOf(raw []byte, contentType string, undecoded head) encoding.Encoding {
	guess, _, certain := charset.DetermineEncoding(raw, contentType)
	if certain {
		return guess
	}
	// A declaration that was readable as ASCII is not in UTF-16, whatever it says.
	if declared, name := charset.Lookup(undecoded["charset"]); declared != nil && !strings.HasPrefix(name, "utf-16") {
		return declared
	}
	for _, value := range undecoded {
		if !utf8.ValidString(value) {
			return guess
		}
	}
	return encoding.Nop
}

func scanHead(r io.Reader) (head, error) {
	h, tokens := head{}, html.NewTokenizer(r)
	for {
		switch tokens.Next() {
		case html.ErrorToken:
			if errors.Is(tokens.Err(), io.EOF) {
				return h, nil
			}
			return nil, tokens.Err()
		case html.EndTagToken:
			if name, _ := tokens.TagName(); string(name) == "head" {
				return h, nil
			}
		case html.StartTagToken, html.SelfClosingTagToken:
			switch name, _ := tokens.TagName(); string(name) {
			case "body":
				return h, nil
			case "meta":
				h.addMeta(tokens)
			case "title":
				if tokens.Next() == html.TextToken {
					h.add("title", string(tokens.Text()))
				}
			}
		default:
		}
	}
}

// addMeta reads the attributes of a meta element. Pages put Open Graph's names into property, name or both.
func (h head) addMeta(tokens *html.Tokenizer) {
	var names []string
	var content string
	for more := true; more; {
		var key, value []byte
		key, value, more = tokens.TagAttr()
		switch string(key) {
		case "property", "name", "http-equiv":
			names = append(names, strings.ToLower(string(value)))
		case "content":
			content = string(value)
		case "charset":
			h.add("charset", string(value))
		}
		if len(names) > 3 { // it repeats an attribute
			return
		}
	}
	for _, name := range names {
		switch name {
		case "og:title", "og:description", "og:image", "description":
			h.add(name, content)
		case "content-type":
			_, parameters, _ := mime.ParseMediaType(content)
			h.add("charset", parameters["charset"])
		}
	}
}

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
