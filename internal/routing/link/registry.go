package link

import (
	"fmt"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/routing/registry"
	"github.com/parleychat/parley/wire"
)

// Registrant is the gateway of an uplink that attaches sessions on demand, because it keeps its
// users in the connection registry. The goroutine that reads the link calls it.
type Registrant interface {
	// RegistryID returns the gateway's name in the registry.
	RegistryID() registry.Gateway
	// Reach gets the buckets for which the leader pushes only to attached sessions, whenever they
	// change. Nil means that it does not use this gateway's registry.
	Reach(down *registry.Buckets)
	// Released is called after an idle session was detached.
	Released(session wire.SessionID)
}

// The values of line.idle.
const (
	lineUsed     = iota
	lineUnused   // since the last ReleaseIdle
	lineOffered  // the leader was asked whether it needs the session
	lineReleased // detached
)

// use keeps a line attached. It returns false if that is too late.
func (l *line) use() bool {
	for {
		v := l.idle.Load()
		if v == lineReleased {
			return false
		} else if v == lineUsed || l.idle.CompareAndSwap(v, lineUsed) {
			return true
		}
	}
}

func (l *Uplink) register(o *outlet) {
	if r := l.options.Registrant; r != nil {
		if b, ok := o.begin(kindRegister, always); ok {
			o.end(appendU64(b, uint64(r.RegistryID())))
		}
	}
}

// Synced reports whether a session is attached, and has sent a sync request since it was attached.
// Such a session gets the shard's pushes without the registry.
func (l *Uplink) Synced(s *Session) bool {
	line := l.line(s.session)
	if line == nil {
		return false
	}
	line.mu.Lock()
	defer line.mu.Unlock()
	return line.synced && !line.over
}

// Attachments yields the IDs of the attached sessions.
func (l *Uplink) Attachments(yield func(wire.SessionID) bool) {
	for place := range l.lines.all {
		if s := place.Load(); s != nil && !yield(s.session) {
			return
		}
	}
}

// ReleaseIdle detaches a session that has not used the shard since the previous call and watches
// nothing there, if the leader agrees.
func (l *Uplink) ReleaseIdle(s *Session) {
	line, o := l.line(s.session), l.out.Load()
	if line == nil || o == nil {
		return
	}
	line.mu.Lock()
	defer line.mu.Unlock()
	if line.over || line.told != o || line.backlog != nil || len(line.watch) > 0 || line.idle.CompareAndSwap(lineUsed, lineUnused) {
		return
	}
	line.idle.CompareAndSwap(lineUnused, lineOffered)
	if b, ok := o.begin(kindIdle, requestBytesMax); ok {
		o.end(appendU64(b, uint64(s.session))) // it leaves with the next beat
	}
}

// handleRegistry carries out kindReach and kindRelease.
func (l *Uplink) handleRegistry(k kind, f *fields) error {
	r := l.options.Registrant
	switch {
	case r == nil:
		return fmt.Errorf("%w: unexpected frame kind %d", errFrame, k)
	case k == kindRelease:
		if s := l.line(l.restore(f.u64())); s != nil && s.idle.CompareAndSwap(lineOffered, lineReleased) {
			s.end()
			l.lines.at(uint32(s.session)).CompareAndSwap(s, nil)
			r.Released(s.session)
		}
	case len(f.b) == 0:
		r.Reach(nil)
	default:
		var down registry.Buckets
		if copy(down[:], f.take(len(down))) == len(down) {
			r.Reach(&down)
		}
	}
	return nil
}

// Registry returns the hub's use of the connection registry, or nil without HubOptions.Registry.
func (h *Hub) Registry() *registry.Fanout { return h.fanout }

func (h *Hub) isHome(u parley.UserID) bool {
	return h.options.Shard.Has(h.home(parley.Identity{User: u}))
}

// handleRegistry carries out kindRegister and kindIdle.
func (p *port) handleRegistry(k kind, f *fields) error {
	id, fanout := f.u64(), p.hub.fanout
	switch {
	case !p.hub.leads() || (k == kindRegister && (id == 0 || p.registered != 0)):
		return fmt.Errorf("%w: unexpected frame kind %d", errFrame, k)
	case k == kindIdle:
		if s := p.seat(p.global(wire.SessionID(id))); s != nil && fanout != nil && !fanout.Retains(s.who.User) {
			if b, ok := p.out.begin(kindRelease, p.hub.options.PushBytesMax); ok {
				p.out.end(appendU64(b, uint64(p.hub.local(s.session))))
			}
		}
	case fanout == nil:
		p.hub.options.Logger.Warn("a gateway has --redis and this node does not, so it attaches all its sessions", "gateway", p.name)
		p.reach(nil)
		p.out.flush()
	default:
		p.registered = registry.Gateway(id)
		fanout.Join(p.registered, p.number, p.name)
		p.out.flush()
	}
	return nil
}

func (p *port) reach(down *registry.Buckets) {
	if b, ok := p.out.begin(kindReach, always); ok {
		if down != nil {
			b = append(b, down[:]...)
		}
		p.out.end(b)
		p.touch()
	}
}

// hubLinks implements registry.Links.
type hubLinks struct{ *Hub }

// pushRegistered is Push with a registry.
func (h *Hub) pushRegistered(to []parley.UserID, but wire.SessionID, m *wire.ServerMessage) {
	a := addresses.Get().(*address)
	defer addresses.Put(a)
	a.item = wire.AppendServerMessage(a.item[:0], wire.Binary, m)
	h.fanout.Push(to, but, a.item)
	if cap(a.item) > keptMax {
		a.item = nil
	}
}

// Send implements registry.Links.
func (h hubLinks) Send(to []parley.UserID, targets []registry.Target, but wire.SessionID, item []byte) {
	a := addresses.Get().(*address)
	defer addresses.Put(a)
	for i, u := range to {
		a.add(h.Hub, u, but)
		for ; len(targets) > 0 && targets[0].Index == i; targets = targets[1:] {
			a.addAt(targets[0].Link, u) // also the excepted session's gateway: its user may have another there
		}
	}
	a.send(h.Hub, but, item)
}

// Report implements registry.Links.
func (h hubLinks) Report(link uint32, down *registry.Buckets) {
	if p := h.ports.at(link - 1).Load(); p != nil {
		p.reach(down)
	}
}

// Lost implements registry.Links.
func (h hubLinks) Lost() {
	for p := range h.all() {
		p.dropped(1)
	}
}
