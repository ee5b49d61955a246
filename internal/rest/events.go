package rest

import (
	"context"
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"sync"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/base/fair"
	"github.com/parleychat/parley/internal/events"
)

// feedRoutes serves the pull feed.
type feedRoutes struct{ api *API }

func (f feedRoutes) register() {
	op := anyShard.get("/admin/events", "list-events", "Read the event feed")
	op.Description = "Returns the events of the key's tenant, oldest first. " +
		"Fails with `unsupported` while events are off. See docs/backend/events.md."
	forOperators(f.api, op, auth.ScopeRead, f.list)
}

type feedInput struct {
	Cursor string   `query:"cursor" maxLength:"30000" doc:"Where to continue: the cursor of the previous page, an event's id, oldest (the default) or now." example:"oldest"`
	Reader string   `query:"reader" pattern:"^[A-Za-z0-9_-]{1,64}$" doc:"A name for this reader. A cluster with hundreds of shards then stores the reader's last cursors and returns short ones." example:"warehouse"`
	Types  []string `query:"types,explode" maxItems:"32" doc:"Event types, repeated or separated by commas, such as message.created or member.*. The default is all types. Gap events are always returned." example:"[\"message.*\"]"`
	Limit  int      `query:"limit" minimum:"1" maximum:"1000" default:"100" doc:"A page has one more event if its last two belong to the same change. It also ends at about 1 MiB."`
	Wait   int      `query:"wait" minimum:"0" maximum:"15" doc:"Seconds to wait if there is no event yet (long polling)."`
}

type eventPage struct {
	Events []rawEvent `json:"events" nullable:"false"`
	Cursor string     `json:"cursor" doc:"Continues after this page. Store it once the events are processed, also if there were none."`
	More   bool       `json:"more" doc:"The next page can be read at once. This page can be empty all the same."`
}

// rawEvent is an encoded CloudEvent.
type rawEvent json.RawMessage

// MarshalJSON implements json.Marshaler.
func (e rawEvent) MarshalJSON() ([]byte, error) { return e, nil }

// Schema implements huma.SchemaProvider.
func (rawEvent) Schema(r huma.Registry) *huma.Schema {
	return r.Schema(reflect.TypeFor[cloudEvent](), true, "")
}

// cloudEvent describes a rawEvent in the specification.
type cloudEvent struct {
	_ struct{} `json:"-" additionalProperties:"true"`

	SpecVersion     string         `json:"specversion" enum:"1.0" doc:"The CloudEvents version."`
	ID              string         `json:"id" doc:"The same in every delivery of this event. Use it to drop duplicates."`
	Source          string         `json:"source" doc:"The tenant, or /parley for a gap." example:"/parley/tenants/0"`
	Type            string         `json:"type" doc:"Ignore types that you do not know. parley.gap.v1 says that events may be missing." example:"parley.message.created.v1"`
	Subject         string         `json:"subject,omitempty" format:"uuid" doc:"The ID of the conversation, or of the user. Absent for a gap."`
	Time            time.Time      `json:"time"`
	DataContentType string         `json:"datacontenttype" enum:"application/json"`
	Data            map[string]any `json:"data" doc:"Depends on the type. docs/reference/events.md lists the fields."`
}

func (f feedRoutes) list(ctx context.Context, tenant parley.TenantID, in *feedInput) (*content[eventPage], error) {
	hub := f.api.opts.Events
	if hub == nil {
		return nil, events.ErrOff
	}
	filter, err := events.ParseFilter(strings.FieldsFunc(strings.Join(in.Types, ","), func(r rune) bool { return r == ',' }))
	if err != nil {
		return nil, err
	}
	if len(in.Types) > 0 && strings.Trim(strings.Join(in.Types, ""), ",") == "" {
		return nil, fmt.Errorf("%w: types is empty; give it a value or omit it", parley.BadRequest)
	}
	filter.Tenants = []parley.TenantID{tenant}
	q := events.Query{Filter: filter, Limit: in.Limit}
	q.Cursor, err = hub.Expand(ctx, tenant, in.Cursor)
	if err != nil {
		return nil, err
	}
	page, err := hub.Feed(ctx, q)
	if err == nil && len(page.Events) == 0 && !page.More && in.Wait > 0 {
		q.Cursor, q.Wait = page.Cursor, time.Duration(in.Wait)*time.Second
		page, err = f.await(ctx, tenant, q)
	}
	if err == nil {
		page.Cursor, err = hub.Shorten(ctx, tenant, in.Reader, in.Cursor, page.Cursor)
	}
	out := eventPage{Events: make([]rawEvent, len(page.Events)), Cursor: page.Cursor, More: page.More}
	for i, e := range page.Events {
		out.Events[i] = rawEvent(e)
	}
	return answer(out, err)
}

// await reads a page with q.Wait. At shutdown it returns an empty one.
func (f feedRoutes) await(ctx context.Context, tenant parley.TenantID, q events.Query) (events.Page, error) {
	polls := f.api.polls
	if err := polls.begin(tenant); err != nil {
		f.api.counters.overloaded.Add(1)
		return events.Page{}, err
	}
	defer polls.end(tenant)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(polls.draining, cancel)()
	page, err := f.api.opts.Events.Feed(ctx, q)
	if err != nil && polls.draining.Err() != nil {
		return events.Page{Cursor: q.Cursor}, nil
	}
	if err == nil { // the key may have been revoked meanwhile
		_, err = f.api.keyOf(ctx)
	}
	return page, err
}

// longPolls limits the requests that wait for events. Each occupies one of the server's
// concurrent requests, and one of a gateway's connections to the store.
type longPolls struct {
	limit       fair.Limit
	tenantLimit int
	draining    context.Context // done once the server shuts down
	drain       context.CancelFunc

	mu       sync.Mutex // guards below
	total    int
	byTenant map[parley.TenantID]int
}

func newLongPolls(closing context.Context, requestsMax int) *longPolls {
	p := &longPolls{tenantLimit: max(requestsMax/16, 1), byTenant: make(map[parley.TenantID]int)}
	p.limit = fair.WithReserve(max(requestsMax/8, 1), 2)
	p.draining, p.drain = context.WithCancel(closing)
	return p
}

func (p *longPolls) begin(t parley.TenantID) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.draining.Err() != nil:
		return parley.Stopping
	case p.total >= p.limit.For(p.byTenant[t]+1) || p.byTenant[t] >= p.tenantLimit:
		return fmt.Errorf("%w: too many requests are waiting for events (the limits are %d per tenant and %d in total); retry later",
			parley.Overloaded, p.tenantLimit, p.limit.For(p.byTenant[t]+1))
	}
	p.total++
	p.byTenant[t]++
	return nil
}

func (p *longPolls) end(t parley.TenantID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.total--
	p.byTenant[t]--
	if p.byTenant[t] == 0 {
		delete(p.byTenant, t)
	}
}
