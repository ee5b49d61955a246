package chat

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/rules"
)

// Features returns the optional features of the protocol. One that a rules version above OldestRules adds needs has.
func (s *Service) Features() []string {
	features := []string{
		"cards", "controls", "pins", "polls", "threads", "waiting", "rooms", "room_limits", "sorted_search", "batches", "push_topics",
	}
	if s.opts.OwnerRooms {
		features = append(features, "owner_rooms")
	}
	if s.opts.Calls {
		features = append(features, "calls")
	}
	if s.opts.LinkPreviews {
		features = append(features, "link_previews")
	}
	return features
}

// ControlChange changes a conversation's parley.Controls. Nil fields stay as they are.
type ControlChange struct {
	Frozen   *bool
	Locked   *bool // only for the backend
	SlowMode *time.Duration

	// Permissions has the new least roles. A role of 0 restores the default.
	Permissions map[parley.Permission]parley.Role

	FollowThreads *bool // only for the backend
	Public        *bool // of a channel; see Options.OwnerRooms

	MaxLength    *int       // of a channel; 0 ends it
	JoinedBefore *time.Time // of a channel; a future time counts as now, and one up to the start of 1970 ends it
}

// checkLimits checks MaxLength and JoinedBefore.
func (to *ControlChange) checkLimits(channel bool) error {
	switch n := to.MaxLength; {
	case n == nil && to.JoinedBefore == nil:
		return nil
	case !channel:
		return fmt.Errorf("%w: only a channel can have max_length or joined_before", parley.BadRequest)
	case n != nil && (*n < 0 || *n > rules.MaxLengthMax):
		return fmt.Errorf("%w: max_length is %d, must be from 0 to %d", parley.BadRequest, *n, rules.MaxLengthMax)
	}
	return nil
}

// encode checks and encodes everything but the freeze.
func (to *ControlChange) encode(s *Service, kind parley.ConversationKind) (x rules.ControlChange, err error) {
	if to.Locked != nil {
		x = x.WithLocked(*to.Locked)
	}
	if to.FollowThreads != nil {
		x = x.WithFollowThreads(*to.FollowThreads)
	}
	if to.Public != nil {
		x = x.WithPublic(*to.Public)
	}
	if to.MaxLength != nil {
		x = x.WithMaxLength(*to.MaxLength)
	}
	if to.JoinedBefore != nil { // a client whose clock is ahead must not let newcomers in
		x = x.WithJoinedBefore(rules.TimeOf(min(rules.Micros(*to.JoinedBefore), s.now().UnixMicro())))
	}
	if d := to.SlowMode; d != nil {
		if *d < 0 || *d > parley.SlowModeMax || *d%time.Second != 0 {
			return nil, fmt.Errorf("%w: slow_mode is %v, must be whole seconds up to %v", parley.BadRequest, *d, parley.SlowModeMax)
		}
		x = x.WithSlowMode(*d)
	}
	for _, p := range slices.Sorted(maps.Keys(to.Permissions)) {
		if !rules.CanOverride(kind, p, to.Permissions[p]) {
			return nil, fmt.Errorf("%w: a %v conversation cannot give the permission %v to the role %v",
				parley.BadRequest, kind, p, to.Permissions[p])
		}
		x = x.WithPermission(p, to.Permissions[p])
	}
	return x, nil
}

// Control changes a conversation's controls, for a member or the backend. It changes the freeze last.
func (s *Service) Control(ctx context.Context, by parley.Identity, c parley.ConversationID, to ControlChange) error {
	kind := parley.Group
	if c.IsDirect() {
		kind = parley.Direct
	} else if c.IsChannel() && by.User.IsZero() { // for a user, apply checks the membership first
		kind = parley.Channel
	}
	change, err := to.encode(s, kind)
	switch err := cmp.Or(err, to.checkLimits(c.IsChannel())); {
	case err != nil:
		return err
	case change == nil && to.Frozen == nil:
		return fmt.Errorf("%w: the request sets no control", parley.BadRequest)
	}
	if to.Public != nil || change.Opens(parley.Channel) {
		if err := s.checkRoomControls(ctx, by, c, &to); err != nil {
			return err
		}
	}
	if change != nil {
		err = s.appendTo(ctx, by, c, rules.KindControl, change.AppendTo(rules.AppendActor(nil, c, by.User)))
	}
	if err != nil || to.Frozen == nil {
		return err
	}
	return s.appendTo(ctx, by, c, rules.KindFreeze, append(rules.AppendActor(nil, c, by.User), byte(one(*to.Frozen))))
}

// Silence stops a member of a lower role from writing until a time. The zero time lifts that.
func (s *Service) Silence(ctx context.Context, by parley.Identity, c parley.ConversationID, u parley.UserID, until time.Time) error {
	body := append(rules.AppendActor(nil, c, by.User), u[:]...)
	return s.appendTo(ctx, by, c, rules.KindSilence, rules.AppendU64(body, endOf(until)))
}

// endOf encodes the end of a silence or a ban. Only the zero time becomes 0.
func endOf(t time.Time) uint64 {
	if t.IsZero() {
		return 0
	}
	return uint64(max(rules.Micros(t), 1))
}

// timeOrZero is the reverse of endOf.
func timeOrZero(micros int64) time.Time {
	if micros == 0 {
		return time.Time{}
	}
	return rules.TimeOf(micros)
}

// setControls completes a member's state.
func (st *State) setControls(m rules.Member, now int64) {
	st.BackendOwned, st.Controls, st.May = m.Row.BackendOwned(), m.Row.Controls(), m.Permissions(now)
	st.Controls.Hold = false // only the backend is shown it
	st.Sends = st.May.Has(parley.MaySend)
	if until := m.Row.SilencedUntil(m.User(), now); until != 0 {
		st.SilencedUntil, st.MayAfterSilence = rules.TimeOf(until), m.Permissions(until)
	}
}
