package model

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/cluster/apikeys"
	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/node"
	store "github.com/parleychat/parley/tiering/object"
	"github.com/parleychat/parley/wire"
)

// layout is what the server process must know of a cluster.
type layout struct {
	Shards                 int
	Credentials, Media     string
	Peers, Addresses, Data []string // by node
}

// prepareCluster makes the server the cluster that the environment asks for, if any.
func (s *instance) prepareCluster() (err error) {
	shards, nodes := server.Layout()
	if shards == 0 {
		return nil
	}
	s.cluster, err = server.NewCluster(s.dir)
	if err != nil {
		return err
	}
	l := &layout{Shards: shards, Credentials: s.cluster.Credentials, Media: s.cluster.Media}
	for _, n := range s.cluster.AddNodes(nodes) {
		l.Peers, l.Addresses, l.Data = append(l.Peers, n.Peer), append(l.Addresses, n.Address), append(l.Data, n.Data)
	}
	s.layout = l
	return nil
}

// serveCluster runs all nodes of a cluster in this process, so that they share the model's clock
// and crash together.
func serveCluster(ctx context.Context, c node.Config, l *layout) (err error) {
	logger := c.Logger
	c.Chat.Engine.Partitions = 2 * l.Shards
	ended := make(chan error, len(l.Peers))
	for i, address := range l.Peers {
		c.Data, c.Listen, c.Logger = l.Data[i], l.Addresses[i], logger.With("node", i+1)
		c.Media.Store, err = store.Open(l.Media)
		if err != nil {
			return err
		}
		r, err := node.OpenReplica(node.ReplicaConfig{
			Config:        c,
			ClusterListen: address,
			Peers:         l.Peers,
			Shards:        l.Shards,
			Credentials:   l.Credentials,
		})
		if err != nil {
			return err
		}
		go func() { ended <- r.Run(ctx) }()
	}
	fmt.Println("listening on http://" + c.Listen)
	for range l.Peers {
		err = errors.Join(err, <-ended)
	}
	return err
}

// awaitCluster waits until the cluster serves, and creates the backend's API key at the first start.
func (s *instance) awaitCluster() (err error) {
	ctx, shards := context.Background(), s.layout.Shards
	if s.split {
		shards *= 2
	}
	if err := s.cluster.AwaitShards(ctx, shards); err != nil {
		s.Kill()
		return fmt.Errorf("%w\n%s", err, &s.Log)
	}
	if s.key != "" {
		return nil
	}
	s.key, err = apikeys.NewClient(s.cluster.Client.Shard(0).Dial).Create(ctx, "backend", parley.DefaultTenant, allScopes...)
	return err
}

// playAfterSplits restarts a cluster whose shards were split, and has each user go on replying, voting and pinning.
func (p *play) playAfterSplits() error {
	p.server.split = true
	if err := p.server.awaitCluster(); err != nil {
		return err
	}
	e := &episode{play: p, err: p.crash(nil)}
	for _, d := range p.present() {
		e.do(d, p.aThreadReply(d))
		e.do(d, p.aVote(d))
		e.do(d, p.aPin(d))
	}
	e.then(func() error { return p.check(true) })
	return e.err
}

// advanceClock advances the server's clock by clockStep. A cluster restarts with the new time. A running leader would
// see its own step before it hears of the others', and hand its shards over in the middle of the next requests.
func (p *play) advanceClock() error {
	if p.server.cluster == nil {
		return p.server.pass()
	}
	p.server.later += clockStep
	return p.crash(nil)
}

// mustResend reports whether a cluster could not answer a send, which a stall of the machine can cause.
func (p *play) mustResend(q *wire.Request, got *wire.ServerMessage) bool {
	return p.server.cluster != nil && q.Send != nil && got.Error.GetCode() == uint32(parley.Unavailable)
}

// mustRedial is mustResend for a handshake.
func (s *instance) mustRedial(err error) bool {
	rejected, ok := errors.AsType[*client.HandshakeError](err)
	return s.cluster != nil && ok && rejected.Status == http.StatusServiceUnavailable
}

// data returns a data directory that has the development key.
func (s *instance) data() string {
	if s.cluster == nil {
		return s.dir
	}
	return s.layout.Data[0]
}
