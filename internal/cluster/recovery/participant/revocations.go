package participant

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/access/revocation"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/cluster/backups/shipping"
	"github.com/parleychat/parley/internal/cluster/member"
	"github.com/parleychat/parley/internal/cluster/recovery/coordinator"
	"github.com/parleychat/parley/internal/cluster/valuestore"
	"github.com/parleychat/parley/internal/shard"
)

// repeatRevocations serves coordinator.RepeatPath. Every shard repeats the erasures and blocks of its
// users, which reach into other shards. A recovered one also repeats what only the backup location has.
func (s Leader) repeatRevocations(ctx context.Context, r coordinator.Repeat) (notRepeated []string, err error) {
	ctx, cancel := s.WhileRunning(ctx)
	defer cancel()
	own, err := shipping.RevocationsOf(r.Since, s.Term.Store)
	unfinished, readErr := member.ReadUnfinished(s.Term.Store.Engine())
	if err := errors.Join(err, readErr); err != nil {
		return nil, err
	}
	slices.Sort(own.Names)
	all := slices.Concat(own.Names, r.Names)
	slices.Sort(all)
	all = slices.Compact(all)
	erased := erasuresIn(all)
	isErased := make(map[[16]byte]bool, len(erased))
	for _, x := range erased {
		isErased[x.User] = true
	}
	entries := slices.DeleteFunc(revocation.ParseAll(all), func(e revocation.Entry) bool { return e.Obsolete(isErased) })
	if unfinished != nil {
		lacking := slices.DeleteFunc(slices.Clone(entries), func(e revocation.Entry) bool {
			_, has := slices.BinarySearch(own.Names, revocation.Prefix+e.String())
			return has
		})
		if r.HoldsOnly {
			lacking, r.Names = revocation.Holds(lacking, true), nil
		}
		_, notRepeated, err = chat.RevokeAgain(ctx, s.Service, lacking, unfinished.Since)
		if err == nil {
			err = s.revokeKeysAgain(ctx, r.Names)
		}
		if err != nil {
			return nil, err
		}
	}
	if r.HoldsOnly {
		return notRepeated, nil
	}
	for _, e := range s.lastBlocks(entries, r.Recovered) {
		lost, err := s.blockAgain(ctx, e)
		if err != nil {
			return nil, err
		}
		notRepeated = append(notRepeated, lost...)
	}
	erased = slices.DeleteFunc(erased, func(x parley.Erasure) bool { return !chat.DirectoryOf(s.Service).IsHome(x.User) })
	return notRepeated, s.Service.EraseAgain(ctx, erased, nil)
}

// blockAgain repeats a block or unblock by one of this shard's users, unless they have reversed it.
// The shard serves clients meanwhile, so the entry may be outdated.
func (s Leader) blockAgain(ctx context.Context, e revocation.Entry) (notRepeated []string, err error) {
	d := chat.DirectoryOf(s.Service)
	if !d.IsHome(e.Of) {
		return nil, nil
	}
	users, err := d.Get(ctx, e.Of)
	if err != nil || users[0].HasBlocked(e.Target) != (e.Kind == revocation.Block) {
		return nil, err
	}
	_, notRepeated, err = chat.RevokeAgain(ctx, s.Service, []revocation.Entry{e}, time.Time{})
	return notRepeated, err
}

func erasuresIn(names []string) (all []parley.Erasure) {
	for _, name := range names {
		if x, err := parley.ParseErasure(strings.TrimPrefix(name, valuestore.ErasurePrefix)); err == nil {
			all = append(all, x)
		}
	}
	return all
}

// lastBlocks returns each user's last block or unblock of another, if their conversation is in a recovered shard.
func (s Leader) lastBlocks(entries []revocation.Entry, recovered []shard.Range) (last []revocation.Entry) {
	seen := make(map[[2][16]byte]bool)
	for _, e := range slices.Backward(entries) {
		pair := [2][16]byte{e.Of, e.Target}
		if (e.Kind != revocation.Block && e.Kind != revocation.Unblock) || seen[pair] {
			continue
		}
		p := s.Service.Engine().Partition(e.Tenant, parley.DirectConversation(e.Tenant, e.Of, e.Target))
		seen[pair] = true
		if slices.ContainsFunc(recovered, func(r shard.Range) bool { return r.Has(p) }) {
			last = append(last, e)
		}
	}
	return last
}

func (s Leader) revokeKeysAgain(ctx context.Context, names []string) error {
	if !s.Peers.Owns(shard.Meta) {
		return nil
	}
	for _, name := range names {
		if id, ok := strings.CutPrefix(name, shipping.RevokedKeyObjects); ok {
			if err := auth.NewSharedAPIKeys(s.Table).Revoke(id); err != nil && !errors.Is(err, parley.BadRequest) { // the key is lost too
				return err
			}
		}
	}
	s.KeysChanged(ctx)
	return nil
}
