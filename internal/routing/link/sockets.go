package link

import (
	"cmp"
	"errors"
	"slices"
	"sync"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/routing/runs"
	"github.com/parleychat/parley/wire"
)

// Reply implements leader.Sockets.
func (h *Hub) Reply(session wire.SessionID, m *wire.ServerMessage) {
	p := h.port(session)
	h.owed.at(h.number(session) - 1).Add(-1)
	if p == nil || m != nil && m.Error != nil && h.handsOver(parley.Code(m.Error.Code)) {
		return
	}
	b, ok := p.out.begin(kindReply, h.options.ReplyBytesMax)
	if !ok {
		p.cut()
		return
	}
	b = appendU64(b, uint64(h.local(session)))
	defer p.touch()
	if m == nil {
		p.out.end(appendU32(b, 0))
		return
	}
	b = appendU32(b, m.ReplyTo)
	answer := wire.AppendServerMessage(b, wire.Binary, m)
	if len(answer)-p.out.start > frameMax { // the gateway would end the link, with all of its sessions
		code := parley.TooLarge
		answer = wire.AppendServerMessage(b, wire.Binary, &wire.ServerMessage{
			ReplyTo: m.ReplyTo, Error: &wire.Error{Code: uint32(code), Name: code.String(), Message: "response is too large"},
		})
	}
	p.out.end(answer)
}

var errSlow = errors.New("link: gateway is not reading fast enough")

// cut ends the link of a gateway that does not read: a reply can not be dropped.
func (p *port) cut() {
	if p.out.reason() == nil {
		p.hub.cut.Add(1)
		p.out.finish(errSlow)
	}
}

// address is the scratch memory of a push.
type address struct {
	item  []byte
	users [][]parley.UserID // by gateway
	ports []uint32          // those with users
}

var addresses = sync.Pool{New: func() any { return new(address) }}

// Push implements leader.Sockets. Each gateway with a session of the users gets
// the message once.
func (h *Hub) Push(to []parley.UserID, but wire.SessionID, m *wire.ServerMessage) {
	if h.fanout != nil {
		h.pushRegistered(to, but, m)
		return
	}
	a := addresses.Get().(*address)
	defer addresses.Put(a)
	for _, u := range to {
		a.add(h, u, but)
	}
	if len(a.ports) > 0 {
		a.item = wire.AppendServerMessage(a.item[:0], wire.Binary, m)
	}
	a.send(h, but, a.item)
	if cap(a.item) > keptMax {
		a.item = nil
	}
}

// send pushes an item to the gateways that were added, and forgets them.
func (a *address) send(h *Hub, but wire.SessionID, item []byte) {
	for _, number := range a.ports {
		if p := h.ports.at(number - 1).Load(); p != nil {
			p.push(a.users[number], but, item)
		}
		a.users[number] = a.users[number][:0]
	}
	a.ports = a.ports[:0]
}

// add names a user to the gateways where he has a session, besides one.
func (a *address) add(h *Hub, u parley.UserID, but wire.SessionID) {
	for _, s := range h.people.of(u) {
		if s.session != but {
			a.addAt(h.number(s.session), u)
		}
	}
}

// addAt adds a user to one gateway, unless they were the last one added there.
func (a *address) addAt(number uint32, u parley.UserID) {
	for int(number) >= len(a.users) {
		a.users = append(a.users, nil)
	}
	users := a.users[number]
	if len(users) == 0 {
		a.ports = append(a.ports, number)
	} else if users[len(users)-1] == u {
		return
	}
	a.users[number] = append(users, u)
}

