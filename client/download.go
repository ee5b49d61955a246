package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// Download returns the content of one of a message's attachments. The caller closes it. An
// encrypted attachment is read into memory, verified and decrypted first. A download continues after a broken connection.
func (c *Client) Download(ctx context.Context, m Message, media parley.MediaID) (io.ReadCloser, error) {
	if v, err := c.Conversation(m.Conversation); err == nil && c.layer == nil && v.EncryptedSince > 0 && m.Seq > v.EncryptedSince {
		return nil, errNoEncryption
	}
	ask := func(ctx context.Context) (string, error) {
		_, from, err := c.ticket(ctx, &wire.Request{Download: &wire.Download{Conversation: m.Conversation[:], Media: media[:]}})
		return from, err
	}
	from, err := ask(ctx)
	if err != nil {
		return nil, err
	}
	file, err := c.getFile(ctx, from, ask)
	if err != nil || c.layer == nil {
		return file, err
	}
	return c.layer.Download(m.Conversation, m.Seq, media, file)
}

// getFile fetches a ticket's URL, which may redirect to an object store. renew, which may be nil, replaces an expired ticket.
func (c *Client) getFile(ctx context.Context, ticket string, renew renewal) (io.ReadCloser, error) {
	d := &download{transfer: transfer{c: c, name: "download", ticket: ticket, renew: renew}}
	d.ctx, d.cancel = context.WithCancel(ctx)
	if err := d.resume(d.open()); err != nil {
		d.cancel()
		return nil, err
	}
	return d, nil
}

// download is a response body that continues with a Range request after a failure.
type download struct {
	ctx    context.Context
	cancel context.CancelFunc

	// Owned by Read.
	transfer
	body   io.ReadCloser
	offset int64
	size   int64 // -1 if the first response named none
	ended  error
}

func (d *download) Read(b []byte) (n int, err error) {
	for n == 0 && d.ended == nil && len(b) > 0 {
		n, err = d.body.Read(b)
		if n > 0 {
			d.offset += int64(n)
			d.advanced()
		}
		if err == nil {
			continue
		}
		_ = d.body.Close() // it was only read
		d.ended = io.EOF
		if complete := d.offset == d.size || (d.size < 0 && errors.Is(err, io.EOF)); !complete {
			if errors.Is(err, io.EOF) {
				err = io.ErrUnexpectedEOF
			}
			d.ended = d.resume(err)
		}
	}
	return n, d.ended
}

// Close closes the connection, also during a Read.
func (d *download) Close() error {
	d.cancel()
	return nil
}

// resume opens the body again after an error, if there is one.
func (d *download) resume(err error) error {
	for ; err != nil; err = d.open() {
		if err := d.retry(d.ctx, err); err != nil {
			return err
		}
	}
	return nil
}

// open requests the file from the offset.
func (d *download) open() error {
	q, err := d.request(d.ctx, http.MethodGet)
	if err != nil {
		return err
	}
	q.Header.Set("Accept-Encoding", "identity") // offsets count the stored bytes
	if d.offset > 0 {
		q.Header.Set("Range", fmt.Sprintf("bytes=%d-", d.offset))
	}
	web := http.Client{Transport: d.c.transport(&d.guard)}
	answer, err := web.Do(q)
	if failed, ok := errors.AsType[*url.Error](err); ok {
		err = failed.Err // keep the signed URL out of logs
	}
	if err != nil {
		return err
	}
	if err := d.accept(answer); err != nil {
		_ = answer.Body.Close() // it was only read
		return err
	}
	d.body = answer.Body
	return nil
}

// accept checks that a response is the file, and moves its body to the offset.
func (d *download) accept(answer *http.Response) error {
	refusal := &Refusal{Code: parley.Unavailable, Message: "download failed with HTTP " + answer.Status}
	status, page := answer.StatusCode, strings.HasPrefix(answer.Header.Get("Content-Type"), "text/html")
	switch {
	case status == http.StatusOK && page: // Parley serves no file as HTML
		refusal.Message = "the download returned a web page, as a captive portal does"
	case status == http.StatusOK && d.offset == 0:
		d.size = answer.ContentLength
		return nil
	case status == http.StatusOK && answer.ContentLength == d.size: // a proxy has ignored Range
		_, err := io.CopyN(io.Discard, answer.Body, d.offset)
		return err
	case status == http.StatusPartialContent && strings.HasPrefix(answer.Header.Get("Content-Range"), fmt.Sprintf("bytes %d-", d.offset)):
		return nil
	case status == http.StatusForbidden && isProblem(answer):
		return expiredError{refusal}
	case status == http.StatusNotFound:
		refusal.Code = parley.NoMedia
		return finalError{refusal}
	case !isTemporary(answer):
		return finalError{refusal}
	}
	return refusal
}
