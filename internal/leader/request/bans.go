package request

import (
	"context"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/leader/work"
)

// changeBans does the last part of a request to change members.
func (h conversations) changeBans(ctx context.Context, j *work.Job) error {
	q, who, c := j.Request.ChangeMembers, j.Who, j.Conversation
	users, err := h.service.Users(who.Tenant, slices.Concat(q.Ban, q.Unban))
	if err != nil {
		return err
	}
	var until time.Time
	if q.BanUntil != 0 {
		until = time.UnixMicro(q.BanUntil)
	}
	deleteWithFiles := func(seq parley.Seq) error {
		return h.files.DeleteMessage(ctx, who.Tenant, c, seq, func() error { return h.service.Delete(ctx, who, c, seq) })
	}
	for _, u := range users[:len(q.Ban)] {
		err := h.service.Ban(ctx, who, c, u, until)
		if err == nil && q.DeleteMessages {
			err = h.service.DeleteRecent(ctx, who, c, u, deleteWithFiles)
		}
		if err != nil {
			return err
		}
	}
	for _, u := range users[len(q.Ban):] {
		if err := h.service.Unban(ctx, who, c, u); err != nil {
			return err
		}
	}
	return nil
}
