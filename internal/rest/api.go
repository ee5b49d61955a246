package rest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/base/clock"
	"github.com/parleychat/parley/internal/base/fair"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/events"
	"github.com/parleychat/parley/internal/leader/activity"
	"github.com/parleychat/parley/internal/leader/tenants"
	"github.com/parleychat/parley/internal/media"
	"github.com/parleychat/parley/internal/routing/overview"
	"github.com/parleychat/parley/internal/routing/requests"
	"github.com/parleychat/parley/internal/shard"
	replicated "github.com/parleychat/parley/internal/shard/values"
)

// Options tune the interface. Data and Verify must be set.
type Options struct {
	// Data is the folder of API keys and idempotency keys: that of the store.
	Data string

	// Shared holds the API keys and idempotency keys of a cluster. Nil: they are files in Data.
	Shared replicated.Table

	// Verify says whose a token is. Its error matches parley.BadToken when the token
	// is no good.
	Verify func(token string) (tenant parley.TenantID, subject string, expires time.Time, err error)

	// Sign makes a token. Nil: there is no key that signs, and nobody is given one.
	Sign func(tenant parley.TenantID, subject string, expires time.Time) (string, error)

	// SignReadOnly is Sign for a token with auth.Claims.ReadOnly.
	SignReadOnly func(tenant parley.TenantID, subject string, expires time.Time) (string, error)

	// Passages asks the sockets of this process when a message came and left. It is called
	// for messages whose way through the store is remembered. Nil: others hold the sockets.
	Passages func(w *chat.Way) Passages

	// Events serves the event feed, Push keeps the push addresses of devices, and Hook is asked
	// before each send and edit. Each may be nil.
	Events *events.Hub
	Push   chat.PushRegistry
	Hook   Hook

	// PreviewLink builds the card of a link. It must limit its time and its concurrent calls. Nil: link previews are off.
	PreviewLink func(ctx context.Context, url string) (LinkCard, error)

	// Moderators lets people use the admin API with their ID tokens. Nil: only API keys can.
	Moderators Moderators

	// Audit records what API keys and moderators read and change.
	Audit AuditOptions

	// BehindGateway says that all requests come from gateways, which put the client's address in X-Forwarded-For.
	BehindGateway bool

	// Confirm is set in a cluster. It is called before each request, and returns nil once a
	// majority has confirmed that this node leads.
	Confirm func(context.Context) error

	// Routes is ignored: all APIs of a process share their routes.
	Routes *Routes

	// RequestsMax bounds the requests that are carried out at once, and an eighth of it
	// those of one user, half of it those of an API key. Past it they are refused with
	// parley.Overloaded. Default 256. A quarter more is reserved for callers with few requests.
	// Appends to streamed replies are counted separately, and may be eight times as many.
	RequestsMax int

	// Rate and Burst bound the requests of a user: so many each second, and so many in a
	// row. Default 50 and 200.
	Rate, Burst int

	// KeyRate limits the requests per second of an API key, with bursts of four times as many. Appends to streamed
	// replies have a rate of their own. Default: ten times Rate and Burst if Rate is set, and otherwise DefaultKeyRate.
	KeyRate int

	// ConversationRate limits each user's sends and other changes to one conversation in a second. Default: no limit.
	ConversationRate int

	// ListIndexMemory limits the index that serves the filters of the admin list of conversations,
	// in bytes. It is built on first use. Default 512 MiB. The index of tenants may take a quarter as much.
	ListIndexMemory int

	// Memory is the bytes that the server may use. Below 4 GiB it limits the large request bodies in progress.
	Memory int

	// Overview, which a node sets, describes the server or cluster. It may be nil.
	Overview overview.Source

	// DevelopmentKey, if set, is accepted as an API key of the default tenant, with all scopes
	// except tokens. It is for development servers only.
	DevelopmentKey string

	// Clock, which a node sets, keeps a jump of the time from expiring idempotency keys. Default: the system clock is trusted.
	Clock *clock.Monitor

	// Logger receives events a human should see. Default slog.Default().
	Logger *slog.Logger
}

