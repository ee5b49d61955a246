package migrate

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/parleychat/parley/clients/server/admin"
	"github.com/parleychat/parley/internal/migrate/export"
)

const extraReaction = "not in this export, but may have been added in Parley: stays"

func plainEmoji(emoji string) string { return strings.ReplaceAll(emoji, "\ufe0f", "") }

// compareReactions adds the reactions that a message lacks, and removes the imported ones that the export lacks.
// The server names only the first users of an emoji, and none in a room.
func (c *conversation) compareReactions(ctx context.Context, m *export.Message, stored *admin.Message) error {
	if len(m.Reactions)+len(stored.Reactions) == 0 {
		return nil
	}
	named, unnamed := map[string]string{}, map[string]int64{} // the emoji by user, and the count by emoji
	for _, r := range stored.Reactions {
		unnamed[plainEmoji(r.Emoji)] += r.Count - int64(len(r.Users))
		for _, user := range r.Users {
			named[user] = plainEmoji(r.Emoji)
		}
	}
	var missing []export.Reaction
	for _, r := range m.Reactions {
		if named[r.User] == plainEmoji(r.Emoji) {
			c.done(export.Counts{export.Reactions: 1})
		} else {
			missing = append(missing, r)
			unnamed[plainEmoji(r.Emoji)]--
		}
		delete(named, r.User)
	}
	for _, r := range missing {
		if !c.marksReactions() && unnamed[plainEmoji(r.Emoji)] >= 0 { // to be sure, it would have to lift a freeze
			c.done(export.Counts{export.Reactions: 1})
		} else if err := c.react(ctx, m, stored.Seq, r); err != nil {
			return err
		}
	}
	if m.SomeReactions {
		return nil
	}
	return c.removeReactions(ctx, m, stored.Seq, named, unnamed)
}

// marksReactions reports whether the server records which reactions are imported. Those also pass a freeze.
func (c *conversation) marksReactions() bool { return c.Kind != export.Room }

func (c *conversation) react(ctx context.Context, m *export.Message, seq int64, r export.Reaction) error {
	if err := c.liftSettings(ctx); err != nil {
		return err
	}
	if !c.marksReactions() {
		if err := c.setFrozen(ctx, false); err != nil {
			return err
		}
	}
	return c.queue(ctx, m.Where, admin.ImportedChange{Type: "reaction", Seq: seq, User: r.User, Emoji: r.Emoji})
}

func (c *conversation) removeReactions(
	ctx context.Context, m *export.Message, seq int64, named map[string]string, unnamed map[string]int64,
) error {
	stays := slices.ContainsFunc(slices.Collect(maps.Values(unnamed)), func(n int64) bool { return n > 0 })
	for _, user := range slices.Sorted(maps.Keys(named)) {
		switch {
		case c.Roles[user] == "": // a plan has no reactions of former members
		case !c.marksReactions():
			stays = true
		default:
			if err := c.react(ctx, m, seq, export.Reaction{User: user}); err != nil {
				return err
			}
		}
	}
	if stays {
		c.change(export.Reactions, m.Where+": "+c.place(seq), extraReaction)
	}
	return nil
}
