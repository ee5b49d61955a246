package rest

import (
	"context"
	"fmt"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/actions"
	"github.com/parleychat/parley/internal/leader/hook"
)

func (a *API) registerPeople() {
	forUsers(a, toCaller.get("/profile", "get-profile", "Get the user's own profile"), a.ownProfile)
	forUsers(a, toCaller.patch("/profile", "set-profile", "Update the user's own profile"), a.setProfile)
	forUsers(a, anyShard.get("/profiles", "list-profiles", "Get the public profiles of users"), a.profiles)
	search := anyShard.get("/users", "search-users", "Search users by display name")
	search.Description = "Ignores case and accents, and returns the best matches first. Fails with `unsupported` unless the server runs with `--user-search`."
	forUsers(a, search, a.searchUsers)
	forUsers(a, toCaller.get("/devices", "list-devices", "List the user's own devices"), a.devices)
	forUsers(a, toCaller.delete("/devices/{device}", "revoke-device",
		"Revoke a device and the token that it connected with"), a.revokeDevice)
	forUsers(a, toCaller.put("/blocks/{user}", "block", "Block a user"), a.block)
	forUsers(a, toCaller.delete("/blocks/{user}", "unblock", "Unblock a user"), a.unblock)
}

// Profile is what a user shows of himself.
type Profile struct {
	User       string `json:"user"`
	Name       string `json:"name,omitempty"`
	Picture    string `json:"picture,omitempty"`
	LastSeenTo string `json:"last_seen_to,omitempty" enum:"shared,everybody,nobody" doc:"Who can see the user's last-seen time. Only in the user's own profile."`
	HideReads  bool   `json:"hide_reads,omitempty" doc:"Turns off read receipts in direct conversations, in both directions. Only in the user's own profile."`

	Metadata Metadata `json:"metadata,omitempty" doc:"Set by the application's backend. Only in the user's own profile."`
	Service  bool     `json:"service,omitempty" doc:"The user is a service account."`
}

var audiences = []string{parley.Shared: "shared", parley.Everybody: "everybody", parley.Nobody: "nobody"}

func ownProfile(user string, p chat.Profile) Profile {
	return Profile{user, p.Name, p.Picture, audiences[p.LastSeenTo], p.HideReads, Metadata(p.Metadata), p.Service}
}

func (a *API) ownProfile(_ context.Context, who parley.Identity, _ *struct{}) (*content[Profile], error) {
	p, _ := a.service.Profile(who.User)
	return answer(ownProfile(a.subject(who.User), p), nil)
}

type profileInput struct {
	Body struct {
		Name       *string `json:"name,omitempty" maxLength:"100" doc:"Display name. An empty string clears it. With --set-names=backend, users cannot change it."`
		Picture    *string `json:"picture,omitempty" maxLength:"512" doc:"Reference to a picture, at most 512 bytes: a URL, or media: and the ID from upload-picture. An empty string clears it."`
		LastSeenTo *string `json:"last_seen_to,omitempty" enum:"shared,everybody,nobody"`
		HideReads  *bool   `json:"hide_reads,omitempty"`
	}
}

func (a *API) setProfile(ctx context.Context, who parley.Identity, in *profileInput) (*content[Profile], error) {
	newName, err := actions.OwnName(a.service, who, in.Body.Name)
	if err != nil {
		return nil, err
	}
	shown := hook.Shown{Name: hook.Value(newName), Picture: hook.Value(in.Body.Picture)}
	if err := a.opts.Hook.Check(ctx, who, hook.Text{Action: hook.Profile, Shown: shown}); err != nil {
		return nil, err
	}
	change := chat.ProfileChange{Name: newName, Picture: in.Body.Picture, HideReads: in.Body.HideReads}
	if in.Body.LastSeenTo != nil {
		for to, name := range audiences {
			if name == *in.Body.LastSeenTo {
				p := parley.Privacy(to)
				change.LastSeenTo = &p
			}
		}
	}
	p, err := a.sessions.SetProfile(ctx, who, change)
	return answer(ownProfile(a.subject(who.User), p), err)
}

type profilesInput struct {
	Users []string `query:"user,explode" required:"true" minItems:"1" maxItems:"200" example:"[\"ann\",\"bob\"]"`
}

