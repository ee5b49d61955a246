package fair

import "context"

type callerKey struct{}

// WithCaller names the caller for a limit behind an interface that has no parameter for them.
func WithCaller(ctx context.Context, caller [16]byte) context.Context {
	return context.WithValue(ctx, callerKey{}, caller)
}

// CallerOf returns the caller that WithCaller has named, or zero.
func CallerOf(ctx context.Context) [16]byte {
	caller, _ := ctx.Value(callerKey{}).([16]byte)
	return caller
}
