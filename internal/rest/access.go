package rest

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"strings"
	"sync"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/access/readonly"
	"github.com/parleychat/parley/internal/access/tokenid"
	"github.com/parleychat/parley/internal/chat"
)

// What a request's context holds once it is known who asks.
type (
	identityKey struct{} // a parley.Identity
	tenantKey   struct{} // a parley.TenantID
	tokenKey    struct{} // a chat.Device with only the user's token
	apiKeyKey   struct{} // the credential of an admin request
)

// bearer is what a request comes with.
func bearer(ctx huma.Context) (string, error) { return bearerOf(ctx.Header("Authorization")) }

func bearerOf(authorization string) (string, error) {
	scheme, token, ok := strings.Cut(authorization, " ")
	if !ok || !strings.EqualFold(scheme, "Bearer") {
		return "", parley.BadToken
	}
	return strings.TrimSpace(token), nil
}

// asUser lets users in.
func (a *API) asUser(ctx huma.Context, next func(huma.Context)) {
	token, err := bearer(ctx)
	if err != nil {
		a.refuse(ctx, err)
		return
	}
	tenant, subject, expires, err := a.verify(token)
	if err != nil {
		a.refuse(ctx, err)
		return
	}
	device := chat.Device{Token: tokenid.Of(token), TokenExpires: expires}
	who, err := a.enterAtHome(ctx.Context(), entry{tenant, subject, device.Token})
	if err != nil {
		a.refuse(ctx, err)
		return
	}
	if readonly.Token(token) {
		if !forReaders(ctx, subject) {
			a.refuse(ctx, readonly.ErrRefused)
			return
		}
		ctx = huma.WithContext(ctx, readonly.With(ctx.Context()))
	}
	ctx = huma.WithValue(a.withResponseBudget(ctx, who.User), tokenKey{}, device)
	a.admit(huma.WithValue(ctx, identityKey{}, who), a.users, who.User, next)
}

func (a *API) verify(token string) (tenant parley.TenantID, subject string, expires time.Time, err error) {
	tenant, subject, expires, err = a.opts.Verify(token)
	if errors.Is(err, parley.Unavailable) { // the token may be valid, but its key could not be fetched
		err = errTokenKeys
	} else if err != nil && !errors.Is(err, auth.ErrTenantClaim) { // that token is genuine, and its holder can read the claim
		err = parley.BadToken // the reason is for the log alone
	}
	return tenant, subject, expires, err
}

// entry is a request with a valid token.
type entry struct {
	Tenant  parley.TenantID
	Subject string
	Token   [16]byte
}

// enterAtHome has the user's home check that the token is not revoked, and count the request.
func (a *API) enterAtHome(ctx context.Context, e entry) (parley.Identity, error) {
	if a.peers == nil {
		return a.enterHere(ctx, e)
	}
	ctx, cancel := context.WithTimeout(ctx, shardTimeout)
	defer cancel()
	who, err := callEnter.at(ctx, a, a.directory().HomeOf(e.Tenant, e.Subject), e)
	if err != nil {
		return who, err
	}
	return who, a.directory().Load(ctx, who.User)
}

func (a *API) enterHere(ctx context.Context, e entry) (parley.Identity, error) {
	who, err := a.service.Enter(ctx, e.Tenant, e.Subject, e.Token)
	if err == nil {
		err = a.count(a.users, who.User)
	}
	return who, err
}

// count charges a request to its caller's rate limit.
func (a *API) count(r *rates, caller [16]byte) error {
	if !r.allow(caller, time.Now()) {
		a.counters.overloaded.Add(1)
		return r.errRate
	}
	return nil
}

func keyCaller(id string) [16]byte {
	digest := sha256.Sum256([]byte(id))
	return [16]byte(digest[:])
}

