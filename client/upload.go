package client

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"sync"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client/internal/layer"
)

const (
	// setbacksMax is how often the server may lose bytes that it had, as after a failover, before an upload fails.
	setbacksMax = 4
	// pieceMin is the size to which pieces shrink while they fail. A proxy that buffers requests passes on only whole ones.
	pieceMin = 32 << 10
	// waitsMax is how often the server may answer that it is still storing the file. It takes 5 seconds for each answer.
	waitsMax = 120
)

// upload sends one file to a ticket's URL: with one PUT if it is small, and otherwise with the HEAD and PATCH of tus 1.0.
type upload struct {
	transfer
	mediaType string
	size      int64
	file      io.ReadSeeker
	web       *http.Transport

	offset   int64 // the last that the server has named
	piece    int64 // bytes of the next PATCH
	unsure   bool  // the offset must be asked for
	whole    bool  // the next request is a PUT
	onlyPut  bool  // the server or a proxy does not know tus
	resumed  bool  // the server has used bytes of an earlier request
	setbacks int
	waits    int
}

// putFile uploads a file, and continues after failures. renew, which may be nil, replaces an expired ticket.
func (c *Client) putFile(ctx context.Context, ticket, mediaType string, size int64, file io.ReadSeeker, renew renewal) error {
	u := &upload{transfer: transfer{c: c, name: "upload", ticket: ticket, renew: renew}, mediaType: mediaType, size: size, file: file}
	u.whole, u.unsure, u.piece = size <= layer.Piece, size > layer.Piece, layer.Piece
	u.web = c.transport(&u.guard)
	u.web.DisableKeepAlives = false
	defer u.web.CloseIdleConnections()
	for u.offset < size {
		if err := u.step(ctx); err != nil {
			if err := u.retry(ctx, err); err != nil {
				return err
			}
			u.web.CloseIdleConnections()
			u.whole, u.unsure = u.onlyPut, !u.onlyPut
			if u.failures > 1 {
				u.piece = max(u.piece/2, pieceMin)
			}
		}
	}
	return nil
}

// step makes one request.
func (u *upload) step(ctx context.Context) error {
	method, length := http.MethodPatch, min(u.piece, u.size-u.offset)
	if u.whole {
		method, length, u.offset = http.MethodPut, u.size, 0
	} else if u.unsure {
		method, length = http.MethodHead, 0
	}
	answer, err := u.send(ctx, method, length)
	if err != nil {
		return err
	}
	defer func() { _ = answer.Body.Close() }() // it was only read
	if offset, ok := u.offsetIn(answer); ok {
		return u.moveTo(offset, method)
	}
	status := answer.StatusCode
	blocked := !isProblem(answer) && (status == http.StatusForbidden || status == http.StatusNotImplemented)
	if method != http.MethodPut && (status == http.StatusMethodNotAllowed || blocked) {
		u.whole, u.onlyPut = true, true
		return nil
	}
	storing := method == http.MethodHead && status == http.StatusServiceUnavailable && answer.Header.Get("Tus-Resumable") != ""
	if storing && u.waits < waitsMax {
		u.waits, u.failures = u.waits+1, 0
	}
	return u.refused(answer)
}

func (u *upload) send(ctx context.Context, method string, length int64) (*http.Response, error) {
	q, err := u.request(ctx, method)
	if err != nil {
		return nil, err
	}
	if method == http.MethodHead {
		return u.web.RoundTrip(q)
	}
	q.Header.Set("Content-Type", u.mediaType)
	if method == http.MethodPatch {
		q.Header.Set("Content-Type", "application/offset+octet-stream")
		q.Header.Set("Tus-Resumable", "1.0.0")
		q.Header.Set("Upload-Offset", strconv.FormatInt(u.offset, 10))
	}
	if _, err := u.file.Seek(u.offset, io.SeekStart); err != nil {
		return nil, finalError{err}
	}
	body := &lentReader{file: u.file, left: length}
	q.Body, q.ContentLength = io.NopCloser(body), length
	answer, err := u.web.RoundTrip(q)
	if failed := body.revoke(); failed != nil && err != nil {
		return nil, finalError{failed}
	}
	return answer, err
}

// offsetIn returns the offset that Parley has confirmed. A captive portal's page is no confirmation.
func (u *upload) offsetIn(answer *http.Response) (int64, bool) {
	if answer.StatusCode/100 != 2 {
		return 0, false
	}
	offset, err := strconv.ParseInt(answer.Header.Get("Upload-Offset"), 10, 64)
	return offset, err == nil && offset >= 0 && offset <= u.size
}

func (u *upload) moveTo(offset int64, method string) error {
	switch {
	case offset > u.offset:
		u.advanced()
		u.piece = min(u.piece+u.piece/8, layer.Piece)
	case method != http.MethodHead:
		return &Refusal{Code: parley.Unavailable, Message: "the server has kept nothing of the upload"}
	case offset < u.offset:
		u.setbacks++
	}
	if u.setbacks > setbacksMax {
		return finalError{&Refusal{Code: parley.Unavailable, Message: "the server keeps losing the upload"}}
	}
	u.resumed = u.resumed || (method == http.MethodHead && offset > 0)
	u.offset, u.whole, u.unsure = offset, false, false
	return nil
}

// refused returns the error for a response that confirms nothing.
func (u *upload) refused(answer *http.Response) error {
	refusal := &Refusal{Code: parley.BadRequest, Message: "upload failed with HTTP " + answer.Status}
	switch status := answer.StatusCode; {
	case status == http.StatusForbidden && isProblem(answer):
		return expiredError{refusal}
	case status == http.StatusUnprocessableEntity && u.resumed: // a power cut may have torn the server's part
		u.resumed = false
		return refusal
	case status == http.StatusConflict: // the offset has changed
		refusal.Code = parley.Overloaded
		return refusal
	case status == http.StatusRequestEntityTooLarge:
		refusal.Code = parley.TooLarge
	case status == http.StatusInsufficientStorage:
		refusal.Code = parley.Unavailable
	case isTemporary(answer), status == http.StatusBadRequest: // as for a body that broke off behind a proxy
		refusal.Code = parley.Unavailable
		return refusal
	}
	return finalError{refusal}
}

// lentReader lends the next bytes of a file to a transport, which may still read after its request has ended.
type lentReader struct {
	mu     sync.Mutex
	file   io.Reader
	left   int64
	failed error
}

func (r *lentReader) Read(b []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.left == 0 {
		return 0, io.EOF
	}
	n, err := r.file.Read(b[:min(int64(len(b)), r.left)])
	r.left -= int64(n)
	if err != nil && r.left > 0 {
		r.failed = fmt.Errorf("read the file: %w", err)
	}
	return n, err
}

// revoke ends the loan, and returns the file's error, if it had one.
func (r *lentReader) revoke() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.left = 0
	return r.failed
}
