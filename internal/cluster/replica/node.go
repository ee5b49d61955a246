package replica

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/parleychat/parley/internal/base/clock"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/shard"
)

// BeatInterval is how often a Node ticks, and sends a beat to each node with which it shares a group.
const BeatInterval = reportTicks * TickInterval

const (
	// silentBeats is after how many beats of silence a node is down: 1.2 to 1.4 s, like an election timeout.
	silentBeats = 7

	// inspectBeats is how often the stores of resting groups are checked for faults.
	inspectBeats = 5

	// stopsListed limits the stopped replicas that a beat names.
	stopsListed = 16
)

// NodeOptions configure a Node. Address and Transport must be set.
type NodeOptions struct {
	Address   string
	Transport Transport      // it must not call back
	Clock     *clock.Monitor // that of the groups
	Random    io.Reader      // default crypto/rand
}

// Node is what the groups of one process share. It watches the other nodes for them, so that they
// can rest (rest.go), and confirms their leaders (confirm.go). Call Run, or in manual mode Tick and Poll.
type Node struct {
	opts NodeOptions
	wake chan struct{} // there is something for Poll

	mu      sync.Mutex // guards below
	now     uint64     // beats since NewNode
	epoch   epoch
	stopped []shard.ID // the last few, oldest first
	groups  map[shard.ID]*Group
	links   []*link  // sorted by address
	rounds  []*round // that may be unfinished, oldest first
	serial  uint64   // of the last request for confirmations

	unlistClocks map[*Group]func() // see clock.Monitor.AddShard
}

// epoch changes whenever a node loses the memory of a replica.
type epoch struct {
	Boot  ID     `json:"boot"`            // of the process
	Stops uint64 `json:"stops,omitempty"` // how many of its replicas have stopped
}

// beat says that a node is up.
type beat struct {
	epoch
	Stopped []shard.ID `json:"stopped,omitempty"` // the last of Stops
	clock.Sample
	Clock clock.Status `json:"clock,omitzero"`
}

// link is another node that has a member of one of this node's groups.
type link struct {
	address string
	groups  map[*Group]bool // whether its member votes there
	votes   int             // in how many

	up    bool
	heard uint64 // when its last beat arrived
	last  beat

	queued, asked []question // for the next request, and in the one in flight
	serial        uint64     // of that request
	askedAt       uint64
}

// NewNode returns a node without groups.
func NewNode(o NodeOptions) (*Node, error) {
	if o.Random == nil {
		o.Random = rand.Reader
	}
	boot, err := newID(o.Random)
	if err != nil {
		return nil, fmt.Errorf("replica: %w", err)
	}
	return &Node{
		opts: o, wake: make(chan struct{}, 1), epoch: epoch{Boot: boot},
		groups: make(map[shard.ID]*Group), unlistClocks: make(map[*Group]func()),
	}, nil
}

// Run calls Tick and Poll until ctx ends.
func (n *Node) Run(ctx context.Context) {
	ticks := time.NewTicker(BeatInterval)
	defer ticks.Stop()
	for {
		select {
		case <-n.wake:
		case <-ticks.C:
			n.Tick()
		case <-ctx.Done():
			return
		}
		n.Poll()
	}
}

func (n *Node) signal() {
	select {
	case n.wake <- struct{}{}:
	default:
	}
}

func (n *Node) search(address string) (int, bool) {
	return slices.BinarySearchFunc(n.links, address, func(l *link, address string) int { return strings.Compare(l.address, address) })
}

// link returns nil for a node that shares no group with this one.
func (n *Node) link(address string) *link {
	if i, ok := n.search(address); ok {
		return n.links[i]
	}
	return nil
}

// add registers a group that has just been opened.
func (n *Node) add(g *Group) {
	n.mu.Lock()
	n.groups[g.opts.Shard] = g
	n.mu.Unlock()
	n.list(g)
}

