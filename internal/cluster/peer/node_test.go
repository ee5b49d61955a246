package peer

import (
	"context"
	"net"
	"net/http"
	"testing"

	"github.com/parleychat/parley/internal/test/testenv"
)

func TestNodeTakesCallsWhileItServesThem(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		s, _ := startServer(t, nil)
		caller, _ := startClient(t, s, nil)
		call := func() (status int) {
			transport := &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
				return caller.DialNode(ctx, s.opts.Address)
			}}
			q, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://node/", nil)
			check(t, err)
			r, err := transport.RoundTrip(q)
			if err != nil {
				return 0
			}
			check(t, r.Body.Close())
			return r.StatusCode
		}
		own := s.NewClient([]string{s.opts.Address})
		defer own.Close()
		before := call()
		stop := own.ServeNode(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusTeapot) }))
		during := call()
		stop()
		if after := call(); before != 0 || during != http.StatusTeapot || after != 0 {
			t.Errorf("the statuses before, during and after ServeNode are %d, %d and %d", before, during, after)
		}
	})
}
