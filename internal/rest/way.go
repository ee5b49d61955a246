package rest

import (
	"context"
	"math"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/chat"
)

// Passages are when a message came by a socket, and when it left by others. All moments are
// time since the process began.
type Passages struct {
	// Reading is when the read began that brought it, and Read when that was over. Both are
	// zero where that is not remembered, or no socket of this process brought it.
	Reading, Read time.Duration

	// Left has a session of its readers, or of its author, for each write that took it there.
	Left []Departure
	// Whole says that Left lacks nobody but who has not been written yet.
	Whole bool
}

// Departure is when a message left for one session.
type Departure struct {
	User    parley.UserID
	Left    time.Duration
	Early   time.Duration // it may have left as early as that; 0 where Left is certain
	Receipt bool          // to the session that sent it: the receipt in place of the message
}

func (a *API) registerWay() {
	way := toConversation.get("/admin/conversations/{conversation}/messages/{seq}/way", "trace-message", "Trace a message's delivery")
	way.Description = "Returns the timing of each step, without the message content. Traces are kept for the newest 100,000 messages, and longer for slow messages."
	forOperators(a, way, auth.ScopeConversations, a.way)
}

// Way is how a message came to its readers.
type Way struct {
	Conversation string    `json:"conversation" format:"uuid"`
	Seq          uint64    `json:"seq"`
	From         string    `json:"from" doc:"The author. Empty if the user was erased."`
	At           time.Time `json:"at" doc:"The message timestamp, as recipients see it."`

	Steps []Step `json:"steps" doc:"The processing steps, in order. Empty if the trace is no longer kept."`

	Sockets  string  `json:"sockets" enum:"known,partly,unknown,elsewhere" doc:"Whether the socket writes are known: known, partly, unknown (no longer kept), or elsewhere (the sockets are in gateway processes, which do not report them)."`
	Sessions int     `json:"sessions" doc:"Number of sessions that the message was written to, including the sender's receipt."`
	Left     []Write `json:"left" doc:"The first 100 socket writes."`

	Members   int      `json:"members" doc:"Number of members that the message is for, including its author. For a channel, only users who have a role."`
	Delivered int      `json:"delivered" doc:"Number of other members who have received the message."`
	Read      int      `json:"read" doc:"Number of other members who have read the message."`
	Missing   []string `json:"missing" doc:"The first 100 members who have not received the message."`
}

// Step is one on the way of a message.
type Step struct {
	Step string    `json:"step" enum:"reading,read,decoded,proposed,writing,durable,applied,told" doc:"The step reached: reading (socket read started), read (socket read finished), decoded, proposed (submitted to the log), writing (disk write started), durable (synced), applied, or told (all receipts and pushes queued)."`
	At   time.Time `json:"at"`
	Ms   float64   `json:"ms" doc:"Milliseconds since the first step."`
}

// Write is one that took a message to a session.
type Write struct {
	User    string  `json:"user"`
	Ms      float64 `json:"ms" doc:"Milliseconds from the first step until the kernel accepted the write."`
	EarlyMs float64 `json:"early_ms,omitempty" doc:"Earliest time at which the write may have happened, in milliseconds since the first step. Set when consecutive writes overlapped the fan-out."`
	Receipt bool    `json:"receipt,omitempty" doc:"This write is the receipt to the sending session."`
}

// namedMax bounds the writes, and the users, that one answer names.
const namedMax = 100

type wayInput struct {
	OfConversation
	Seq uint64 `path:"seq" minimum:"1"`
}

func (a *API) way(ctx context.Context, tenant parley.TenantID, in *wayInput) (*content[Way], error) {
	c := in.id()
	w, err := a.service.Way(ctx, tenant, c, parley.Seq(in.Seq))
	if err != nil {
		return nil, err
	}
	users := []parley.UserID{w.From}
	for _, m := range w.Members {
		users = append(users, m.User)
	}
	if err := a.directory().Load(ctx, users...); err != nil {
		return nil, err
	}
	out := Way{Conversation: c.String(), Seq: in.Seq, From: a.subject(w.From), At: w.At, Sockets: "unknown", Steps: []Step{}, Left: []Write{}}
	switch {
	case a.opts.Passages == nil:
		out.Sockets = "elsewhere"
		out.addSteps(&w, Passages{})
	case w.Timed:
		p := a.opts.Passages(&w)
		out.Sockets = map[bool]string{true: "known", false: "partly"}[p.Whole && (p.Reading > 0 || w.Timing.Origin == 0)]
		out.addSteps(&w, p)
		a.addWrites(&out, p.Left, firstOf(&w, p))
	}
	a.countMembers(&out, &w, parley.Seq(in.Seq))
	return answer(out, nil)
}

// firstOf is the moment from which times are counted.
func firstOf(w *chat.Way, p Passages) time.Duration {
	if p.Reading > 0 {
		return p.Reading
	}
	return w.Timing.Asked
}

func (out *Way) addSteps(w *chat.Way, p Passages) {
	if !w.Timed {
		return
	}
	t, first := &w.Timing, firstOf(w, p)
	began := timing.Date(first).UTC()
	add := func(name string, at time.Duration) {
		out.Steps = append(out.Steps, Step{name, began.Add(at - first), milliseconds(at - first)})
	}
	if p.Reading > 0 {
		add("reading", p.Reading)
		add("read", p.Read)
	}
	add("decoded", t.Asked)
	add("proposed", t.Proposed)
	add("writing", t.Writing)
	add("durable", t.Durable)
	add("applied", t.Applied)
	add("told", t.Told)
}

// milliseconds has three digits behind the point.
func milliseconds(d time.Duration) float64 { return math.Round(float64(d)/1e3) / 1e3 }

func (a *API) addWrites(out *Way, left []Departure, first time.Duration) {
	out.Sessions = len(left)
	for _, d := range left[:min(len(left), namedMax)] {
		w := Write{User: a.subject(d.User), Ms: milliseconds(d.Left - first), Receipt: d.Receipt}
		if d.Early > 0 {
			w.EarlyMs = milliseconds(d.Early - first)
		}
		out.Left = append(out.Left, w)
	}
}

func (a *API) countMembers(out *Way, w *chat.Way, seq parley.Seq) {
	out.Members, out.Missing = 1, []string{} // its author, whose place may be gone
	for _, m := range w.Members {
		if m.User == w.From {
			continue
		}
		out.Members++
		if m.Read >= seq {
			out.Read++
		}
		if m.Delivered >= seq || m.Read >= seq {
			out.Delivered++
		} else if len(out.Missing) < namedMax {
			out.Missing = append(out.Missing, a.subject(m.User))
		}
	}
}
