package rest

import (
	"context"
	"fmt"
	"net/http"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/events"
)

// consumerRoutes lists and moves the consumers of events, such as webhooks.
type consumerRoutes struct{ api *API }

func (c consumerRoutes) register() {
	const whose = "A key of the default tenant has access to all consumers, any other key to those that are restricted to its tenant alone."
	list := anyShard.get("/admin/events/consumers", "list-consumers", "List the event consumers")
	list.Description = whose
	forOperators(c.api, list, auth.ScopeRead, c.list)
	replay := anyShard.post("/admin/events/consumers/{consumer}/replay", "replay-consumer", "Move or resume an event consumer")
	replay.Description = "Moving it back delivers events again, and moving it forward skips them. A suspended consumer resumes. " + whose
	forOperators(c.api, replay, auth.ScopeMessages, c.replay)
}

type consumerList struct {
	Consumers []eventConsumer `json:"consumers" nullable:"false"`
}

type eventConsumer struct {
	Name         string            `json:"name"`
	Tenants      []parley.TenantID `json:"tenants,omitempty" doc:"The tenants whose events it receives. Absent if it receives all."`
	Cursor       string            `json:"cursor" doc:"A feed cursor after the last event that it has processed."`
	LagSeconds   float64           `json:"lag_seconds" doc:"Age of its oldest pending event."`
	BacklogBytes int64             `json:"backlog_bytes" doc:"Size of the outbox files that it has not finished."`
	Published    uint64            `json:"published" doc:"Events delivered since the server started."`
	Failures     uint64            `json:"failures" doc:"Failed attempts since the server started."`
	Gaps         uint64            `json:"gaps" doc:"Gap events since the server started."`
	Suspended    bool              `json:"suspended" doc:"Its destination reported that it is gone. A replay or a restart resumes it."`
	Error        string            `json:"error,omitempty" doc:"Why the last attempt failed, if it did."`
}

// visible returns the consumers that a key of the tenant has access to.
func (c consumerRoutes) visible(ctx context.Context, tenant parley.TenantID) (_ []events.ConsumerStats, err error) {
	var stats events.Stats
	if hub := c.api.opts.Events; hub != nil {
		stats, err = hub.Overview(ctx)
		if err != nil {
			return nil, err
		}
	}
	if !stats.Enabled {
		return nil, events.ErrOff
	}
	return slices.DeleteFunc(stats.Consumers, func(s events.ConsumerStats) bool {
		shared := len(s.Tenants) == 0 || slices.ContainsFunc(s.Tenants, func(t parley.TenantID) bool { return t != tenant })
		return shared && tenant != parley.DefaultTenant
	}), nil
}

func (c consumerRoutes) list(ctx context.Context, tenant parley.TenantID, _ *struct{}) (*content[consumerList], error) {
	visible, err := c.visible(ctx, tenant)
	out := consumerList{make([]eventConsumer, len(visible))}
	for i, s := range visible {
		out.Consumers[i] = eventConsumer{
			Name: s.Name, Tenants: s.Tenants, Cursor: s.Cursor, LagSeconds: s.Lag.Seconds(), BacklogBytes: s.Backlog,
			Published: s.Published, Failures: s.Failures, Gaps: s.Gaps, Suspended: s.Suspended, Error: s.Error,
		}
	}
	return answer(out, err)
}

type replayInput struct {
	Consumer string `path:"consumer" minLength:"1" maxLength:"128" doc:"The consumer's name." example:"kafka"`
	Body     *struct {
		Cursor string `json:"cursor,omitempty" maxLength:"65536" doc:"Where to continue: a feed cursor, an event's id, oldest or now. Without it the consumer only resumes." example:"oldest"`
	}
}

func (c consumerRoutes) replay(ctx context.Context, tenant parley.TenantID, in *replayInput) (*nothing, error) {
	visible, err := c.visible(ctx, tenant)
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(visible, func(s events.ConsumerStats) bool { return s.Name == in.Consumer }) {
		return nil, unreadable(http.StatusNotFound, fmt.Sprintf("this key has access to no event consumer named %q", in.Consumer), nil)
	}
	cursor := ""
	if in.Body != nil {
		cursor, err = c.api.opts.Events.Expand(ctx, tenant, in.Body.Cursor)
		if err != nil {
			return nil, err
		}
	}
	return done(c.api.opts.Events.Replay(ctx, in.Consumer, cursor))
}
