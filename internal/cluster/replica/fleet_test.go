package replica

import (
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/clock"
	"github.com/parleychat/parley/internal/shard"
)

// fleet is many groups of three voters on some nodes, in manual mode with empty stores in memory.
type fleet struct {
	*testing.T
	random *rand.ChaCha8
	now    int // ticks
	nodes  []*fleetNode
	groups [][]*fleetMember // by shard
	queue  []letter
	hold   func(letter) bool // takes a message off the network; may be nil

	decoders map[[2]string]*Decoder // by sender and receiver
}

type fleetNode struct {
	*Node
	fleet   *fleet
	address string
	clock   *clock.Monitor
	silent  bool
	sent    map[byte]int    // messages, by kind
	reached map[string]bool // each costs two connections
}

type fleetMember struct {
	*Group
	node  *fleetNode
	shard shard.ID
	led   *Term
}

type letter struct {
	*Message
	to    string
	shard shard.ID
}

func (f *fleet) must(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

// newFleet places each group on random nodes, and returns once all rest.
func newFleet(t *testing.T, nodes, groups int) *fleet {
	f := &fleet{T: t, random: rand.NewChaCha8([32]byte{}), decoders: map[[2]string]*Decoder{}}
	for i := range nodes {
		n := &fleetNode{fleet: f, address: fmt.Sprint("node", i), sent: map[byte]int{}, reached: map[string]bool{}}
		n.clock = clock.New(clock.Options{Cluster: true, Read: func() (time.Time, time.Duration) {
			uptime := time.Duration(f.now) * TickInterval
			return time.Unix(1e9, 0).Add(uptime), uptime
		}})
		var err error
		n.Node, err = NewNode(NodeOptions{Address: n.address, Transport: n, Clock: n.clock, Random: f.random})
		f.must(err)
		f.nodes = append(f.nodes, n)
	}
	for range groups {
		f.found(rand.New(f.random).Perm(nodes)[:3])
	}
	f.await("all groups to rest", f.rests)
	return f
}

func (f *fleet) found(places []int) {
	open := func(fs vfs.FS, replicated bool) *engine.Engine {
		e, err := engine.Open(fs, "data", engine.Plain{}, engine.Options{
			Partitions: 1, HeadSize: 64 << 10, Replicated: replicated, Manual: true, Random: f.random, Logger: slog.New(slog.DiscardHandler),
		})
		f.must(err)
		return e
	}
	members, store, disks := Members{Cluster: 1, VotersMin: 1}, vfs.NewMem(), []vfs.FS{vfs.NewMem(), vfs.NewMem(), vfs.NewMem()}
	for i, place := range places {
		id, err := Identify(disks[i], "data", f.random)
		f.must(err)
		members.Members = append(members.Members, Member{ID: id, Address: f.nodes[place].address})
	}
	f.must(engine.Replicate(f.Context(), open(store, false), members.encode(), nil))
	var group []*fleetMember
	for i, place := range places {
		_, err := vfs.Clone(store, disks[i], "data", "data")
		f.must(err)
		m, e := &fleetMember{node: f.nodes[place], shard: shard.ID(len(f.groups))}, open(disks[i], true)
		m.Group, err = Open(disks[i], "data", e, Options{
			Address: m.node.address, Transport: m, Node: m.node.Node, Shard: m.shard, Elected: func(t *Term) { m.led = t },
			Clock: m.node.clock, Manual: true, Random: f.random, Logger: slog.New(slog.DiscardHandler),
		})
		f.must(err)
		f.Cleanup(func() {
			if m.Err() == nil {
				f.must(m.Close())
			}
			f.must(e.Close())
		})
		group = append(group, m)
	}
	f.groups = append(f.groups, group)
}

func (n *fleetNode) Send(address string, m *Message)   { n.post(letter{m, address, 0}) }
func (m *fleetMember) Send(address string, x *Message) { m.node.post(letter{x, address, m.shard}) }

func (n *fleetNode) post(l letter) {
	n.sent[l.kind()]++
	n.reached[l.to] = true
	if n.fleet.hold == nil || !n.fleet.hold(l) {
		n.fleet.queue = append(n.fleet.queue, l)
	}
}

func (f *fleet) deliver(l letter) {
	b, err := l.Append(nil)
	link := [2]string{l.Address, l.to}
	if f.decoders[link] == nil {
		f.decoders[link] = &Decoder{Cluster: 1, Address: l.Address}
	}
	m, decodeErr := f.decoders[link].Decode(l.shard, b)
	f.must(errors.Join(err, decodeErr))
	switch to := f.nodes[slices.IndexFunc(f.nodes, func(n *fleetNode) bool { return n.address == l.to })]; {
	case to.silent:
	case m.ForNode():
		to.Receive(m)
	default:
		for _, x := range f.groups[l.shard] {
			if x.node == to {
				x.Receive(m)
			}
		}
	}
}

func (f *fleet) running(yield func(*fleetMember) bool) {
	for _, group := range f.groups {
		for _, m := range group {
			if !m.node.silent && m.Err() == nil && !yield(m) {
				return
			}
		}
	}
}

// work runs until nothing is left to do. No time passes.
func (f *fleet) work() {
	for worked := true; worked; worked = worked || len(f.queue) > 0 {
		queue := f.queue
		f.queue, worked = nil, false
		for _, l := range queue {
			f.deliver(l)
		}
		for _, n := range f.nodes {
			if !n.silent {
				n.Poll()
			}
		}
		for m := range f.running {
			for m.Poll() || m.StepLog() || m.StepState() || m.StepFeed() || m.engine.Step(engine.PieceApply) {
				worked = true
			}
		}
	}
}

func (f *fleet) pass(ticks int) {
	for range ticks {
		f.now++
		for _, n := range f.nodes {
			if !n.silent && f.now%reportTicks == 0 {
				n.Tick()
			}
		}
		for m := range f.running {
			m.Tick()
		}
		f.work()
	}
}

// await returns how many ticks have passed.
func (f *fleet) await(what string, done func() bool) int {
	f.Helper()
	began := f.now
	for ; !done(); f.pass(1) {
		if f.now-began > 1000 {
			f.Fatalf("gave up waiting for %s", what)
		}
	}
	return f.now - began
}

func (f *fleet) rests() bool {
	for m := range f.running {
		if !m.Resting() {
			return false
		}
	}
	return true
}

// leader returns nil if no running member leads.
func (f *fleet) leader(id int) *fleetMember {
	for _, m := range f.groups[id] {
		if !m.node.silent && m.led != nil && m.led == m.term {
			return m
		}
	}
	return nil
}

func (f *fleet) led() bool {
	for id := range f.groups {
		if f.leader(id) == nil {
			return false
		}
	}
	return true
}

// count returns how many messages of each kind were sent while f ran.
func (f *fleet) count(run func()) map[byte]int {
	for _, n := range f.nodes {
		clear(n.sent)
	}
	run()
	all := map[byte]int{}
	for _, n := range f.nodes {
		for kind, k := range n.sent {
			all[kind] += k
		}
	}
	return all
}
