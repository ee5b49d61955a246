package migrate

import (
	"context"
	"slices"

	"github.com/parleychat/parley/clients/server/admin"
	"github.com/parleychat/parley/internal/migrate/export"
)

// A member's gap is stored as it came about: before its first message they leave the group or block the peer, and after its
// last they come back. That is decided before each new message, so a run can continue anywhere.

// rangesMax is the server's limit for one request.
const rangesMax = 100

// crossGaps leaves the conversation with those of its members who may read the messages with a Seq.
func (c *conversation) crossGaps(ctx context.Context, seq int64) error {
	var leavers, joiners []export.Member
	for _, m := range c.WithGaps {
		switch inGap := m.Gaps.Has(seq); {
		case inGap && !c.isAbsent(m.User):
			leavers = append(leavers, m)
		case !inGap && !c.isPresent(m.User):
			joiners = append(joiners, m)
		}
	}
	if len(leavers)+len(joiners) == 0 {
		return nil
	}
	for _, step := range []func(context.Context) error{c.flush, c.sendChanges, c.storePins} { // a leaver would not see them later
		if err := step(ctx); err != nil {
			return err
		}
	}
	readFurther := slices.DeleteFunc(slices.Clone(leavers), func(m export.Member) bool { return m.ReadTo == nil || *m.ReadTo < seq })
	if err := c.markRead(ctx, readFurther); err != nil { // a mark during a block is ignored
		return err
	}
	for _, m := range leavers {
		if err := c.leave(ctx, m.User); err != nil {
			return err
		}
	}
	return c.comeBack(ctx, joiners)
}

// isAbsent and isPresent are both false in a direct conversation while it is unknown whether a load has left a block.
func (c *conversation) isAbsent(user string) bool {
	if c.Kind == export.Direct {
		return c.Blocks[user]
	}
	return c.Roles[user] == ""
}

func (c *conversation) isPresent(user string) bool {
	if blocks, known := c.Blocks[user]; c.Kind == export.Direct {
		return known && !blocks
	}
	return c.Roles[user] != ""
}

func (c *conversation) leave(ctx context.Context, user string) error {
	if c.Kind == export.Direct {
		c.Blocks[user] = true
		return c.api.SetPrivacyAs(ctx, user, admin.SetPrivacyAsRequest{Block: c.peerOf(user)})
	}
	_, err := c.remove(ctx, user, false)
	return err
}

func (c *conversation) comeBack(ctx context.Context, members []export.Member) error {
	if c.Kind != export.Direct && len(members) > 0 {
		if err := c.setPolicy(ctx, &c.Policy.OpenHistory, false); err != nil {
			return err
		}
		return c.join(ctx, members, false)
	}
	for _, m := range members {
		if err := c.unblock(ctx, m.User); err != nil {
			return err
		}
	}
	return nil
}

// unblock lifts a block that a load has set, and keeps one that the user has set since.
func (c *conversation) unblock(ctx context.Context, user string) (err error) {
	byLoad := c.Blocks[user]
	c.Blocks[user] = false
	if !byLoad && c.Newest > 0 { // a run may have stopped in the gap; see noteHidden
		byLoad, err = c.blockCovers(ctx, user, c.Newest)
	}
	if err != nil || !byLoad {
		return err
	}
	return c.api.SetPrivacyAs(ctx, user, admin.SetPrivacyAsRequest{Unblock: c.peerOf(user)})
}

// blockCovers reports whether a user has been blocking the peer since before a stored message.
func (c *conversation) blockCovers(ctx context.Context, user string, stored int64) (bool, error) {
	page, err := c.api.ExportConversation(ctx, c.ID, admin.ExportConversationQuery{})
	for _, m := range page.Members {
		if n := len(m.Gaps); m.User == user && n > 0 {
			return m.Gaps[n-1].To == 0 && m.Gaps[n-1].From <= stored, nil
		}
	}
	return false, err
}

func (c *conversation) peerOf(user string) []string {
	if first := c.Plan.Members[0].User; first != user {
		return []string{first}
	}
	return []string{c.Plan.Members[1].User}
}

// noteHidden records a stored message for the members who cannot read it.
func (c *conversation) noteHidden(m *export.Message, stored int64) {
	for _, member := range c.WithGaps {
		switch {
		case c.Kind != export.Direct || stored > c.Earlier:
		case member.Gaps.Has(m.Seq): // a run that stopped here has left its block
			delete(c.Blocks, member.User)
		default:
			c.Blocks[member.User] = false
		}
	}
	for _, member := range c.WithHidden {
		if !member.Hidden.Has(m.Seq) || member.Gaps.Has(m.Seq) {
			continue
		}
		if list := c.Hide[member.User]; len(list) > 0 && list[len(list)-1].To == stored-1 {
			list[len(list)-1].To = stored
		} else {
			c.Hide[member.User] = append(list, admin.SeqRange{From: stored, To: stored})
		}
	}
}

// storeHidden follows the read marks, because only what a member has read can be hidden.
func (c *conversation) storeHidden(ctx context.Context) error {
	for _, m := range c.Plan.Members {
		if list := c.Hide[m.User]; len(list) > 0 && c.Roles[m.User] != "" {
			if err := c.hide(ctx, m.User, list); err != nil {
				return err
			}
		}
		if m.ReadConcealed && c.Kind == export.Direct {
			if err := c.api.HideAs(ctx, c.ID, m.User, admin.HideAsRequest{ConcealRead: true}); err != nil {
				return err
			}
		}
	}
	return nil
}

func (c *conversation) hide(ctx context.Context, user string, list []admin.SeqRange) error {
	if last := list[len(list)-1].To; last > max(c.Read[user], c.ReadByAll) { // the conversation has stopped before their mark
		if err := c.api.MarkAs(ctx, c.ID, user, admin.MarkAsRequest{Read: last}); err != nil {
			return err
		}
	}
	for some := range slices.Chunk(list, rangesMax) {
		if err := c.api.HideAs(ctx, c.ID, user, admin.HideAsRequest{Messages: some}); err != nil {
			return err
		}
	}
	return nil
}
