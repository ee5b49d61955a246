package rest

import (
	"context"
	"crypto/sha256"
	"net/http"

	"github.com/danielgtaylor/huma/v2"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
)

// destination says which shard serves a route.
type destination uint8

const (
	anyShard       destination = iota + 1 // the handler asks the shards that it needs
	toConversation                        // the owner of {conversation}
	toInvitation                          // the owner of the conversation in {code}
	toCaller                              // the home of the token's user
	toUser                                // the home of {user}
	toReports                             // the owner of the reports of the key's tenant
)

// get and the other HTTP methods begin the description of a route that the destination serves.
func (to destination) get(path, id, summary string) huma.Operation {
	return to.operation(http.MethodGet, path, id, summary)
}

func (to destination) post(path, id, summary string) huma.Operation {
	return to.operation(http.MethodPost, path, id, summary)
}

func (to destination) put(path, id, summary string) huma.Operation {
	return to.operation(http.MethodPut, path, id, summary)
}

func (to destination) patch(path, id, summary string) huma.Operation {
	return to.operation(http.MethodPatch, path, id, summary)
}

func (to destination) delete(path, id, summary string) huma.Operation {
	return to.operation(http.MethodDelete, path, id, summary)
}

func (to destination) operation(method, path, id, summary string) huma.Operation {
	return huma.Operation{
		Method: method, Path: "/v1" + path, OperationID: id, Summary: summary, MaxBodyBytes: bodyMax, BodyReadTimeout: timeout / 2,
		Metadata: map[string]any{"destination": to}, // not part of the specification
	}
}

func destinationOf(op *huma.Operation) destination { return op.Metadata["destination"].(destination) }

// route returns the handler that a route has in a cluster of several shards. It authenticates a
// request only as far as it must to find the owner, which checks everything again.
func route(to destination, admin bool) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		a := apiOf(r.Context())
		if to == anyShard {
			a.serve(w, r)
			return
		}
		c, err := a.callerOf(r, admin)
		if err != nil {
			a.problemOf(err).answer(w)
			return
		}
		p, valid := a.partitionOf(to, r, c)
		if !valid || a.peers.Owns(p) { // any shard can refuse an invalid path
			a.serve(w, r)
		} else if err := a.forward(w, r, c, p); err != nil {
			a.problemOf(err).answer(w)
		}
	}
}

// caller is whom a token or an API key names.
type caller struct {
	tenant  parley.TenantID
	subject string   // empty for an API key
	id      [16]byte // in their own limits
	whole   [16]byte // in a limit that all callers share; the same for all tenants of a key
	limits  *rates
}

func (a *API) callerOf(r *http.Request, admin bool) (c caller, err error) {
	text, err := bearerOf(r.Header.Get("Authorization"))
	if err != nil {
		return c, err
	}
	if admin {
		key, err := a.identifyOperator(credential{bearer: text, tenants: r.Header[tenantHeader]})
		return caller{
			tenant: key.Tenant, subject: key.subject, id: key.caller(), whole: key.whole(), limits: a.laneOf(r.Context()).keys,
		}, err
	}
	c.limits = a.users
	c.tenant, c.subject, _, err = a.verify(text)
	digest := sha256.Sum256(append([]byte{byte(c.tenant), byte(c.tenant >> 8), byte(c.tenant >> 16), byte(c.tenant >> 24)}, c.subject...))
	c.id = [16]byte(digest[:])
	c.whole = c.id
	return c, err
}

func (a *API) partitionOf(to destination, r *http.Request, c caller) (p parley.PartitionID, valid bool) {
	var id parley.ConversationID
	var err error
	switch to {
	case toCaller:
		return a.directory().HomeOf(c.tenant, c.subject), true
	case toUser:
		return a.directory().HomeOf(c.tenant, r.PathValue("user")), true
	case toReports:
		return a.admin(c.tenant).ReportsPartition(), true
	case toInvitation:
		id, err = chat.InvitedTo(r.PathValue("code"))
	default:
		id, err = conversationOf(r.PathValue("conversation"))
	}
	return a.partition(c.tenant, id), err == nil
}

// forward passes a request on. It counts against the caller's concurrent requests here, and
// against their rate only where it is served.
func (a *API) forward(w http.ResponseWriter, r *http.Request, c caller, p parley.PartitionID) error {
	if !c.limits.begin(c.id) {
		a.counters.overloaded.Add(1)
		return c.limits.errRunning
	}
	defer c.limits.end(c.id)
	l := a.laneOf(r.Context())
	if !l.forwards.Take(c.whole, l.limit) {
		a.counters.overloaded.Add(1)
		return l.errFull
	}
	defer l.forwards.Release(c.whole)
	ctx, cancel := context.WithTimeout(r.Context(), timeout+timeout/4)
	defer cancel()
	return a.peers.Forward(w, r.WithContext(ctx), p)
}
