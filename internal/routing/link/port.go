package link

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/tenantclaim"
	"github.com/parleychat/parley/internal/routing/registry"
	"github.com/parleychat/parley/wire"
)

// port is one gateway, at the hub.
type port struct {
	hub         *Hub
	out         *outlet
	in          *inlet
	id          [16]byte // of the gateway's process
	name        string
	number      uint32             // from 1
	incarnation parley.Incarnation // of the store
	gone        chan struct{}      // closed when everything of it has ended

	decoder    wire.RequestDecoder // owned by the goroutine that reads
	registered registry.Gateway    // likewise; 0 unless it has joined the hub's fanout
	unnamed    bool                // likewise; see checkUnnamedGateway

	calls   sync.WaitGroup
	calling chan struct{} // a place for each of HandshakesMax
	asking  atomic.Int32  // calls of UserPartitions
	context context.Context

	lost  atomic.Bool // pushes were dropped that it has not been told of
	stats atomic.Pointer[[]byte]

	dirty     atomic.Bool // it is in hub.dirty
	nextDirty *port       // guarded by hub.dirty.mu

	mu     sync.Mutex // guards below
	seats  map[wire.SessionID]*seat
	logins []login // answered calls of which neither a session nor an end has come
}

type login struct {
	who    parley.Identity
	device parley.DeviceID
}

func newPort(h *Hub, conn net.Conn, from io.Reader) *port {
	return &port{
		hub: h, out: newOutlet(conn), in: newInlet(conn, from), gone: make(chan struct{}),
		calling: make(chan struct{}, h.options.HandshakesMax), seats: make(map[wire.SessionID]*seat),
	}
}

// run serves the gateway until its link ends, and then ends its sessions: they
// are resumed if it comes again.
func (p *port) run() error {
	ctx, cancel := context.WithCancel(context.Background())
	p.context = ctx
	p.out.onBeat = p.tellLost
	p.out.open()
	err := p.in.run(p.handle, p.tellLost)
	p.out.finish(err)
	cancel()
	p.calls.Wait()
	p.out.writers.Wait()
	p.leave()
	return p.out.reason()
}

func (p *port) leave() {
	if p.number == 0 {
		return
	}
	if p.registered != 0 {
		p.hub.fanout.Leave(p.registered)
	}
	for _, s := range p.seats {
		p.hub.people.remove(s)
		p.hub.backend.Ended(s.session, s.who, s.device)
	}
	for _, l := range p.logins {
		p.hub.backend.Ended(0, l.who, l.device)
	}
	p.hub.remove(p)
	close(p.gone)
}

// handle carries out a frame from the gateway.
func (p *port) handle(k kind, f *fields) error {
	if k == kindBeat {
		return nil
	}
	if k == kindStats && p.unnamed {
		if err := p.checkUnnamedGateway(f.b); err != nil {
			return err
		}
	}
	if (k == kindGateway) == (p.number != 0) {
		return fmt.Errorf("%w: unexpected frame kind %d", errFrame, k)
	}
	switch k {
	case kindGateway:
		p.id, p.name = f.id(), string(f.bytes())
		if p.unnamed && !p.hub.leads() {
			return nil
		}
		return p.enter()
	case kindAuthenticate:
		return p.authenticate(f)
	case kindOpened:
		return p.opened(f)
	case kindSubmit:
		return p.submit(f)
	case kindEnded:
		return p.ended(f)
	case kindStats:
		b := slices.Clone(f.rest())
		p.stats.Store(&b)
		return nil
	case kindRegister, kindIdle:
		return p.handleRegistry(k, f)
	case kindCheck:
		if p.hub.leads() {
			p.check(f)
			return nil
		}
	case kindAskPartitions:
		if p.hub.leads() {
			p.partitions(f.u32(), f.identity())
			return nil
		}
	}
	return fmt.Errorf("%w: unknown frame kind %d", errFrame, k)
}

