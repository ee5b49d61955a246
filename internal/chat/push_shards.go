package chat

import (
	"context"
	"math"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/shard"
)

// A push address is stored at its user's home, so its former owner may be in any shard.

// pushRemoval names an address and a user.
type pushRemoval struct {
	User   parley.UserID
	Digest [16]byte
	Before int64
}

var (
	callDropPush = shard.Method[pushRemoval, bool]{Name: "chat.drop-push"} // from User, unless registered after Before
	callTakePush = shard.Method[pushRemoval, bool]{Name: "chat.take-push"} // from anyone but User
)

// ServeShards answers the other shards of a cluster, if there are any. It must precede all other methods.
func (p *PushAddresses) ServeShards() {
	peers := PeersOf(p.service)
	if !peers.Several() {
		return
	}
	p.peers = peers
	callDropPush.Handle(peers, func(ctx context.Context, r pushRemoval) (bool, error) {
		return true, p.drop(ctx, r.User, r.Digest, r.Before)
	})
	callTakePush.Handle(peers, func(ctx context.Context, r pushRemoval) (bool, error) {
		defer p.setting.lock(ctx, r.Digest)()
		if former := p.owner(r.Digest); !former.IsZero() && former != r.User {
			return true, p.drop(ctx, former, r.Digest, math.MaxInt64)
		}
		return true, nil
	})
}

// isNew reports whether another shard's user may have an address that a user registers.
func (p *PushAddresses) isNew(u parley.UserID, address string) bool {
	return p.peers != nil && !mutant.On(mutant.ShardPushAddressKept) &&
		!slices.ContainsFunc(p.Of(u), func(t PushTarget) bool { return t.Address == address })
}

// take removes an address from all other users. It fails while a shard is down.
func (p *PushAddresses) take(ctx context.Context, u parley.UserID, digest [16]byte) error {
	return callTakePush.Each(ctx, p.peers, p.peers.All(), func(shard.Range) pushRemoval { return pushRemoval{User: u, Digest: digest} }, nil)
}

// may reports whether a user may have an address. Only their home knows.
func (p *PushAddresses) may(u parley.UserID) bool {
	return p.holders.May(u) || (p.peers != nil && !p.peers.Owns(p.service.place(u)))
}
