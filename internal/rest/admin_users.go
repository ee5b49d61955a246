package rest

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/shard"
)

func (a *API) registerAdminUsers() {
	const devices = "/admin/users/{user}/devices"
	forOperators(a, anyShard.get("/admin/users", "list-users", "List users"), auth.ScopeRead, a.listUsers)
	all := toUser.delete(devices, "revoke-user-devices", "Revoke all devices of a user")
	all.Description = "Closes their connections, and rejects each device and the token that it last connected with. " +
		"The user can sign in with another token."
	forOperators(a, all, auth.ScopeUsers, a.revokeDevices)
	forOperators(a, toUser.delete(devices+"/{device}", "revoke-user-device",
		"Revoke one device of a user"), auth.ScopeUsers, a.revokeOneDevice)
}

// Paging selects a page of an admin list.
type Paging struct {
	Cursor string `query:"cursor" doc:"Cursor from the previous page. Omit it for the first page."`
	Limit  int    `query:"limit" minimum:"1" maximum:"200" default:"100"`
}

// UserList is a page of a tenant's users, in a stable but arbitrary order.
type UserList struct {
	Users  []ListedUser `json:"users"`
	Cursor string       `json:"cursor,omitempty" doc:"Cursor for the next page. Absent on the last page."`
}

// ListedUser is an entry of a UserList.
type ListedUser struct {
	User    string    `json:"user"`
	Name    string    `json:"name,omitempty"`
	Picture string    `json:"picture,omitempty"`
	Created time.Time `json:"created"`

	Metadata  Metadata `json:"metadata,omitempty"`
	Suspended bool     `json:"suspended,omitempty"`
	Service   bool     `json:"service,omitempty" doc:"The user is a service account."`
	Erasing   bool     `json:"erasing,omitempty" doc:"The user is locked out, and their erasure waits for a hold or is otherwise unfinished."`
}

func (a *API) listUsers(ctx context.Context, tenant parley.TenantID, in *Paging) (*content[UserList], error) {
	var after parley.UserID
	b, err := cursorOf(in.Cursor)
	if err != nil || (len(b) != 0 && len(b) != len(after)) {
		return nil, fmt.Errorf("%w: invalid cursor; use one returned by this endpoint", parley.BadRequest)
	}
	copy(after[:], b)
	page, err := a.tenantUsers(ctx, tenant, after, in.Limit+1)
	if err != nil {
		return nil, err
	}
	out := UserList{Users: []ListedUser{}}
	if len(page) > in.Limit {
		page = page[:in.Limit]
		out.Cursor = cursorText(page[in.Limit-1].ID[:])
	}
	subjects := make([]string, len(page))
	for i := range page {
		subjects[i] = page[i].Subject
	}
	active, err := a.directory().Find(ctx, tenant, subjects...) // it leaves out those who are being erased
	if err != nil {
		return nil, err
	}
	for i, u := range page {
		out.Users = append(out.Users, ListedUser{
			u.Subject, u.Profile.Name, u.Profile.Picture, u.Created, Metadata(u.Profile.Metadata), u.Suspended, u.Profile.Service,
			active[i] != u.ID,
		})
	}
	return answer(out, nil)
}

// usersTogether is how many users are written concurrently, so that they share log writes.
const usersTogether = 250

// importUsers checks all users before it stores any.
func (a *API) importUsers(ctx context.Context, tenant parley.TenantID, in *usersInput) (*nothing, error) {
	changes := make(map[string]chat.ProfileChange, len(in.Body.Users))
	for i, u := range in.Body.Users {
		earlier := changes[u.User]
		change := chat.ProfileChange{Name: cmp.Or(u.Name, earlier.Name), Picture: cmp.Or(u.Picture, earlier.Picture), Metadata: earlier.Metadata}
		change.Service = cmp.Or(u.Service, earlier.Service)
		if u.Metadata != "" {
			change.Metadata = new(string(u.Metadata))
		}
		err := change.Check(a.service)
		if !auth.ValidSubject(u.User) {
			err = errSubject
		}
		if err != nil {
			return nil, fmt.Errorf("users[%d], user %.128q: %w", i, u.User, err)
		}
		changes[u.User] = change
	}
	return done(shard.Scatter(ctx, a.peers, callPut.of(a), slices.Sorted(maps.Keys(changes)),
		func(subject string) parley.PartitionID { return a.directory().HomeOf(tenant, subject) },
		func(subjects []string) userImport {
			q := userImport{Tenant: tenant}
			for _, subject := range subjects {
				c := changes[subject]
				q.Users = append(q.Users, importedUser{
					subject, optionalOf(c.Name), optionalOf(c.Picture), optionalOf(c.Metadata), c.Service != nil, c.Service != nil && *c.Service,
				})
			}
			return q
		}, nil))
}

