package migrate

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/parleychat/parley/clients/server/admin"
	"github.com/parleychat/parley/internal/migrate/export"
)

// roster is what a conversation's version does not cover: its bans, and a room's followers with their reactions.
type roster struct {
	members map[string]admin.ExportedMember
	bans    admin.Bans
	digest  []byte
}

// needsRoster reports whether a list of conversations is not enough to show that one is unchanged.
func needsRoster(p *export.Plan, kind string) bool { return kind == export.Room || len(p.Banned) > 0 }

func (l *loader) readRoster(ctx context.Context, conversation string) (*roster, error) {
	r, sum := &roster{members: map[string]admin.ExportedMember{}}, sha256.New()
	for page, err := range l.api.ExportConversationPages(ctx, conversation, admin.ExportConversationQuery{}) {
		if err != nil {
			return nil, err
		}
		if page.Bans != nil {
			r.bans = *page.Bans
			_, _ = fmt.Fprintf(sum, "%q %v\n", r.bans.Users, r.bans.Until)
		}
		for _, m := range page.Members {
			_, _ = fmt.Fprintf(sum, "%q %s %v\n", m.User, m.Role, m.Reactions)
			m.Reactions = nil
			r.members[m.User] = m
		}
		if len(page.Messages) > 0 || (len(page.Members) == 0 && page.Conversation == nil) { // they follow the members
			break
		}
	}
	r.digest = sum.Sum(nil)
	return r, nil
}

// hasBans reports whether everyone whom a plan bans is banned.
func (r *roster) hasBans(p *export.Plan) bool {
	return !slices.ContainsFunc(p.Banned, func(m export.Member) bool { return !slices.Contains(r.bans.Users, m.User) })
}
