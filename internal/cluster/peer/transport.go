package peer

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"maps"
	"math"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard"
)

// Transport is the replica.Transport of one shard's group. All groups of a node share two streams
// to each other node: one for log entries and one for everything else, so that heartbeats never
// wait behind entries.
type Transport struct {
	server *Server
	shard  shard.ID
	ctx    context.Context
	cancel context.CancelFunc
	role   atomic.Pointer[role] // while the leader role is served

	// Set by Attach.
	group      *replica.Group
	partitions int
	owned      func() shard.Range

	mu    sync.Mutex       // guards below
	rates map[string]int64 // of the snapshots for invited addresses
}

// remote is another node.
type remote struct {
	log, control *stream
	cancel       context.CancelFunc
	used         bool // since the last sweep
}

const (
	// The limits of a stream's queue, in bytes for each shard. The first is twice what raft keeps in flight.
	logQueueMax     = 32 << 20
	controlQueueMax = 4 << 20

	// sweepInterval is the time without messages after which the streams to an address end.
	sweepInterval = 10 * time.Second
)

// NewTransport returns the transport of a shard, which receives nothing until Attach.
func (s *Server) NewTransport(id shard.ID) *Transport {
	t := &Transport{server: s, shard: id, rates: make(map[string]int64)}
	t.ctx, t.cancel = context.WithCancel(s.ctx)
	return t
}

// Attach connects the group that uses this transport to the cluster port, until Close. owned
// returns the part of all partitions that its store has.
func (t *Transport) Attach(g *replica.Group, partitions int, owned func() shard.Range) {
	t.group, t.partitions, t.owned = g, partitions, owned
	t.server.changeTransports(func(all map[shard.ID]*Transport) { all[t.shard] = t })
	t.Publish()
}

// Close detaches the group. If it led, the other members elect a leader without the usual timeout.
func (t *Transport) Close() {
	t.cancel()
	t.server.changeTransports(func(all map[shard.ID]*Transport) { delete(all, t.shard) })
	t.Publish()
}

func (s *Server) changeTransports(change func(map[shard.ID]*Transport)) {
	s.mu.Lock()
	all := maps.Clone(s.transports())
	change(all)
	s.attached.Store(&all)
	s.mu.Unlock()
}

// Send implements replica.Transport.
func (t *Transport) Send(address string, m *replica.Message) {
	s := t.server
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.remotes == nil {
		return
	}
	r := s.remotes[address]
	if r == nil {
		ctx, cancel := context.WithCancel(s.ctx)
		r = &remote{log: s.startStream(ctx, address, logQueueMax), control: s.startStream(ctx, address, controlQueueMax), cancel: cancel}
		s.remotes[address] = r
	}
	r.used = true
	if m.Ordered() {
		r.log.add(t.shard, m)
	} else {
		r.control.add(t.shard, m)
	}
}

// sweep ends unused streams until the server is closed.
func (s *Server) sweep() {
	for timing.Sleep(s.ctx, sweepInterval) {
		s.mu.Lock()
		for address, r := range s.remotes {
			if !r.used {
				r.cancel()
				delete(s.remotes, address)
			}
			r.used = false
		}
		s.mu.Unlock()
	}
}

// Problem returns why the last attempt to connect to a member failed, or nil if it succeeded.
func (t *Transport) Problem(address string) error {
	t.server.mu.Lock()
	defer t.server.mu.Unlock()
	if r := t.server.remotes[address]; r != nil {
		return r.control.problem()
	}
	return nil
}

// limit sets the rate of the snapshots for an address.
func (t *Transport) limit(address string, rate int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.rates) > watchesMax {
		clear(t.rates)
	}
	t.rates[address] = rate
}

// rate accepts a nil receiver.
func (t *Transport) rate(address string) int64 {
	if t == nil {
		return 0
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.rates[address]
}

// shardSize is the length of the shard ID that starts each frame of a stream.
const shardSize = 2

// nodeShard stands in the frames of a replica.Node. No shard has this ID.
const nodeShard shard.ID = math.MaxUint16

// receive gives the messages of another node's stream to their groups. For a group that is not
// running, it sends the shard's ID back.
func (s *Server) receive(c *Conn, h *hello) error {
	s.mu.Lock()
	if r := s.remotes[h.Address]; r != nil { // it is up, so do not wait to dial it again
		signal(r.log.redial)
		signal(r.control.redial)
	}
	s.mu.Unlock()
	r := bufio.NewReaderSize(&acknowledger{conn: c.conn}, 64<<10)
	decoder := replica.Decoder{Cluster: h.Cluster, Address: h.Address}
	var frame []byte
	for {
		var err error
		frame, err = readFrame(r, frame, shardSize+replica.MessageMax)
		switch {
		case err != nil:
			return err
		case len(frame) == 0:
			continue
		case len(frame) < shardSize:
			return errors.New("received a raft frame without a shard")
		}
		id := shard.ID(binary.LittleEndian.Uint16(frame))
		t := s.transports()[id]
		if t == nil && id != nodeShard {
			if err := c.WriteFrame(frame[:shardSize]); err != nil {
				return err
			}
			continue
		}
		m, err := decoder.Decode(id, frame[shardSize:])
		if err != nil {
			return err
		}
		if t == nil {
			s.node.Receive(m)
			continue
		}
		t.group.Receive(m)
	}
}

// acknowledger reads a stream, and pings the sender as long as bytes arrive. The sender thus
// notices a failure of either direction.
type acknowledger struct {
	conn net.Conn
	last time.Time
}

func (a *acknowledger) Read(p []byte) (int, error) {
	if now := time.Now(); now.Sub(a.last) >= pingInterval/2 {
		a.last = now
		if err := a.conn.SetDeadline(now.Add(silenceMax)); err != nil {
			return 0, err
		}
		if _, err := a.conn.Write(make([]byte, frameHeaderSize)); err != nil {
			return 0, err
		}
	}
	return a.conn.Read(p)
}

func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
