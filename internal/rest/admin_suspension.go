package rest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/chat"
)

func (a *API) registerSuspension() {
	const path = "/admin/users/{user}/suspension"
	suspend := toUser.put(path, "suspend-user", "Suspend a user")
	suspend.Description = "Closes the user's connections, rejects their tokens with the code suspended, and stops their push notifications. " +
		"Their devices, conversations and messages remain. A user who has not signed in yet is created."
	forOperators(a, suspend, auth.ScopeUsers, a.suspendWithoutTerms)
	// A body on the first route would change the signatures of the released server SDKs.
	withTerms := toUser.put(path+"/terms", "suspend-user-with", "Suspend a user until a time, or with a reason")
	withTerms.Description = suspend.Description + " The terms replace those of a current suspension."
	forOperators(a, withTerms, auth.ScopeUsers, a.suspendWith)
	forOperators(a, toUser.delete(path, "reinstate-user", "Reinstate a suspended user"), auth.ScopeUsers, a.suspend(false))
}

func (a *API) suspend(on bool) func(context.Context, parley.TenantID, *OfUser) (*nothing, error) {
	return func(ctx context.Context, tenant parley.TenantID, in *OfUser) (*nothing, error) {
		who, err := a.userToSuspend(ctx, tenant, in.User, on)
		if err != nil {
			return nil, err
		}
		return done(a.sessions.Suspend(ctx, who, on))
	}
}

type suspendInput struct {
	OfUser
	mayHaveEnd bool
}

// endField matches until, and the names that a caller might guess for it.
var endField = regexp.MustCompile(`(?i)until|expir|duration|^(for|ttl|ends?(_?(at|time|date))?|seconds|minutes|hours|days)$`)

// Resolve implements huma.Resolver. The library does not read the body of a route that declares none.
func (in *suspendInput) Resolve(ctx huma.Context) []error {
	body, err := io.ReadAll(io.LimitReader(ctx.BodyReader(), 64<<10))
	in.mayHaveEnd = err != nil || hasEndField(body)
	return nil
}

// hasEndField reports whether a JSON object or a form gives an end. Releases up to 0.6.0 ignored every body, so any other is accepted.
func hasEndField(body []byte) bool {
	fields := make(map[string]any)
	if json.Unmarshal(body, &fields) != nil {
		form, _ := url.ParseQuery(string(body)) // it returns the fields that it can read
		for name := range form {
			fields[name] = form.Get(name)
		}
	}
	for name, value := range fields {
		if endField.MatchString(name) && value != nil && value != "" && value != 0.0 {
			return true
		}
	}
	return false
}

func (a *API) suspendWithoutTerms(ctx context.Context, tenant parley.TenantID, in *suspendInput) (*nothing, error) {
	if in.mayHaveEnd { // ignoring it would suspend the user permanently
		return nil, unreadable(http.StatusBadRequest,
			"this route suspends without an end; send until and reason to PUT /v1/admin/users/{user}/suspension/terms", nil)
	}
	return a.suspend(true)(ctx, tenant, &in.OfUser)
}

// SuspensionTerms say how long a user is suspended, and why.
type SuspensionTerms struct {
	Until  *time.Time `json:"until,omitempty" doc:"When the user is reinstated. Without it, the suspension has no end."`
	Reason string     `json:"reason,omitempty" maxLength:"1000" doc:"A note for moderators. The user's apps do not get it."`
}

type suspendWithInput struct {
	OfUser
	Body SuspensionTerms
}

func (a *API) suspendWith(ctx context.Context, tenant parley.TenantID, in *suspendWithInput) (*nothing, error) {
	terms := chat.SuspensionTerms{Reason: in.Body.Reason}
	if until := in.Body.Until; until != nil {
		if !until.After(time.Now()) || until.UTC().Year() > 9999 {
			return nil, fmt.Errorf("%w: until (%s) must be in the future, before the year 10000", parley.BadRequest, until.Format(time.RFC3339))
		}
		terms.Until = *until
	}
	who, err := a.userToSuspend(ctx, tenant, in.User, true)
	if err != nil {
		return nil, err
	}
	return done(a.sessions.SuspendWith(ctx, who, terms))
}

func (a *API) userToSuspend(ctx context.Context, tenant parley.TenantID, subject string, create bool) (parley.Identity, error) {
	who, err := a.known(tenant, subject)
	if create && errors.Is(err, parley.UnknownUser) {
		who, err = a.enter(ctx, tenant, subject)
	}
	if errors.Is(err, parley.Revoked) {
		err = fmt.Errorf("%w: the user is being erased", parley.UnknownUser)
	}
	return who, err
}

// suspensionOf returns the terms of a user's suspension, or nil if there are none.
func (a *API) suspensionOf(who parley.Identity) *SuspensionTerms {
	switch terms := a.admin(who.Tenant).SuspensionTerms(who.User); {
	case !terms.Until.IsZero():
		return &SuspensionTerms{new(terms.Until.UTC()), terms.Reason}
	case terms.Reason != "":
		return &SuspensionTerms{Reason: terms.Reason}
	}
	return nil
}
