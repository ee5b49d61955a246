package migrate

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"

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
	complete, isEmpty  bool
	byExternal, byPair export.Table[listed]
	closed             export.Table[string] // the IDs of direct conversations with an erased user, by the other user and ID
}

type listed struct {
	ID, Kind string
	State    []byte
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

func (all *listing) add(conversations []admin.Inspected) {
	for i := range conversations {
		found := &conversations[i]
		all.isEmpty = false
		users := slices.DeleteFunc(slices.Clone(found.Members), func(m admin.Member) bool { return m.User == "" })
		entry := &listed{ID: found.ID, Kind: found.Kind, State: stateOf(found)}
		if found.Kind == "channel" {
			entry.Kind = export.Room
		}
		switch {
		case found.ExternalID != "":
			all.byExternal.Set(export.KeyOf(found.ExternalID), entry)
		case found.Kind == export.Direct && len(users) == 2:
			all.byPair.Set(pairKey(users[0].User, users[1].User), entry)
		case found.Kind == export.Direct && len(users) == 1:
			all.closed.Set(export.KeyOf(users[0].User).Text(found.ID), &found.ID)
		}
	}
}

func pairKey(a, b string) export.Key { return export.KeyOf(min(a, b)).Text(max(a, b)) }

// list gives up when it has made more requests than the export has conversations, because comparing those is then cheaper.
func (l *loader) list(ctx context.Context) error {
	l.listing = listing{byExternal: export.NewTable[listed](l.export), byPair: export.NewTable[listed](l.export)}
	l.listing.closed, l.listing.isEmpty = export.NewTable[string](l.export), true
	left := l.report.Total[export.Conversations]
	for page, err := range l.api.ListAllConversationsPages(ctx, admin.ListAllConversationsQuery{Limit: listPageSize}) {
		if refused(err) { // a conversation was deleted while its page was read
			l.listing.isEmpty = false
			return nil
		} else if err != nil {
			return err
		}
		l.listing.add(page.Conversations)
		left--
		if left < 0 && page.Cursor != "" {
			return nil
		}
	}
	l.listing.complete = true
	return nil
}

// find returns the conversation that a run would compare with a plan, or nil.
func (all *listing) find(p *export.Plan) *listed {
	if !all.complete {
		return nil
	}
	if found := all.byExternal.Get(export.KeyOf(p.ID)); found != nil || len(p.Members) != 2 {
		return found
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
