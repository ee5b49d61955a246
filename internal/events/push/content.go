package push

import (
	"encoding/json"
	"errors"
	"sort"
	"strings"

	"github.com/parleychat/parley/internal/base/text/textcut"
)

const (
	titleMax = 256  // bytes
	bodyMax  = 2048 // bytes
)

// GenericBody stands for text that is hidden, blank or encrypted.
const GenericBody = "New message"

// WithoutPreview returns the content with generic wording in place of the message's text.
func (c Content) WithoutPreview() Content {
	if c.Type == TypeMessage && c.Call == "" && c.RingEnd == "" {
		c.Body = GenericBody
	}
	return c
}

// cut shortens s to at most n bytes, ellipsis included, at a character boundary.
func cut(s string, n int) string {
	const ellipsis = "…"
	if len(s) <= n {
		return s
	}
	n -= len(ellipsis)
	if n <= 0 {
		return ""
	}
	return textcut.Prefix(s, n) + ellipsis
}

// clipped limits the text and copies it, so that a queue never keeps a larger buffer alive.
func (c Content) clipped() Content {
	c.Title, c.Body = strings.Clone(cut(c.Title, titleMax)), strings.Clone(cut(c.Body, bodyMax))
	return c
}

// fit returns payload(c) as JSON of at most limit bytes. It cuts the body, and then the
// title, as far as necessary.
func fit(c Content, limit int, payload func(Content) any) ([]byte, error) {
	text, err := json.Marshal(payload(c))
	for _, field := range []*string{&c.Body, &c.Title} {
		if err != nil || len(text) <= limit {
			return text, err
		}
		whole := *field
		tooLong := func(n int) bool {
			*field = cut(whole, n)
			text, err = json.Marshal(payload(c))
			return len(text) > limit
		}
		tooLong(sort.Search(len(whole), tooLong) - 1)
	}
	if err == nil && len(text) > limit {
		return nil, errors.New("the payload is too large even without text")
	}
	return text, err
}
