package rest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/fair"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/base/yield"
)

const (
	// A request is large from this many JSON values, or this many bytes. No single message has so many bytes.
	largeValues = 256
	largeBytes  = 128 << 10

	// turnMax ends the turn of a request whose client is slow to read why its body is invalid.
	turnMax = 100 * time.Millisecond
)

var errNoTurn = fmt.Errorf("%w: too many large requests are waiting for a CPU; retry later", parley.Overloaded)

// cpuTurns shares the CPUs among large requests, each of which computes for tens of milliseconds. Go has no priorities,
// so every step of a message would wait behind all that are runnable.
//
// One request runs for each CPU, and callers alternate. While the process handles chat, a CPU rests for as long as
// a turn took. A turn begins when the body has arrived and ends once it is decoded and validated, so it includes no wait
// for a disk, a lock or another shard. The rest of the operation runs without a turn, but starts no faster than turns end.
type cpuTurns struct {
	busy    func() bool
	waitMax time.Duration // for a turn
	callers fair.Queues[[16]byte]
	cpus    chan time.Time // the free ones, each with the end of its rest
}

// processTurns serves all shards of a node, which share its CPUs.
var processTurns = newCPUTurns(runtime.GOMAXPROCS(0), yield.WasBusy)

func newCPUTurns(cpus int, busy func() bool) *cpuTurns {
	c := &cpuTurns{busy: busy, waitMax: timeout / 2, cpus: make(chan time.Time, cpus)}
	for range cpus {
		c.cpus <- time.Time{}
	}
	return c
}

// take waits for a turn, and returns the function that ends it, which may be called repeatedly. It returns nil if it gives up.
func (c *cpuTurns) take(ctx context.Context, caller [16]byte) (end func()) {
	ctx, cancel := context.WithTimeout(ctx, c.waitMax)
	defer cancel()
	if !c.callers.Enter(ctx, caller, 1) {
		return nil
	}
	defer c.callers.Leave(caller)
	var rested time.Time
	select {
	case rested = <-c.cpus:
	case <-ctx.Done():
		return nil
	}
	if rest := min(time.Until(rested), turnMax); rest > 0 && !timing.Sleep(ctx, rest) {
		c.cpus <- rested
		return nil
	}
	var ended atomic.Bool
	began := time.Now()
	release := func() {
		if ended.Swap(true) {
			return
		}
		var rested time.Time
		if c.busy() {
			rested = time.Now().Add(time.Since(began))
		}
		c.cpus <- rested
	}
	lapse := time.AfterFunc(turnMax, release)
	return func() { lapse.Stop(); release() }
}

// measuredBody takes a turn at the end of a large body, before the library decodes it.
type measuredBody struct {
	io.ReadCloser
	request huma.Context
	caller  [16]byte

	bytes  int
	values valueCounter
	end    func() // nil without a turn
}

type measuredBodyKey struct{}

// inTurn runs an authenticated request, which waits for a turn if it proves to be large.
func inTurn(ctx huma.Context, caller [16]byte, next func(huma.Context)) {
	if r, _ := humago.Unwrap(ctx); r.ContentLength >= 0 && r.ContentLength < largeValues {
		next(ctx)
		return
	}
	b := &measuredBody{request: ctx, caller: caller}
	ctx = huma.WithValue(ctx, measuredBodyKey{}, b)
	r, _ := humago.Unwrap(ctx) // a copy of the server's request
	b.ReadCloser, r.Body = r.Body, b
	defer endTurn(ctx.Context())
	next(ctx)
}

// Read implements io.Reader.
func (b *measuredBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.bytes += n
	if b.bytes < largeBytes && b.values.n < largeValues {
		b.values.add(p[:n])
	}
	large := b.bytes >= largeBytes || b.values.n >= largeValues
	if !large || b.end != nil || !errors.Is(err, io.EOF) {
		return n, err
	}
	ctx := b.request.Context()
	b.end = processTurns.take(ctx, b.caller)
	if b.end == nil {
		a := apiOf(ctx)
		a.counters.overloaded.Add(1)
		p := a.problemOf(errNoTurn)
		p.setHeaders(b.request)
		return n, p
	}
	return n, err
}

// endTurn ends a request's turn, if it has one. Only the request's own goroutine may call it.
func endTurn(ctx context.Context) {
	if b, ok := ctx.Value(measuredBodyKey{}).(*measuredBody); ok && b.end != nil {
		b.end()
	}
}
