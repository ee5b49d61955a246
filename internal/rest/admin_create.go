package rest

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/chat"
)

func (a *API) createAs(ctx context.Context, tenant parley.TenantID, in *createAsInput) (_ *content[Inspected], err error) {
	b, who := &in.Body, parley.Identity{Tenant: tenant}
	n := chat.Creation{Backend: true, Key: in.Key, ExternalID: b.ExternalID}
	if b.Controls != nil {
		n.Controls, err = b.Controls.change()
	}
	if err == nil && b.As != "" {
		who, err = a.enter(ctx, tenant, b.As)
	}
	if err == nil && len(b.Users) > 0 {
		err = a.createMembers(ctx, who, n, in)
	}
	if err != nil {
		return nil, err
	}
	c, err := a.createFor(ctx, who, &b.NewConversation, n)
	if errors.Is(err, parley.UnknownUser) && b.As == "" {
		return nil, fmt.Errorf("%w; list users who have never connected in users", err)
	} else if err != nil {
		return nil, err
	}
	return a.inspectOne(ctx, tenant, c)
}

// createMembers stores the users of a creation, and adds them to a group's members. The repeat of a
// group's creation stores nothing, or it would bring back a user who was erased since.
func (a *API) createMembers(ctx context.Context, who parley.Identity, n chat.Creation, in *createAsInput) error {
	key, err := a.keyOf(ctx)
	if err != nil {
		return err
	}
	if !key.Allows(auth.ScopeUsers) {
		return fmt.Errorf("%w: users creates users, so the API key also needs the scope %q", parley.NotAllowed, auth.ScopeUsers)
	}
	n.Kind, n.Title, n.Metadata = conversationKinds[in.Body.Kind], in.Body.Title, string(in.Body.Metadata)
	if err := chat.NewScreen(a.service).Creation(who, n); err != nil {
		return err
	}
	if n.Kind == parley.Channel {
		return fmt.Errorf("%w: a channel is created without users; add its followers afterwards", parley.BadRequest)
	}
	if _, err := chat.NewScreen(a.service).FirstCreation(ctx, who, n, parley.UnknownUser); !errors.Is(err, parley.UnknownUser) {
		return err
	}
	var users usersInput
	users.Body.Users = in.Body.Users
	for _, u := range in.Body.Users {
		if n.Kind == parley.Group && u.User != in.Body.As && !slices.Contains(in.Body.Members, u.User) {
			in.Body.Members = append(in.Body.Members, u.User)
		}
	}
	_, err = a.importUsers(ctx, who.Tenant, &users)
	return err
}
