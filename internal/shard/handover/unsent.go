package handover

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"strings"
	"sync/atomic"
)

// CountWrites prepares a transport that has a DialContext for RefuseUnsent.
func CountWrites(t *http.Transport) {
	dial := t.DialContext
	t.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return &countedConn{Conn: conn}, nil
	}
}

type countedConn struct {
	net.Conn
	written atomic.Int64 // including a write in progress
}

func (c *countedConn) Write(b []byte) (int, error) {
	c.written.Add(int64(len(b)))
	n, err := c.Conn.Write(b)
	c.written.Add(int64(n - len(b)))
	return n, err
}

// RefuseUnsent answers a request as Refuse does if its connection ended before a byte of it was written.
// net/http reports that as an error like any other, after which a write cannot be repeated.
type RefuseUnsent struct{ Next http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (t RefuseUnsent) RoundTrip(r *http.Request) (*http.Response, error) {
	var conn *countedConn
	var before int64
	attempts := 0
	trace := &httptrace.ClientTrace{GotConn: func(info httptrace.GotConnInfo) {
		attempts++
		conn, _ = info.Conn.(*countedConn)
		if conn != nil {
			before = conn.written.Load()
		}
	}}
	response, err := t.Next.RoundTrip(r.WithContext(httptrace.WithClientTrace(r.Context(), trace)))
	if err == nil || r.Context().Err() != nil || attempts != 1 || conn == nil {
		return response, err
	}
	_ = conn.Close() // net/http has closed it too; nothing must be written after the check
	if conn.written.Load() != before {
		return nil, err
	}
	return &http.Response{
		StatusCode: http.StatusServiceUnavailable, Request: r, ContentLength: -1,
		Header: http.Header{refusedHeader: {"1"}, "Retry-After": {"1"}, "Content-Type": {"text/plain"}},
		Body:   io.NopCloser(strings.NewReader(errRefused.Error())),
	}, nil
}
