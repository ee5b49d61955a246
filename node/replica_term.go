package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"path"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/chat"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/cluster/member"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/placement"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/cluster/shard"
	"github.com/parleychat/parley/media"
	"github.com/parleychat/parley/rest"
)

// term is one period in which a node leads a shard. It runs the leader's layers, and starts them
// again after a change of settings or a split. Its handler serves gateways and tools.
type term struct {
	*replica.Term
	node    *Replica
	store   *replicaStore
	context context.Context // ends with the term
	local   *localListener  // for the node's own gateway and leaders

	placement *placement.Controller // nil except for shard 0
	following sync.Mutex            // see followSettings

	upkeep  chan struct{} // holds one while maintain has work; see tendLeaders
	stale   chan struct{} // holds one while the settings differ from shard 0's; see checkSettings
	changes chan change
	leaving chan chan struct{} // see prepareHandOver

	mu      sync.Mutex    // guards below
	serving *serving      // nil while the layers do not run
	started chan struct{} // closed when serving is set
}

// serving is the layers of a term while they run.
type serving struct {
	leader
	handler http.Handler
	table   *sharedTable
	context context.Context // ends when they stop
	cancel  context.CancelFunc

	delivering  atomic.Bool  // the router has started
	raised      atomic.Int64 // the rules version that maintain has enabled
	eventsTried atomic.Bool  // maintain has turned on the events that the leader needs
}

// Deliver implements chat.Deliverer. Commands of the previous layers can still be applied while
// these start, when there is no session to deliver to.
func (s *serving) Deliver(told []chat.Told) {
	if s.delivering.Load() {
		s.router.Deliver(told)
	}
}

// Delivered implements chat.Deliverer.
func (s *serving) Delivered() { s.router.Delivered() }

// lead implements member.Options.Lead.
func (r *Replica) lead(s member.Store, raft *replica.Term, serve func(http.Handler)) {
	<-r.joined
	ctx, cancel := context.WithCancel(context.Background())
	t := &term{
		Term: raft, node: r, store: s.(*replicaStore), context: ctx, local: newLocalListener(),
		upkeep: make(chan struct{}, 1), stale: make(chan struct{}, 1),
		changes: make(chan change), leaving: make(chan chan struct{}), started: make(chan struct{}),
	}
	server := r.ports.server(t)
	var running sync.WaitGroup
	if t.store.id == shard.Meta {
		table := newSharedTable(t.store.Engine(), raft)
		defer table.close()
		incarnation, err := engine.FoundingIncarnation(t.store.Engine())
		if err != nil { // another would make the controller discard the plan
			r.ports.fail(fmt.Errorf("node: start as the leader of shard 0: %w", err))
			cancel()
			return
		}
		t.placement = r.startPlacement(table, incarnation)
		defer t.placement.Close()
	} else {
		running.Go(t.catchUpSettings)
	}
	running.Go(func() { _ = server.Serve(t.local) }) // it ends only when it is closed
	running.Go(func() {
		if err := t.run(); err != nil && ctx.Err() == nil {
			r.ports.fail(fmt.Errorf("node: start as the leader of shard %d: %w", t.store.id, err))
		}
	})
	t.store.term.Store(t)
	serve(t)
	<-raft.Done()
	t.store.term.Store(nil)
	cancel()
	_ = t.local.Close()                // it never fails
	server.SetKeepAlivesEnabled(false) // requests in flight get their answers
	running.Wait()
	_ = server.Close() // its listener is closed already
}

// startAgainAfter is the pause after a start that the log had no room for.
const startAgainAfter = 50 * time.Millisecond

// run returns when the term is over, or with an error that a retry cannot fix.
func (t *term) run() error {
	for t.context.Err() == nil {
		began := time.Now()
		s, err := t.start()
		if code, ok := errors.AsType[parley.Code](err); ok && code.Retry() {
			select {
			case <-time.After(startAgainAfter):
			case <-t.context.Done():
			}
			continue
		} else if err != nil {
			return err
		}
		s.config.Logger.Info("serving as the leader", "term", t.Number, "took", time.Since(began).Round(100*time.Microsecond))
		change := t.maintain(s)
		if err := t.stop(s); err != nil {
			t.node.config.Logger.Warn("cannot stop the leader's services cleanly", "err", err)
		}
		if change != nil {
			change.done <- change.apply(s.service)
		}
	}
	return nil
}

