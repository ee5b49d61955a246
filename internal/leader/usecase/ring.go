package usecase

import (
	"context"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/chat"
	"github.com/parleychat/parley/internal/callstate"
	"github.com/parleychat/parley/internal/rules"
)

// RingTime is how long a call rings.
const RingTime = 45 * time.Second

// QuietMembers is the size from which a group's calls do not ring.
const QuietMembers = 50

// RingLeft returns how much longer a user's devices ring for a call, or 0. The message is as that user sees it.
func RingLeft(ctx context.Context, s *chat.Service, who parley.Identity, m *parley.Message, now time.Time) (time.Duration, error) {
	call := rules.CallStateOf(&m.Amended)
	left := min(time.UnixMicro(call.Started).Add(RingTime).Sub(now), RingTime)
	if !call.Open() || call.Joined || call.Declined || left <= 0 {
		return 0, nil
	}
	if st, err := s.State(ctx, who, m.Conversation); err != nil || st.Call() != m.Seq {
		return 0, err
	}
	if rung, err := IsRung(ctx, s, who, m, now); !rung {
		return 0, err
	}
	return left, nil
}

// IsRung reports whether a user is one of those for whom a call rings, or has rung.
func IsRung(ctx context.Context, s *chat.Service, who parley.Identity, m *parley.Message, now time.Time) (bool, error) {
	call := rules.CallStateOf(&m.Amended)
	unrung, _ := callstate.Of(s).Unrung.Get(callstate.Member{Conversation: m.Conversation, User: who.User}, now)
	if call.Follows != 0 || m.From == who.User || unrung == m.Seq {
		return false, nil
	}
	st, err := s.State(ctx, who, m.Conversation)
	if err != nil || !st.May.Has(parley.MayCall) || st.MutedUntil.After(now) || st.Members >= QuietMembers {
		return false, err
	}
	users, err := chat.DirectoryOf(s).Get(ctx, who.User)
	return err == nil && !users[0].HasBlocked(m.From), err
}
