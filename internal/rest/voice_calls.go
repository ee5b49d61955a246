package rest

import (
	"context"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/chat/rules"
)

func (a *API) registerCalls() {
	end := toConversation.delete("/admin/conversations/{conversation}/call", "end-call", "End the open call")
	end.Description = "Its participants are disconnected within seconds. Without an open call, nothing changes."
	forOperators(a, end, auth.ScopeMessages, func(ctx context.Context, tenant parley.TenantID, in *OfConversation) (*nothing, error) {
		return done(a.service.EndCall(ctx, tenant, in.id()))
	})
}

// CallState is the state of a voice or video call.
type CallState struct {
	Phase    string     `json:"phase" enum:"ringing,active,missed,declined,ended"`
	Video    bool       `json:"video,omitempty"`
	Started  time.Time  `json:"started"`
	Answered *time.Time `json:"answered,omitempty"`
	Ended    *time.Time `json:"ended,omitempty"`
	Moved    bool       `json:"moved,omitempty" doc:"The remaining participants were asked to continue in a new call."`
	Follows  uint64     `json:"follows,omitempty" doc:"Sequence number of the call that this one continues."`
	Users    []string   `json:"users,omitempty" doc:"The first 20 users who joined."`
}

func (a *API) callState(m *parley.Amended) *CallState {
	c := rules.CallStateOf(m)
	if c.Phase == 0 {
		return nil
	}
	out := &CallState{
		Phase: c.Phase.String(), Video: c.Video, Started: rules.TimeOf(c.Started),
		Moved: c.Moved, Follows: uint64(c.Follows), Users: a.subjects(c.Participants),
	}
	if c.Answered != 0 {
		out.Answered = new(rules.TimeOf(c.Answered))
	}
	if c.Ended != 0 {
		out.Ended = new(rules.TimeOf(c.Ended))
	}
	return out
}
