// Package extract reads what the export of a tenant needs from a conversation's rows, and no other read returns: which
// messages each member can see, everyone who has reacted or voted, and when a message expires. It changes nothing.
package extract

import (
	"context"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// Conversation is a copy of a conversation's row. It serves one request.
type Conversation struct {
	Row  rules.Conversation
	Last parley.Seq

	engine    *engine.Engine
	partition parley.PartitionID
	id        parley.ConversationID
	now       time.Time
	retention uint32 // seconds
	timers    rules.Timers

	blockID parley.ConversationID // of the amendments that were read last
	block   rules.AmendedBlock
}

// Open returns parley.NotMember if the tenant has no such conversation.
func Open(
	ctx context.Context, e *engine.Engine, tenant parley.TenantID, id parley.ConversationID, now time.Time, retention time.Duration,
) (*Conversation, error) {
	c := &Conversation{engine: e, partition: e.Partition(tenant, id), id: id, now: now, retention: uint32(retention / time.Second)}
	err := e.Look(ctx, c.partition, id, func(_ *engine.View, at *engine.Conversation) {
		if row, ok := rules.RowOf(at, tenant); ok {
			c.Row, c.Last = slices.Clone(row), at.Last()
		}
	})
	if err != nil {
		return nil, err
	}
	if c.Row == nil || rules.HoldsCopies(id) {
		return nil, parley.NotMember
	}
	c.timers = c.Row.Timers()
	return c, nil
}

// companion returns the zero value if the row does not exist.
func companion[T any](ctx context.Context, c *Conversation, id parley.ConversationID, decode func([]byte) (T, error)) (row T, err error) {
	var invalid error
	err = c.engine.Look(ctx, c.partition, id, func(_ *engine.View, at *engine.Conversation) {
		if at != nil {
			row, invalid = decode(at.Row())
		}
	})
	if err != nil {
		return row, err
	}
	return row, invalid
}

// HidesMetadata reports whether a user who blocks the peer is not shown the metadata.
func (c *Conversation) HidesMetadata() bool {
	if c.Row.Kind() != parley.Direct {
		return false
	}
	all := c.Row.Info().Metadata
	return c.Row.Place(0).Info().Metadata != all || c.Row.Place(1).Info().Metadata != all
}

// Former returns the number of a group's former members.
func (c *Conversation) Former() (n int) {
	for i := range c.Row.Members() {
		if m := c.Row.Place(i); c.Row.Kind() == parley.Group && m.Role() == 0 && !m.Flag(rules.FlagErased) {
			n++
		}
	}
	return n
}
