package rest

import (
	"context"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/actions"
)

func (a *API) registerMembers() {
	const members, invitations = "/conversations/{conversation}/members", "/conversations/{conversation}/invitations"
	forUsers(a, toConversation.get(members, "list-members", "List members"), a.listMembers)
	forUsers(a, toConversation.post(members, "add-members", "Add members to a group, or followers to a channel"), a.addMembers)
	forUsers(a, toConversation.delete(members+"/{user}", "remove-member", "Remove a member, or leave a conversation"), a.removeMember)
	forUsers(a, toConversation.put(members+"/{user}/role", "set-role", "Set a member's role"), a.setRole)
	forUsers(a, toConversation.get(invitations, "list-invitations", "List invitation codes"), a.listInvitations)
	forUsers(a, toConversation.post(invitations, "invite", "Create an invitation code"), a.invite)
	forUsers(a, toInvitation.get("/invitations/{code}", "look-at-invitation", "Preview the conversation of an invitation code"), a.lookAt)
	forUsers(a, toInvitation.delete("/invitations/{code}", "take-back-invitation", "Revoke an invitation code"), a.uninvite)
	forUsers(a, toInvitation.post("/invitations/{code}/join", "join", "Join a conversation with an invitation code"), a.join)
}

// Members are those of a conversation.
type Members struct {
	Members []Member `json:"members"`
}

func (a *API) listMembers(ctx context.Context, who parley.Identity, in *OfConversation) (*content[Members], error) {
	list, err := a.service.Members(ctx, who, in.id())
	return answer(Members{a.members(list)}, err)
}

type addInput struct {
	OfConversation
	Body struct {
		Users []string `json:"users" minItems:"1" maxItems:"1000"`

		ShareHistory bool `json:"share_history,omitempty" doc:"Let the new members read the earlier messages. Needs an API key, or an admin who can read all of them."`
	}
}

func (a *API) addMembers(ctx context.Context, who parley.Identity, in *addInput) (*nothing, error) {
	users, err := a.service.Users(who.Tenant, in.Body.Users)
	if err != nil {
		return nil, err
	}
	return done(actions.Add(ctx, a.service, who, in.id(), users, in.Body.ShareHistory))
}

// OfMember names a member in the path.
type OfMember struct {
	OfConversation
	User string `path:"user" minLength:"1" maxLength:"128" example:"bob"`
}

func (a *API) removeMember(ctx context.Context, who parley.Identity, in *OfMember) (*nothing, error) {
	u, err := actions.User(a.service, who.Tenant, in.User)
	if err != nil {
		return nil, err
	}
	return done(a.service.Remove(ctx, who, in.id(), u))
}

type roleInput struct {
	OfMember
	Body struct {
		Role string `json:"role" enum:"member,admin,owner"`
	}
}

var rolesByName = map[string]parley.Role{"member": parley.RoleMember, "admin": parley.RoleAdmin, "owner": parley.RoleOwner}

func (a *API) setRole(ctx context.Context, who parley.Identity, in *roleInput) (*nothing, error) {
	u, err := actions.User(a.service, who.Tenant, in.User)
	if err != nil {
		return nil, err
	}
	return done(a.service.SetRole(ctx, who, in.id(), u, rolesByName[in.Body.Role]))
}

// Invitation is a code by which strangers join.
type Invitation struct {
	Code    string    `json:"code"`
	Expires time.Time `json:"expires,omitzero" doc:"When the code expires. Absent if it never expires."`
	Left    int       `json:"left" doc:"Remaining uses; 0 means unlimited."`
	By      string    `json:"by"`
}

// Invitations are those of a conversation.
type Invitations struct {
	Invitations []Invitation `json:"invitations"`
}

func (a *API) invitation(i *chat.Invitation) Invitation {
	return Invitation{i.Code, i.Expires, i.Left, a.subject(i.By)}
}

func (a *API) listInvitations(ctx context.Context, who parley.Identity, in *OfConversation) (*content[Invitations], error) {
	list, err := a.service.Invitations(ctx, who, in.id())
	out := Invitations{make([]Invitation, len(list))}
	for i := range list {
		out.Invitations[i] = a.invitation(&list[i])
	}
	return answer(out, err)
}

type inviteInput struct {
	OfConversation
	Body struct {
		Expires time.Time `json:"expires,omitzero" doc:"When the code expires. Omit it for a code that never expires."`
		Uses    int       `json:"uses,omitempty" minimum:"0" maximum:"1000000" doc:"Maximum number of uses; 0 means unlimited."`
	}
}

func (a *API) invite(ctx context.Context, who parley.Identity, in *inviteInput) (*content[Invitation], error) {
	i, err := a.service.Invite(ctx, who, in.id(), in.Body.Expires, in.Body.Uses)
	return answer(a.invitation(&i), err)
}

// OfCode names an invitation in the path.
type OfCode struct {
	Code string `path:"code" minLength:"1" maxLength:"64"`
}

// Invited is what a code leads to.
type Invited struct {
	ID          string `json:"id" format:"uuid"`
	Kind        string `json:"kind" enum:"group,channel"`
	Title       string `json:"title"`
	Description string `json:"description,omitempty"`
	Picture     string `json:"picture,omitempty"`
	Members     int    `json:"members"`
}

func (a *API) lookAt(ctx context.Context, who parley.Identity, in *OfCode) (*content[Invited], error) {
	i, err := a.service.LookAt(ctx, who, in.Code)
	return answer(Invited{i.Conversation.String(), i.Kind.String(), i.Title, i.Description, i.Picture, i.Members}, err)
}

func (a *API) uninvite(ctx context.Context, who parley.Identity, in *OfCode) (*nothing, error) {
	return done(a.service.Uninvite(ctx, who, in.Code))
}

func (a *API) join(ctx context.Context, who parley.Identity, in *OfCode) (*content[Conversation], error) {
	c, err := a.service.Join(ctx, who, in.Code)
	if err != nil {
		return nil, err
	}
	return a.showOne(ctx, who, c)
}