func (t *term) start() (s *serving, err error) {
	keys := t.node.keys.Load()
	s = &serving{leader: leader{config: t.node.config.Config, term: t, verifier: keys.verifier, development: keys.development}}
	c := &s.config
	if err := s.hook.build(c); err != nil {
		return nil, err
	}
	if t.store.id != shard.Meta {
		c.Logger = c.Logger.With("shard", t.store.id)
		c.Cluster.Logger, c.Media.Logger = c.Logger, c.Logger
	}
	e := t.store.Engine()
	s.table, s.peers = newSharedTable(e, t.Term), t.node.calls.lead(engine.Owned(e), e.Partitions())
	c.Media.Shard = s.peers
	c.Gateways, c.Cluster.Leadership, c.Cluster.BodyMax, c.Media.Shared = true, t.Term, chat.BodyMaxOf(t.store.Service), s.table
	s.build()
	o := c.Chat
	o.Deliverer, o.Rules, o.Shard, o.Shared = s, t.rules(), s.peers, s.table
	if s.service, err = chat.Lead(t.context, t.store.Service, o); err == nil {
		if err = s.start(); err != nil {
			err = errors.Join(err, s.service.Close())
		}
	}
	if err != nil {
		s.table.close()
		s.hook.close()
		return nil, err
	}
	connectArchive(e, s.peers)
	s.delivering.Store(true)
	s.context, s.cancel = context.WithCancel(t.context)
	s.handler = s.routes()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.serving = s
	close(t.started)
	return s, nil
}

// change is logged while the leader's layers are stopped, because they read the settings and the
// range when they start. apply gets the service that they had.
type change struct {
	apply func(*chat.Service) error
	done  chan error // holds one
}

var errLeaderChanged = errors.New("the leader has changed; try again")

// pauseFor stops the layers, calls apply, and starts them again. ctx limits only the wait for
// an earlier change.
func (t *term) pauseFor(ctx context.Context, apply func(*chat.Service) error) error {
	c := change{apply, make(chan error, 1)}
	select {
	case t.changes <- c:
		return <-c.done
	case <-t.context.Done():
		return errLeaderChanged
	case <-ctx.Done():
		return ctx.Err()
	}
}

// rules returns the rules version to enable: the newest that all members know and that
// --rules-version allows.
func (t *term) rules() int {
	g := t.node.host.Member(t.store.id).Group()
	if g == nil {
		return 0
	}
	return min(cmp.Or(t.node.config.Chat.Rules, NewestRules), int(g.Status().Rules()))
}

// maintain raises the rules once the last old member is upgraded. It returns when the term
// is over, or with a change.
func (t *term) maintain(s *serving) *change {
	for {
		select {
		case <-t.context.Done():
			return nil
		case c := <-t.changes:
			return &c
		case prepared := <-t.leaving:
			s.service.Beat(time.Now())
			s.consumers.hub.Close()
			close(prepared)
		case <-t.upkeep:
			version := t.rules()
			err := chat.RaiseRules(t.context, s.service, version)
			if err == nil {
				s.raised.Store(int64(version))
			}
			if err == nil && s.needsEvents() {
				err = s.consumers.hub.Enable(t.context)
			}
			s.eventsTried.Store(err == nil && s.needsEvents())
			if code, ok := errors.AsType[parley.Code](err); err != nil && t.context.Err() == nil && (!ok || !code.Retry()) {
				s.config.Logger.Warn("cannot enable the newest rules version or the event outbox; retrying", "err", err)
			}
		}
	}
}

// tendLeaders wakes the leaders for which maintain has work, until the node closes.
func (r *Replica) tendLeaders() {
	rest.NewRoutes() // ahead of the first request
	for tick := time.Tick(time.Second); ; {
		select {
		case <-r.closing:
			return
		case <-tick:
		}
		for _, s := range r.servingNow() {
			if int64(s.term.rules()) > s.raised.Load() || !s.eventsTried.Load() && s.needsEvents() {
				signal(s.term.upkeep)
			}
		}
	}
}

// servingNow returns the layers that run on this node.
func (r *Replica) servingNow() (all []*serving) {
	for _, store := range r.openStores() {
		if t := store.term.Load(); t != nil {
			t.mu.Lock()
			if t.serving != nil {
				all = append(all, t.serving)
			}
			t.mu.Unlock()
		}
	}
	return all
}

func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

func (s *serving) needsEvents() bool { return s.config.wantsEvents() || s.consumers.push.inUse() }

