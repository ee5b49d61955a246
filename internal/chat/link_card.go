package chat

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"fmt"
	"regexp"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/text/textlink"
)

// The limits of a link preview.
const (
	linkURLMax         = 2048    // bytes
	linkTitleMax       = 200     // characters
	linkDescriptionMax = 400     // characters
	linkImageMax       = 6 << 10 // bytes
)

const jpegStart = "\xff\xd8\xff"

// webURL goes by form, because browsers accept URLs that net/url does not, and a preview must not fail its message.
var webURL = regexp.MustCompile(`^[Hh][Tt][Tt][Pp][Ss]?://[^\s\p{Cc}]+$`)

// linkCard is the card of a link preview.
type linkCard struct {
	URL         string `json:"url"`
	Title       string `json:"title"`
	Description string `json:"description"`
	Image       string `json:"image"`
}

func checkLinkCard(card string) error {
	var link linkCard
	if err := decodeCard(card, &link); err != nil {
		return err
	}
	if len(link.URL) > linkURLMax || !webURL.MatchString(link.URL) {
		return fmt.Errorf("%w: a link needs an http or https url of up to %d bytes", parley.BadCard, linkURLMax)
	}
	image, err := base64.StdEncoding.DecodeString(link.Image)
	notJPEG := len(image) > 0 && !bytes.HasPrefix(image, []byte(jpegStart))
	if err != nil || len(image) > linkImageMax || notJPEG {
		return fmt.Errorf("%w: a link's image must be a JPEG of up to %d bytes in base64", parley.BadCard, linkImageMax)
	}
	return cmp.Or(
		checkCardText("the link's title", link.Title, linkTitleMax),
		checkCardText("the link's description", link.Description, linkDescriptionMax),
	)
}

// keptCard returns the card of a message after an edit of only its body. A preview goes with its link.
func keptCard(card string, body []byte) string {
	var link linkCard
	if cardType(card) == "link" && unmarshalCard(card, &link) == nil && !textlink.Contains(body, link.URL) {
		return ""
	}
	return card
}
