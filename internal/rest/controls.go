package rest

import (
	"context"
	"fmt"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/actions"
)

func (a *API) registerControls() {
	const (
		controls = "/conversations/{conversation}/controls"
		silence  = "/conversations/{conversation}/members/{user}/silence"
	)
	forUsers(a, toConversation.patch(controls, "control", "Freeze a conversation, or set its permissions or slow mode"), a.control)
	forUsers(a, toConversation.put(silence, "silence", "Silence a member until a time"), a.silence)
	forUsers(a, toConversation.delete(silence, "unsilence", "Lift a member's silence"), a.unsilence)
	control := toConversation.patch("/admin"+controls, "set-controls", "Freeze any conversation, or set its permissions or slow mode")
	control.Description = "Only the backend can lift its own freeze."
	asBackend(a, control, a.control)
	asBackend(a, toConversation.put("/admin"+silence, "silence-member", "Silence any member until a time"), a.silence)
	asBackend(a, toConversation.delete("/admin"+silence, "unsilence-member", "Lift any member's silence"), a.unsilence)
}

// Controls restrict what the members of a conversation can do.
type Controls struct {
	Frozen          bool        `json:"frozen,omitempty" doc:"The conversation is read-only."`
	FrozenByBackend bool        `json:"frozen_by_backend,omitempty" doc:"Only the backend can lift the freeze."`
	SlowMode        int         `json:"slow_mode,omitempty" doc:"Seconds between two messages of a member."`
	Permissions     Permissions `json:"permissions,omitempty"`
	Locked          bool        `json:"locked,omitempty" doc:"Only the backend can change permissions, public, slow_mode, the policy and encryption."`
	FollowThreads   bool        `json:"follow_threads,omitempty" doc:"All members follow each thread, as in a group of up to 8."`
	Public          bool        `json:"public,omitempty" doc:"Any user can follow the channel without an invitation."`

	MaxLength    int       `json:"max_length,omitempty" doc:"The most characters in a text or caption of a channel's follower."`
	JoinedBefore time.Time `json:"joined_before,omitzero" doc:"Only followers who first joined before this time can write."`

	Hold bool `json:"hold,omitempty" doc:"No message can be deleted or expire. Only the backend is shown this."`
}

// Permissions maps the name of a permission to the least role that has it.
type Permissions map[string]string

// Schema implements huma.SchemaProvider.
func (Permissions) Schema(huma.Registry) *huma.Schema {
	s := &huma.Schema{
		Type: huma.TypeObject, AdditionalProperties: false, Properties: map[string]*huma.Schema{},
		Description: "The least role for each permission that differs from the default. In a request, `default` removes an override.",
	}
	for p := parley.MaySend; p <= parley.MayCall; p++ {
		if !p.Overridable() {
			continue
		}
		s.Properties[p.String()] = &huma.Schema{Type: huma.TypeString, Enum: []any{"member", "admin", "owner", "nobody", "default"}}
	}
	return s
}

func controlsOf(c *parley.Controls) *Controls {
	if *c == (parley.Controls{}) {
		return nil
	}
	out := &Controls{
		c.Frozen, c.FrozenByBackend, int(c.SlowMode / time.Second), Permissions{}, c.Locked, c.FollowThreads, c.Public,
		c.MaxLength, c.JoinedBefore, c.Hold,
	}
	for p, role := range c.Permissions {
		if role != 0 {
			out.Permissions[parley.Permission(p).String()] = role.String()
		}
	}
	return out
}

// NewControls changes the controls other than the freeze. Absent fields stay as they are.
type NewControls struct {
	SlowMode    *int        `json:"slow_mode,omitempty" minimum:"0" maximum:"3600" doc:"Seconds between two messages of a member, or 0 for no limit. Admins and the backend are exempt."`
	Permissions Permissions `json:"permissions,omitempty"`
	Locked      *bool       `json:"locked,omitempty" doc:"Keep members from changing permissions, public, slow_mode, the policy and encryption. Only for the backend."`

	FollowThreads *bool `json:"follow_threads,omitempty" doc:"Make all members follow each thread, as in a group of up to 8. Only for the backend."`
	Public        *bool `json:"public,omitempty" doc:"Let any user follow a channel, and read all of its history, without an invitation. Only for the backend, or with --owner-rooms for an owner."`

	MaxLength    *int       `json:"max_length,omitempty" minimum:"0" maximum:"65535" doc:"The most characters in a text or caption of a channel's follower, or 0 for no limit."`
	JoinedBefore *time.Time `json:"joined_before,omitempty" doc:"Let only those followers of a channel write who first joined before this time. A future time counts as now, and 1970-01-01T00:00:00Z ends the limit."`
}

func (n *NewControls) change() (*chat.ControlChange, error) {
	to := &chat.ControlChange{Locked: n.Locked, FollowThreads: n.FollowThreads, Permissions: make(map[parley.Permission]parley.Role)}
	to.Public, to.MaxLength, to.JoinedBefore = n.Public, n.MaxLength, n.JoinedBefore
	if n.SlowMode != nil {
		to.SlowMode = new(time.Duration(*n.SlowMode) * time.Second)
	}
	for name, role := range n.Permissions {
		p, known := parley.ParsePermission(name)
		if !known {
			return nil, fmt.Errorf("%w: no permission is named %.40q", parley.BadRequest, name)
		}
		to.Permissions[p] = rolesByName[role] // 0 for the default
		if role == "nobody" {
			to.Permissions[p] = parley.RoleNobody
		}
	}
	return to, nil
}

type controlInput struct {
	OfConversation
	Body struct {
		Frozen *bool `json:"frozen,omitempty" doc:"Make the conversation read-only, or lift that."`
		NewControls
	}
}

func (a *API) control(ctx context.Context, who parley.Identity, in *controlInput) (*nothing, error) {
	to, err := in.Body.change()
	if err != nil {
		return nil, err
	}
	to.Frozen = in.Body.Frozen
	return done(a.service.Control(ctx, who, in.id(), *to))
}

type silenceInput struct {
	OfMember
	Body struct {
		Until time.Time `json:"until" doc:"When the silence ends."`
	}
}

func (a *API) silence(ctx context.Context, who parley.Identity, in *silenceInput) (*nothing, error) {
	if in.Body.Until.IsZero() {
		return nil, fmt.Errorf("%w: until is in the past", parley.BadRequest)
	}
	return a.setSilence(ctx, who, &in.OfMember, in.Body.Until)
}

func (a *API) unsilence(ctx context.Context, who parley.Identity, in *OfMember) (*nothing, error) {
	return a.setSilence(ctx, who, in, time.Time{})
}

func (a *API) setSilence(ctx context.Context, who parley.Identity, in *OfMember, until time.Time) (*nothing, error) {
	u, err := actions.User(a.service, who.Tenant, in.User)
	if err != nil {
		return nil, err
	}
	return done(a.service.Silence(ctx, who, in.id(), u, until))
}
