package rest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/access/tokenid"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/leader/people"
)

// Moderators reads the ID tokens with which people use the admin API in place of an API key.
type Moderators interface {
	// VerifyModerator returns a token's user and their scopes, of which most users have none.
	VerifyModerator(token string) (auth.Claims, []auth.Scope, error)

	// Change returns what a verified token changes in its user's profile.
	Change(token string, now chat.Profile) chat.ProfileChange
}

// operator is a caller of the admin API. A moderator has an API key that is not stored: its ID is only for rate limits.
type operator struct {
	auth.APIKey
	subject string        // empty for an API key
	user    parley.UserID // likewise; set by checkOperator

	everyTenant bool // a key for all tenants, in a request that names none
}

// moderatingOperations are the operations of the scope messages that moderators have. Most others write in a member's name.
var moderatingOperations = []string{
	"delete-any-message", "close-report", "reopen-report", "admin-pin-message", "admin-unpin-message", "admin-close-poll",
}

// writesAsUser reports whether an operation can show its caller's words under a user's name.
func writesAsUser(operation string, scope auth.Scope) bool {
	return operation == "create-conversation-as" || (scope == auth.ScopeMessages && !slices.Contains(moderatingOperations, operation))
}

// authorize returns an error if the caller may not use an operation, which needs a scope.
func (o *operator) authorize(operation string, scope auth.Scope) error {
	moderator := o.subject != ""
	switch {
	case moderator && !o.Allows(scope):
		return fmt.Errorf("%w: the moderator lacks the scope %q", parley.NotAllowed, scope)
	case !o.Allows(scope):
		return fmt.Errorf("%w: the API key lacks the scope %q", parley.NotAllowed, scope)
	case moderator && writesAsUser(operation, scope):
		return fmt.Errorf("%w: %s needs an API key, not a moderator's token", parley.NotAllowed, operation)
	}
	return nil
}

// identifyOperator checks only the credential itself, which is enough to route a request.
func (a *API) identifyOperator(c credential) (operator, error) {
	o, err := a.identifyBearer(c.bearer)
	if err == nil {
		err = o.choose(c)
	}
	return o, err
}

func (a *API) identifyBearer(credential string) (operator, error) {
	if a.opts.Moderators == nil || !strings.Contains(credential, ".") { // an API key has no dot
		key, err := a.checkKey(credential)
		return operator{APIKey: key}, err
	}
	who, scopes, err := a.opts.Moderators.VerifyModerator(credential)
	switch {
	case errors.Is(err, parley.Unavailable):
		return operator{}, errTokenKeys
	case errors.Is(err, auth.ErrTenantClaim):
		return operator{}, err
	case err != nil:
		return operator{}, parley.BadToken // the reason is only logged
	case len(scopes) == 0:
		return operator{}, fmt.Errorf("%w: the user is not a moderator", parley.NotAllowed)
	}
	key := auth.APIKey{ID: fmt.Sprintf("%d/%s", who.Tenant, who.Subject), Tenant: who.Tenant, Scopes: scopes}
	return operator{APIKey: key, subject: who.Subject}, nil
}

// checkOperator also refuses a moderator who is suspended or erased, or whose token is revoked.
func (a *API) checkOperator(ctx context.Context, c credential) (operator, error) {
	o, err := a.identifyOperator(c)
	if err != nil || o.subject == "" {
		return o, err
	}
	ctx, cancel := context.WithTimeout(ctx, shardTimeout)
	defer cancel()
	home := a.directory().HomeOf(o.Tenant, o.subject)
	o.user, err = callModerator.at(ctx, a, home, entry{o.Tenant, o.subject, tokenid.Of(c.bearer)})
	return o, err
}

var callModerator = newCall("moderator", false, (*API).admitModeratorHere)

// admitModeratorHere runs at the user's home, because other shards' copies of a user can be stale. It creates no user.
func (a *API) admitModeratorHere(ctx context.Context, e entry) (parley.UserID, error) {
	if _, exists := a.service.User(e.Tenant, e.Subject); !exists {
		return parley.UserID{}, fmt.Errorf("%w: the moderator was erased or has not signed in; sign in to the console", parley.Revoked)
	}
	who, err := a.service.Enter(ctx, e.Tenant, e.Subject, e.Token)
	return who.User, err
}

// registerModeratorSignIn adds the console's first request. Backends have no use for it, so it is not in the specification.
func (a *API) registerModeratorSignIn() {
	op := toCaller.post("/admin/sign-in", "sign-in", "Sign a moderator in")
	op.Hidden = true
	op.Security = []map[string][]string{{"admin": {}}}
	op.Middlewares = huma.Middlewares{selectingAudited}
	a.addOperation(op, declare[signInInput, content[map[string]any]], func(ctx context.Context, in any) (any, error) {
		return a.signInModerator(ctx, in.(*signInInput))
	})
}

type signInInput struct {
	given credential
	err   error
}

// Resolve implements huma.Resolver.
func (in *signInInput) Resolve(ctx huma.Context) []error {
	in.given, in.err = credentialOf(ctx)
	return nil
}

// signInModerator creates the moderator's user if they are new, and fills their profile.
func (a *API) signInModerator(ctx context.Context, in *signInInput) (any, error) {
	if in.err != nil {
		return nil, in.err
	}
	token := in.given.bearer
	o, err := a.identifyOperator(in.given)
	if err != nil {
		return nil, err
	}
	if o.subject == "" {
		return nil, fmt.Errorf("%w: this route takes a moderator's ID token, not an API key", parley.BadToken)
	}
	who, err := a.enterHere(ctx, entry{o.Tenant, o.subject, tokenid.Of(token)})
	if err != nil {
		return nil, err
	}
	return audited(context.WithValue(ctx, apiKeyKey{}, in.given), a, o.Tenant, in, func(ctx context.Context) (any, error) {
		if change := people.ChangeFromToken(a.service, a.opts.Moderators, who.User, token); change != (chat.ProfileChange{}) {
			_, _ = a.sessions.SetProfile(ctx, who, change) // the next sign-in tries again
		}
		return answer(map[string]any{"user": o.subject, "scopes": o.Scopes}, nil)
	})
}