// prepareHandOver logs what only this leader knows, while it still can: the positions of the
// event consumers, which it stops, and that its users were online until now.
func (t *term) prepareHandOver(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	prepared := make(chan struct{})
	for leaving := t.leaving; ; leaving = nil {
		select {
		case leaving <- prepared:
			continue
		case <-prepared:
		case <-ctx.Done():
		case <-t.context.Done():
		}
		return
	}
}

// stop ends the links first, so that the gateways take their requests elsewhere at once.
func (t *term) stop(s *serving) error {
	t.mu.Lock()
	t.serving, t.started = nil, make(chan struct{})
	t.mu.Unlock()
	err := errors.Join(s.hub.Close(), s.service.Close())
	s.rest.Drain()
	s.cancel()
	err = errors.Join(err, s.rest.Close(), s.stop())
	s.table.close()
	engine.ReplicaOf(t.store.Engine()).SetArchivePeers(nil)
	return err
}

// current returns nil while the layers do not run.
func (t *term) current() *leader {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.serving == nil {
		return nil
	}
	return &t.serving.leader
}

// await returns the layers once they run, or nil if the term or ctx ends first.
func (t *term) await(ctx context.Context) *serving {
	for {
		t.mu.Lock()
		s, started := t.serving, t.started
		t.mu.Unlock()
		if s != nil {
			return s
		}
		select {
		case <-started:
		case <-ctx.Done():
			return nil
		case <-t.context.Done():
			return nil
		}
	}
}

// ServeHTTP implements http.Handler.
func (t *term) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	// Gateways do not pass on /cluster/. They mark what they do pass on, so this is a second check.
	if strings.HasPrefix(path.Clean(r.URL.Path), "/cluster/") && r.Header.Get("X-Forwarded-Proto") != "" {
		http.NotFound(w, r)
		return
	}
	s := t.await(r.Context())
	if s == nil {
		unavailable(w, "this node is no longer the leader")
		return
	}
	s.handler.ServeHTTP(w, r)
}

func (s *serving) routes() http.Handler {
	tools := http.NewServeMux()
	tools.HandleFunc("GET "+settingsPath, s.getSettings)
	tools.HandleFunc("PATCH "+settingsPath, s.patchSettings)
	tools.HandleFunc("POST "+followSettingsPath, s.term.serveFollowSettings)
	tools.HandleFunc("POST "+shardRepairPath, s.repairTime)
	tools.HandleFunc("GET "+secretsPath, s.getSecrets)
	tools.HandleFunc("POST "+peer.SplitPath, s.split)
	tools.HandleFunc("POST "+shard.Path, s.serveCall)
	if s.term.placement != nil {
		tools.Handle(placement.Path, s.term.placement)
	}
	if s.peers.Owns(shard.Meta) {
		serveKeys(tools, s.table, s.rest.KeysChanged)
	}
	s.serveSnapshots(tools)
	s.serveRecovery(tools)
	tools.HandleFunc("GET "+shardRevocationsPath, s.listRevocations)
	serveCheckpoint(tools, s.service.Engine(), s.term.Term)
	mux := s.mux(s.term.node.page)
	mux.Handle("/cluster/", s.confirmed(tools))
	return deadlines(safeHeaders(s.config.Login, s.interrupting(s.closedWhileUnfinished(mux))))
}

// serveCall answers another shard's leader. The call ends with the layers.
func (s *serving) serveCall(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	defer context.AfterFunc(s.context, cancel)()
	s.peers.ServeHTTP(w, r.WithContext(ctx))
}

// interruptAfter is how long a REST request may still read and write once the layers stop.
const interruptAfter = 100 * time.Millisecond

// interrupting keeps slow REST clients from delaying the stop of the layers.
func (s *serving) interrupting(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasPrefix(r.URL.Path, "/v1/") || strings.HasPrefix(r.URL.Path, media.Path) {
			next.ServeHTTP(w, r)
			return
		}
		interrupted := make(chan struct{})
		stop := context.AfterFunc(s.context, func() {
			defer close(interrupted)
			c, at := http.NewResponseController(w), time.Now().Add(interruptAfter)
			_, _ = c.SetReadDeadline(at), c.SetWriteDeadline(at) // a closed connection needs none
		})
		defer func() {
			if !stop() {
				<-interrupted
			}
		}()
		next.ServeHTTP(w, r)
	})
}
