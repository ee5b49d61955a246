package migrate

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/parleychat/parley/clients/server/admin"
	"github.com/parleychat/parley/internal/migrate/export"
)

func (c *conversation) isMarked(r *admin.ImportRecord) bool {
	return !r.At.After(c.Plan.Truncated) || c.hasTombstone(r)
}

// hasTombstone takes an erased author for anyone without a stored message.
func (c *conversation) hasTombstone(r *admin.ImportRecord) bool {
	matches := func(author string) bool { return author == r.From || (r.From == "" && !c.Authors[author]) }
	return c.export.HasTombstoneFunc(c.Plan, r.At, matches)
}

// deleteMarked deletes the stored messages that the export marks as deleted, hidden or truncated, and reports those that it only lacks.
func (c *conversation) deleteMarked(ctx context.Context, past *history) error {
	if !past.hasMarked && !past.hasAbsent {
		return nil
	}
	guessed := export.NewTable[export.Message](c.export) // the first of each author and time whose content did not decide the match
	for m := range c.export.Messages(c.Plan) {
		key := export.KeyOf(m.From).Time(m.At)
		if changed, _ := c.matcher.Differs(m.Position); changed && guessed.Get(key) == nil {
			guessed.Set(key, m)
		}
	}
	if err := c.matcher.Err(); err != nil {
		return err
	}
	var stop error
	var surplus []int64
	for r := range past.unmatched.All(nil) {
		m := guessed.Get(export.KeyOf(r.From).Time(r.At))
		changed := m != nil
		if changed && m.Remapped && !c.isMarked(r) {
			if isPart, err := c.isFirstFormPart(ctx, r, m); err != nil {
				return err
			} else if isPart {
				continue
			}
		}
		switch isPart, err := c.isSurplusPart(ctx, r, changed && !m.Remapped && !c.isMarked(r)); {
		case err != nil:
			return err
		case isPart:
			surplus = append(surplus, r.Seq)
		case !c.isMarked(r) && r.From == "" && c.Plan.HasErased: // the plan has reported it
		case !c.isMarked(r):
			past.ambiguous.Set(export.KeyOf(r.From).Time(r.At), new(true))
			c.change(export.Messages, c.place(r.Seq), "missing from this export, but not marked as deleted: stays in Parley")
		case changed:
			stop = conversationError("the source has deleted one of the messages with the author and time of " + c.place(r.Seq) +
				"; delete the right one in Parley")
		default:
			err := c.delete(ctx, r.Seq, "deleted, hidden or truncated in the source")
			if err != nil && !affectsOne(err) {
				return err
			}
			stop = cmp.Or(stop, err)
		}
	}
	for _, seq := range slices.Backward(surplus) { // a part is recognized by the one before it
		if err := c.delete(ctx, seq, "part of a split message that an edit has shortened"); err != nil {
			return err
		}
	}
	return stop
}

// isFirstFormPart reports whether a stored message is a further part of one as 0.6.0 mapped it: more of its text, or its files.
func (c *conversation) isFirstFormPart(ctx context.Context, r *admin.ImportRecord, m *export.Message) (bool, error) {
	part, err := c.storedMessage(ctx, r.Seq)
	if err != nil || r.Seq < int64(c.matcher.Seq(m.Position)) {
		return false, err
	}
	words, notes := wordsOf(&part, len(m.Files))
	if words == "" {
		return len(m.Files) > 0 && len(part.Media)+len(notes) > 0, nil
	}
	return export.MayBeCut(m.FirstText) && strings.Contains(m.FirstText, words), nil
}

// isSurplusPart reports whether a stored message continues the text of one that the source has changed, and that needs no such part now.
func (c *conversation) isSurplusPart(ctx context.Context, r *admin.ImportRecord, changed bool) (bool, error) {
	if !changed || r.Seq == 1 {
		return false, nil
	}
	before, err := c.storedMessage(ctx, r.Seq-1)
	if err != nil || before.From != r.From || !before.Imported.Equal(r.At) || !export.MayBeCut(before.Text) {
		return false, err
	}
	part, err := c.storedMessage(ctx, r.Seq)
	return len(part.Media) == 0, err
}

// delete deletes a message. After a refusal, as under a hold, the conversation stops, so that no new member can read the message.
func (c *conversation) delete(ctx context.Context, seq int64, why string) error {
	switch err := c.api.ImportDeletion(ctx, c.ID, seq); {
	case err == nil:
		c.change(export.Messages, c.place(seq), why+": now deleted in Parley")
	case !refused(err):
		return err
	case failure(err).Code != "too_late": // with that, it has expired
		c.failChange(c.place(seq), why+", but still readable in Parley, which has refused the deletion: "+err.Error())
		if !c.skipFailed {
			return conversationError("the conversation stops, because the server has refused a deletion")
		}
	}
	return nil
}

// retire empties and freezes the copy, if there is one, of a conversation that the source has deleted or disabled.
func (c *conversation) retire(ctx context.Context) error {
	found, err := c.findExternal(ctx)
	c.Plan.Truncated = forever
	if err == nil && found.ID == "" {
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