// Sessions are the sockets and the files of this node, as far as requests over HTTP concern
// them.
type Sessions interface {
	// SetProfile changes a user's profile, and tells those who see it.
	SetProfile(ctx context.Context, who parley.Identity, to chat.ProfileChange) (chat.Profile, error)
	// RevokeDevice shuts a device out, and closes its sockets.
	RevokeDevice(ctx context.Context, who parley.Identity, d parley.DeviceID) error
	// Block has a user take nothing of another one any more, or again.
	Block(ctx context.Context, who parley.Identity, other parley.UserID, on bool) error
	// Delete takes a message away for everyone, with the files that nothing else shows.
	Delete(ctx context.Context, who parley.Identity, c parley.ConversationID, seq parley.Seq) error
	// DeleteAny does the same for the operator of a tenant, who may delete any message.
	DeleteAny(ctx context.Context, t parley.TenantID, c parley.ConversationID, seq parley.Seq) error
	// Dismiss closes all sockets of a user.
	Dismiss(u parley.UserID)

	// Upload lets a file come for the messages of a conversation, and Download has one
	// fetched that a message shows to the user: whoever has the ticket may.
	Upload(ctx context.Context, who parley.Identity, f *media.File) (media.Ticket, error)
	Download(ctx context.Context, who parley.Identity, c parley.ConversationID, id parley.MediaID) (media.Ticket, error)
	// Claim keeps the files that a message names. It comes before the message is sent.
	Claim(ctx context.Context, who parley.Identity, d *parley.Draft) error

	// leader.Router describes these.
	ForwardFile(ctx context.Context, who parley.Identity, target, source parley.ConversationID, id parley.MediaID) (media.Ticket, error)
	SameFile(a, b parley.MediaID) bool
	EraseFiles(ctx context.Context, who parley.Identity, files ...parley.MediaID) error
	ReplaceGroupPicture(ctx context.Context, who parley.Identity, c parley.ConversationID, reference string, change func() error) error
	Suspend(ctx context.Context, who parley.Identity, on bool) error
	SuspendWith(ctx context.Context, who parley.Identity, terms chat.SuspensionTerms) error
}

// API answers the requests below /v1. Close it before its service.
type API struct {
	// Fixed by Open.
	opts        Options
	service     *chat.Service
	sessions    Sessions
	keys        *auth.APIKeys
	outboxes    *outboxes
	activity    *activity.Index
	byTenant    *tenants.Index
	counter     *tenants.Counter
	*routeTable // nil until the first request
	prepare     sync.Once
	operations  map[string]operationFunc // the handler of each operation's ID
	opened      time.Time

	ordinary, appends *lane

	closing context.Context // done by Close
	stop    context.CancelFunc
	users   *rates
	changes *requests.Rate
	polls   *longPolls
	audit   auditor

	previews  previewLimits
	bodies    bodyBudgets
	responses *responseBudget

	// Nil unless there are other shards.
	peers  *shard.Peers
	copies *keyCopies
	calls  chan struct{} // one for each call of another shard

	counters counters
	logged   atomic.Int64 // when a failure was logged last, Unix seconds
}

// bodyMax bounds the bytes of a request. The largest are imports.
const bodyMax = 1 << 20

// timeout bounds the time of a request, from its head on.
const timeout = 20 * time.Second

// Routes are the operations that all APIs of a process share.
type Routes struct{ table *routeTable }

// NewRoutes builds the routes, unless that is done already. It takes tens of milliseconds, which the
// first request spends otherwise.
func NewRoutes() *Routes { return &Routes{sharedRoutes()} }

