package card

import (
	"bytes"
	"regexp"
	"unicode/utf8"

	"github.com/parleychat/parley/internal/base/text/textlink"
)

// Link is the type of a link preview's card.
const Link = "link"

const (
	urlMax         = 2048    // bytes
	titleMax       = 200     // characters
	descriptionMax = 400     // characters
	imageMax       = 6 << 10 // bytes
	jpegStart      = "\xff\xd8\xff"
)

var webURL = regexp.MustCompile(`^[Hh][Tt][Tt][Pp][Ss]?://[^\s\p{Cc}]+$`)

// Preview has the fields of a link's card.
type Preview struct {
	URL         string `json:"url"`
	Title       string `json:"title,omitempty"`
	Description string `json:"description,omitempty"`
	Image       []byte `json:"image,omitempty"`
}

// PreviewIn returns nil unless the card is a valid preview of a link that occurs in the body.
func PreviewIn(card string, body []byte) *Preview {
	if Type(card) != Link {
		return nil
	}
	p, _ := parseLink(card) // Type has checked it
	if !textlink.Contains(body, p.URL) {
		return nil
	}
	return p
}

func parseLink(card string) (*Preview, error) {
	p := &Preview{}
	err := decode(card, map[string]any{"url": &p.URL, "title": &p.Title, "description": &p.Description, "image": &p.Image})
	switch {
	case err != nil:
		return nil, err
	case len(p.URL) > urlMax || !webURL.MatchString(p.URL):
		return nil, bad("a link needs an http or https URL of up to %d bytes", urlMax)
	case utf8.RuneCountInString(p.Title) > titleMax || utf8.RuneCountInString(p.Description) > descriptionMax:
		return nil, bad("a link's title can have up to %d characters, and its description up to %d", titleMax, descriptionMax)
	case len(p.Image) > imageMax || (len(p.Image) > 0 && !bytes.HasPrefix(p.Image, []byte(jpegStart))):
		return nil, bad("a link's image must be a JPEG of up to %d bytes", imageMax)
	}
	return p, nil
}