// Profiles are those of some users. Of one who does not exist nothing is shown.
type Profiles struct {
	Profiles []Profile `json:"profiles"`
}

func (a *API) profiles(ctx context.Context, who parley.Identity, in *profilesInput) (*content[Profiles], error) {
	users, err := a.directory().Find(ctx, who.Tenant, in.Users...)
	if err != nil {
		return nil, err
	}
	out := Profiles{make([]Profile, len(in.Users))}
	for i, subject := range in.Users {
		out.Profiles[i].User = subject
		if u := users[i]; !u.IsZero() {
			p, _ := a.service.Profile(u)
			out.Profiles[i] = Profile{User: subject, Name: p.Name, Picture: p.Picture, Service: p.Service}
		}
	}
	return answer(out, nil)
}

type searchInput struct {
	Query string `query:"q" required:"true" minLength:"1" maxLength:"100" doc:"Part of a display name." example:"ann"`
	Limit int    `query:"limit" minimum:"1" maximum:"50" default:"20"`
}

func (a *API) searchUsers(ctx context.Context, who parley.Identity, in *searchInput) (*content[Profiles], error) {
	users, err := chat.SearchUsers(ctx, a.service, who, in.Query, in.Limit)
	out := Profiles{make([]Profile, len(users))}
	for i, u := range users {
		subject, p := a.service.Person(u)
		out.Profiles[i] = Profile{User: subject, Name: p.Name, Picture: p.Picture, Service: p.Service}
	}
	return answer(out, err)
}

// Device is one of a user's own.
type Device struct {
	ID       string    `json:"id" format:"uuid"`
	Name     string    `json:"name,omitempty"`
	Platform string    `json:"platform,omitempty"`
	Created  time.Time `json:"created"`
	Seen     time.Time `json:"seen" doc:"When the device was last online. For an online device, when it connected."`

	Push        string `json:"push,omitempty" enum:"web,apns,apns_sandbox,fcm,fcm_installation" doc:"The provider of its push address, if it has one."`
	PushAddress string `json:"push_address,omitempty" doc:"Its push address. Only in an export."`
}

// Devices are those of a user, without the clients that name none.
type Devices struct {
	Devices []Device `json:"devices"`
}

func (a *API) devicesOf(who parley.Identity) []Device {
	out := []Device{}
	for _, d := range a.service.Devices(who) {
		if !d.ID.IsZero() {
			out = append(out, Device{ID: d.ID.String(), Name: d.Name, Platform: d.Platform, Created: d.Created, Seen: d.Seen, Push: providerName(d.Push)})
		}
	}
	return out
}

func (a *API) devices(_ context.Context, who parley.Identity, _ *struct{}) (*content[Devices], error) {
	return answer(Devices{a.devicesOf(who)}, nil)
}

func (a *API) revokeDevice(ctx context.Context, who parley.Identity, in *OfDevice) (*nothing, error) {
	id, err := deviceOf(in.Device)
	if err != nil {
		return nil, err
	}
	return done(a.sessions.RevokeDevice(ctx, who, id))
}

func deviceOf(text string) (parley.DeviceID, error) {
	id, err := parley.ParseConversationID(text) // all ids are written alike
	if err != nil {
		err = fmt.Errorf("%w: invalid device ID", parley.BadRequest)
	}
	return parley.DeviceID(id), err
}

// OfUser names a user in the path.
type OfUser struct {
	User string `path:"user" minLength:"1" maxLength:"128" example:"bob"`
}

func (a *API) block(ctx context.Context, who parley.Identity, in *OfUser) (*nothing, error) {
	return a.setBlock(ctx, who, in.User, true)
}

func (a *API) unblock(ctx context.Context, who parley.Identity, in *OfUser) (*nothing, error) {
	return a.setBlock(ctx, who, in.User, false)
}

func (a *API) setBlock(ctx context.Context, who parley.Identity, subject string, on bool) (*nothing, error) {
	u, err := actions.User(a.service, who.Tenant, subject)
	if err != nil {
		return nil, err
	}
	return done(a.sessions.Block(ctx, who, u, on))
}