// Open makes the interface of a service.
func Open(s *chat.Service, sessions Sessions, o Options) (*API, error) {
	if o.RequestsMax == 0 {
		o.RequestsMax = 256
	}
	ordinary, appends := newLanes(o)
	if o.Rate == 0 {
		o.Rate, o.Burst = 50, 200
	}
	if o.Logger == nil {
		o.Logger = slog.Default()
	}
	keys, apiKeys, err := openState(o.Data, o.Shared, func() bool { return s.Engine().Health().ReadOnly })
	if err != nil {
		return nil, err
	}
	a := &API{}
	a.opts, a.service, a.sessions, a.keys = o, s, sessions, apiKeys
	a.outboxes = newOutboxes(s, sessions, keys, o.Clock)
	a.activity = activity.New(s.Engine(), chat.MachineOf(s), o.ListIndexMemory)
	a.byTenant = tenants.NewIndex(s.Engine(), chat.MachineOf(s), o.ListIndexMemory/4)
	a.counter = tenants.NewCounter(s.Engine(), a.seenSince)
	a.opened = time.Now().UTC()
	a.ordinary, a.appends = ordinary, appends
	a.closing, a.stop = context.WithCancel(context.Background())
	a.users = newRates(o.Rate, o.Burst, max(o.RequestsMax/8, 1)).named("requests", "user", "")
	a.changes = requests.NewRate(o.ConversationRate)
	a.polls = newLongPolls(a.closing, o.RequestsMax)
	a.previews = newPreviewLimits()
	a.bodies = newBodyBudgets(o.Memory)
	a.responses = newResponseBudget(o.Memory)
	a.startAudit()
	if err := a.joinShards(); err != nil {
		return nil, errors.Join(err, a.Close())
	}
	return a, nil
}

// Drain answers the requests that are waiting for events, and lets no more wait. Call it
// before the HTTP server shuts down. Other requests are served until Close.
func (a *API) Drain() { a.polls.drain() }

// Close cuts requests short, and returns when all have ended. Those that come after are
// refused.
func (a *API) Close() error {
	a.stop()
	a.ordinary.running.Close()
	a.appends.running.Close()
	a.leaveShards()
	a.audit.running.Wait()
	a.activity.Close()
	a.byTenant.Close()
	return a.outboxes.keys.close()
}

const specPattern = "GET " + SpecPath

// SpecPath is where the description of the API is, for everybody.
const SpecPath = "/v1/openapi.json"

// Specification is the interface in OpenAPI 3.1, as JSON.
func Specification() []byte { return sharedRoutes().spec }

// newAPI has the routes and their specification, and no service yet.
func newAPI() *API {
	a := &API{routeTable: &routeTable{mux: http.NewServeMux(), routing: http.NewServeMux()}}
	config := huma.DefaultConfig("Parley", "1")
	config.Info.Description = "The Parley REST API, for backend services and tools. See docs/backend/rest.md to get started."
	config.OpenAPIPath, config.DocsPath, config.SchemasPath, config.CreateHooks, config.Formats = "", "", "", nil, formats()
	config.Components.SecuritySchemes = map[string]*huma.SecurityScheme{
		"user": {Type: "http", Scheme: "bearer", BearerFormat: "JWT", Description: "A user's JWT, the same token that the WebSocket accepts."},
		"admin": {Type: "http", Scheme: "bearer", Description: "An API key, created with `parley key create`, or with `--moderators` a moderator's ID token. " +
			"A key for all tenants also needs the header `Parley-Tenant`, with the tenant's number."},
	}
	a.huma = humago.New(a.mux, config)
	a.registerAll()
	shareRefusals(a.huma.OpenAPI())
	var err error
	if a.spec, err = json.MarshalIndent(a.huma.OpenAPI(), "", "  "); err != nil {
		panic(fmt.Sprintf("rest: encode OpenAPI specification: %v", err)) // it depends on nothing but the code
	}
	a.spec = append(a.spec, '\n')
	a.mux.HandleFunc(specPattern, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, _ = w.Write(a.spec)
	})
	return a
}

// shareRefusals has the specification describe each refusal once: they are the same for
// all operations, and would be most of it.
func shareRefusals(spec *huma.OpenAPI) {
	shared := make(map[string]*huma.Response)
	for _, path := range spec.Paths {
		for _, op := range []*huma.Operation{path.Get, path.Post, path.Put, path.Patch, path.Delete} {
			if op == nil {
				continue
			}
			// net/http sends this one before any route runs, so it is not a problem document.
			op.Responses["431"] = &huma.Response{Description: "The URL and the headers exceed 32 KiB. The body is plain text."}
			for status, r := range op.Responses {
				if status >= "400" {
					shared[status] = r
					op.Responses[status] = &huma.Response{Ref: "#/components/responses/" + status}
				}
			}
		}
	}
	spec.Components.Responses = shared
}