func (p *port) enter() error {
	if p.hub.options.Incarnation != nil {
		p.incarnation = p.hub.options.Incarnation()
	}
	if err := p.hub.enter(p); err != nil {
		if errors.Is(err, errGateways) {
			p.refuse(err)
		}
		return err
	}
	p.out.flush()
	p.hub.links.Add(1)
	p.hub.options.Logger.Info("gateway connected", "gateway", p.name)
	return nil
}

// refuse reports why a gateway is not accepted. It bypasses the outlet, which drops its queue
// when the link ends.
func (p *port) refuse(reason error) {
	p.hub.options.Logger.Warn("gateway rejected", "gateway", p.name, "err", reason)
	_ = p.out.write(endFrame(append(beginFrame(nil, kindRefused), reason.Error()...), 0)) // the link ends either way
}

// welcome says which store this is: the first frame.
func (p *port) welcome() {
	if b, ok := p.out.begin(kindStore, always); ok {
		b = appendU64(b, uint64(p.incarnation))
		if o := &p.hub.options; p.hub.leads() {
			b = appendU32(appendU32(appendU32(b, uint32(o.Partitions)), uint32(o.Shard.From)), uint32(o.Shard.To))
		}
		p.out.end(b)
	}
}

// global is the id of a gateway's session in this process.
func (p *port) global(session wire.SessionID) wire.SessionID {
	if p.hub.leads() {
		session = session&^highMask | wire.SessionID(p.number>>8)<<highShift
	}
	return session | wire.SessionID(p.number&0xff)<<portShift
}

// local is what the gateway calls it.
func local(session wire.SessionID) wire.SessionID { return session &^ portMask }

func (p *port) authenticate(f *fields) error {
	call, token, device := f.u32(), string(f.bytes()), new(wire.Device)
	if err := device.UnmarshalVT(f.rest()); err != nil {
		return fmt.Errorf("%w: %w", errFrame, err)
	}
	select {
	case p.calling <- struct{}{}:
	default:
		p.answer(call, login{device: deviceOf(device)}, nil, 0, parley.Overloaded)
		return nil
	}
	p.calls.Go(func() {
		defer func() { <-p.calling }()
		p.login(call, token, device)
	})
	return nil
}

// causeTenantClaim in the expiry of a refusal with parley.BadToken stands for tenantclaim.Err.
const causeTenantClaim = 1

func (p *port) login(call uint32, token string, device *wire.Device) {
	ctx, cancel := context.WithTimeout(p.context, connectTimeout)
	defer cancel()
	who, welcome, expires, err := p.hub.backend.Authenticate(ctx, token, device)
	l := login{who, deviceOf(device)}
	if err == nil && len(p.hub.people.of(who.User)) >= p.hub.options.UserSessionsMax {
		p.hub.backend.Ended(0, who, l.device)
		err = parley.Overloaded
	}
	if r, ok := errors.AsType[redirect](err); ok && p.hub.leads() {
		p.answer(call, l, nil, int64(r.HomePartition()), codeRedirect)
		return
	}
	if errors.Is(err, tenantclaim.Err) {
		p.answer(call, l, nil, causeTenantClaim, parley.BadToken)
		return
	}
	if err != nil {
		code, ok := errors.AsType[parley.Code](err)
		if !ok {
			code = parley.Unavailable
			if ctx.Err() == nil { // else the link has ended, or it took too long
				p.hub.options.Logger.Error("cannot verify token", "err", err)
			}
		}
		if !p.hub.handsOver(code) {
			p.answer(call, l, nil, 0, code)
		}
		return
	}
	until := int64(0)
	if !expires.IsZero() {
		until = expires.UnixMicro()
	}
	p.mu.Lock()
	p.logins = append(p.logins, l)
	p.mu.Unlock()
	p.answer(call, l, welcome, until, parley.OK)
}

func (p *port) answer(call uint32, l login, welcome *wire.Welcome, expires int64, code parley.Code) {
	var text []byte
	if welcome != nil {
		text, _ = welcome.MarshalVT() // it fails only when the message is changed meanwhile
	}
	if b, ok := p.out.begin(kindAuthenticated, always); ok {
		b = appendMember(appendU32(appendU32(b, call), uint32(code)), l.who, l.device)
		b = appendU64(b, uint64(expires))
		if p.hub.leads() {
			now := p.hub.now()
			b = appendU64(appendU64(b, uint64(now.time)), now.term)
		}
		p.out.end(append(b, text...))
	}
	p.out.flush()
}

