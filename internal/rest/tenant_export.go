package rest

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/shard"
)

const exportOperation = "export-conversation"

func (a *API) registerTenantExport() {
	users := anyShard.get("/admin/export/users", "export-users", "List users with their privacy settings, blocks and suspensions")
	users.Description = "For `parley admin export-tenant`. It omits users who are being erased, so a page can be short or empty."
	forOperators(a, users, auth.ScopeRead, a.exportUsers)
	one := toConversation.get("/admin/conversations/{conversation}/export", exportOperation, "Export a conversation")
	one.Description = "For `parley admin export-tenant`. It also needs the scope `conversations`. The pages have the conversation, then " +
		"its members, then the messages that it had at the first page. Nothing deleted, expired or erased is in them, even on hold."
	forOperators(a, one, auth.ScopeRead, a.exportPageOf)
	a.registerPersonalState()
}

// UserExport is a page of a tenant's users.
type UserExport struct {
	Users  []ExportedUser `json:"users"`
	Cursor string         `json:"cursor,omitempty" doc:"Cursor for the next page. Absent on the last page."`
}

// ExportedUser is an entry of a UserExport.
type ExportedUser struct {
	Profile
	Account    string           `json:"account" doc:"An opaque ID. A new user with the name of an erased one has another."`
	Blocked    []string         `json:"blocked,omitempty" doc:"The users whom they have blocked."`
	Suspension *SuspensionTerms `json:"suspension,omitempty" doc:"Present while they are suspended."`
}

func accountOf(u parley.UserID) string {
	sum := sha256.Sum256(u[:])
	return cursorText(sum[:12])
}

var callExportUsers = newCall("export-users", false, (*API).exportUsersHere)

type userSelection struct {
	Tenant parley.TenantID
	Users  []parley.UserID
}

// exportedAtHome replaces ExportedUser in a call, because gob drops a pointer to a zero value.
type exportedAtHome struct {
	User      ExportedUser
	Suspended bool
}

func (a *API) exportUsers(ctx context.Context, tenant parley.TenantID, in *Paging) (*content[UserExport], error) {
	var after parley.UserID
	b, err := cursorOf(in.Cursor)
	if err != nil || (len(b) != 0 && len(b) != len(after)) {
		return nil, errListCursor
	}
	copy(after[:], b)
	page, err := a.tenantUsers(ctx, tenant, after, in.Limit)
	if err != nil {
		return nil, err
	}
	out := UserExport{Users: make([]ExportedUser, len(page))}
	var ids []parley.UserID
	for i := range page {
		ids = append(ids, page[i].ID)
	}
	if len(ids) == in.Limit {
		out.Cursor = cursorText(ids[len(ids)-1][:])
	}
	err = shard.Scatter(ctx, a.peers, callExportUsers.of(a), ids, a.directory().Home,
		func(some []parley.UserID) userSelection { return userSelection{tenant, some} },
		func(asked []int, found []exportedAtHome) {
			for i, at := range asked {
				if found[i].Suspended && found[i].User.Suspension == nil {
					found[i].User.Suspension = &SuspensionTerms{}
				}
				out.Users[at] = found[i].User
			}
		})
	out.Users = slices.DeleteFunc(out.Users, func(u ExportedUser) bool { return u.User == "" })
	return answer(out, err)
}

// exportUsersHere returns the zero value for a user who is erased.
func (a *API) exportUsersHere(ctx context.Context, q userSelection) ([]exportedAtHome, error) {
	infos, err := a.directory().Get(ctx, q.Users...)
	if err != nil {
		return nil, err
	}
	out := make([]exportedAtHome, len(infos))
	for i := range infos {
		info := &infos[i]
		if info.Subject == "" || info.Retired {
			continue
		}
		profile, _ := a.service.Profile(info.ID)
		u := ExportedUser{Profile: ownProfile(info.Subject, profile), Account: accountOf(info.ID)}
		u.Suspension = a.suspensionOf(parley.Identity{Tenant: q.Tenant, User: info.ID})
		blocked := a.newNames()
		if err := blocked.load(ctx, info.Blocks()...); err != nil {
			return nil, err
		}
		for _, other := range info.Blocks() {
			if name := blocked.of(other); name != "" {
				u.Blocked = append(u.Blocked, name)
			}
		}
		slices.Sort(u.Blocked)
		out[i] = exportedAtHome{u, a.admin(q.Tenant).Suspended(info.ID)}
	}
	return out, nil
}

// exportNames names the users of a response. A user whose erasure has begun has no name, even while a hold keeps it.
type exportNames struct {
	api      *API
	subjects map[parley.UserID]string
	erasing  map[parley.UserID]bool
	named    map[parley.UserID]bool
}

func (a *API) newNames() *exportNames {
	return &exportNames{a, map[parley.UserID]string{}, map[parley.UserID]bool{}, map[parley.UserID]bool{}}
}

func (n *exportNames) load(ctx context.Context, users ...parley.UserID) error {
	var unknown []parley.UserID
	for _, u := range users {
		if _, known := n.subjects[u]; !known && !u.IsZero() {
			n.subjects[u], unknown = "", append(unknown, u)
		}
	}
	infos, err := n.api.directory().Get(ctx, unknown...)
	for i := range infos {
		switch info := &infos[i]; {
		case !info.Current:
			return fmt.Errorf("%w: the home shard of a user does not answer", parley.Unavailable)
		case info.Retired:
			n.erasing[info.ID] = true
		default:
			n.subjects[info.ID] = info.Subject
		}
	}
	return err
}

// of returns the name of a user who is loaded, or "".
func (n *exportNames) of(u parley.UserID) string {
	if n.subjects[u] != "" {
		n.named[u] = true
	}
	return n.subjects[u]
}

// accounts returns those of the users whom of has named.
func (n *exportNames) accounts() (list []string) {
	for u := range n.named {
		list = append(list, accountOf(u))
	}
	slices.Sort(list)
	return list
}
