package chat

import (
	"context"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// ReadsHidden reports whether two users do not see in their direct conversation what the
// other one has read: one of them hides it. It reads memory alone, and is true unless both
// are current; see Directory.
func (s *Service) ReadsHidden(a, b parley.UserID) bool {
	return s.hidesReads(a) || s.hidesReads(b)
}

func (s *Service) hidesReads(u parley.UserID) (hides bool) {
	if s.foreign(u) {
		return s.shards.peek(u).Profile.HideReads
	}
	if !rules.MayHideReads(s.machine, u) {
		return false // nearly always, and without a look at his row
	}
	s.engine.View(s.place(u), func(v *engine.View) {
		a := rules.AccountOf(v, u)
		hides = a != nil && a.HideReads
	})
	return hides
}

// veil takes from what a user is shown of the other one of a direct conversation what is
// hidden: to him it was delivered.
func (s *Service) veil(by parley.Identity, other *Member) {
	if other.Read > 0 && s.ReadsHidden(by.User, other.User) {
		other.Read = 0
	}
}

// veilState also hides the time of the last change, which may be that of a read.
func (s *Service) veilState(by parley.Identity, st *State) {
	if st.Kind == parley.Direct && DirectoryOf(s).HidesRead(by, st.Conversation, st.Peer.User, st.Peer.Read) {
		st.Peer.Read, st.Changed = 0, st.Active
	}
}

// veilAll does so for the members of a conversation, if it is a direct one.
func (s *Service) veilAll(by parley.Identity, c parley.ConversationID, list []Member) {
	for i := range list {
		if c.IsDirect() && list[i].User != by.User {
			s.veil(by, &list[i])
		}
	}
}

// concealAllReads must precede turning HideReads off, which would otherwise reveal what the
// user read while it was on.
func (s *Service) concealAllReads(ctx context.Context, by parley.Identity) error {
	if s.shards == nil {
		if !s.hidesReads(by.User) {
			return nil
		}
		return s.concealReads(ctx, by)
	}
	users, err := s.shards.exact(ctx, by.User)
	if err != nil || !users[0].Value.Profile.HideReads {
		return err
	}
	return askPartitions(ctx, s, callConceal, by.User, by, nil)
}

// concealReads does so in the conversations of this shard.
func (s *Service) concealReads(ctx context.Context, by parley.Identity) error {
	ids, err := s.Conversations(ctx, by)
	if err != nil {
		return err
	}
	ids = slices.DeleteFunc(ids, func(c parley.ConversationID) bool { return !c.IsDirect() })
	cmds := make([]engine.Command, len(ids))
	err = s.lookAll(ctx, by, len(ids), func(i int) parley.ConversationID { return ids[i] }, func(i int, m rules.Member, _ parley.Seq) {
		if m.ShownMarks().Read > 0 {
			cmds[i] = engine.Command{
				Partition: s.engine.Partition(by.Tenant, ids[i]), Kind: rules.KindPrefer, Version: rules.CommandVersion, Tenant: by.Tenant,
				Body: rules.AppendPrefer(nil, ids[i], by.User, rules.PreferConceal, 1),
			}
		}
	})
	if err != nil {
		return err
	}
	return s.appendSome(ctx, slices.DeleteFunc(cmds, func(c engine.Command) bool { return c.Body == nil }))
}
