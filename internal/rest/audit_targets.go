package rest

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/danielgtaylor/huma/v2"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/leader/audit"
)

// targets are the conversation and the users of a request, as it names them.
type targets struct {
	conversation string
	users        []string
}

func targetsOf(request huma.Context, input any) targets {
	t := targets{request.Param("conversation"), []string{request.Param("user")}}
	add := func(users ...string) { t.users = append(t.users, users...) }
	var created []NewUser
	switch in := input.(type) {
	case *tokenInput:
		add(in.Body.User)
	case *usersInput:
		created = in.Body.Users
	case *createAsInput:
		add(in.Body.As, in.Body.Peer)
		add(in.Body.Members...)
		created = in.Body.Users
	case *addInput:
		add(in.Body.Users...)
	case *listAllInput:
		add(in.Members...)
		if in.ExternalID != "" {
			t.conversation = externalPrefix + in.ExternalID
		}
	case *adminSearchInput:
		t.conversation = in.Conversation
		add(in.User, in.Sender)
	case *userSearchInput:
		t.conversation = in.Conversation
		add(in.Sender)
	case *sendAsInput:
		t.conversation = string(in.Body.Conversation)
		add(in.Body.From)
		add(in.Body.Users...)
	case *postMessageInput:
		add(in.Body.From)
	case *uploadAsInput:
		add(in.Body.From)
	case *startReplyInput:
		add(in.Body.From)
	case *showTypingInput:
		add(in.Body.From)
	case *importChangesInput:
		add(in.users()...)
	case *importInput:
		for i := range in.Body.Messages {
			add(in.Body.Messages[i].From)
		}
	}
	for _, u := range created {
		add(u.User)
	}
	slices.Sort(t.users)
	t.users = slices.DeleteFunc(slices.Compact(t.users), func(subject string) bool { return subject == "" })
	return t
}

// itemOf returns the target in a request's path that is neither a conversation nor a user.
func itemOf(request huma.Context) string {
	for _, name := range []string{"seq", "report", "device", "media", "consumer"} {
		if value := request.Param(name); value != "" {
			return fmt.Sprintf("%s %.128s", name, value)
		}
	}
	return ""
}

// findTargets puts the IDs of targets into a record, and returns the users who do not exist.
// It leaves an invalid target for the operation to refuse.
func (a *API) findTargets(ctx context.Context, tenant parley.TenantID, t targets, r *audit.Record) (unknown []string, _ error) {
	c, err := a.conversationAt(ctx, parley.Identity{Tenant: tenant}, t.conversation)
	if code, coded := errors.AsType[parley.Code](err); err == nil {
		r.Conversation = c
	} else if !coded || code.Retry() {
		return nil, err
	}
	users, err := a.directory().Find(ctx, tenant, t.users...)
	for i, u := range users {
		if u.IsZero() {
			unknown = append(unknown, t.users[i])
		} else {
			r.Users = append(r.Users, u)
		}
	}
	return unknown, err
}
