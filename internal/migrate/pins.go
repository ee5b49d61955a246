package migrate

import (
	"context"

	"github.com/parleychat/parley/clients/server/admin"
	"github.com/parleychat/parley/internal/migrate/export"
)

type pin struct {
	seq   int64
	where string
}

func (c *conversation) comparePin(m *export.Message, stored *admin.Message) {
	switch {
	case m.Pinned && stored.Pinned:
		c.done(export.Counts{export.Pins: 1})
	case m.Pinned:
		c.pins = append(c.pins, pin{stored.Seq, m.Where})
	case stored.Pinned:
		c.extraPins = append(c.extraPins, stored.Seq)
	}
}

// storePins runs before the last message, so that a pin's system message is not the conversation's preview.
func (c *conversation) storePins(ctx context.Context) error {
	if err := c.removePins(ctx); err != nil {
		return err
	}
	for _, p := range c.pins {
		if err := c.account(export.Counts{export.Pins: 1}, p.where, c.api.AdminPinMessage(ctx, c.ID, p.seq)); err != nil {
			return err
		}
	}
	c.pins, c.extraPins = nil, nil
	return nil
}

// removePins unpins what the export no longer pins, unless a member has pinned it in Parley.
func (c *conversation) removePins(ctx context.Context) error {
	if len(c.extraPins) == 0 {
		return nil
	}
	byBackend := map[int64]bool{}
	for page, err := range c.api.InspectMessagesPages(ctx, c.ID, admin.InspectMessagesQuery{After: &c.extraPins[0], Limit: pageSize}) {
		if err != nil {
			return err
		}
		for _, m := range page.Messages {
			if m.Event != nil && m.Event.Type == "pinned" {
				byBackend[m.Event.Seq] = m.Event.ByOperator
			}
		}
	}
	for _, seq := range c.extraPins {
		if !byBackend[seq] {
			c.change(export.Pins, c.place(seq), "not in this export, but pinned in Parley: stays")
		} else if err := c.api.AdminUnpinMessage(ctx, c.ID, seq); err != nil {
			return err
		} else {
			c.change(export.Pins, c.place(seq), "unpinned in the source: now unpinned in Parley")
		}
	}
	return nil
}
