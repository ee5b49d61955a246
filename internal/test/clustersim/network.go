package clustersim

import (
	"bytes"

	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard"
)

// delayMax limits the steps that a message is in flight.
const delayMax = 512

// network carries the members' messages.
type network struct {
	queue      [delayMax][]packet // by the step of their arrival
	cutUntil   [nodesMax][nodesMax]int
	lossyUntil int
	beatsOnly  *node // it loses all messages of its groups, but none of its replica.Node
	ofGroups   int   // how many messages they have sent

	// A conversation's ID is changed in all entries for the victim, which makes its replica diverge.
	victim *node
	target []byte
}

type packet struct {
	from, to *node
	shard    shard.ID
	message  *replica.Message
}

// Send implements replica.Transport.
func (p *member) Send(address string, m *replica.Message) {
	if term := m.Vote(); term != 0 && !p.mount.dead {
		p.checkVote(m.From, m.To, term)
	}
	p.w.network.ofGroups++
	if !p.mount.dead {
		p.w.transmit(p.node, address, p.shard, m)
	}
}

// Send is the replica.Transport of the node's replica.Node.
func (n *node) Send(address string, m *replica.Message) {
	if n.alive() {
		n.w.transmit(n, address, 0, m)
	}
}

func (w *world) transmit(from *node, address string, id shard.ID, m *replica.Message) {
	to := w.nodes[address[0]-'a']
	if w.now < w.network.cutUntil[from.number][to.number] || (!m.ForNode() && (from == w.network.beatsOnly || to == w.network.beatsOnly)) {
		return
	}
	if to == w.network.victim || w.chance(2) {
		m = w.reencode(m, to)
	}
	copies, delay := 1, 2
	if w.now < w.network.lossyUntil {
		copies, delay = []int{0, 1, 1, 1, 2}[w.random.IntN(5)], []int{2, 2, 20, 20, delayMax - 1}[w.random.IntN(5)]
		w.counts["messages dropped"] += max(1-copies, 0)
		w.counts["messages duplicated"] += max(copies-1, 0)
	}
	for range copies {
		queue := &w.network.queue[(w.now+1+w.random.IntN(delay))%delayMax]
		*queue = append(*queue, packet{from, to, id, m})
	}
}

func (w *world) reencode(m *replica.Message, to *node) *replica.Message {
	b, err := m.Append(nil)
	if to == w.network.victim {
		b = bytes.ReplaceAll(b, w.network.target, make([]byte, len(w.network.target)))
	}
	decoded, decodeErr := replica.Decode(b, m.Cluster, m.Address)
	if err != nil || decodeErr != nil {
		w.fail("encoding a message: %v, decoding it: %v", err, decodeErr)
		return m
	}
	return decoded
}

func (w *world) deliver() {
	queue := &w.network.queue[w.now%delayMax]
	for _, p := range *queue {
		if p.message.ForNode() {
			p.deliverToNode()
		} else if to, from := p.to.running(p.shard), p.from.running(p.shard); to != nil {
			to.group.Receive(p.message)
			to.busy = true
		} else if from != nil && (p.to.alive() || !p.to.powerless) { // the connection is refused
			from.group.Unreachable(p.to.address)
		}
	}
	*queue = (*queue)[:0]
}

func (p packet) deliverToNode() {
	switch alive := p.to.alive(); {
	case alive:
		p.to.mail = append(p.to.mail, p.message)
	case !p.to.powerless && p.from.alive(): // the connection is refused
		p.from.raft.Unreachable(p.to.address)
	}
}

func (w *world) connected(a, b *node) bool {
	return w.now >= max(w.network.cutUntil[a.number][b.number], w.network.cutUntil[b.number][a.number])
}

// cut drops the messages from one node to another for some ticks.
func (w *world) cut(from, to *node, ticks int) {
	w.network.cutUntil[from.number][to.number] = w.after(ticks)
}

func (w *world) isolate(n *node, ticks int) {
	for _, other := range w.nodes {
		w.cut(n, other, ticks)
		w.cut(other, n, ticks)
	}
}
