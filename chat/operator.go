package chat

import (
	"context"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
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
}

// Inspect shows a conversation of a tenant to its operator. Where there is none it is
// parley.NotMember. It may wait for the row.
func (s *Service) Inspect(ctx context.Context, tenant parley.TenantID, c parley.ConversationID) (shown Inspected, err error) {
	err = s.engine.Look(ctx, s.engine.Partition(tenant, c), c, func(_ *engine.View, at *engine.Conversation) {
		row, ok := rowOf(at, tenant)
		if !ok {
			return
		}
		i := row.info()
		shown = Inspected{
			Kind: row.kind(), Title: i.title, Description: i.description, Picture: i.picture, Policy: row.policy(), Metadata: i.metadata, ExternalID: i.externalID,
			Last: at.Last(), Version: row.version(), Changed: timeOf(row.changed()), Active: timeOf(row.active()),
			Followers: int(row.followers()), Timer: time.Duration(row.timer()) * time.Second, Encrypted: row.encrypted(),
		}
		for n := range row.members() {
			if m := row.place(n); m.role() != 0 {
				shown.Members = append(shown.Members, memberOf(m))
			} else if row.kind() == parley.Direct {
				shown.Members = append(shown.Members, Member{m.user(), parley.RoleMember, m.marks()})
			}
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
	return s.page(ctx, parley.Identity{Tenant: tenant}, c, &sees, want, min(max(limit, 1), PageMax), backward)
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
	return s.amendFound(ctx, nobody, &f, kindDelete, func(b []byte) []byte { return b })
}

// operatorSight is all of a conversation.
func (s *Service) operatorSight(ctx context.Context, tenant parley.TenantID, c parley.ConversationID) (sees sight, err error) {
	err = s.engine.Look(ctx, s.engine.Partition(tenant, c), c, func(_ *engine.View, at *engine.Conversation) {
		if row, ok := rowOf(at, tenant); ok {
			all := []parley.SeqRange{{From: 1}}
			sees = sight{belongs: all, last: at.Last(), version: row.version(), amended: row.amends(), timers: row.timers()}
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

// erase removes the rows of a user. One who is not there is erased already.
func (m *Machine) erase(tx *engine.Tx, c *engine.Command, d *decoder) engine.Result {
	u := d.user()
	if !d.whole() {
		return refuse(parley.BadRequest)
	}
	at := tx.Find(userKey(u))
	if at == nil {
		return engine.Result{Repeat: true}
	}
	was := at.Row().(*user)
	if was.tenant != c.Tenant {
		return refuse(parley.BadRequest)
	}
	if s := tx.Find(subjectKey(was.tenant, was.subject)); s != nil && s.Row().(*subject).id == u {
		tx.Remove(s)
	}
	if s := tx.Find(accountKey(u)); s != nil {
		tx.Remove(s)
	}
	if s := tx.Find(keyRingKey(u)); s != nil {
		tx.Remove(s)
	}
	tx.Remove(at)
	m.renamed.of(c.Partition).Add(1)
	return engine.Result{}
}
