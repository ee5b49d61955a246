package chat

import (
	"context"
	"fmt"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// A messageVersion is the content that a message had from some time on.
type messageVersion struct {
	At        time.Time
	Kind      parley.Kind
	Body      []byte
	Card      string
	ByBackend bool // an edit by the backend
}

// Versions returns a page of the versions of any message of a tenant, oldest first and without the first skip. Unlike
// Edits it omits none. A deleted or expired message is parley.TooLate.
func (a Admin) Versions(
	ctx context.Context, c parley.ConversationID, seq parley.Seq, skip, limit int,
) (page []messageVersion, more bool, err error) {
	s := a.Service
	sees, err := s.operatorSight(ctx, a.Tenant, c)
	if err != nil {
		return nil, false, err
	}
	f, err := s.targetIn(ctx, a.Identity(), c, &sees, seq)
	if err != nil {
		return nil, false, err
	}
	if f.Deleted {
		return nil, false, errVersionsDeleted
	}
	all := f.changes.AllEdits()
	if !f.streamed { // the original of a streamed reply is only a placeholder
		all = append([]parley.Seq{0}, all...)
	}
	all = all[min(skip, len(all)):]
	for size := 0; len(page) < min(limit, len(all)) && size < pageBytesMax; {
		v, err := s.version(ctx, s.engine.Partition(a.Tenant, c), &f, all[len(page)])
		if err != nil {
			return nil, false, err
		}
		page, size = append(page, v), size+len(v.Body)+len(v.Card)
	}
	return page, len(page) < len(all), nil
}

var errVersionsDeleted = fmt.Errorf("%w: the message was deleted, with all its versions", parley.TooLate)

// version reads an edit of a message, or for 0 its original.
func (s *Service) version(ctx context.Context, p parley.PartitionID, f *found, edit parley.Seq) (messageVersion, error) {
	if edit == 0 {
		return messageVersion{At: f.At, Kind: f.Kind, Body: f.first, Card: f.firstCard}, nil
	}
	for m, err := range s.engine.Read(ctx, p, f.editsIn, parley.SeqRange{From: edit, To: edit}) {
		switch {
		case err != nil:
			return messageVersion{}, err
		case m.Erased:
			return messageVersion{}, errVersionsDeleted
		case rules.IsEdit(m.Kind) && len(m.Body) >= rules.TargetSize:
			r, _ := rules.RevisionOf(&m.Command) // apply has accepted it
			d := rules.Decoder{Rest: m.Body}
			byBackend := d.Target().Actor.IsZero() && m.Kind != rules.KindFinish && m.Kind != rules.KindFail
			return messageVersion{rules.TimeOf(m.Time), f.Kind, append([]byte{}, r.Body...), r.Card, byBackend}, nil
		}
	}
	return messageVersion{}, fmt.Errorf("%w: cannot decode edit %d of message %d in conversation %v",
		engine.ErrCorrupt, edit, f.Seq, f.Conversation)
}
