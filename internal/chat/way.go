package chat

import (
	"context"
	"fmt"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// Way is how a message came to its readers, as far as the store knows: not what it says.
type Way struct {
	From parley.UserID
	At   time.Time // its stamp

	// Timing is when it came how far on its way through the engine. Timed says that this
	// is still remembered.
	Timing engine.Timing
	Timed  bool

	// Members are those whom it is for, with their watermarks of now; of a channel those
	// who have a role in it.
	Members []Member
}

// Way tells the operator of a tenant how a message came to its readers. Where there is no
// such conversation it is parley.NotMember, where it has no such message
// parley.BadRequest. It may wait for the disk.
func (s *Service) Way(ctx context.Context, tenant parley.TenantID, c parley.ConversationID, seq parley.Seq) (w Way, err error) {
	p := s.engine.Partition(tenant, c)
	known, last := false, parley.Seq(0)
	err = s.engine.Look(ctx, p, c, func(_ *engine.View, at *engine.Conversation) {
		row, ok := rules.RowOf(at, tenant)
		if !ok {
			return
		}
		known, last = true, at.Last()
		for i := range row.Members() {
			if m := row.Place(i); m.BelongsAt(seq) {
				w.Members = append(w.Members, memberOf(m))
			}
		}
	})
	switch {
	case err != nil:
		return Way{}, err
	case !known:
		return Way{}, parley.NotMember
	case seq == 0 || seq > last:
		return Way{}, fmt.Errorf("%w: message not found: the conversation has messages 1 to %d", parley.BadRequest, last)
	}
	for m, err := range s.engine.Read(ctx, p, c, parley.SeqRange{From: seq, To: seq}) {
		if err != nil {
			return Way{}, err
		}
		shown, _ := rules.MessageOf(c, &m)
		w.From, w.At = shown.From, shown.At
		w.Timing, w.Timed = s.engine.Timing(m.Partition, m.Index)
	}
	if err := DirectoryOf(s).Load(ctx, w.From); err != nil {
		return Way{}, err
	}
	return w, loadNamed(ctx, s, w.Members, namedMember)
}
