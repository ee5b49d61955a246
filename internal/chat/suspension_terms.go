package chat

import (
	"context"
	"errors"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/access/revocation"
	"github.com/parleychat/parley/internal/chat/rules"
)

// SuspensionTerms say how long a user is suspended, and why.
type SuspensionTerms struct {
	Until  time.Time // zero for no end; see Service.EndSuspensions
	Reason string    // for moderators; at most 1,000 characters
}

// SuspendWith suspends a user as Suspend does. The terms replace those of a current suspension.
func (a Admin) SuspendWith(ctx context.Context, u parley.UserID, terms SuspensionTerms) error {
	s, stored := a.Service, rules.SuspensionTerms{Until: int64(endOf(terms.Until)), Reason: terms.Reason}
	if stored == (rules.SuspensionTerms{}) {
		return a.Suspend(ctx, u, true)
	}
	if err := s.checkChars("reason", terms.Reason, rules.SuspensionReasonMax); err != nil {
		return err
	}
	return s.appendAccount(ctx, parley.Identity{Tenant: a.Tenant, User: u}, rules.KindSuspend, rules.AppendSuspend(nil, u, true, stored))
}

// SuspensionTerms returns the terms on which a user of this shard is suspended, which are zero if there are none.
func (a Admin) SuspensionTerms(u parley.UserID) SuspensionTerms {
	var stored rules.SuspensionTerms
	a.Service.engine.View(a.Service.place(u), func(v *engine.View) {
		if slot := v.Find(rules.UserKey(u)); slot != nil {
			stored = slot.Row().(*rules.User).Terms.OrZero()
		}
	})
	return SuspensionTerms{timeOrZero(stored.Until), stored.Reason}
}

// suspendAgain repeats a suspension after a restore. The entry has no reason, because entries outlive an erasure.
func (a Admin) suspendAgain(ctx context.Context, e *revocation.Entry) error {
	return a.SuspendWith(ctx, e.Of, SuspensionTerms{timeOrZero(e.Value), a.SuspensionTerms(e.Of).Reason})
}

// EndSuspensions reinstates the users of this shard whose suspension is over, and returns the next end, or zero if there
// is none. It looks at every user in memory.
func (s *Service) EndSuspensions(ctx context.Context) (time.Time, error) {
	var next int64
	now, due := s.now().UnixMicro(), map[parley.Identity]int64{}
	for p := range parley.PartitionID(s.engine.Partitions()) {
		if !s.owns(p) {
			continue
		}
		s.engine.View(p, func(v *engine.View) {
			v.Each(rules.TableUser, func(k engine.Key, slot *engine.Slot) {
				u := slot.Row().(*rules.User)
				switch until := u.Terms.OrZero().Until; {
				case until == 0 || u.Retired:
				case until <= now:
					due[parley.Identity{Tenant: u.Tenant, User: k.A}] = until
				case next == 0 || until < next:
					next = until
				}
			})
		})
	}
	for who, until := range due {
		err := s.appendAccount(ctx, who, rules.KindSuspend, rules.AppendSuspend(nil, who.User, false, rules.SuspensionTerms{Until: until}))
		if changedMeanwhile := errors.Is(err, parley.TooLate) || errors.Is(err, parley.UnknownUser); err != nil && !changedMeanwhile {
			return time.Time{}, err
		}
	}
	return timeOrZero(next), nil
}