// asOperator lets API keys with a scope in.
func (a *API) asOperator(scope auth.Scope) func(huma.Context, func(huma.Context)) {
	return func(ctx huma.Context, next func(huma.Context)) {
		given, err := credentialOf(ctx)
		if err != nil {
			a.refuse(ctx, err)
			return
		}
		key, err := a.checkOperator(ctx.Context(), given)
		if err != nil {
			a.refuse(ctx, err)
			return
		}
		if err := key.authorize(ctx.Operation().OperationID, scope); err != nil {
			a.refuse(ctx, err)
			return
		}
		if key.subject != "" && !onlyReads(ctx) && readonly.Token(given.bearer) {
			a.refuse(ctx, readonly.ErrRefused)
			return
		}
		caller, limits := key.caller(), a.laneOf(ctx.Context()).keys
		unresolved, _ := ctx.Context().Value(unresolvedKey{}).(error)
		if err := cmp.Or(a.count(limits, caller), unresolved); err != nil {
			a.refuse(ctx, err)
			return
		}
		ctx = huma.WithValue(ctx, apiKeyKey{}, given)
		a.admit(huma.WithValue(ctx, tenantKey{}, key.Tenant), limits, caller, next)
	}
}

// keyOf returns the API key or the moderator of a request that asOperator has let in, and checks it again.
func (a *API) keyOf(ctx context.Context) (operator, error) {
	given, _ := ctx.Value(apiKeyKey{}).(credential)
	return a.checkOperator(ctx, given)
}

// admit carries a request out if its caller has not too many in flight.
func (a *API) admit(ctx huma.Context, r *rates, caller [16]byte, next func(huma.Context)) {
	if !r.begin(caller) {
		a.counters.overloaded.Add(1)
		a.refuse(ctx, r.errRunning)
		return
	}
	defer r.end(caller)
	// The request has its place already, but that was counted for its token, and a user can have many.
	if l := a.laneOf(ctx.Context()); l.running.Used() > l.limit.For(r.inProgress(caller)) {
		a.counters.overloaded.Add(1)
		a.refuse(ctx, l.errFull)
		return
	}
	a.withinBodyBudget(ctx, caller, func(ctx huma.Context) { inTurn(ctx, caller, next) })
}

func (a *API) refuse(ctx huma.Context, err error) {
	p := a.problemOf(err)
	p.setHeaders(ctx)
	_ = huma.WriteErr(a.huma, ctx, p.Status, "", p) // who has gone hears nothing
}

// rates bound the requests of each caller: over time, and those that are carried out at
// once, so that nobody has all places.
type rates struct {
	each  time.Duration // that one takes
	burst time.Duration // that may be used up at once
	most  int           // that may be carried out at once

	errRate, errRunning error // see named

	mu      sync.Mutex             // guards below
	used    map[[16]byte]time.Time // until when each caller has used up his rate
	swept   time.Time              // when those were forgotten who have used up nothing
	running map[[16]byte]int       // requests of each caller that are carried out
}

// callersMax bounds the callers of whom it is remembered. Those who have not asked for
// a while need not be.
const callersMax = 1 << 16

func newRates(perSecond, burst, most int) *rates {
	each := time.Second / time.Duration(perSecond)
	r := &rates{
		each: each, burst: each * time.Duration(burst), most: most,
		used: make(map[[16]byte]time.Time), running: make(map[[16]byte]int),
	}
	r.errRate, r.errRunning = parley.Overloaded, parley.Overloaded
	return r
}

// begin counts a request that is to be carried out, and end one that was.
func (r *rates) begin(caller [16]byte) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.running[caller] >= r.most {
		return false
	}
	r.running[caller]++
	return true
}

func (r *rates) inProgress(caller [16]byte) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.running[caller]
}

func (r *rates) end(caller [16]byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.running[caller]--; r.running[caller] == 0 {
		delete(r.running, caller)
	}
}

func (r *rates) allow(caller [16]byte, now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	until := r.used[caller]
	if until.Before(now) {
		until = now
	}
	until = until.Add(r.each)
	if until.Sub(now) > r.burst || until.Sub(now) == r.each && !r.room(now) {
		return false
	}
	r.used[caller] = until
	return true
}

// room forgets who has used up nothing, where there are too many; it looks once a second.
func (r *rates) room(now time.Time) bool {
	if len(r.used) < callersMax || now.Sub(r.swept) < time.Second {
		return len(r.used) < callersMax
	}
	r.swept = now
	for caller, until := range r.used {
		if until.Before(now) {
			delete(r.used, caller)
		}
	}
	return len(r.used) < callersMax
}
