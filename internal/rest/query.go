package rest

import (
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/parleychat/parley"
)

// neutralParameters are the query parameters whose absence never makes a request select or change more: they page
// through a result, or ask for something extra. Every other parameter is a filter, so a new one is checked by default.
var neutralParameters = []string{
	"cursor", "limit", "after", "before", "wait", "reader", "order", "archive", "skip_unknown_mentions",
	"timeline_only", // a filter, but released servers accept any parameter on its route
}

// sweepingOperations delete or revoke everything below their path. A caller could take any parameter for a filter.
var sweepingOperations = []string{"revoke-user-devices", "delete-conversation", "erase-user"}

// checkQuery rejects a query string that the library would read as a wider request than the caller means: an empty
// filter, a repeated one, or an unknown name, which may be a misspelt filter. On a route that has no filters and
// is not sweeping, ignoring a parameter changes nothing, so all are accepted.
func checkQuery(op *huma.Operation, rawQuery string) error {
	if rawQuery == "" {
		return nil
	}
	known := map[string]*huma.Param{}
	hasFilter := false
	for _, p := range op.Parameters {
		if p.In == "query" {
			known[p.Name] = p
			hasFilter = hasFilter || !slices.Contains(neutralParameters, p.Name)
		}
	}
	if !hasFilter && !slices.Contains(sweepingOperations, op.OperationID) {
		return nil
	}
	query, err := url.ParseQuery(rawQuery)
	if err != nil {
		return fmt.Errorf("%w: cannot read the query string: %w", parley.BadRequest, err)
	}
	for _, name := range slices.Sorted(maps.Keys(query)) {
		values := query[name]
		switch {
		case strings.HasPrefix(name, "_"): // a cache buster
		case len(known) == 0:
			return fmt.Errorf("%w: unknown query parameter %.64q; this route takes none, and applies to everything below its path",
				parley.BadRequest, name)
		case known[name] == nil:
			return fmt.Errorf("%w: unknown query parameter %.64q; the known ones are %s",
				parley.BadRequest, name, strings.Join(slices.Sorted(maps.Keys(known)), ", "))
		case slices.Contains(neutralParameters, name):
		case slices.Contains(values, ""):
			return fmt.Errorf("%w: %s is empty; give it a value or omit it", parley.BadRequest, name)
		case known[name].Schema.Type != huma.TypeArray && slices.Min(values) != slices.Max(values):
			return fmt.Errorf("%w: %s is given %d times, but takes one value", parley.BadRequest, name, len(values))
		}
	}
	return nil
}

// checkingQuery is a middleware that applies checkQuery.
func checkingQuery(ctx huma.Context, next func(huma.Context)) {
	if err := checkQuery(ctx.Operation(), ctx.URL().RawQuery); err != nil {
		apiOf(ctx.Context()).refuse(ctx, err)
		return
	}
	next(ctx)
}
