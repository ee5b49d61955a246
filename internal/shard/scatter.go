package shard

import (
	"context"

	"github.com/parleychat/parley"
)

// Scatter sends each item to the owner of its partition, as Method.Each does. ask makes a shard's
// request from its items. got, which may be nil, is given their indexes and the answer of each
// shard that succeeds. If p is nil, m.Alone answers for all items.
func Scatter[T, In, Out any](
	ctx context.Context, p *Peers, m Method[In, Out], items []T, place func(T) parley.PartitionID, ask func([]T) In, got func([]int, Out),
) error {
	if got == nil {
		got = func([]int, Out) {}
	}
	if p == nil {
		out, err := m.Alone(ctx, ask(items))
		if err == nil {
			all := make([]int, len(items))
			for i := range all {
				all[i] = i
			}
			got(all, out)
		}
		return err
	}
	var want Set
	places, asked := make([]parley.PartitionID, len(items)), map[Range][]int{}
	for i, item := range items {
		places[i] = place(item)
		want.Add(places[i])
	}
	return m.Each(ctx, p, want, func(r Range) In {
		var some []T
		asked[r] = nil
		for i, partition := range places {
			if r.Has(partition) {
				some, asked[r] = append(some, items[i]), append(asked[r], i)
			}
		}
		return ask(some)
	}, func(r Range, out Out) { got(asked[r], out) })
}