type userImport struct {
	Tenant parley.TenantID
	Users  []importedUser
}

type importedUser struct {
	Subject                 string
	Name, Picture, Metadata optional
	SetsService, Service    bool
}

// optional replaces *string in calls, because gob turns a pointer to "" into nil.
type optional struct {
	Set  bool
	Text string
}

func optionalOf(text *string) optional {
	if text == nil {
		return optional{}
	}
	return optional{true, *text}
}

func (o optional) pointer() *string {
	if !o.Set {
		return nil
	}
	return &o.Text
}

func (a *API) putHere(ctx context.Context, q userImport) (bool, error) {
	for users := range slices.Chunk(q.Users, usersTogether) {
		errs := make([]error, len(users))
		var writes sync.WaitGroup
		for i, u := range users {
			writes.Go(func() {
				change := chat.ProfileChange{Name: u.Name.pointer(), Picture: u.Picture.pointer(), Metadata: u.Metadata.pointer()}
				if u.SetsService {
					change.Service = &u.Service
				}
				if err := a.putUser(ctx, q.Tenant, u.Subject, change); err != nil {
					errs[i] = fmt.Errorf("user %q: %w", u.Subject, err)
				}
			})
		}
		writes.Wait()
		if err := cmp.Or(errs...); err != nil {
			return false, err
		}
	}
	return true, nil
}

// putUser writes nothing if nothing changes, so repeating an interrupted request is cheap.
func (a *API) putUser(ctx context.Context, tenant parley.TenantID, subject string, change chat.ProfileChange) error {
	who, err := a.enter(ctx, tenant, subject)
	if err != nil {
		return err
	}
	now, _ := a.service.Profile(who.User)
	newName := change.Name != nil && *change.Name != now.Name
	newPicture := change.Picture != nil && *change.Picture != now.Picture
	newMetadata := change.Metadata != nil && *change.Metadata != cmp.Or(now.Metadata, "{}")
	newService := change.Service != nil && *change.Service != now.Service
	if newName || newPicture || newMetadata || newService {
		_, err = a.sessions.SetProfile(ctx, who, change)
	}
	return err
}

func (a *API) revokeDevices(ctx context.Context, tenant parley.TenantID, in *OfUser) (*nothing, error) {
	who, err := a.known(tenant, in.User)
	if err != nil {
		return nil, err
	}
	devices := chat.KeysOf(a.service).Withdrawn(who)
	for _, d := range a.service.Devices(who) {
		devices = append(devices, d.ID)
	}
	errs := make([]error, len(devices))
	var revoking sync.WaitGroup
	for i, d := range devices { // concurrently, because each can wait for a shard that is down
		revoking.Go(func() { errs[i] = a.sessions.RevokeDevice(ctx, who, d) })
	}
	revoking.Wait()
	if err := cmp.Or(errs...); err != nil {
		return nil, err
	}
	a.sessions.Dismiss(who.User) // also devices beyond the number that an account lists
	return done(nil)
}

// OfDevice names a device in the path.
type OfDevice struct {
	Device string `path:"device" format:"uuid"`
}

type userDeviceInput struct {
	OfUser
	OfDevice
}

func (a *API) revokeOneDevice(ctx context.Context, tenant parley.TenantID, in *userDeviceInput) (*nothing, error) {
	who, err := a.known(tenant, in.User)
	if err != nil {
		return nil, err
	}
	return a.revokeDevice(ctx, who, &in.OfDevice)
}
