package chat

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/rules"
)

// Ban is Admin.BanUntil for the backend, or for the staff of a room or a public channel. The zero time is no end.
// Staff need parley.MayRemoveMembers and a higher role than the user, and cannot change a ban of the backend.
func (s *Service) Ban(ctx context.Context, by parley.Identity, c parley.ConversationID, u parley.UserID, until time.Time) error {
	if err := s.appendBan(ctx, by, rules.Ban{Conversation: c, User: u, On: true, Until: int64(endOf(until))}); err != nil {
		return err
	}
	if !by.User.IsZero() {
		_ = s.Remove(ctx, by, c, u) // for the event's actor; if they have lost their role since, expel removes the user
	}
	return Admin{s, by.Tenant}.expel(ctx, c, u)
}

// Unban lifts a ban, for those who could set it.
func (s *Service) Unban(ctx context.Context, by parley.Identity, c parley.ConversationID, u parley.UserID) error {
	return s.appendBan(ctx, by, rules.Ban{Conversation: c, User: u})
}

func (s *Service) appendBan(ctx context.Context, by parley.Identity, ban rules.Ban) (err error) {
	ban.Actor = by.User
	err = s.appendTo(ctx, by, ban.Conversation, rules.KindBan, ban.AppendTo(nil))
	if errors.Is(err, parley.NotAllowed) && !by.User.IsZero() {
		return fmt.Errorf("%w: staff can ban only in a room or a public channel, and only a user of a lower role "+
			"whom the backend has not banned", parley.NotAllowed)
	}
	return err
}

// BanEnds is Admin.BanEnds for the backend, or for the staff of a room or a public channel.
func (s *Service) BanEnds(ctx context.Context, by parley.Identity, c parley.ConversationID) (map[parley.UserID]time.Time, error) {
	may := by.User.IsZero()
	if !may {
		if err := s.ask(ctx, by, c, func(m rules.Member) { may = m.Row.Open() && m.May(parley.MayRemoveMembers) }); err != nil {
			return nil, err
		}
	}
	if !may {
		return nil, fmt.Errorf("%w: only the staff of a room or a public channel can list its bans", parley.NotAllowed)
	}
	return Admin{s, by.Tenant}.BanEnds(ctx, c)
}
