package clustersim

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/shard/values"
)

// exchange connects the shards' leaders for one request. Each leader gets a chat.Service with
// shard.Peers and an empty cache.
type exchange struct {
	w        *world
	shards   atomic.Pointer[shard.Map] // background goroutines read it
	services map[*member]*chat.Service

	calls, misdirected int
	waited             time.Duration // its clock stands still otherwise
}

// These limit the calls of a request, because package shard repeats them by the real clock.
const (
	callsMax       = 64
	misdirectedMax = 6
)

// inExchange is the key that marks the request's context.
type inExchange struct{}

func (w *world) newExchange(m shard.Map) *exchange {
	x := &exchange{w: w, services: make(map[*member]*chat.Service)}
	x.shards.Store(&m)
	return x
}

func (x *exchange) close() {
	for _, s := range x.services {
		_ = s.Close() // it never fails for a leader's
	}
}

// service returns that of a leader whose services run.
func (x *exchange) service(p *member) (s *chat.Service, err error) {
	s = x.services[p]
	if s != nil {
		return s, nil
	}
	peers := shard.NewPeers(p.serves, x)
	peers.Transport().(*http.Transport).RegisterProtocol("http", x)
	s, err = chat.Lead(context.Background(), p.service, chat.Options{Shard: peers, Shared: table{p}})
	if err == nil {
		x.services[p] = s
	}
	return s, err
}

// Map implements shard.Cluster.
func (x *exchange) Map() shard.Map { return *x.shards.Load() }

// Now implements shard.Simulation.
func (x *exchange) Now() time.Time { return epoch.Add(x.waited) }

// Wait implements shard.Simulation. It shortens the leases, which leases.go simulates in full.
func (x *exchange) Wait() bool {
	x.waited += time.Second
	return x.w.calling.drive()
}

// DialLeader implements shard.Cluster. RoundTrip takes its place.
func (*exchange) DialLeader(context.Context, shard.ID) (net.Conn, error) {
	return nil, shard.ErrUnreachable
}

// RoundTrip serves a call at a confirmed leader.
func (x *exchange) RoundTrip(r *http.Request) (*http.Response, error) {
	id, err := strconv.Atoi(r.URL.Host)
	if err != nil || r.Context().Value(inExchange{}) == nil {
		return nil, shard.ErrUnreachable
	}
	w, response := x.w, httptest.NewRecorder()
	p := w.leader(shard.ID(id))
	x.calls++
	if p == nil || x.calls > callsMax || x.misdirected > misdirectedMax || w.calling.mount.dead || !w.connected(w.calling.node, p.node) ||
		w.victim.silences(p.serves) {
		return nil, shard.ErrUnreachable
	}
	err = w.call(p, func(context.Context) error {
		s, err := x.service(p)
		if err == nil {
			err = table{p}.Confirm()
		}
		if err == nil {
			chat.PeersOf(s).ServeHTTP(response, r)
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("%w: %w", shard.ErrUnreachable, err)
	}
	w.counts["calls between shards"]++
	if response.Code == http.StatusMisdirectedRequest {
		w.counts["calls between shards with an outdated map"]++
		x.misdirected++
		x.shards.Store(new(x.Map().With(p.serves)))
	}
	return response.Result(), nil
}

// table is values.Table in a leader's current term.
type table struct{ p *member }

func (t table) usable() error {
	if t.p.unsure || t.p.mount.dead || isClosed(t.p.term.Done()) {
		return parley.Unavailable
	}
	return nil
}

func (t table) Get(key string) ([]byte, error) {
	if err := t.usable(); err != nil {
		return nil, err
	}
	return engine.ValuesOf(t.p.engine).Get(key)
}

// List fails, because only the background job uses it.
func (table) List(string, string, int) ([]values.Value, error) { return nil, parley.Unavailable }

func (t table) Set(changes ...values.Value) error {
	if err := t.usable(); err != nil {
		return err
	}
	var values []engine.Value
	for _, v := range changes {
		values = append(values, engine.Value(v))
	}
	err := engine.ValuesOf(t.p.engine).Set(context.Background(), values...)
	t.p.unsure = err != nil // a real one would still be waiting
	return err
}

func (t table) Confirm() error {
	result := make(chan error, 1)
	t.p.term.Confirm(func(err error) { result <- err })
	for len(result) == 0 {
		if !t.p.drive() {
			return parley.Unavailable
		}
	}
	return <-result
}

// callShards makes a request of a user who was created after a split, and so has a set of
// partitions: they log in, create a group on any shard, or are added to one.
func (w *world) callShards() {
	c := &w.clients
	u, group := pick(w, c.newcomers), pick(w, c.rooms[4:])
	switch {
	case u == nil || (len(c.newcomers) < 2 && w.chance(20)):
		subject := fmt.Sprint("newcomer-", w.now)
		home := chat.HomePartition(parley.DefaultTenant, subject, partitions)
		u = &user{home: home, shards: shard.NewMap(partitions)}
		if w.request(home, "users created after a split", func(ctx context.Context, s *chat.Service) error {
			l, err := s.Login(ctx, parley.DefaultTenant, subject, chat.Device{})
			u.Identity = l.Identity
			return err
		}) {
			c.newcomers, c.devices = append(c.newcomers, u), append(c.devices, newDevice(u))
		}
	case w.chance(50):
		var id parley.ConversationID
		if w.request(u.home, "groups created after a split", func(ctx context.Context, s *chat.Service) (err error) {
			id, err = s.CreateGroup(ctx, u.Identity, "group", nil)
			return err
		}) {
			c.addRoom(id, u)
		}
	case !slices.Contains(group.members, u):
		if w.request(w.anyShard(), "members added after a split", func(ctx context.Context, s *chat.Service) error {
			return s.Add(ctx, group.members[0].Identity, group.id, u.User)
		}) {
			group.members = append(group.members, u)
		}
	}
}

// request runs f at the owner of a partition, and reports whether it was acknowledged.
func (w *world) request(at parley.PartitionID, what string, f func(context.Context, *chat.Service) error) bool {
	p, known := w.leader(w.shards.Owner(at).From), w.shards
	if p == nil {
		return false
	}
	if w.chance(10) {
		known = shard.NewMap(partitions)
	}
	x := w.newExchange(known)
	defer x.close()
	err := w.call(p, func(ctx context.Context) error {
		s, err := x.service(p)
		if err != nil {
			return err
		}
		err = f(context.WithValue(ctx, inExchange{}, true), s)
		// The server gives a final answer only from a confirmed leader.
		if code, ok := errors.AsType[parley.Code](err); ok && !retryable(code) && (table{p}).Confirm() != nil {
			return parley.Unavailable
		}
		return err
	})
	if code, ok := errors.AsType[parley.Code](err); ok && !retryable(code) {
		w.fail("%v: %s: %w", p, what, err)
	} else if err == nil {
		w.event(p, what)
	}
	return err == nil
}

// partitionsOf reads a user's set at their home. Nil stands for all partitions.
func (w *world) partitionsOf(u *user, home *member) shard.Set {
	x := w.newExchange(w.shards)
	defer x.close()
	s, err := x.service(home)
	if err != nil {
		return nil
	}
	return chat.PartitionsOf(s, u.Identity)
}
