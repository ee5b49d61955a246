package client

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/net/idna"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client/internal/card"
)

// LinkPreview describes a web page. Its sender can forge all but the URL, so always show Host.
type LinkPreview struct {
	URL         string
	Title       string // up to 200 characters
	Description string // up to 400 characters
	Image       []byte // a JPEG of up to 6 KiB, or empty
}

// Host returns the URL's host, with international names in Punycode, or the empty string if it is invalid.
func (p LinkPreview) Host() string {
	u, err := url.Parse(p.URL)
	if err != nil {
		return ""
	}
	if net.ParseIP(u.Hostname()) != nil {
		return u.Hostname()
	}
	host, err := idna.Lookup.ToASCII(u.Hostname())
	if err != nil {
		return ""
	}
	return host
}

// Card returns the value of Extras.Card for a message whose text has the URL. An invalid preview is parley.BadCard.
func (p LinkPreview) Card() (string, error) {
	var out strings.Builder
	encoder := json.NewEncoder(&out)
	encoder.SetEscapeHTML(false) // escapes could take a preview from the server over the size limit
	err := encoder.Encode(struct {
		Type string `json:"type"`
		card.Preview
	}{card.Link, card.Preview(p)})
	if err != nil {
		return "", fmt.Errorf("client: encode link preview: %w: %w", err, parley.BadCard)
	}
	encoded := strings.TrimSpace(out.String())
	if err := card.Check(encoded); err != nil {
		return "", err
	}
	return encoded, nil
}

// Link returns the message's link preview, without bidirectional controls in its texts. It is nil unless the card is valid
// and its URL occurs in the text. Nothing is fetched.
func (m Message) Link() *LinkPreview {
	p := (*LinkPreview)(card.PreviewIn(m.Card, m.Body))
	if p == nil || p.Host() == "" {
		return nil
	}
	visible := func(r rune) rune {
		if unicode.Is(unicode.Bidi_Control, r) {
			return -1
		}
		return r
	}
	p.Title, p.Description = strings.Map(visible, p.Title), strings.Map(visible, p.Description)
	return p
}

// PreviewOptions tune Client.PreviewLink.
type PreviewOptions struct {
	// EvenIfEncrypted lets the server learn a URL that is meant for an encrypted conversation. Leave that choice to the user.
	EvenIfEncrypted bool
}

// PreviewLink has the server fetch the preview of a link for a conversation. It is parley.Unsupported if the server's
// fetcher is off, parley.Encrypted if the conversation is encrypted, and parley.BadRequest if the page gives no preview.
// A program that fetches pages itself needs only LinkPreview.Card.
func (c *Client) PreviewLink(ctx context.Context, id parley.ConversationID, link string, o PreviewOptions) (LinkPreview, error) {
	if _, err := c.waitOnline(ctx); err != nil {
		return LinkPreview{}, err
	}
	off := !slices.Contains(c.welcome.GetFeatures(), FeatureLinkPreviews)
	c.mu.Unlock() // waitOnline has locked it
	if off {
		return LinkPreview{}, &Refusal{Code: parley.Unsupported, Message: "the server runs without --link-previews"}
	}
	if !o.EvenIfEncrypted {
		sealed, err := c.sealsUploads(ctx, id)
		if err != nil {
			return LinkPreview{}, err
		}
		if sealed || c.encryptedFrom(id) != neverEncrypted {
			return LinkPreview{}, &Refusal{Code: parley.Encrypted, Message: "a preview would reveal the link to the server"}
		}
	}
	p, err := c.fetchPreview(ctx, link)
	if err != nil {
		return LinkPreview{}, fmt.Errorf("client: link preview: %w", err)
	}
	return LinkPreview(*p), nil
}

func (c *Client) fetchPreview(ctx context.Context, link string) (*card.Preview, error) {
	route, err := c.fileURL(ctx, "v1/link-previews")
	if err != nil {
		return nil, err
	}
	token, err := c.o.Token(ctx)
	if err != nil {
		return nil, err
	}
	body, err := json.Marshal(map[string]string{"url": link})
	if err != nil {
		return nil, err
	}
	q, err := http.NewRequestWithContext(ctx, http.MethodPost, route, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	q.Header.Set("Content-Type", "application/json")
	q.Header.Set("Authorization", "Bearer "+token)
	answer, err := c.transport(new(stallGuard)).RoundTrip(q)
	if err != nil {
		return nil, err
	}
	defer func() { _ = answer.Body.Close() }() // it was only read
	body, err = io.ReadAll(io.LimitReader(answer.Body, parley.CardMax))
	if err != nil {
		return nil, err
	}
	if p := card.PreviewIn(string(body), []byte(link)); p != nil {
		return p, nil
	}
	var problem struct {
		Code   parley.Code
		Detail string
	}
	if json.Unmarshal(body, &problem) != nil || problem.Code == parley.OK {
		return nil, &Refusal{Code: parley.Unavailable, Message: "unexpected reply with HTTP " + answer.Status}
	}
	return nil, &Refusal{Code: problem.Code, Message: problem.Detail}
}
