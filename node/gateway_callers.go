package node

import (
	"context"
	"net/http"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/fair"
	"github.com/parleychat/parley/internal/rest"
	"github.com/parleychat/parley/internal/shard/handover"
)

// A gateway passes on a quarter of what the REST API serves at once, in all and for one key's appends,
// so that a burst waits here and is not refused there.
const (
	appendConnectionsMax  = 512 // to one store or leader
	callerAppendsMax      = 256
	reserveConnectionsMax = storeConnectionsMax / 4 // of each lane

	// A long request, such as an import, can wait for a CPU. A caller's long requests leave connections for their short ones.
	longBodyBytes = 16 << 10
	callerLongMax = storeConnectionsMax / 4 * 3

	// callerWaitMax limits the wait behind a caller's own requests. It is less than answerTimeout.
	callerWaitMax = 20 * time.Second
)

// apiTransport has a gateway's connections for the REST API. It serves only requests that have passed through queued.
type apiTransport struct{ ordinary, appends *apiLane }

// apiLane has the connections for one class of requests, which the API limits separately too.
type apiLane struct {
	callerMax int
	all, long fair.Queues[apiCaller]

	shared   *http.Transport // requests wait for its connections in order of arrival
	reserve  *http.Transport // nobody waits for it, and a caller gets one connection
	reserved fair.Places[apiCaller]
}

// apiCaller is a token or API key at one store or leader.
type apiCaller struct {
	credential fair.Credential
	host       string
	tenant     string // each tenant of a key has its own queue, but they count as one caller in the reserve
}

// transportKey is the context key of the *http.Transport that queued has chosen.
type transportKey struct{}

func newAPITransport(dial hostDial) *apiTransport {
	pool := func(connections int) *http.Transport {
		t := storeTransport(dial)
		t.MaxConnsPerHost, t.MaxIdleConnsPerHost = connections, connections
		handover.CountWrites(t)
		return t
	}
	return &apiTransport{
		ordinary: &apiLane{callerMax: storeConnectionsMax, shared: pool(storeConnectionsMax), reserve: pool(reserveConnectionsMax)},
		appends:  &apiLane{callerMax: callerAppendsMax, shared: pool(appendConnectionsMax), reserve: pool(reserveConnectionsMax)},
	}
}

// RoundTrip implements http.RoundTripper.
func (*apiTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	return r.Context().Value(transportKey{}).(*http.Transport).RoundTrip(r)
}

// CloseIdleConnections closes those of both lanes.
func (t *apiTransport) CloseIdleConnections() {
	for _, l := range []*apiLane{t.ordinary, t.appends} {
		l.shared.CloseIdleConnections()
		l.reserve.CloseIdleConnections()
	}
}

// queued makes a caller's backlog wait here, and not for a connection, where it would be ahead of other callers.
func (t *apiTransport) queued(proxy http.Handler) http.Handler {
	// The wait does not count against the time for the body or the response.
	proxy = deadlines(proxy)
	refuse := deadlines(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Retry-After", "1")
		answerProblem(w, r, http.StatusTooManyRequests, parley.Overloaded,
			"too many requests with this token or API key are waiting; the request was not executed")
	}))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		whole := apiCaller{credential: fair.CredentialOf(r), host: hostOf(r)}
		l, c := t.ordinary, apiCaller{whole.credential, whole.host, r.Header.Get("Parley-Tenant")}
		if rest.IsAppend(r) {
			l = t.appends
		}
		if r.Body != http.NoBody { // a deadline that has passed cannot be renewed on every kind of connection
			_ = http.NewResponseController(w).SetReadDeadline(time.Time{})
		}
		waiting, cancel := context.WithTimeout(r.Context(), callerWaitMax)
		defer cancel()
		if r.ContentLength < 0 || r.ContentLength > longBodyBytes {
			if !l.long.Enter(waiting, c, callerLongMax) {
				refuse.ServeHTTP(w, r)
				return
			}
			defer l.long.Leave(c)
		}
		if !l.all.Enter(waiting, c, l.callerMax) {
			refuse.ServeHTTP(w, r)
			return
		}
		defer l.all.Leave(c)
		pool := l.shared
		if l.reserved.Take(whole, fair.Limit{Reserve: reserveConnectionsMax, Little: 1}) {
			defer l.reserved.Release(whole)
			pool = l.reserve
		}
		proxy.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), transportKey{}, pool)))
	})
}
