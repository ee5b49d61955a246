package rest

import (
	"bufio"
	"fmt"
	"io"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/memory"
)

var errBodyMemory = fmt.Errorf("%w: too many large requests are in progress; retry later", parley.Overloaded)

// bodyBudgets limit the bytes of request bodies in progress. Users cannot use up those of backends.
type bodyBudgets struct{ users, keys *memory.Budget }

func newBodyBudgets(serverMemory int) bodyBudgets {
	limit := memory.RequestBodies.Of(serverMemory)
	return bodyBudgets{memory.NewBudget(limit), memory.NewBudget(limit)}
}

// withinBodyBudget carries a request out if there is memory for its body, which has not been read yet.
func (a *API) withinBodyBudget(ctx huma.Context, caller [16]byte, next func(huma.Context)) {
	budget := a.bodies.keys
	if ctx.Context().Value(identityKey{}) != nil {
		budget = a.bodies.users
	}
	n := bodySize(ctx)
	if !budget.Take(caller, n) {
		a.counters.overloaded.Add(1)
		a.refuse(ctx, errBodyMemory)
		return
	}
	defer budget.Release(caller, n)
	next(ctx)
}

// bodySize returns the most that a request's body can take. Of a chunked one it reads enough to know if it is small.
func bodySize(ctx huma.Context) int {
	r, _ := humago.Unwrap(ctx)
	if r.ContentLength >= 0 {
		return int(min(r.ContentLength, bodyMax)) // a longer one is refused as too large
	}
	if ctx.Operation().RequestBody == nil { // it is never read
		return 0
	}
	_ = ctx.SetReadDeadline(time.Now().Add(timeout / 2)) // not every connection has deadlines
	start := bufio.NewReaderSize(r.Body, memory.Small+1)
	r.Body = struct {
		io.Reader
		io.Closer
	}{start, r.Body}
	if b, _ := start.Peek(memory.Small + 1); len(b) <= memory.Small { // the next read repeats an error
		return len(b)
	}
	return bodyMax
}
