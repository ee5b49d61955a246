package yield

import "context"

// Cost is the memory, in bytes, that a request is assumed to hold while it waits.
type Cost int

const (
	// Commit is a wait for the log or for a lock. The request holds its stack and its command.
	Commit Cost = 32 << 10
	// Call is a wait for another shard or for a write of attachments. The request can hold a connection or a thread, and a page of results.
	Call Cost = 256 << 10
)

// Parker is a request that occupies one of a few workers, and can lend it to others while it waits.
// The goroutines of one request can wait at the same time. Neither method blocks.
type Parker interface {
	// Park reports whether the worker was given up. Unpark must follow if it was.
	Park(Cost) bool
	Unpark()
}

// ParkerKey is the key under which a request's context has its Parker.
type ParkerKey struct{}

// Park lets other requests use the caller's worker, if it has one, until Resume. It is for waits that use no CPU:
//
//	defer yield.Park(ctx, yield.Commit).Resume()
func Park(ctx context.Context, cost Cost) Parked {
	if p, ok := ctx.Value(ParkerKey{}).(Parker); ok && p.Park(cost) {
		return Parked{p}
	}
	return Parked{}
}

// Parked is a wait that has begun.
type Parked struct{ parker Parker }

// Resume ends the wait. It never blocks, so the caller may hold locks.
func (p Parked) Resume() {
	if p.parker != nil {
		p.parker.Unpark()
	}
}
