package chat

import (
	"context"
	"fmt"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// Scan reads the plaintext messages of one conversation by the rules of History, without copying
// them. It keeps the reader's permissions as NewScan found them, so use it for one request only.
type Scan struct {
	Range     parley.SeqRange // all that the reader can see from before encryption is within it
	Encrypted bool            // the conversation goes on encrypted after Range

	service *Service
	by      parley.Identity
	c       parley.ConversationID
	sees    sight
}

// NewScan begins a scan for a user, or for the backend (Admin.Identity), which sees what
// InspectMessages shows. It returns parley.NotMember where those do.
func NewScan(ctx context.Context, s *Service, by parley.Identity, c parley.ConversationID) (x Scan, err error) {
	x = Scan{service: s, by: by, c: c}
	if by.User.IsZero() {
		x.sees, err = s.operatorSight(ctx, by.Tenant, c)
		if err == nil {
			err = s.lookRow(ctx, by.Tenant, c, func(row rules.Conversation, _ parley.Seq) { x.sees.encryptedSince = row.EncryptedSince() })
		}
	} else {
		x.sees, err = s.sight(ctx, by, c)
	}
	if err != nil {
		return Scan{}, err
	}
	x.Range = parley.SeqRange{From: 1, To: x.sees.last}
	if len(x.sees.belongs) > 0 {
		x.Range.From = max(x.sees.belongs[0].From, 1)
	}
	if since := x.sees.encryptedSince; since != 0 {
		x.Range.To, x.Encrypted = min(x.Range.To, since-1), true
	}
	return x, nil
}

// Read calls f, in order, with each message in a range that History would show. The message and
// its body are valid until f returns. Read loads the edits of the whole range first.
func (x *Scan) Read(ctx context.Context, want parley.SeqRange, f func(*parley.Message)) error {
	want.From, want.To = max(want.From, x.Range.From), min(want.To, x.Range.To)
	o, err := x.service.overlay(ctx, x.by, x.c, &x.sees, want)
	if err != nil {
		return err
	}
	var shown parley.Message
	for at := want.From; want.Contains(at); {
		part, yours := stretch(x.sees.belongs, at, want.To)
		at = part.To + 1
		if !yours {
			continue
		}
		for m, err := range x.service.engine.Read(ctx, o.p, o.c, part) {
			if err != nil {
				return err
			}
			if o.withholds(&m) != 0 {
				continue
			}
			var ok bool
			shown, ok = rules.MessageOf(o.c, &m)
			if !ok {
				return fmt.Errorf("%w: cannot decode message %d of conversation %v", engine.ErrCorrupt, m.Seq, o.c)
			}
			if err := o.lay(ctx, &shown); err != nil {
				return err
			}
			f(&shown)
		}
	}
	return nil
}
