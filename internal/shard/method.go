package shard

import (
	"context"
	"reflect"

	"github.com/parleychat/parley"
)

// Method is a call from one shard's leader to another's. In and Out are encoded with gob, which
// omits unexported fields, and turns a pointer to a zero value into nil. They must contain no
// interface. An error keeps its text and its parley.Code; one without a code becomes parley.Unavailable.
type Method[In, Out any] struct {
	Name string
	// Once says that the call must not be repeated if it may have been carried out.
	Once bool
	// Optional says that the call fails at once if the leader does not serve it, as that of an earlier release may not.
	// Other calls wait for the handler, since a new leader may still be starting.
	Optional bool
	// Alone answers Scatter in a store that has no other shards.
	Alone func(context.Context, In) (Out, error)
}

func (m Method[In, Out]) untyped() procedure {
	return procedure{m.Name, m.Once, m.Optional, reflect.TypeFor[In](), reflect.TypeFor[Out]()}
}

func serving[In, Out any](f func(context.Context, In) (Out, error)) serveFunc {
	return func(ctx context.Context, in, out any) (err error) {
		*out.(*Out), err = f(ctx, *in.(*In))
		return err
	}
}

// Handle makes f answer the method on this shard.
func (m Method[In, Out]) Handle(p *Peers, f func(context.Context, In) (Out, error)) {
	m.untyped().handle(p, serving(f))
}

// HandleDuring is Handle for a function that is valid only during a term. The end of the term
// cancels f and discards its result, because the store may have been split meanwhile. The
// caller then asks the next leader, unless the method is Once.
func (m Method[In, Out]) HandleDuring(term context.Context, p *Peers, f func(context.Context, In) (Out, error)) {
	m.untyped().handleDuring(term, p, serving(f))
}

// Call asks the owner of a partition.
func (m Method[In, Out]) Call(ctx context.Context, p *Peers, partition parley.PartitionID, in In) (out Out, err error) {
	err = m.untyped().each(ctx, p, SetOf(partition), func(Range) any { return &in }, func(_ Range, o any) { out = *o.(*Out) })
	return out, err
}

// Each asks every shard that owns one of the partitions, this one included, concurrently. A shard
// answers only if it owns exactly the range that ask was given, so the answers cover each wanted
// partition once. ask and got are never called concurrently. Each waits for all shards, also
// after one has failed, and returns their errors.
func (m Method[In, Out]) Each(ctx context.Context, p *Peers, want Set, ask func(Range) In, got func(Range, Out)) error {
	return m.untyped().each(ctx, p, want, func(r Range) any { return new(ask(r)) }, func(r Range, out any) {
		if got != nil {
			got(r, *out.(*Out))
		}
	})
}

// CallNode makes one attempt to call a node, which may be this one.
func (m Method[In, Out]) CallNode(ctx context.Context, n *Node, address string, in In) (out Out, err error) {
	err = m.untyped().callNode(ctx, n, address, &in, &out)
	return out, err
}
