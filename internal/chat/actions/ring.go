package actions

import (
	"context"
	"errors"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/callstate"
	"github.com/parleychat/parley/internal/chat/rules"
)

// RingTime is how long a call rings.
const RingTime = 45 * time.Second

// RingGap is how long a closed app rings on for a call that has moved, while its successor starts.
const RingGap = 3 * time.Second

// ringMovesMax is how many moves a ring outlasts.
const ringMovesMax = 8

// QuietMembers is the size from which a group's calls do not ring.
const QuietMembers = 50

// RingLeft returns how much longer a user's devices ring for a call, or 0. The message is as that user sees it.
func RingLeft(ctx context.Context, s *chat.Service, who parley.Identity, m *parley.Message, now time.Time) (time.Duration, error) {
	call := rules.CallStateOf(&m.Amended)
	if !call.Open() || call.Joined || call.Declined || now.Sub(time.UnixMicro(call.Started)) >= RingTime {
		return 0, nil
	}
	if st, err := s.State(ctx, who, m.Conversation); err != nil || st.Call() != m.Seq {
		return 0, err
	}
	until, err := ringsUntil(ctx, s, who, m, now)
	return min(max(until.Sub(now), 0), RingTime), err
}

// IsRung reports whether a user is one of those for whom a call rings, or has rung.
func IsRung(ctx context.Context, s *chat.Service, who parley.Identity, m *parley.Message, now time.Time) (bool, error) {
	until, err := ringsUntil(ctx, s, who, m, now)
	return !until.IsZero(), err
}

// ringsUntil returns the end of a user's ring time, or the zero time if the call does not ring for them.
// A successor only continues the ringing of the first call, for those who have not answered since.
func ringsUntil(ctx context.Context, s *chat.Service, who parley.Identity, m *parley.Message, now time.Time) (time.Time, error) {
	call := rules.CallStateOf(&m.Amended)
	latest := time.UnixMicro(call.Started)
	for range ringMovesMax + 1 {
		until := time.UnixMicro(call.Started).Add(RingTime)
		if may, err := mayRing(ctx, s, who, m, now); !may || !until.After(latest) {
			return time.Time{}, err
		}
		if call.Follows == 0 {
			return until, nil
		}
		before, err := s.CallMessage(ctx, who, m.Conversation, call.Follows)
		if errors.Is(err, parley.TooLate) || errors.Is(err, parley.BadRequest) { // deleted, or from before the user was a member
			break
		}
		m, call = &before, rules.CallStateOf(&before.Amended)
		if err != nil || call.Joined || call.Declined {
			return time.Time{}, err
		}
	}
	return time.Time{}, nil
}

// mayRing reports whether the author of a call's message may ring a user.
func mayRing(ctx context.Context, s *chat.Service, who parley.Identity, m *parley.Message, now time.Time) (bool, error) {
	unrung, _ := s.CallState().Unrung.Get(callstate.Member{Conversation: m.Conversation, User: who.User}, now)
	if m.From == who.User || unrung == m.Seq {
		return false, nil
	}
	st, err := s.State(ctx, who, m.Conversation)
	if err != nil || !st.May.Has(parley.MayCall) || st.MutedUntil.After(now) || st.Members >= QuietMembers {
		return false, err
	}
	users, err := chat.DirectoryOf(s).Get(ctx, who.User)
	return err == nil && !users[0].HasBlocked(m.From), err
}
