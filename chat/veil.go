package chat

import (
	"context"
	"encoding/binary"
	"slices"
	"sync/atomic"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// hiders says of most users who do not hide what they have read that they do not: each mark
// in a direct conversation asks it of both. A bit stands for all users whose ids end alike; it
// is set before the row of one of them says so, and stays set.
type hiders struct {
	some  atomic.Bool // any bit is set; spares the cache miss where nobody hides
	words [1 << 14]atomic.Uint64
}

func (h *hiders) bit(u parley.UserID) (word *atomic.Uint64, bit uint64) {
	end := binary.LittleEndian.Uint32(u[12:])
	return &h.words[end/64%uint32(len(h.words))], 1 << (end % 64)
}

func (h *hiders) add(u parley.UserID) {
	word, bit := h.bit(u)
	word.Or(bit)
	h.some.Store(true)
}

func (h *hiders) may(u parley.UserID) bool {
	word, bit := h.bit(u)
	return h.some.Load() && word.Load()&bit != 0
}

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
	if !s.machine.hiders.may(u) {
		return false // nearly always, and without a look at his row
	}
	s.engine.View(s.place(u), func(v *engine.View) {
		a := accountOf(v, u)
		hides = a != nil && a.hideReads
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
	if st.Kind == parley.Direct && s.ReadsHidden(by.User, st.Peer.User) {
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

// shownMarks are a member's watermarks as other members see them.
func (m member) shownMarks() parley.Watermarks {
	marks := m.marks()
	if m.flag(flagConcealed) {
		marks.Read = 0
	}
	return marks
}

// conceal keeps a read watermark hidden until it next rises. It is no visible change.
func conceal(tx *engine.Tx, c *engine.Command, id parley.ConversationID, u parley.UserID) engine.Result {
	at, who := conversationOf(tx, c, id, u)
	switch {
	case who.none():
		return refuse(parley.NotMember)
	case who.row.kind() != parley.Direct:
		return refuse(parley.BadRequest)
	case who.flag(flagConcealed):
		return engine.Result{Repeat: true}
	}
	who.in(tx.Alter(at)).setFlag(flagConcealed, true)
	return engine.Result{}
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
	if err != nil || !s.has(rules2) {
		return err
	}
	ids = slices.DeleteFunc(ids, func(c parley.ConversationID) bool { return !c.IsDirect() })
	cmds := make([]engine.Command, len(ids))
	err = s.lookAll(ctx, by, len(ids), func(i int) parley.ConversationID { return ids[i] }, func(i int, m member, _ parley.Seq) {
		if m.shownMarks().Read > 0 {
			cmds[i] = engine.Command{
				Partition: s.engine.Partition(by.Tenant, ids[i]), Kind: kindPrefer, Version: commandVersion, Tenant: by.Tenant,
				Body: appendPrefer(nil, ids[i], by.User, preferConceal, 1),
			}
		}
	})
	if err != nil {
		return err
	}
	return s.appendSome(ctx, slices.DeleteFunc(cmds, func(c engine.Command) bool { return c.Body == nil }))
}
