package rest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/actions"
)

func (a *API) registerAdminConversations() {
	const one = "/admin/conversations/{conversation}"
	list := anyShard.get("/admin/conversations", "list-all-conversations", "List or filter conversations, or find one by its external ID")
	list.Description = "With a filter or `order`, the most recently active conversations come first. " +
		"Otherwise the order is stable but arbitrary. " +
		"A page can be short or empty before the end. An unknown query parameter is an error, unless its name starts with `_`."
	forOperators(a, list, auth.ScopeConversations, a.listAll)
	update := toConversation.patch(one, "update-conversation", "Update any conversation")
	update.Description = "Turning `open_history` on also needs the scope `read` or `tokens`."
	asBackend(a, update, a.describeAny)
	add := toConversation.post(one+"/members", "admin-add-members", "Add members to any group, or followers to any channel")
	add.Description = "If the conversation has no owner, one of the users becomes its owner. " +
		"`share_history` also needs the scope `read` or `tokens`, unless the history is open."
	asBackend(a, add, a.addAnyMembers)
	asBackend(a, toConversation.delete(one+"/members/{user}", "admin-remove-member", "Remove any member"), a.removeMember)
	asBackend(a, toConversation.put(one+"/members/{user}/role", "admin-set-role", "Set any member's role"), a.setRole)
	asBackend(a, toConversation.get(one+"/bans", "list-bans", "List the users who are banned from a conversation"), a.listBans)
	ban := toConversation.put(one+"/bans/{user}", "ban", "Ban a user from a group or channel")
	ban.Description = "Removes the user, who cannot join or be added until the ban is lifted, and revokes their invitations. " +
		"A user who has not signed in yet is created. `delete_messages` also needs the scope `messages`."
	asBackend(a, ban, a.ban)
	asBackend(a, toConversation.delete(one+"/bans/{user}", "unban", "Lift a ban"), a.unban)
}

// asBackend registers a handler that acts with the backend's identity.
func asBackend[I, O any](a *API, op huma.Operation, f func(ctx context.Context, backend parley.Identity, in *I) (*O, error)) {
	forOperators(a, op, auth.ScopeConversations, func(ctx context.Context, tenant parley.TenantID, in *I) (*O, error) {
		return f(ctx, a.admin(tenant).Identity(), in)
	})
}

func (a *API) admin(tenant parley.TenantID) chat.Admin {
	return chat.Admin{Service: a.service, Tenant: tenant}
}

func (a *API) describeAny(ctx context.Context, backend parley.Identity, in *describeInput) (*nothing, error) {
	if p := in.Body.Policy; p != nil && p.OpenHistory {
		if err := a.mayShareHistory(ctx, backend.Tenant, in.id(), "open_history"); err != nil {
			return nil, err
		}
	}
	return a.describe(ctx, backend, in)
}

func (a *API) addAnyMembers(ctx context.Context, backend parley.Identity, in *addInput) (*nothing, error) {
	if in.Body.ShareHistory {
		if err := a.mayShareHistory(ctx, backend.Tenant, in.id(), "share_history"); err != nil {
			return nil, err
		}
	}
	return a.addMembers(ctx, backend, in)
}

// mayShareHistory refuses an API key that would give new members earlier messages which it cannot read itself.
func (a *API) mayShareHistory(ctx context.Context, tenant parley.TenantID, c parley.ConversationID, field string) error {
	key, err := a.keyOf(ctx)
	if err != nil || key.Allows(auth.ScopeRead) || key.Allows(auth.ScopeTokens) || c.IsChannel() {
		return err
	}
	now, err := a.service.Inspect(ctx, tenant, c)
	if err != nil || now.Policy&parley.OpenHistory != 0 {
		return err
	}
	return fmt.Errorf("%w: %s gives access to earlier messages, so the API key also needs the scope %q or %q",
		parley.NotAllowed, field, auth.ScopeRead, auth.ScopeTokens)
}

// ConversationList is a page of a tenant's conversations.
type ConversationList struct {
	Conversations []Inspected `json:"conversations"`
	Cursor        string      `json:"cursor,omitempty" doc:"Cursor for the next page. Absent on the last page."`

	RulesVersion uint32 `json:"rules_version,omitempty" doc:"The rules version of the shard that has answered."`
}

func (a *API) rulesVersion() uint32 { return a.admin(0).RulesInForce() }

