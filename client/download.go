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

// getFile fetches a ticket's URL, which may redirect to an object store. It restarts a download
// that stalls. Only the context limits the second attempt.
func (c *Client) getFile(ctx context.Context, from string) (io.ReadCloser, error) {
	ctx, cancel := context.WithCancel(ctx)
	d := &download{cancel: cancel, again: func() (io.ReadCloser, error) { return c.getOnce(ctx, nil, from) }}
	var err error
	d.body, err = c.getOnce(ctx, &d.guard, from)
	if err != nil && d.guard.stalled.Swap(false) {
		d.body, err = d.again()
	}
	if err != nil {
		cancel()
		return nil, err
	}
	return d, nil
}

// download is a response body that continues on a new connection after a stall.
type download struct {
	guard  stallGuard
	again  func() (io.ReadCloser, error)
	cancel context.CancelFunc

	// Owned by Read.
	body   io.Reader
	offset int64
}

func (d *download) Read(b []byte) (int, error) {
	n, err := d.body.Read(b)
	d.offset += int64(n)
	if err == nil || !d.guard.stalled.Swap(false) {
		return n, err
	}
	body, err := d.again()
	if err != nil {
		return n, err
	}
	if _, err := io.CopyN(io.Discard, body, d.offset); err != nil {
		return n, fmt.Errorf("client: download: %w", err)
	}
	d.body = body
	return n, nil
}

// Close closes the connections of both attempts, also during a Read.
func (d *download) Close() error {
	d.cancel()
	return nil
}

func (c *Client) getOnce(ctx context.Context, guard *stallGuard, from string) (io.ReadCloser, error) {
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, from, http.NoBody)
	if err != nil {
		return nil, fmt.Errorf("client: download: %w", err)
	}
	web := http.Client{Transport: c.transport(guard)}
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
