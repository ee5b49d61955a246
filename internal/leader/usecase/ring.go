package usecase

import (
	"context"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/chat"
	"github.com/parleychat/parley/internal/rules"
)

// RingTime is how long a call rings.
const RingTime = 45 * time.Second

// quietMembers is the size from which a group's calls do not ring.
const quietMembers = 50

// RingLeft returns how much longer a user's devices ring for a call, or 0. The message is as that user sees it.
func RingLeft(ctx context.Context, s *chat.Service, who parley.Identity, m *parley.Message, now time.Time) (time.Duration, error) {
	call := rules.CallStateOf(&m.Amended)
	left := min(time.UnixMicro(call.Started).Add(RingTime).Sub(now), RingTime)
	if !call.Open() || call.Follows != 0 || call.Joined || call.Declined || m.From == who.User || left <= 0 {
		return 0, nil
	}
	st, err := s.State(ctx, who, m.Conversation)
	if err != nil || st.Call() != m.Seq || !st.May.Has(parley.MayCall) || st.MutedUntil.After(now) || st.Members >= quietMembers {
		return 0, err
	}
	users, err := chat.DirectoryOf(s).Get(ctx, who.User)
	if err != nil || users[0].HasBlocked(m.From) {
		return 0, err
	}
	return left, nil
}