// settle strikes off a login of which a session or an end has come. It is false
// where there was none.
func (p *port) settle(l login) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	i := slices.Index(p.logins, l)
	if i >= 0 {
		p.logins = slices.Delete(p.logins, i, i+1)
	}
	return i >= 0
}

func (p *port) opened(f *fields) error {
	id := wire.SessionID(f.u64())
	s := &seat{session: p.global(id), who: f.identity(), device: parley.DeviceID(f.id()), opened: rank{time: int64(f.u64())}}
	stream, subject := uint64(0), []byte(nil)
	if p.hub.leads() {
		s.opened.term, stream, s.token, subject = f.u64(), f.u64(), f.id(), f.bytes()
	} else {
		s.token = f.id()
	}
	if f.torn {
		return f.err(kindOpened)
	}
	if id != local(id) || p.seat(s.session) != nil {
		return fmt.Errorf("%w: session %x is already open or invalid", errFrame, id)
	}
	if !p.settle(login{s.who, s.device}) {
		if e := p.hub.shutOut.of(s); e != nil {
			p.end(s, e.code, e.reason)
			return nil
		}
		if code, reason := p.hub.admit(s, string(subject)); code != 0 {
			p.end(s, code, reason)
			return nil
		}
	}
	p.mu.Lock()
	p.seats[s.session] = s
	p.mu.Unlock()
	p.hub.people.add(s)
	if stream != 0 { // so that an older session cannot send on it before this one does
		claim := &p.hub.people.claims[shardOf(s.who.User)]
		claim.Lock()
		defer claim.Unlock()
		p.replace(p.hub.people.claimStream(s, stream, nil))
	}
	return nil
}

func (p *port) ended(f *fields) error {
	session, l := wire.SessionID(f.u64()), login{f.identity(), parley.DeviceID(f.id())}
	if session == 0 {
		if p.settle(l) {
			p.hub.backend.Ended(0, l.who, l.device)
		}
		return nil
	}
	s := p.seat(p.global(session))
	if s == nil {
		return nil // it was not let in
	}
	p.mu.Lock()
	delete(p.seats, s.session)
	p.mu.Unlock()
	p.hub.people.remove(s)
	p.hub.backend.Ended(s.session, s.who, s.device)
	return nil
}

func (p *port) seat(session wire.SessionID) *seat {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.seats[session]
}

func (p *port) submit(f *fields) error {
	session := p.global(wire.SessionID(f.u64()))
	if f.torn {
		return f.err(kindSubmit)
	}
	requests, err := p.decoder.Decode(wire.Binary, f.rest())
	s := p.seat(session)
	if s == nil {
		return nil // it was not let in, and is being closed
	}
	if err != nil { // a gateway cannot check the requests and fields that are newer than its release
		p.end(s, wire.CloseBadMessage, "malformed request")
		return nil
	}
	claim := &p.hub.people.claims[shardOf(s.who.User)]
	claim.Lock()
	defer claim.Unlock()
	p.replace(p.hub.people.claim(s, requests))
	if !s.over {
		p.hub.owed.at(p.number - 1).Add(int64(len(requests)))
		p.hub.backend.Submit(s.session, s.who, requests)
	}
	return nil
}

// replace closes sessions, of any gateway, that have lost their stream to a newer one.
func (p *port) replace(seats []*seat) {
	for _, o := range seats {
		if gateway := p.hub.port(o.session); gateway != nil {
			gateway.end(o, wire.CloseReplaced, "another connection is using this stream")
		}
	}
}

// end has the gateway close a session.
func (p *port) end(s *seat, code wire.CloseCode, reason string) {
	if b, ok := p.out.begin(kindEndSession, always); ok {
		p.out.end(appendBytes(appendU32(appendU64(b, uint64(p.hub.local(s.session))), uint32(code)), reason))
	}
	p.out.flush()
}
