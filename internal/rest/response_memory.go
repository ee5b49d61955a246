package rest

import (
	"fmt"
	"io"
	"net/http"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/fair"
	"github.com/parleychat/parley/internal/base/memory"
)

var errResponseMemory = fmt.Errorf("%w: too many large responses are in progress; retry later", parley.Overloaded)

// responseBudget limits the bytes of the responses that users have not received yet.
type responseBudget struct {
	bytes fair.Places[parley.UserID]
	limit fair.Limit
}

// newResponseBudget reserves half for users who wait for little, so that a few large responses cannot block ordinary pages.
func newResponseBudget(serverMemory int) *responseBudget {
	all := memory.Responses.Of(serverMemory)
	return &responseBudget{limit: fair.Limit{Max: all / 2, Reserve: all / 2, Little: all / 32}}
}

// withResponseBudget has a user's read refused if there is no memory to keep its response.
// A change is always answered, because it has been made by then.
func (a *API) withResponseBudget(ctx huma.Context, user parley.UserID) huma.Context {
	if ctx.Method() != http.MethodGet {
		return ctx
	}
	return &budgetedResponse{ctx, a, user}
}

type humaContext = huma.Context // the field must not hide the method Context

type budgetedResponse struct {
	humaContext
	api  *API
	user parley.UserID
}

// Unwrap is for humago.Unwrap.
func (r *budgetedResponse) Unwrap() huma.Context { return r.humaContext }

// BodyWriter implements huma.Context.
func (r *budgetedResponse) BodyWriter() io.Writer { return r }

// Write gets the whole body from the JSON encoder, and blocks until the connection has taken it.
func (r *budgetedResponse) Write(body []byte) (int, error) {
	_, w := humago.Unwrap(r)
	late, ok := w.(*lateHeader)
	if !ok || late.sent || len(body) <= memory.Small {
		return w.Write(body)
	}
	budget := r.api.responses
	n := min(len(body), budget.limit.Max) // a response of any size fits if no other waits
	if !budget.bytes.TakeN(r.user, n, budget.limit) {
		r.api.counters.overloaded.Add(1)
		late.status = 0
		r.api.problemOf(errResponseMemory).answer(late)
		return 0, errResponseMemory
	}
	defer budget.bytes.ReleaseN(r.user, n)
	return late.Write(body)
}
