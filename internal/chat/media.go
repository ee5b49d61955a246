package chat

import (
	"context"
	"errors"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// MaySend is nil for who may send messages in a conversation, else the refusal that a
// message would get.
func (s *Service) MaySend(ctx context.Context, by parley.Identity, c parley.ConversationID) error {
	return Screen{s}.Permits(ctx, by, &parley.Draft{Conversation: c, Kind: parley.KindText})
}

// Permits is Service.MaySend for a draft, whose attachments or mentions may need more.
func (x Screen) Permits(ctx context.Context, by parley.Identity, d *parley.Draft) error {
	s, code, closed := x.service, parley.OK, false
	if d.Notice {
		return s.mayNotice(ctx, by.Tenant, d.Conversation)
	}
	if err := s.ask(ctx, by, d.Conversation, func(m rules.Member) {
		code, closed = m.SendRefusal(d.Kind, &d.Extras, s.now().UnixMicro()), m.Row.Closed()
	}); errors.Is(err, parley.NotMember) && !d.Imported.IsZero() {
		return s.mayImportFormer(ctx, by, d.Conversation)
	} else if err != nil {
		return err
	}
	if closed {
		return errErased
	}
	if code != parley.OK {
		return code
	}
	return nil
}

// Media are the files that a message names, none where there is no such message. It shows
// them to whoever may read it, until it is deleted for everyone or expires.
func (s *Service) Media(ctx context.Context, t parley.TenantID, c parley.ConversationID, seq parley.Seq) (files []parley.MediaID, shown bool, err error) {
	one, nobody := parley.SeqRange{From: seq, To: seq}, parley.Identity{Tenant: t}
	sees := sight{amended: true}
	err = s.engine.Look(ctx, s.engine.Partition(t, c), c, func(_ *engine.View, at *engine.Conversation) {
		if row, ok := rules.StoredRow(at, t); ok {
			sees.timers, sees.deletion = row.Timers(), row.Deletion()
		}
	})
	if err != nil || seq <= sees.deletion.Floor {
		return nil, false, err
	}
	o, err := s.overlay(ctx, nobody, c, &sees, one)
	if err != nil {
		return nil, false, err
	}
	for m, err := range s.engine.Read(ctx, o.p, c, one) {
		if err != nil {
			return nil, false, err
		}
		named, _ := rules.MessageOf(c, &m)
		a := o.of(&named)
		return named.Media, (a == nil || a.Flags&rules.FlagDeleted == 0) && !o.expired(&m), nil
	}
	return nil, false, nil
}