// push drops also what comes between a push that was dropped and the word of it: a client
// that heard of a newer change before would take the lost one as known.
func (p *port) push(to []parley.UserID, but wire.SessionID, item []byte) {
	if p.lost.Load() {
		p.dropped(runs.Count(item))
		return
	}
	b, ok := p.out.begin(kindPush, p.hub.options.PushBytesMax)
	if !ok {
		p.dropped(runs.Count(item))
		return
	}
	except := wire.SessionID(0) // another gateway's session means nothing there
	if but == runs.Deferred {
		except = but
	} else if p.hub.number(but) == p.number {
		except = p.hub.local(but)
	}
	b = appendU32(appendU64(b, uint64(except)), uint32(len(to)))
	for i := range to {
		b = append(b, to[i][:]...)
	}
	p.out.end(append(b, item...))
	p.touch()
}

// dropped notes that the clients of a gateway are to be told to sync.
func (p *port) dropped(pushes int) {
	p.hub.pushesDropped.Add(uint64(pushes))
	p.lost.Store(true)
	p.out.beatLater()
}

// Hint implements leader.Sockets.
func (h *Hub) Hint(to []wire.SessionID, m *wire.ServerMessage) {
	if len(to) == 0 {
		return
	}
	item := wire.AppendServerMessage(nil, wire.Binary, m)
	byGateway := func(a, b wire.SessionID) int { return cmp.Compare(h.number(a), h.number(b)) }
	if !slices.IsSortedFunc(to, byGateway) {
		to = slices.SortedFunc(slices.Values(to), byGateway)
	}
	for n := 0; len(to) > 0; to = to[n:] {
		for n = 1; n < len(to) && byGateway(to[0], to[n]) == 0; {
			n++
		}
		if p := h.port(to[0]); p != nil {
			p.hint(to[:n], item)
		}
	}
}

func (p *port) hint(to []wire.SessionID, item []byte) {
	b, ok := p.out.begin(kindHint, p.hub.options.PushBytesMax)
	if !ok {
		p.hub.hintsDropped.Add(1)
		return
	}
	b = appendU32(b, uint32(len(to)))
	for _, session := range to {
		b = appendU64(b, uint64(p.hub.local(session)))
	}
	p.out.end(append(b, item...))
	p.touch()
}

// Online implements leader.Sockets.
func (h *Hub) Online(u parley.UserID, but wire.SessionID) bool {
	for _, s := range h.people.of(u) {
		if s.session != but {
			return true
		}
	}
	return false
}

// Sessions implements leader.Sockets.
func (h *Hub) Sessions(u parley.UserID, into []wire.SessionID) []wire.SessionID {
	for _, s := range h.people.of(u) {
		into = append(into, s.session)
	}
	return into
}

// Device implements leader.Sockets.
func (h *Hub) Device(session wire.SessionID) (parley.DeviceID, bool) {
	if p := h.port(session); p != nil {
		if s := p.seat(session); s != nil {
			return s.device, true
		}
	}
	return parley.DeviceID{}, false
}

// EndDevice implements leader.Sockets. All gateways are told: one may be about to
// let the device in. One that has no link now hears of it when it opens the session.
func (h *Hub) EndDevice(u parley.UserID, d parley.DeviceID, code wire.CloseCode, reason string) {
	h.shutOut.note(ended{u, d, h.now(), code, reason})
	for p := range h.all() {
		if b, ok := p.out.begin(kindEndDevice, always); ok {
			b = append(append(b, u[:]...), d[:]...)
			p.out.end(appendBytes(appendU32(b, uint32(code)), reason))
		}
		p.out.flush()
	}
}

// Flush implements leader.Sockets.
func (h *Hub) Flush() {
	for p := h.dirty.pop(); p != nil; p = h.dirty.pop() {
		p.out.flush()
	}
}

// tellLost tells a gateway that pushes were dropped, once it reads again. It is
// called whenever something has come from there, which is at every beat.
func (p *port) tellLost() {
	if !p.lost.Load() {
		return
	}
	if b, ok := p.out.begin(kindLost, p.hub.options.PushBytesMax/2); ok {
		p.lost.Store(false)
		p.out.end(b)
		p.touch()
	} else if p.out.reason() == nil {
		p.out.beatLater()
	}
}
