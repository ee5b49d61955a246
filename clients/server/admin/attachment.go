package admin

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
)

// Attachment is a file to send. Clients use the optional size in pixels, and the duration in seconds, before it loads.
type Attachment struct {
	Name     string  `json:"name"`
	Type     string  `json:"type"` // the content type, such as application/pdf
	Content  []byte  `json:"-"`
	Width    int     `json:"width,omitzero"`
	Height   int     `json:"height,omitzero"`
	Duration float64 `json:"duration,omitzero"`

	Reader io.Reader `json:"-"` // instead of Content; it is read into memory first
}

const streamMax = 1 << 30

// displayed matches the types that clients display. Any other file is a document.
var displayed = regexp.MustCompile(`^(image/(jpe?g|png|gif|webp|avif|hei[cf]|bmp)|video/(mp4|quicktime|webm|x-matroska|3gpp|ogg)|` +
	`audio/(mpeg|mp[34]|x-m4a|aac|ogg|webm|(x-)?wav|flac|amr|3gpp))(;|$)`)

// SendFile uploads a file, and sends it as a message or a notice. The message's Text becomes the caption, and its
// Kind, Data and Media are replaced.
func (c *Client) SendFile(ctx context.Context, conversation string, file Attachment, message PostMessageRequest) (Sent, error) {
	content, err := file.read()
	if err != nil {
		return Sent{}, err
	}
	file.Content = content
	kind, data, err := file.describe(message.Text)
	if err != nil {
		return Sent{}, err
	}
	ticket, err := c.UploadAs(ctx, conversation, UploadAsRequest{
		From: message.From, Size: int64(len(file.Content)), Type: file.Type, SHA256: fmt.Sprintf("%x", sha256.Sum256(file.Content)),
	})
	if err != nil {
		return Sent{}, err
	}
	if err := c.do(ctx, call{method: http.MethodPut, path: ticket.URL, repeat: repeatSafe, file: &file}, nil); err != nil {
		return Sent{}, err
	}
	message.Kind, message.Text, message.Data, message.Media = kind, "", data, []string{ticket.Media}
	return c.PostMessage(ctx, conversation, message)
}

func (a Attachment) read() (content []byte, err error) {
	content = a.Content
	if a.Reader != nil {
		if len(content) > 0 {
			return nil, badRequest("content: set either Content or Reader")
		}
		content, err = io.ReadAll(io.LimitReader(a.Reader, streamMax+1))
	}
	switch {
	case err != nil:
		return nil, wrap("bad_request", fmt.Errorf("read content: %w", err))
	case len(content) == 0:
		return nil, badRequest("content: the file is empty, or its stream was already read")
	case a.Reader != nil && len(content) > streamMax:
		return nil, &Error{Code: "too_large", Detail: "content: a stream can have at most 1 GiB"}
	}
	return content, nil
}

// describe returns the kind and the body of a message with one file; see docs/features/attachments.md.
func (a Attachment) describe(caption string) (kind string, data []byte, err error) {
	if len(caption) > 4000 || len(a.Name) > 255 {
		return "", nil, &Error{Code: "too_large", Detail: "a caption can have 4,000 bytes, and a file name 255"}
	}
	kind = "document"
	if contentType := strings.ToLower(a.Type); displayed.MatchString(contentType) {
		kind, _, _ = strings.Cut(contentType, "/")
	}
	type file struct {
		Attachment
		Kind string `json:"kind"`
		Size int    `json:"size"`
	}
	data, err = marshal(Object{"caption": caption, "files": []file{{a, kind, len(a.Content)}}})
	if err != nil {
		return "", nil, wrap("bad_request", err)
	}
	return kind, data, nil
}
