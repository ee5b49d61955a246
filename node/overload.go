package node

import (
	"strings"

	"github.com/parleychat/parley/gateway"
)

// overload says which queues were overloaded in the last few seconds.
type overload struct{ connections, sockets, log, workers bool }

// overloadOf returns that of this process's sockets.
func overloadOf(p *ports, sockets *gateway.Server) overload {
	return overload{connections: p.stats().Front.Overloaded, sockets: sockets.Overloaded()}
}

// withSockets adds that of another process's sockets.
func (o overload) withSockets(s *SocketStats) overload {
	o.connections, o.sockets = o.connections || s.Front.Overloaded, o.sockets || s.Gateway.Overloaded
	return o
}

// withLeader adds the queues of a shard's leader, which may be nil.
func (o overload) withLeader(l *shardLeader) overload {
	if l != nil {
		log, workers := l.router.Overloaded()
		o.log, o.workers = o.log || log, o.workers || workers
	}
	return o
}

// reasons never makes a server unready: its clients would then overload the others.
func (o overload) reasons() []reason {
	var causes []string
	if o.connections {
		causes = append(causes, "new connections arrive faster than they can be served, or the connection limit is reached")
	}
	if o.sockets {
		causes = append(causes, "requests arrive faster than they can be read")
	}
	if o.log {
		causes = append(causes, "sends arrive faster than the log takes them")
	}
	if o.workers {
		causes = append(causes, "reads and changes arrive faster than the workers complete them")
	}
	if len(causes) == 0 {
		return nil
	}
	return []reason{{"overloaded", "the server is overloaded: " + strings.Join(causes, "; "), false}}
}

func (n *Node) overload() overload {
	if n.hub == nil {
		return overloadOf(n.ports, n.gateway).withLeader(&n.shardLeader)
	}
	o := overload{}.withLeader(&n.shardLeader)
	for _, processes := range gatewaysByName(new(n.hub.Stats())) {
		for _, s := range processes {
			o = o.withSockets(s)
		}
	}
	return o
}

func (g *Gateway) overload() overload { return overloadOf(g.ports, g.gateway) }

func (r *Replica) overload() overload {
	o := r.gateway.overload()
	for _, m := range r.host.Members() {
		o = o.withLeader(r.leaderOf(m.Shard()))
	}
	return o
}
