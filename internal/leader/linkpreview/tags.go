package linkpreview

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"mime"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/net/html"
	"golang.org/x/net/html/charset"
	"golang.org/x/text/encoding"
)

// The sources of a preview, best first. "ld:" is JSON-LD, "item:" is microdata, and "rel:" is a link element.
var (
	titleTags       = []string{"og:title", "twitter:title", "ld:headline", "<title>", "title", "dc.title", "item:headline", "item:name"}
	descriptionTags = []string{"og:description", "twitter:description", "description", "ld:description", "item:description"}
	imageTags       = []string{
		"og:image", "og:image:secure_url", "og:image:url", "twitter:image", "twitter:image:src", "ld:image",
		"item:image", "item:thumbnailurl", "rel:image_src", "rel:apple-touch-icon", "rel:apple-touch-icon-precomposed",
	}
	keptTags = slices.Concat(titleTags, descriptionTags, imageTags, []string{"base", "charset", "refresh"})
)

const linkedDataMax = 64 << 10 // bytes of one JSON-LD script

// tags has the first value of each element that a preview needs.
type tags map[string]string

func (h tags) add(name, value string) {
	if slices.Contains(keptTags, name) {
		h[name] = cmp.Or(h[name], strings.TrimSpace(value))
	}
}

func (h tags) complete() bool { return h["og:title"] != "" && h["og:image"] != "" }

// readTags scans a document twice, because the character set may be declared after the title.
func readTags(body io.Reader, contentType string) (tags, error) {
	var raw bytes.Buffer
	undecoded, err := scanTags(io.TeeReader(io.LimitReader(body, pageMax), &raw))
	if err != nil {
		return nil, err
	}
	return scanTags(encodingOf(raw.Bytes(), contentType, undecoded).NewDecoder().Reader(&raw))
}

// encodingOf completes charset.DetermineEncoding, which looks at only the first kilobyte.
func encodingOf(raw []byte, contentType string, undecoded tags) encoding.Encoding {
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

// scanTags reads on into the body while the best tags are missing: pages that are streamed have them there.
func scanTags(r io.Reader) (tags, error) {
	h, tokens := tags{}, html.NewTokenizer(r)
	inBody, drawings := false, 0 // an SVG has titles of its own
	for {
		switch kind := tokens.Next(); kind {
		case html.ErrorToken:
			if inBody || errors.Is(tokens.Err(), io.EOF) {
				return h, nil
			}
			return nil, tokens.Err()
		case html.EndTagToken:
			name, _ := tokens.TagName()
			inBody = inBody || string(name) == "head"
			if inBody && h.complete() && string(name) != "title" {
				return h, nil
			}
			if string(name) == "svg" {
				drawings = max(drawings-1, 0)
			}
		case html.StartTagToken, html.SelfClosingTagToken:
			switch name, _ := tokens.TagName(); {
			case string(name) == "body":
				inBody = true
			case string(name) == "svg" && kind == html.StartTagToken:
				drawings++
			case drawings > 0:
				tokens.NextIsNotRawText()
			default:
				h.addElement(string(name), tokens)
			}
		default:
		}
	}
}

func (h tags) addElement(name string, tokens *html.Tokenizer) {
	switch name {
	case "title":
		if tokens.Next() == html.TextToken {
			h.add("<title>", string(tokens.Text()))
		}
	case "base":
		h.add("base", attributes(tokens)["href"])
	case "link":
		a := attributes(tokens)
		h.add("rel:"+a["rel"], a["href"])
		h.add("item:"+a["itemprop"], a["href"])
	case "meta":
		a := attributes(tokens)
		// Pages put Open Graph's names into property, name or both.
		for _, name := range []string{a["property"], a["name"], a["http-equiv"], "item:" + a["itemprop"]} {
			h.add(name, cmp.Or(a["content"], a["value"]))
		}
		h.add("charset", a["charset"])
		if a["http-equiv"] == "content-type" {
			_, parameters, _ := mime.ParseMediaType(a["content"])
			h.add("charset", parameters["charset"])
		}
	case "script":
		if attributes(tokens)["type"] == "application/ld+json" && tokens.Next() == html.TextToken {
			var data any
			if text := tokens.Text(); len(text) <= linkedDataMax && json.Unmarshal(text, &data) == nil {
				h.addLinkedData(data)
			}
		}
	}
}

// attributes returns those that a preview needs. Names among their values are in lower case.
func attributes(tokens *html.Tokenizer) map[string]string {
	found := map[string]string{}
	for more := true; more; {
		var key, value []byte
		key, value, more = tokens.TagAttr()
		switch string(key) {
		case "property", "name", "http-equiv", "itemprop", "rel", "type":
			found[string(key)] = strings.ToLower(string(value))
		case "content", "value", "charset", "href":
			found[string(key)] = string(value)
		}
	}
	return found
}

// addLinkedData reads JSON-LD, except for the things that describe a page's author or site.
func (h tags) addLinkedData(data any) {
	switch data := data.(type) {
	case []any:
		for _, thing := range data {
			h.addLinkedData(thing)
		}
	case map[string]any:
		h.addLinkedData(data["@graph"])
		if !slices.Contains([]string{"Person", "Organization", "WebSite"}, linkedValue(data["@type"])) {
			h.add("ld:headline", linkedValue(data["headline"]))
			h.add("ld:description", linkedValue(data["description"]))
			h.add("ld:image", cmp.Or(linkedValue(data["image"]), linkedValue(data["thumbnailUrl"])))
		}
	}
}

// linkedValue returns a string, the first of a list, or the URL of an object.
func linkedValue(value any) string {
	switch value := value.(type) {
	case string:
		return value
	case map[string]any:
		return linkedValue(value["url"])
	case []any:
		if len(value) > 0 {
			return linkedValue(value[0])
		}
	}
	return ""
}
