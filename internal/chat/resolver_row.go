package chat

import (
	"context"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// showsControls reports whether a change is published with the conversation's controls.
func showsControls(c *Change) bool { return c.Type == ControlsChanged || c.Type == ConversationCreated }

// readRows adds what the conversations' rows say now: the external ID, and the controls.
func (r *Resolver) readRows(ctx context.Context) error {
	for i := range r.changes {
		c, out := &r.changes[i], &r.contents[i]
		if out.rowRead || c.Conversation.IsZero() || (c.Conversation.IsDirect() && !showsControls(c)) {
			continue
		}
		err := r.readRow(ctx, c, out)
		if isDamage(err) && c.Type != ControlsChanged { // the rest of the event is intact
			continue
		}
		if err := r.redactDamaged(err, int32(i)); err != nil {
			return err
		}
	}
	return nil
}

// readRow allocates only for an external ID, or to load the row.
func (r *Resolver) readRow(ctx context.Context, c *Change, out *Content) error {
	e, p := r.Service.engine, c.Partition
	if c.Type == ReportCreated { // it is stored apart from its conversation
		p = e.Partition(c.Tenant, c.Conversation)
	}
	e.View(p, func(v *engine.View) {
		if at := v.Conversation(c.Conversation); at != nil {
			out.fromRow(c, at)
		}
	})
	if out.rowRead || !r.Service.owns(p) {
		return nil
	}
	return e.Look(ctx, p, c.Conversation, func(_ *engine.View, at *engine.Conversation) { out.fromRow(c, at) })
}

func (c *Content) fromRow(change *Change, at *engine.Conversation) {
	c.rowRead = true
	if row, ok := rules.RowOf(at, change.Tenant); ok {
		c.ExternalID = row.ExternalID()
		if showsControls(change) {
			c.Controls = new(row.Controls())
		}
	}
}
