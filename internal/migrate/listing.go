package migrate

import (
	"context"
	"crypto/sha256"
	"fmt"

	"github.com/parleychat/parley/clients/server/admin"
	"github.com/parleychat/parley/internal/migrate/export"
)

// The server's limits for a list of conversations.
const (
	listPageSize     = 200
	listedMembersMax = 100
)

// listing has the state of each conversation of the tenant at the start of a run.
type listing struct {
	complete           bool
	byExternal, byPair export.Table[[]byte]
}

// stateOf returns a digest that changes with any change of a conversation. The time of the last change
// distinguishes equal versions on two servers, or after a restore.
func stateOf(found *admin.Inspected) []byte {
	sum := sha256.New()
	_, _ = fmt.Fprintln(sum, found.ID, found.Version, found.Changed.UnixMicro(), found.Last, found.RulesVersion)
	for _, m := range found.Members[:min(len(found.Members), listedMembersMax)] {
		_, _ = fmt.Fprintf(sum, "%q %s\n", m.User, m.Role)
	}
	return sum.Sum(nil)
}

func pairKey(a, b string) export.Key { return export.KeyOf(min(a, b)).Text(max(a, b)) }

// list gives up when it has made more requests than the export has conversations, because comparing those is then cheaper.
func (l *loader) list(ctx context.Context) error {
	l.listing = listing{byExternal: export.NewTable[[]byte](l.export), byPair: export.NewTable[[]byte](l.export)}
	left := l.report.Total[export.Conversations]
	for page, err := range l.api.ListAllConversationsPages(ctx, admin.ListAllConversationsQuery{Limit: listPageSize}) {
		if refused(err) { // a conversation was deleted while its page was read
			return nil
		} else if err != nil {
			return err
		}
		for _, found := range page.Conversations {
			if found.ExternalID != "" {
				l.listing.byExternal.Set(export.KeyOf(found.ExternalID), new(stateOf(&found)))
			} else if found.Kind == export.Direct && len(found.Members) == 2 {
				l.listing.byPair.Set(pairKey(found.Members[0].User, found.Members[1].User), new(stateOf(&found)))
			}
		}
		left--
		if left < 0 && page.Cursor != "" {
			return nil
		}
	}
	l.listing.complete = true
	return nil
}

// stateFor returns the state of the conversation that a run would compare with a plan, or nil.
func (all *listing) stateFor(p *export.Plan) *[]byte {
	if !all.complete {
		return nil
	}
	if state := all.byExternal.Get(export.KeyOf(p.ID)); state != nil || len(p.Members) != 2 {
		return state
	}
	return all.byPair.Get(pairKey(p.Members[0].User, p.Members[1].User))
}

// findExternal returns the group or room with the plan's ID, or the zero value.
func (c *conversation) findExternal(ctx context.Context) (admin.Inspected, error) {
	if c.listing.complete && c.listing.byExternal.Get(export.KeyOf(c.Plan.ID)) == nil {
		return admin.Inspected{}, nil
	}
	found, err := c.api.InspectConversation(ctx, "external:"+c.Plan.ID)
	if refused(err) {
		return admin.Inspected{}, nil
	}
	return found, err
}
