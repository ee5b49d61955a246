package rest

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
)

// externalPrefix starts a reference to a conversation by its external ID.
const externalPrefix = "external:"

// conversationRef is a conversation in a request's body. Its format stays uuid in the specification, so that generated
// clients keep their types, but the handler checks it, because it may have externalPrefix.
type conversationRef string

// Schema implements huma.SchemaProvider.
func (conversationRef) Schema(huma.Registry) *huma.Schema {
	return &huma.Schema{Type: huma.TypeString, Extensions: map[string]any{"format": "uuid"}}
}

// resolve returns the ID for a reference with externalPrefix, and any other text as it is. Only the backend
// learns that an external ID is unknown: a user gets the same refusal as for another user's conversation.
func (a *API) resolve(ctx context.Context, tenant parley.TenantID, reference string, backend bool) (string, error) {
	name, external := strings.CutPrefix(reference, externalPrefix)
	if !external {
		return reference, nil
	}
	c, err := chat.FindExternal(ctx, a.service, tenant, name)
	switch {
	case !errors.Is(err, parley.NotMember):
		return c.String(), err
	case backend:
		return "", fmt.Errorf("%w: no conversation has the external ID %q", parley.UnknownExternalID, name)
	}
	rand.Read(c[:]) // an ID that does not exist takes the request through the same checks as one that does
	c[6] = c[6]&0x0f | 0x40
	return c.String(), nil
}

// conversationAt parses a reference in a query or a body.
func (a *API) conversationAt(ctx context.Context, by parley.Identity, reference string) (parley.ConversationID, error) {
	id, err := a.resolve(ctx, by.Tenant, reference, by.User.IsZero())
	if err != nil {
		return parley.ConversationID{}, err
	}
	return conversationOf(id)
}

// unresolvedKey has the refusal of resolvePath, which a caller gets only if their API key has the route's scope.
type unresolvedKey struct{}

// resolvePath replaces an external ID in a request's {conversation}, so that routing and handlers see only IDs.
func (a *API) resolvePath(r *http.Request, pattern string) error {
	before, _, found := strings.Cut(pattern, "{conversation}")
	if !found || !strings.Contains(r.URL.Path, externalPrefix) {
		return nil
	}
	segments, i := strings.Split(r.URL.EscapedPath(), "/"), strings.Count(before, "/")
	reference, err := url.PathUnescape(segments[i])
	if err != nil || !strings.HasPrefix(reference, externalPrefix) {
		return err
	}
	backend := strings.Contains(before, "/admin/")
	c, err := a.callerOf(r, backend)
	if err != nil {
		return err
	}
	if !c.limits.begin(c.id) {
		a.counters.overloaded.Add(1)
		return c.limits.errRunning
	}
	defer c.limits.end(c.id)
	if err := a.run(r, func(ctx context.Context) (err error) {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		segments[i], err = a.resolve(ctx, c.tenant, reference, backend)
		return err
	}); err != nil {
		return err
	}
	r.URL = new(*r.URL)
	r.URL.RawPath = strings.Join(segments, "/")
	r.URL.Path, err = url.PathUnescape(r.URL.RawPath)
	return err
}
