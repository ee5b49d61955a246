package node

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"sync"
	"sync/atomic"

	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/cluster/apikeys"
	"github.com/parleychat/parley/internal/cluster/backups/shipping"
	"github.com/parleychat/parley/internal/cluster/backups/snapshot"
	"github.com/parleychat/parley/internal/cluster/datadir"
	"github.com/parleychat/parley/internal/cluster/member"
	"github.com/parleychat/parley/internal/cluster/placement"
	"github.com/parleychat/parley/internal/cluster/recovery/participant"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/cluster/secrets"
	"github.com/parleychat/parley/internal/cluster/settings"
	"github.com/parleychat/parley/internal/cluster/term"
	"github.com/parleychat/parley/internal/shard"
)

// lead implements member.Options.Lead.
func (r *Replica) lead(s member.Store, raft *replica.Term, serve func(http.Handler)) {
	<-r.joined
	c, store := &r.config, s.(*term.Store)
	t := term.New(store, raft, term.Options{
		Calls:     r.calls,
		Group:     func() *replica.Group { return r.host.Member(store.ID).Group() },
		RulesMax:  cmp.Or(c.Chat.Rules, NewestRules),
		Placement: r.placementOptions,
		Server:    r.ports.server,
		Fail:      r.ports.fail,
		Logger:    c.Logger,
	})
	own := settings.NewLeader(t, r.host.Client(), c.Logger)
	var following sync.WaitGroup
	defer following.Wait()
	if store.ID != shard.Meta {
		following.Go(func() { r.followers.Follow(own) })
	}
	t.Run(func(s *term.Serving) (*chat.Service, term.Layers, error) { return r.startLayers(s, own) }, serve)
}

func (r *Replica) placementOptions() placement.Options {
	c := &r.config
	replicas := c.replicas()
	if replicas == 0 && datadir.HasShards(c.Data) { // they were restored, unless the cluster has a plan
		replicas = min(placement.ReplicasDefault, len(c.Peers))
	}
	return placement.Options{
		Cluster: placement.Peers{Client: r.host.Client()}, Peers: c.Peers, Shards: c.Shards, Replicas: replicas, Logger: c.Logger,
		Region: c.Region, LeaderRegion: c.LeaderRegion,
	}
}

// layers implements term.Layers.
type layers struct {
	shardLeader
	serving    *term.Serving
	settings   *settings.Leader
	delivering atomic.Bool // the router has started
}

func (r *Replica) startLayers(s *term.Serving, own *settings.Leader) (*chat.Service, term.Layers, error) {
	t, keys := s.Term, r.keys.Load()
	l := &layers{
		shardLeader: shardLeader{
			config: r.config.Config, node: r, term: t, peers: s.Peers, verifier: keys.verifier, development: keys.development,
		},
		serving: s, settings: own,
	}
	c := &l.config
	if err := l.hook.build(c); err != nil {
		return nil, nil, err
	}
	c.Logger, c.Cluster.Logger, c.Media.Logger = s.Logger, s.Logger, s.Logger
	c.Gateways = true
	c.Cluster.Leadership, c.Cluster.BodyMax = t.Term, chat.BodyMaxOf(t.Store.Service)
	c.Media.Shard, c.Media.Shared = s.Peers, s.Table
	l.build()
	o := c.Chat
	o.Deliverer, o.Rules, o.Shard, o.Shared = rules.WholeRuns{Deliverer: l}, t.Rules(), s.Peers, s.Table
	service, err := chat.Lead(t.Context, t.Store.Service, o)
	if err != nil {
		l.hook.close()
		return nil, nil, err
	}
	l.service = service
	if err := l.start(); err != nil {
		defer l.hook.close()
		return nil, nil, errors.Join(err, service.Close())
	}
	l.delivering.Store(true)
	return service, l, nil
}

// Deliver implements chat.Deliverer. Commands of the previous layers can still be applied while
// these start, when there is no session to deliver to.
func (l *layers) Deliver(told []chat.Told) {
	if l.delivering.Load() {
		l.router.Deliver(told)
	}
}

// Delivered implements chat.Deliverer.
func (l *layers) Delivered() { l.router.Delivered() }

// Routes implements term.Layers.
func (l *layers) Routes() http.Handler {
	s, store := l.serving, l.term.Store
	tools := http.NewServeMux()
	s.Serve(tools)
	l.settings.Serve(tools, s)
	secrets.Serve(tools, s.Table)
	shipping.Serve(tools, store)
	if s.Peers.Owns(shard.Meta) {
		apikeys.Serve(tools, s.Table, l.rest.KeysChanged)
	}
	snapshot.Leader{
		Data: l.config.Data, Shard: store.ID, Engine: store.Engine(), Term: l.term.Term, Uploader: l.node.uploader, Logger: s.Logger,
	}.Serve(tools)
	recovery := participant.Leader{Serving: s, KeysChanged: l.rest.KeysChanged}
	recovery.Serve(tools)
	recovery.ServeLosses(tools)
	tools.HandleFunc("POST "+shardRepairPath, func(w http.ResponseWriter, q *http.Request) {
		ctx, cancel := s.WhileRunning(q.Context())
		defer cancel()
		l.repairTime(w, q.WithContext(ctx))
	})
	mux := l.mux(l.node.page)
	mux.Handle("/cluster/", l.confirmed(tools))
	gated := recovery.ClosedWhileUnfinished(recovery.ClosedWhileDoubted(l.node.host, mux))
	return deadlines(safeHeaders(l.config.Login, s.Interrupting(gated)))
}

// NeedsEvents implements term.Layers.
func (l *layers) NeedsEvents() bool { return l.config.wantsEvents() || l.consumers.push.inUse() }

// EnableEvents implements term.Layers.
func (l *layers) EnableEvents(ctx context.Context) error { return l.consumers.hub.Enable(ctx) }

// StopEvents implements term.Layers.
func (l *layers) StopEvents() { l.consumers.hub.Close() }

// Drain implements term.Layers.
func (l *layers) Drain() error {
	err := errors.Join(l.hub.Close(), l.service.Close())
	l.rest.Drain()
	return err
}

// Close implements term.Layers.
func (l *layers) Close() error {
	defer l.media.DropParts()
	return errors.Join(l.rest.Close(), l.stop())
}
