package migrate

import (
	"cmp"
	"context"
	"slices"

	"github.com/parleychat/parley/clients/server/admin"
	"github.com/parleychat/parley/internal/migrate/export"
)

// storePoll gives a stored poll its votes and totals, and then closes it if it was closed.
func (c *conversation) storePoll(ctx context.Context, m *export.Message, stored *admin.Message) (err error) {
	has := cmp.Or(stored.Poll, &admin.PollResult{})
	sameCount := func(total int64, option admin.PollOption) bool { return total == option.Count }
	if !has.Closed && (has.Voters != m.Poll.Voters || !slices.EqualFunc(m.Poll.Totals, has.Options, sameCount)) {
		err = c.storeVotes(ctx, m, stored.Seq)
	}
	if err == nil && m.Poll.Closed && !has.Closed {
		err = c.api.AdminClosePoll(ctx, c.ID, stored.Seq)
	}
	return err
}

func (c *conversation) storeVotes(ctx context.Context, m *export.Message, seq int64) error {
	if len(m.Poll.Votes) > 0 {
		if err := cmp.Or(c.setFrozen(ctx, false), c.liftSettings(ctx)); err != nil {
			return err
		}
	}
	named := int64(0)
	for _, v := range m.Poll.Votes {
		switch err := c.api.VoteAs(ctx, c.ID, seq, v.User, admin.VoteAsRequest{Options: v.Options}); {
		case refused(err):
			c.change(export.Messages, m.Where, "vote only counted, because the server has refused it: "+err.Error())
		case err != nil:
			return err
		default:
			named++
		}
	}
	if m.Poll.Voters <= named {
		return nil
	}
	err := c.api.ImportPollTotals(ctx, c.ID, seq, admin.ImportPollTotalsRequest{Voters: m.Poll.Voters, Totals: m.Poll.Totals})
	if refused(err) {
		c.change(export.Messages, m.Where, "totals of the poll not stored: "+err.Error())
		return nil
	}
	return err
}