// ServeHTTP implements http.Handler.
func (a *API) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	a.counters.requests.Add(1)
	r = a.bind(r)
	h, pattern := a.mux.Handler(r)
	switch pattern {
	case "":
		h.ServeHTTP(&unrouted{ResponseWriter: w}, r)
		return
	case specPattern: // it is long, and strangers may take it as slowly as they like
		h.ServeHTTP(w, r)
		return
	}
	if r.ContentLength > bodyMax {
		w.Header().Set("Connection", "close") // or the server would wait for the body
		problem(parley.TooLarge, fmt.Sprintf("request body is %d bytes, the limit is %d", r.ContentLength, bodyMax)).answer(w)
		return
	}
	r = chooseLane(r, pattern)
	if err := a.resolvePath(r, pattern); errors.Is(err, parley.UnknownExternalID) {
		a.serve(w, r.WithContext(context.WithValue(r.Context(), unresolvedKey{}, err)))
		return
	} else if err != nil {
		a.problemOf(err).answer(w)
		return
	}
	if a.peers != nil {
		a.routing.ServeHTTP(w, r)
		return
	}
	a.serve(w, r)
}

// serve carries a request out in this shard.
func (a *API) serve(w http.ResponseWriter, r *http.Request) {
	if err := a.run(r, func(ctx context.Context) error {
		recovering(w, a.failed, func(w http.ResponseWriter) { a.mux.ServeHTTP(w, r.WithContext(ctx)) })
		return nil
	}); err != nil {
		a.problemOf(err).answer(w)
	}
}

// run calls f as one of the concurrent requests, once this node is known to lead.
func (a *API) run(r *http.Request, f func(context.Context) error) error {
	l, caller := a.laneOf(r.Context()), fair.CredentialOf(r)
	if !l.running.Take(caller, l.limit) {
		a.counters.overloaded.Add(1)
		return l.errFull
	}
	defer l.running.Release(caller)
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	defer context.AfterFunc(a.closing, cancel)()
	if a.opts.Confirm != nil {
		if err := a.opts.Confirm(ctx); err != nil {
			return err
		}
	}
	return f(ctx)
}

// unrouted turns the text that a mux answers with into a problem.
type unrouted struct{ http.ResponseWriter }

// WriteHeader answers.
func (u *unrouted) WriteHeader(status int) {
	unreadable(status, "no such operation", nil).answer(u.ResponseWriter)
}

// Write drops the text.
func (u *unrouted) Write(b []byte) (int, error) { return len(b), nil }

// content is an answer with a body.
type content[T any] struct{ Body T }

func answer[T any](body T, err error) (*content[T], error) {
	if err != nil {
		return nil, err
	}
	return &content[T]{body}, nil
}

// nothing is an answer without a body: the change is on stable storage.
type nothing struct{}

func done(err error) (*nothing, error) { return &nothing{}, err }

// failed logs an error without a code, one a second at most: where there is one there
// are many.
func (a *API) failed(err error) {
	a.counters.failed.Add(1)
	now, last := time.Now().Unix(), a.logged.Load()
	if now != last && a.logged.CompareAndSwap(last, now) {
		a.opts.Logger.Error("REST request failed", "err", err)
	}
}

var errConversation = fmt.Errorf("%w: invalid conversation ID; put external: before an external ID", parley.BadRequest)

func conversationOf(id string) (parley.ConversationID, error) {
	c, err := parley.ParseConversationID(id)
	if errors.Is(err, parley.ErrBadID) {
		err = errConversation
	} else if c.IsZero() { // it stands for no conversation, as of a profile picture
		err = parley.NotMember
	}
	return c, err
}
