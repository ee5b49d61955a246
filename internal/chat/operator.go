package chat

import (
	"context"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// Inspected is what an operator sees of a conversation: all but its messages.
type Inspected struct {
	Kind        parley.ConversationKind
	Title       string
	Description string
	Picture     string
	Metadata    string
	ExternalID  string
	Policy      parley.Policy
	Timer       time.Duration
	Last        parley.Seq
	Version     parley.Version
	Changed     time.Time
	Active      time.Time // of the newest message
	Members     []Member  // of a channel those who have a role in it
	Followers   int       // of a channel
	Encrypted   bool

	BackendOwned bool
	Controls     parley.Controls
	Pins         []parley.Seq // the latest pin first
}

// Inspect shows a conversation of a tenant to its operator. Where there is none it is
// parley.NotMember. It may wait for the row.
func (s *Service) Inspect(ctx context.Context, tenant parley.TenantID, c parley.ConversationID) (shown Inspected, err error) {
	err = s.engine.Look(ctx, s.engine.Partition(tenant, c), c, func(_ *engine.View, at *engine.Conversation) {
		row, ok := rules.RowOf(at, tenant)
		if !ok {
			return
		}
		i := row.Info()
		shown = Inspected{
			Kind: row.Kind(), Title: i.Title, Description: i.Description, Picture: i.Picture, Policy: row.Policy(), Metadata: i.Metadata, ExternalID: i.ExternalID,
			Last: at.Last(), Version: row.Version(), Changed: rules.TimeOf(row.Changed()), Active: rules.TimeOf(row.Active()),
			Followers: int(row.Followers()), Timer: time.Duration(row.Timer()) * time.Second, Encrypted: row.Encrypted(),
		}
		for n := range row.Members() {
			if m := row.Place(n); m.Role() != 0 {
				shown.Members = append(shown.Members, memberOf(m))
			} else if row.Kind() == parley.Direct {
				shown.Members = append(shown.Members, Member{User: m.User(), Role: parley.RoleMember, Watermarks: m.Marks()})
			}
		}
		shown.BackendOwned, shown.Controls = row.BackendOwned(), row.Controls()
		shown.Pins = row.Listed(parley.AnnotationPin)
		now := s.now().UnixMicro()
		for n, m := range shown.Members {
			shown.Members[n].SilencedUntil = timeOrZero(row.SilencedUntil(m.User, now))
		}
	})
	if err == nil && shown.Kind == 0 {
		err = parley.NotMember
	}
	if err == nil {
		err = loadNamed(ctx, s, shown.Members, namedMember)
	}
	return shown, err
}

// InspectMessages reads a page of a conversation for the operator of its tenant: of a range the
// first messages, or with backward the last, so many at most. He sees all that has not expired,
// and of what was deleted for everyone the tombstone. Where there is no such conversation it is parley.NotMember.
func (s *Service) InspectMessages(ctx context.Context, tenant parley.TenantID, c parley.ConversationID, want parley.SeqRange, limit int, backward bool) (Page, error) {
	sees, err := s.operatorSight(ctx, tenant, c)
	if err != nil {
		return Page{}, err
	}
	return s.page(ctx, nil, parley.Identity{Tenant: tenant}, c, &sees, want, min(max(limit, 1), PageMax), backward)
}

// DeleteAny takes a message away for everyone, for the operator of its tenant: whoever wrote it,
// and also where that one has left, has blocked the other one, or could delete it no longer.
// Where there is no such conversation it is parley.NotMember.
func (s *Service) DeleteAny(ctx context.Context, tenant parley.TenantID, c parley.ConversationID, seq parley.Seq) error {
	sees, err := s.operatorSight(ctx, tenant, c)
	if err != nil {
		return err
	}
	nobody := parley.Identity{Tenant: tenant}
	f, err := s.targetIn(ctx, nobody, c, &sees, seq)
	if err != nil {
		return err
	}
	return s.deleteFound(ctx, nobody, &f)
}

// operatorSight is all of a conversation.
func (s *Service) operatorSight(ctx context.Context, tenant parley.TenantID, c parley.ConversationID) (sees sight, err error) {
	err = s.engine.Look(ctx, s.engine.Partition(tenant, c), c, func(_ *engine.View, at *engine.Conversation) {
		if row, ok := rules.RowOf(at, tenant); ok {
			all := []parley.SeqRange{{From: row.Floor() + 1}}
			sees = sight{belongs: all, last: at.Last(), version: row.Version(), amended: row.Amends(), timers: row.Timers(), threads: row.HasThreads()}
			sees.room = row.Room()
		}
	})
	if err == nil && sees.belongs == nil {
		err = parley.NotMember
	}
	return sees, err
}

// Conversations are the ids of all conversations in a user's list, in their order, with
// those that the user left a while ago. It may wait for the list, and covers the partitions of this shard.
func (s *Service) Conversations(ctx context.Context, by parley.Identity) ([]parley.ConversationID, error) {
	list, err := s.engine.Conversations(ctx, by.User)
	ids := make([]parley.ConversationID, len(list))
	for i := range list {
		ids[i] = list[i].Conversation
	}
	return ids, err
}
