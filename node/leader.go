package node

import (
	"context"
	"errors"
	"net/http"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/gateway"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/base/memory"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/cluster/controlapi"
	"github.com/parleychat/parley/internal/cluster/datadir"
	"github.com/parleychat/parley/internal/cluster/member"
	"github.com/parleychat/parley/internal/cluster/term"
	"github.com/parleychat/parley/internal/leader"
	"github.com/parleychat/parley/internal/leader/presence"
	"github.com/parleychat/parley/internal/media"
	"github.com/parleychat/parley/internal/rest"
	"github.com/parleychat/parley/internal/routing/link"
	"github.com/parleychat/parley/internal/routing/route"
	"github.com/parleychat/parley/internal/shard"
)

// shardLeader is the layers that serve a store: the router, the REST API, attachments and event
// consumers. A standalone server has one for its lifetime, and a cluster node while it leads.
//
// Its owner sets the first fields and builds the hook, calls build, opens the service with the
// router as its Deliverer, and calls start.
type shardLeader struct {
	config      Config
	node        *Replica     // nil on a standalone server
	term        *term.Term   // likewise
	peers       *shard.Peers // likewise
	verifier    *auth.Verifier
	development *auth.Key // nil without Config.Dev
	hook        sendHook
	service     *chat.Service

	router    *leader.Router
	presence  presence.Registry
	rest      *rest.API
	media     *media.Folder
	consumers consumers
	gateway   *gateway.Server // nil with Config.Gateways
	hub       *link.Hub       // nil without

	tokenLogged atomic.Int64 // when a refused token was last logged, in Unix seconds
}

// build makes what needs no store.
func (l *shardLeader) build() {
	c := &l.config
	dir := c.Data
	if l.term != nil {
		dir = member.Dir(dir, l.term.Store.ID)
	}
	l.media = media.New(vfs.Default, filepath.Join(dir, datadir.Media), c.Media)
	c.Cluster.Media, c.Cluster.Push, c.Cluster.Hook = l.media, l.consumers.push.registry(), l.hook.gate
	c.Cluster.Memory = c.Memory
	if c.Gateways {
		incarnation := func() parley.Incarnation { return l.service.Engine().Incarnation() }
		o := link.HubOptions{
			Incarnation: incarnation, TokenRevoked: l.tokenRevoked, UserSessionsMax: c.Gateway.UserSessionsMax, Logger: c.Logger,
			PushBytesMax: memory.LinkPushes.Of(c.Memory), ReplyBytesMax: memory.LinkReplies.Of(c.Memory),
		}
		if l.term != nil {
			o.Term, o.Deposed = l.term.Number, l.term.Done()
			o.Partitions, o.Shard = l.term.Store.Engine().Partitions(), l.peers.Own()
			o.Registry, o.Unchanged = l.node.registry, l.unchanged
			o.UserPartitions = func(ctx context.Context, who parley.Identity) (shard.Set, error) {
				if err := l.term.Wait(ctx); err != nil { // a deposed home must not answer
					return nil, err
				}
				return chat.PartitionsOf(l.service, who), nil
			}
		}
		l.hub = link.NewHub(o)
		c.Cluster.Runs = l.hub
		l.router = leader.New(l.hub, l.verify, c.Cluster)
		return
	}
	l.gateway = gateway.New(c.Gateway)
	c.Cluster.Runs = l.gateway
	l.router = leader.New(l.gateway, l.verify, c.Cluster)
}

// tokenRevoked implements link.HubOptions.TokenRevoked.
func (l *shardLeader) tokenRevoked(who parley.Identity, token [16]byte) bool {
	return errors.Is(chat.DirectoryOf(l.service).AdmitsToken(who.User, token), parley.Revoked)
}

// start starts the layers above the service, the lowest first. After an error none runs.
func (l *shardLeader) start() (err error) {
	if err := l.media.Open(); err != nil {
		return err
	}
	if err := l.openConsumers(); err != nil {
		return err
	}
	l.presence, err = l.registry()
	if err != nil {
		l.consumers.close()
		return err
	}
	l.router.Start(l.service, l.presence)
	l.rest, err = rest.Open(l.service, l.router, l.restOptions())
	if err != nil {
		return errors.Join(err, l.stop())
	}
	if l.hub != nil {
		l.hub.Start(l.router)
		return nil
	}
	if err := l.gateway.Start(route.Standalone(l.router)); err != nil {
		return errors.Join(err, l.rest.Close(), l.stop())
	}
	return nil
}

// stop ends the layers between the service and the sockets or the REST API.
func (l *shardLeader) stop() error {
	l.media.Stop()
	defer l.hook.close()
	defer l.consumers.close()
	return errors.Join(l.router.Close(), l.presence.Close())
}

func (l *shardLeader) restOptions() rest.Options {
	o := rest.Options{Data: l.config.Data, Verify: l.verify, Logger: l.config.Logger, Clock: l.config.systemClock()}
	o.ListIndexMemory, o.ConversationRate = l.config.ListIndexMemory, l.config.Cluster.ConversationRate
	o.Memory, o.KeyRate = l.config.Memory, l.config.KeyRate
	o.Audit, o.BehindGateway = l.config.Audit, l.hub != nil
	o.Moderators, o.PreviewLink = l.moderators(), l.config.previewLink
	o.Overview, o.DevelopmentKey = &leaderOverview{leader: l}, l.config.developmentAPIKey()
	o.Events, o.Push, o.Hook = l.consumers.hub, l.config.Cluster.Push, l.config.Cluster.Hook
	if l.gateway != nil {
		o.Passages = l.passages
	}
	if l.term != nil {
		o.Confirm, o.Shared = l.term.Wait, l.config.Media.Shared
	}
	// Set even if no key can sign yet: a reloaded key file may add one.
	o.Sign = func(tenant parley.TenantID, subject string, expires time.Time) (string, error) {
		return l.verifier.Sign(auth.Claims{Tenant: tenant, Subject: subject, Expires: expires})
	}
	o.SignReadOnly = func(tenant parley.TenantID, subject string, expires time.Time) (string, error) {
		return l.verifier.Sign(auth.Claims{Tenant: tenant, Subject: subject, Expires: expires, ReadOnly: true})
	}
	return o
}

// registry makes the registry of who is online. An unreachable Redis does not prevent the start.
func (l *shardLeader) registry() (presence.Registry, error) {
	o := l.config.Presence
	o.Changed, o.Logger = l.router.Changed, l.config.Logger
	if len(o.Addresses) == 0 || l.term != nil { // a user's home knows all their sessions
		return presence.NewMemory(o.Options), nil
	}
	return presence.OpenRedis(context.Background(), o)
}

// confirmed makes the requests of a cluster wait until a majority has confirmed the leader.
// For a gateway's link that matters because sessions of unknown users are closed as revoked.
func (l *shardLeader) confirmed(next http.Handler) http.Handler {
	if l.term == nil {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := l.term.Wait(r.Context()); err != nil {
			controlapi.Unavailable(w, err.Error())
			return
		}
		next.ServeHTTP(w, r)
	})
}

func (l *shardLeader) addStats(s *Stats) {
	s.Cluster, s.REST, s.Media, s.Presence = l.router.Stats(), l.rest.Stats(), l.media.Stats(), l.presence.Stats()
	s.overload = overload{}.withLeader(l)
	if l.hub != nil {
		s.Link = l.hub.Stats()
	} else {
		s.Gateway = l.gateway.Stats()
	}
}