// listedMembersMax keeps a page of large groups small.
const listedMembersMax = 100

func (a *API) listAll(ctx context.Context, tenant parley.TenantID, in *listAllInput) (*content[ConversationList], error) {
	if in.byActivity() {
		return a.listByActivity(ctx, tenant, in)
	}
	ids, next, err := a.pageOf(ctx, tenant, in)
	if err != nil {
		return nil, err
	}
	list, err := a.inspectAll(ctx, inspection{tenant, ids, in.ExternalID == ""})
	return answer(ConversationList{list, cursorText(next), a.rulesVersion()}, err)
}

func (a *API) pageOf(ctx context.Context, tenant parley.TenantID, in *listAllInput) (ids []parley.ConversationID, next []byte, err error) {
	if in.ExternalID != "" {
		c, err := chat.FindExternal(ctx, a.service, tenant, in.ExternalID)
		if errors.Is(err, parley.NotMember) {
			return nil, nil, nil
		}
		return []parley.ConversationID{c}, nil, err
	}
	cursor, err := cursorOf(in.Cursor)
	if err != nil {
		return nil, nil, err
	}
	return a.tenantConversations(ctx, tenant, cursor, in.Limit)
}

// Bans lists the users who are banned from a conversation.
type Bans struct {
	Users []string `json:"users"`

	Until map[string]time.Time `json:"until,omitempty" doc:"When each ban that has an end lapses, by user."`
}

func (a *API) listBans(ctx context.Context, by parley.Identity, in *OfConversation) (*content[Bans], error) {
	ends, err := a.service.BanEnds(ctx, by, in.id())
	out := Bans{[]string{}, map[string]time.Time{}}
	for u, end := range ends {
		name := a.subject(u)
		if name == "" { // erased since
			continue
		}
		out.Users = append(out.Users, name)
		if !end.IsZero() {
			out.Until[name] = end
		}
	}
	slices.Sort(out.Users)
	return answer(out, err)
}

type banInput struct {
	OfMember
	Body *struct {
		Until *time.Time `json:"until,omitempty" doc:"When the ban ends. Omit it for a permanent ban."`

		DeleteMessages bool `json:"delete_messages,omitempty" doc:"Also delete what the user has sent to the conversation in the last 24 hours."`
	}
}

func (a *API) ban(ctx context.Context, backend parley.Identity, in *banInput) (*nothing, error) {
	if in.Body != nil && in.Body.DeleteMessages {
		key, err := a.keyOf(ctx)
		if err == nil {
			err = key.authorize("delete-any-message", auth.ScopeMessages)
		}
		if err == nil {
			err = a.service.RefuseIfHeld(ctx, backend, in.id())
		}
		if err != nil {
			return nil, err
		}
	}
	who, err := a.known(backend.Tenant, in.User)
	if !in.id().IsDirect() {
		who, err = a.userFor(ctx, backend.Tenant, in.id(), in.User)
	}
	if err != nil {
		return nil, err
	}
	return done(a.banUser(ctx, backend, who.User, in))
}

// banUser bans a user for the backend or for staff.
func (a *API) banUser(ctx context.Context, by parley.Identity, u parley.UserID, in *banInput) error {
	if err := a.service.CheckDeletes(by); err != nil && in.Body != nil && in.Body.DeleteMessages {
		return err
	}
	c, until := in.id(), time.Time{}
	if in.Body != nil && in.Body.Until != nil {
		until = *in.Body.Until
		if until.IsZero() {
			return fmt.Errorf("%w: until is in the past", parley.BadRequest)
		}
	}
	if err := a.service.Ban(ctx, by, c, u, until); err != nil || in.Body == nil || !in.Body.DeleteMessages {
		return err
	}
	return a.service.DeleteRecent(ctx, by, c, u, func(seq parley.Seq) error {
		if by.User.IsZero() {
			return a.sessions.DeleteAny(ctx, by.Tenant, c, seq)
		}
		return a.sessions.Delete(ctx, by, c, seq)
	})
}

func (a *API) unban(ctx context.Context, by parley.Identity, in *OfMember) (*nothing, error) {
	u, err := actions.User(a.service, by.Tenant, in.User)
	if err != nil {
		return nil, err
	}
	return done(a.service.Unban(ctx, by, in.id(), u))
}
