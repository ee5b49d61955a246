package migrate

import (
	"bytes"
	"context"

	"github.com/parleychat/parley/clients/server/admin"
	"github.com/parleychat/parley/internal/migrate/export"
)

// findDirect returns the direct conversation of the plan's two members, or the zero value.
func (c *conversation) findDirect(ctx context.Context) (admin.Inspected, error) {
	query := admin.ListAllConversationsQuery{Kind: export.Direct, Member: []string{c.Plan.Members[0].User, c.Plan.Members[1].User}}
	for page, err := range c.api.ListAllConversationsPages(ctx, query) {
		if err != nil {
			return admin.Inspected{}, err
		}
		if len(page.Conversations) > 0 {
			return c.api.InspectConversation(ctx, page.Conversations[0].ID)
		}
	}
	return admin.Inspected{}, nil
}

// isNotice reports whether a message is marked as a notice, or is that of a bot or the system between two people.
func (c *conversation) isNotice(m *export.Message) bool {
	return m.Notice || (c.Kind == export.Direct && !c.Plan.HasMember(m.From))
}

// chooseKind keeps a pair's direct conversation for the plan whose messages it has. Which one is the oldest can change between exports.
func (c *conversation) chooseKind(ctx context.Context) error {
	p := c.Plan
	direct, err := c.findDirect(ctx)
	if err != nil || direct.ID == "" {
		return err
	}
	digests, taken, own := export.NewTable[[]byte](c.export), false, false
	for page, err := range c.api.ListImportsPages(ctx, direct.ID, admin.ListImportsQuery{}) {
		if err != nil {
			return err
		}
		for _, r := range page.Messages {
			taken, own = taken || !r.Deleted, own || c.export.HasTombstone(p, r.From, r.At)
			digests.Set(export.KeyOf(r.From).Time(r.At), new(currentDigest(&r)))
		}
	}
	for m := range c.export.Messages(p) {
		if sum := digests.Get(export.KeyOf(m.From).Time(m.At)); sum != nil {
			own = own || p.Pair || len(m.Files) > 0 || bytes.Equal(*sum, digestOf(m)) || hasFirstDigest(m, *sum)
		}
	}
	if own {
		p.Kind, p.Title, p.Description, p.Picture = export.Direct, "", "", ""
	} else if taken && p.Kind == export.Direct {
		p.Kind, p.Title = export.Group, p.ID
	}
	return nil
}
