package migrate

import (
	"context"
	"time"

	"github.com/parleychat/parley/clients/server/admin"
	"github.com/parleychat/parley/internal/migrate/export"
)

func (c *conversation) isMarked(r *admin.ImportRecord) bool {
	return !r.At.After(c.Plan.Truncated) || c.export.HasTombstone(c.Plan, r.From, r.At)
}

// deleteMarked deletes the stored messages that the export marks as deleted, hidden or truncated, and reports those that it only lacks.
func (c *conversation) deleteMarked(ctx context.Context, past *history) error {
	if !past.hasMarked && !past.hasAbsent {
		return nil
	}
	guessed := export.NewTable[bool](c.export) // authors and times for which the content did not decide the match
	for m := range c.export.Messages(c.Plan) {
		if changed, _ := c.matcher.Differs(m.Position); changed {
			guessed.Set(export.KeyOf(m.From).Time(m.At), new(true))
		}
	}
	if err := c.matcher.Err(); err != nil {
		return err
	}
	var unclear error
	for r := range past.unmatched.All(nil) {
		if !c.isMarked(r) {
			c.report.Change(export.Messages, c.place(r.Seq), "missing from this export, but not marked as deleted: stays in Parley")
			continue
		}
		if guessed.Get(export.KeyOf(r.From).Time(r.At)) != nil {
			unclear = conversationError("the source has deleted one of the messages with the author and time of " + c.place(r.Seq) +
				"; delete the right one in Parley")
			continue
		}
		if err := c.api.DeleteAnyMessage(ctx, c.ID, r.Seq); err != nil {
			return err
		}
		c.report.Change(export.Messages, c.place(r.Seq), "deleted, hidden or truncated in the source: now deleted in Parley")
	}
	return unclear
}

// retire empties and freezes the copy, if there is one, of a conversation that the source has deleted or disabled.
func (c *conversation) retire(ctx context.Context) error {
	found, err := c.api.InspectConversation(ctx, "external:"+c.Plan.ID)
	c.Plan.Truncated = forever
	if refused(err) {
		c.Plan.Truncated = time.Time{} // a direct conversation can be the copy of another one of the pair
		if c.Plan.Kind != export.Direct || len(c.Plan.Members) != 2 {
			return nil
		}
		found, err = c.findDirect(ctx)
	}
	if err != nil || found.ID == "" {
		return err
	}
	c.adopt(&found)
	return c.withHistory(ctx, &found, func(*history) error { return c.setFrozen(ctx, c.Frozen || c.Kind != export.Direct) })
}

// tombstonesEnd returns the time from which the export's tombstones account for all deleted messages at the end of the history.
func (c *conversation) tombstonesEnd(past *history) time.Time {
	left := past.deletedLast
	for t := range c.export.Tombstones(c.Plan) {
		if t.At.Before(past.newest) {
			continue
		}
		left--
		if left == 0 {
			return t.At
		}
	}
	return forever
}
