package shard

import (
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httputil"
	"strconv"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/shard/handover"
)

const (
	hopsHeader = "Parley-Hops"
	// hopsMax limits how often a request is passed on. A shard that no longer owns a partition
	// knows the child that took it, so an outdated map costs at most one hop for each split.
	hopsMax = 4
)

var discard = log.New(io.Discard, "", 0)

// Forward passes a client's request on to the leader that owns a partition, and streams both
// bodies. If it returns an error, it has written nothing, but the request may have been carried out.
func (p *Peers) Forward(w http.ResponseWriter, r *http.Request, partition parley.PartitionID) (failed error) {
	to := p.Map().Owner(partition)
	hops, _ := strconv.ParseUint(r.Header.Get(hopsHeader), 10, 32) // 0 if there is none
	if hops >= hopsMax {
		return fmt.Errorf("%w: the shard map is changing; retry", parley.Unavailable)
	}
	proxy := httputil.ReverseProxy{
		Transport: handover.RefuseUnsent{Next: p.node.transport},
		Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL.Scheme, r.Out.URL.Host = "http", Host(to.From)
			r.Out.Header.Set(hopsHeader, strconv.FormatUint(hops+1, 10))
			for _, name := range []string{"X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto"} { // the gateway has set them
				r.Out.Header[name] = r.In.Header[name]
			}
			r.Out.Header.Del("Connection")
			r.Out.Header.Del("Upgrade")
		},
		ModifyResponse: func(r *http.Response) error {
			for name := range r.Header { // both leaders set the same security headers
				w.Header().Del(name)
			}
			return nil
		},
		ErrorHandler: func(http.ResponseWriter, *http.Request, error) { // the cause names internal addresses
			failed = unavailable(to, "its leader does not answer")
		},
		ErrorLog: discard, // it logs only that a client or the other leader has gone
	}
	proxy.ServeHTTP(w, handover.DetachBody(r))
	return failed
}