// list follows a change of a group's members. It accepts a nil receiver.
func (n *Node) list(g *Group) {
	if n == nil {
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.groups[g.opts.Shard] != g {
		return
	}
	n.unlist(g)
	g.listed = g.members
	if n.opts.Clock != nil {
		n.unlistClocks[g] = n.opts.Clock.AddShard(g.clockVoters())
	}
	for _, m := range g.listed.Members {
		if m.ID == g.id {
			continue
		}
		i, ok := n.search(m.Address)
		if !ok {
			n.links = slices.Insert(n.links, i, &link{address: m.Address, groups: make(map[*Group]bool)})
		}
		n.links[i].groups[g] = !m.Learner
		if !m.Learner {
			n.links[i].votes++
		}
	}
}

// unlist leaves unused links to Tick.
func (n *Node) unlist(g *Group) {
	if g.listed == nil {
		return
	}
	if remove := n.unlistClocks[g]; remove != nil {
		remove()
		delete(n.unlistClocks, g)
	}
	for _, m := range g.listed.Members {
		if l := n.link(m.Address); l != nil {
			if l.groups[g] {
				l.votes--
			}
			delete(l.groups, g)
		}
	}
	g.listed = nil
}

// remove has the next beats announce that a group has stopped. It accepts a nil receiver.
func (n *Node) remove(g *Group) {
	if n == nil {
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.groups[g.opts.Shard] != g {
		return
	}
	n.unlist(g)
	delete(n.groups, g.opts.Shard)
	if !mutant.On(mutant.ReplicaStopUnannounced) {
		n.epoch.Stops++
		n.stopped = append(slices.Clone(n.stopped[max(len(n.stopped)+1-stopsListed, 0):]), g.opts.Shard)
	}
}

// Tick advances the timers by BeatInterval.
func (n *Node) Tick() {
	b, c := &beat{}, n.opts.Clock
	if c != nil {
		b.Sample, b.Clock = c.Sample(), c.Check()
	}
	var resting []*Group
	n.mu.Lock()
	n.now++
	b.epoch, b.Stopped = n.epoch, n.stopped
	n.links = slices.DeleteFunc(n.links, func(l *link) bool { return len(l.groups) == 0 })
	for _, l := range n.links {
		if l.up && n.now-l.heard >= silentBeats && !mutant.On(mutant.ReplicaSilenceUnnoticed) {
			l.lose()
		}
		if c != nil && l.votes > 0 {
			c.Expect(l.address)
		}
		n.opts.Transport.Send(l.address, &Message{Address: n.opts.Address, beat: b})
	}
	if n.now%inspectBeats == 0 {
		for _, g := range n.groups {
			if g.Resting() {
				resting = append(resting, g)
			}
		}
	}
	n.mu.Unlock()
	for _, g := range resting {
		g.inspect(b.Clock)
	}
}

func (l *link) lose() {
	l.up = false
	for g := range l.groups {
		g.notify(l.address, true)
	}
}

// Receive takes a message of another Node. It does not wait.
func (n *Node) Receive(m *Message) {
	n.mu.Lock()
	defer n.mu.Unlock()
	switch l := n.link(m.Address); {
	case m.request != nil:
		n.answer(m)
	case l == nil:
	case m.answers != nil:
		n.answered(l, m)
	case m.beat != nil:
		n.hear(l, m.beat)
	}
}

// hear notifies the groups whose member at a node may have lost its memory, or missed something.
func (n *Node) hear(l *link, b *beat) {
	same := b.Boot == l.last.Boot
	if same && b.Stops < l.last.Stops { // it was overtaken
		return
	}
	returned := !l.up && !mutant.On(mutant.ReplicaReturnUnnoticed)
	stops := b.Stops - l.last.Stops
	l.up, l.heard, l.last = true, n.now, *b
	if n.opts.Clock != nil && l.votes > 0 {
		n.opts.Clock.Hear(l.address, b.Sample)
	}
	if returned || !same || stops > uint64(len(b.Stopped)) {
		for g := range l.groups {
			g.notify(l.address, false)
		}
		return
	}
	for _, id := range b.Stopped[len(b.Stopped)-int(stops):] {
		if g := n.groups[id]; g != nil {
			g.notify(l.address, false)
		}
	}
}

// Unreachable says that the process at an address has certainly ended; see Group.Unreachable.
func (n *Node) Unreachable(address string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	l := n.link(address)
	if l == nil {
		return
	}
	if l.up {
		l.lose()
	}
	for g := range l.groups {
		if !g.Resting() {
			g.Unreachable(address)
		}
	}
}

// Clock returns what a node that is up, or this one, last said about its clock.
func (n *Node) Clock(address string) (s clock.Status, ok bool) {
	if address == n.opts.Address && n.opts.Clock != nil {
		return n.opts.Clock.Check(), true
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if l := n.link(address); l != nil && l.up {
		return l.last.Clock, true
	}
	return s, false
}

// epochOf returns that of another node, or zero if it is down. It accepts a nil receiver.
func (n *Node) epochOf(address string) epoch {
	if n == nil {
		return epoch{}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if l := n.link(address); l != nil && l.up {
		return l.last.epoch
	}
	return epoch{}
}

// epochFor returns this node's epoch, or once the group has been removed, one that no beat has. It accepts a nil receiver.
func (n *Node) epochFor(g *Group) epoch {
	if n == nil {
		return epoch{}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.groups[g.opts.Shard] != g {
		return epoch{n.epoch.Boot, math.MaxUint64}
	}
	return n.epoch
}
