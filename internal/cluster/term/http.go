package term

import (
	"context"
	"net/http"
	"path"
	"strings"
	"time"

	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/placement"
	"github.com/parleychat/parley/internal/media"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/shard/handover"
)

// ServeHTTP implements http.Handler.
func (t *Term) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	// Gateways do not pass on /cluster/. They mark what they do pass on, so this is a second check.
	if strings.HasPrefix(path.Clean(r.URL.Path), "/cluster/") && r.Header.Get("X-Forwarded-Proto") != "" {
		http.NotFound(w, r)
		return
	}
	s := t.Await(r.Context())
	if s == nil {
		handover.Refuse(w, r)
		return
	}
	if gate := t.gateOf(r); gate != nil {
		gate.Serve(w, r, s.handler)
		return
	}
	s.handler.ServeHTTP(w, r)
}

// Serve adds the routes for splits, for the calls of other leaders and for placement to the leader's handler.
func (s *Serving) Serve(mux *http.ServeMux) {
	mux.HandleFunc("POST "+peer.SplitPath, s.split)
	mux.HandleFunc("POST "+shard.Path, s.serveCall)
	if s.Term.Placement != nil {
		mux.Handle(placement.Path, s.Term.Placement)
	}
}

// serveCall answers another shard's leader.
func (s *Serving) serveCall(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := s.WhileRunning(r.Context())
	defer cancel()
	s.Peers.ServeHTTP(w, r.WithContext(ctx))
}

// interruptAfter is how long a REST request may still read and write once the layers stop.
const interruptAfter = 100 * time.Millisecond

// Interrupting keeps slow REST clients from delaying the stop of the layers.
func (s *Serving) Interrupting(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasPrefix(r.URL.Path, "/v1/") || strings.HasPrefix(r.URL.Path, media.Path) {
			next.ServeHTTP(w, r)
			return
		}
		interrupted := make(chan struct{})
		stop := context.AfterFunc(s.Context, func() {
			defer close(interrupted)
			c, at := http.NewResponseController(w), time.Now().Add(interruptAfter)
			_, _ = c.SetReadDeadline(at), c.SetWriteDeadline(at) // a closed connection needs none
		})
		defer func() {
			if !stop() {
				<-interrupted
			}
		}()
		next.ServeHTTP(w, r)
	})
}
