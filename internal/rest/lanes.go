package rest

import (
	"cmp"
	"context"
	"net/http"
	"strings"

	"github.com/parleychat/parley/internal/base/fair"
)

// DefaultKeyRate is the default of Options.KeyRate. It is about what one core can serve.
const DefaultKeyRate = 10_000

const (
	// fewRequests is how many requests a caller may have in progress and still use a lane's reserve.
	fewRequests = 4
	// burstSeconds is how many seconds of its rate an API key may use at once.
	burstSeconds = 4

	appendPattern = "POST /v1/admin/conversations/{conversation}/replies/{seq}/append"
	// appendRate lets one key write 1,000 replies at the rate of the server SDKs.
	appendRate = 20_000
	// appendsPerRequest times Options.RequestsMax limits the appends in progress. The SDKs pause a reply
	// for seconds after a refusal, so there is room for one append to each of a key's replies.
	appendsPerRequest = 8
	// appendBytesMax limits the memory of those appends. A longer one counts as an ordinary request.
	appendBytesMax = 16 << 10
)

// lane is the budget of one class of requests. Appends to streamed replies have their own, so that a
// backend's replies and its other requests cannot stall each other.
type lane struct {
	limit    fair.Limit
	keys     *rates                       // of API keys and moderators
	running  fair.Places[fair.Credential] // requests that this shard serves
	forwards fair.Places[[16]byte]        // requests that are being passed on to another shard
	errFull  error                        // at limit
}

func newLane(what string, requestsMax, keyRate, keyBurst int) *lane {
	return &lane{
		limit:   fair.WithReserve(requestsMax, fewRequests),
		keys:    newRates(keyRate, keyBurst, max(requestsMax/2, 1)).named(what, "API key or moderator", " (--key-rate)"),
		errFull: errLimit(requestsMax, "concurrent "+what+" of all callers"),
	}
}

// newLanes takes options in which only RequestsMax has its default.
func newLanes(o Options) (ordinary, appends *lane) {
	rate := cmp.Or(o.KeyRate, DefaultKeyRate)
	burst := burstSeconds * rate
	if o.KeyRate == 0 && o.Rate != 0 {
		rate, burst = 10*o.Rate, 10*o.Burst
	}
	ordinary = newLane("requests", o.RequestsMax, rate, burst)
	rate = max(rate, appendRate)
	return ordinary, newLane("appends", appendsPerRequest*o.RequestsMax, rate, burstSeconds*rate)
}

func isShort(r *http.Request) bool { return r.ContentLength >= 0 && r.ContentLength <= appendBytesMax }

var appendRoute = func() *http.ServeMux {
	mux := http.NewServeMux()
	mux.Handle(appendPattern, http.NotFoundHandler())
	return mux
}()

// IsAppend reports whether a request counts against the limits on appends to streamed replies. It is for gateways.
func IsAppend(r *http.Request) bool {
	if !isShort(r) || !strings.HasSuffix(r.URL.Path, "/append") { // a mux is slow to find that it has no route
		return false
	}
	_, pattern := appendRoute.Handler(r)
	return pattern == appendPattern
}

type appendKey struct{}

// chooseLane marks a request for laneOf.
func chooseLane(r *http.Request, pattern string) *http.Request {
	if pattern != appendPattern || !isShort(r) {
		return r
	}
	return r.WithContext(context.WithValue(r.Context(), appendKey{}, true))
}

func (a *API) laneOf(ctx context.Context) *lane {
	if ctx.Value(appendKey{}) != nil {
		return a.appends
	}
	return a.ordinary
}
