package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// Download returns the content of one of a message's attachments. The caller closes it. An
// encrypted attachment is read into memory, verified and decrypted first.
func (c *Client) Download(ctx context.Context, m Message, media parley.MediaID) (io.ReadCloser, error) {
	if v, err := c.Conversation(m.Conversation); err == nil && c.layer == nil && v.EncryptedSince > 0 && m.Seq > v.EncryptedSince {
		return nil, errNoEncryption
	}
	_, from, err := c.ticket(ctx, &wire.Request{Download: &wire.Download{Conversation: m.Conversation[:], Media: media[:]}})
	if err != nil {
		return nil, err
	}
	file, err := c.getFile(ctx, from)
	if err != nil || c.layer == nil {
		return file, err
	}
	return c.layer.Download(m.Conversation, m.Seq, media, file)
}

// getFile fetches a ticket's URL, which may redirect to an object store.
func (c *Client) getFile(ctx context.Context, from string) (io.ReadCloser, error) {
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, from, http.NoBody)
	if err != nil {
		return nil, fmt.Errorf("client: download: %w", err)
	}
	web := http.Client{Transport: &http.Transport{TLSClientConfig: c.o.TLS.Clone(), DisableKeepAlives: true}}
	answer, err := web.Do(q)
	if failed, ok := errors.AsType[*url.Error](err); ok {
		err = failed.Err // keep the signed URL out of logs
	}
	if err != nil {
		return nil, fmt.Errorf("client: download: %w", err)
	}
	if answer.StatusCode == http.StatusOK {
		return answer.Body, nil
	}
	_ = answer.Body.Close()
	code := parley.Unavailable
	if answer.StatusCode == http.StatusNotFound {
		code = parley.NoMedia
	}
	return nil, &Refusal{Code: code, Message: "download failed with HTTP " + answer.Status}
}
