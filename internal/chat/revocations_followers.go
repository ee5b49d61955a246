package chat

import (
	"context"
	"crypto/sha256"
	"errors"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/access/revocation"
	"github.com/parleychat/parley/internal/chat/rules"
)

// Leaving a public channel is not listed, because every viewer does it. When a channel becomes private,
// the list gets those who have stayed, and a restore removes the others.

// Beyond these limits only the number of followers is listed, and a restore reports that it cannot tell who has left.
const (
	listedFollowersMax = 50_000
	longListFrom       = 100
	longListEvery      = time.Hour
)

// followerHash is short, so that four fit in an entry.
type followerHash [8]byte

func hashFollower(u parley.UserID) followerHash {
	sum := sha256.Sum256(u[:])
	return followerHash(sum[:])
}

func (s *Service) currentFollowers(ctx context.Context, c parley.ConversationID) (users []parley.UserID, err error) {
	lines, err := s.engine.Conversations(ctx, parley.UserID(c))
	for _, l := range lines {
		if !l.Left {
			users = append(users, parley.UserID(l.Conversation))
		}
	}
	return users, err
}

// watchClosing is watchRevocations for a control command that turns public access off.
func (s *Service) watchClosing(ctx context.Context, c *engine.Command) (func(revocationTurn) error, error) {
	id, wasPublic := parley.ConversationID(c.Body), false
	err := s.lookRow(ctx, c.Tenant, id, func(row rules.Conversation, _ parley.Seq) { wasPublic = row.Public() })
	if err != nil && !errors.Is(err, parley.NotMember) { // apply says so
		return nil, err
	}
	return func(turn revocationTurn) error {
		if err := s.listRevocations(ctx, c.Partition, turn, controlEntries(c)); err != nil || !wasPublic {
			return err
		}
		entries, err := s.followerEntries(ctx, c.Tenant, id)
		if err != nil {
			return err
		}
		return s.listRevocations(ctx, c.Partition, revocationTurn{time: turn.time, at: turn.at}, entries)
	}, nil
}

// followerEntries includes the staff, who may be followers in the restored data. It returns at least one entry.
func (s *Service) followerEntries(ctx context.Context, tenant parley.TenantID, c parley.ConversationID) ([]revocation.Entry, error) {
	users, err := s.currentFollowers(ctx, c)
	roles, staffErr := s.staffOf(ctx, tenant, c)
	if err := errors.Join(err, staffErr); err != nil {
		return nil, err
	}
	for u := range roles {
		users = append(users, u)
	}
	slices.SortFunc(users, rules.CompareUsers)
	users = slices.Compact(users)
	e := revocation.Entry{Tenant: tenant, Kind: revocation.Followers, Of: c, Value: int64(len(users))}
	count, long := e, len(users) >= longListFrom
	tooSoon := long && s.now().UnixMicro()-s.revocations.order.latest(count).At < longListEvery.Microseconds()
	if len(users) == 0 || len(users) > listedFollowersMax || tooSoon {
		return []revocation.Entry{count}, nil
	}
	var entries []revocation.Entry
	for four := range slices.Chunk(users, 4) {
		var packed [32]byte
		for i, u := range four {
			h := hashFollower(u)
			copy(packed[i*len(h):], h[:])
		}
		e.Target, e.Token = [16]byte(packed[:]), [16]byte(packed[16:])
		entries = append(entries, e)
	}
	if long { // by which the next closing finds the time of this one
		entries = append(entries, count)
	}
	return entries, nil
}

// closing is the last time that a channel became private.
type closing struct {
	entry          *revocation.Entry // the first of its list, or the Public entry if it has none
	stayed, joined map[followerHash]bool
}

// closings takes entries in order. It leaves out the channels that became public again. Call it before they are repeated.
func (s *Service) closings(ctx context.Context, entries []*revocation.Entry) (all []*closing) {
	last, public := make(map[[16]byte]*closing), make(map[[16]byte]bool)
	begin := func(e *revocation.Entry) *closing {
		x := &closing{entry: e, stayed: make(map[followerHash]bool), joined: make(map[followerHash]bool)}
		last[e.Of], all = x, append(all, x)
		return x
	}
	for _, e := range entries {
		switch x := last[e.Of]; {
		case e.Kind == revocation.Followers:
			if x == nil || x.entry.At != e.At || x.entry.Kind != e.Kind {
				x = begin(e)
			}
			for h := range slices.Chunk(slices.Concat(e.Target[:], e.Token[:]), len(followerHash{})) {
				x.stayed[followerHash(h)] = true
			}
			delete(x.stayed, followerHash{})
		case e.Kind == revocation.Public && e.Value != 0, e.Kind == revocation.Deletion:
			delete(last, e.Of)
			public[e.Of] = e.Kind == revocation.Public
		case e.Kind == revocation.Public && x == nil:
			was := public[e.Of]
			err := s.lookRow(ctx, e.Tenant, e.Of, func(row rules.Conversation, _ parley.Seq) { was = was || row.Public() })
			if err == nil && was { // repeating the entry reports an error
				begin(e)
			}
		case x != nil && e.OfMembership(): // lowerMembers has decided about them
			x.joined[hashFollower(e.Target)] = true
		}
	}
	return slices.DeleteFunc(all, func(x *closing) bool { return last[x.entry.Of] != x })
}

// removeDeparted removes the restored followers who had left when their channel became private.
func (r *repetition) removeDeparted(ctx context.Context, x *closing) error {
	e := x.entry
	followers, err := r.s.currentFollowers(ctx, e.Of)
	if err != nil || len(followers) == 0 {
		return err
	}
	if e.Kind != revocation.Followers || int64(len(x.stayed)) < e.Value {
		r.lost = append(r.lost, e.Describe()+": the list of the remaining followers is incomplete; remove those who had left")
		return nil
	}
	for _, u := range followers {
		if h := hashFollower(u); x.stayed[h] || x.joined[h] {
			continue
		}
		if err := r.try(ctx, e, func() error { return r.s.Remove(ctx, parley.Identity{Tenant: e.Tenant}, e.Of, u) }); err != nil {
			return err
		}
	}
	return nil
}
