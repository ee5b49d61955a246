package rest

import (
	"context"
	"net/http"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/chat"
)

// The generic functions here are compiled once for each operation, so they only convert types.

// An operationFunc takes a pointer to its input type, and returns a pointer to its output type unless it fails.
type operationFunc func(ctx context.Context, in any) (any, error)

// forUsers registers an operation that users call.
func forUsers[I, O any](a *API, op huma.Operation, f func(ctx context.Context, who parley.Identity, in *I) (*O, error)) {
	a.addForUsers(op, declare[I, O], func(ctx context.Context, who parley.Identity, in any) (any, error) { return f(ctx, who, in.(*I)) })
}

// forOperators registers an operation for API keys with a scope.
func forOperators[I, O any](a *API, op huma.Operation, scope auth.Scope, f func(context.Context, parley.TenantID, *I) (*O, error)) {
	a.addForOperators(op, scope, declare[I, O], func(ctx context.Context, tenant parley.TenantID, in any) (any, error) {
		return f(ctx, tenant, in.(*I))
	})
}

// forBoth registers an operation for users, and the same below /v1/admin for the backend, whose identity has no user.
func forBoth[I, O any](a *API, op huma.Operation, scope auth.Scope, f func(context.Context, parley.Identity, *I) (*O, error)) {
	forUsers(a, op, f)
	op.Path, op.OperationID = "/v1/admin"+strings.TrimPrefix(op.Path, "/v1"), "admin-"+op.OperationID
	forOperators(a, op, scope, func(ctx context.Context, tenant parley.TenantID, in *I) (*O, error) {
		return f(ctx, a.admin(tenant).Identity(), in)
	})
}

// A declareFunc gives an operation and its types to Huma.
type declareFunc func(huma.API, *huma.Operation)

func declare[I, O any](api huma.API, op *huma.Operation) {
	huma.Register(api, *op, func(ctx context.Context, in *I) (*O, error) {
		out, err := apiOf(ctx).runOperation(ctx, op, in)
		if err != nil {
			return nil, err
		}
		return out.(*O), nil
	})
}

func (a *API) addForUsers(op huma.Operation, d declareFunc, f func(context.Context, parley.Identity, any) (any, error)) {
	op.Security = []map[string][]string{{"user": {}}}
	op.Middlewares = huma.Middlewares{func(ctx huma.Context, next func(huma.Context)) { apiOf(ctx.Context()).asUser(ctx, next) }}
	a.addOperation(op, d, func(ctx context.Context, in any) (any, error) {
		who := ctx.Value(identityKey{}).(parley.Identity)
		if err := a.admitChange(op.OperationID, who.User, in); err != nil {
			return nil, err
		}
		return f(ctx, who, in)
	})
}

func (a *API) addForOperators(
	op huma.Operation, scope auth.Scope, d declareFunc, f func(context.Context, parley.TenantID, any) (any, error),
) {
	op.Security = []map[string][]string{{"admin": {}}}
	op.Middlewares = huma.Middlewares{func(ctx huma.Context, next func(huma.Context)) { apiOf(ctx.Context()).asOperator(scope)(ctx, next) }}
	op.Middlewares = append(op.Middlewares, checkingQuery, selectingAudited)
	op.Tags = []string{"admin"}
	op.Description = "Requires an API key with the scope `" + string(scope) + "`. " + op.Description
	a.addOperation(op, d, func(ctx context.Context, in any) (any, error) {
		tenant := ctx.Value(tenantKey{}).(parley.TenantID)
		return audited(ctx, a, tenant, in, func(ctx context.Context) (any, error) { return f(ctx, tenant, in) })
	})
}

func (a *API) addOperation(op huma.Operation, d declareFunc, f operationFunc) {
	if a.operations != nil { // the routes exist
		a.operations[op.OperationID] = f
		return
	}
	op.Errors = append(op.Errors, refusals...)
	if op.Method != http.MethodGet && op.Method != http.MethodDelete {
		op.Errors = append(op.Errors, ofBodies...)
	}
	_, admin := op.Security[0]["admin"]
	a.routing.Handle(op.Method+" "+op.Path, route(destinationOf(&op), admin))
	d(a.huma, &op)
}

func (a *API) runOperation(ctx context.Context, op *huma.Operation, in any) (any, error) {
	endTurn(ctx)
	if path, ok := in.(interface{ check() error }); ok {
		if err := path.check(); err != nil {
			return nil, a.problemOf(err)
		}
	}
	ctx, cancel := context.WithTimeout(chat.WithExplanations(ctx), timeout)
	defer cancel()
	failures := a.directory().Failures()
	out, err := a.operations[op.OperationID](ctx, in)
	if err == nil && (op.Method == http.MethodGet || lacksName(out)) {
		err = a.named(failures)
	}
	if err != nil {
		return nil, a.problemOf(err)
	}
	return out, nil
}
