package link

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/wire"
)

// A cluster has more gateways than one byte can number. The second byte replaces the highest
// byte of a session's ID, which the gateway restores from its own table.
const (
	clusterPortsMax = 8191
	highShift       = 56
	highMask        = wire.SessionID(0xff) << highShift
)

// number returns the number of a session's gateway.
func (h *Hub) number(session wire.SessionID) uint32 {
	if h.leads() {
		return uint32(session>>highShift)<<8 | uint32(session)>>portShift
	}
	return uint32(session) >> portShift
}

// local returns a session's ID in frames to its gateway. It is never 0.
func (h *Hub) local(session wire.SessionID) wire.SessionID {
	if h.leads() {
		session |= highMask
	}
	return local(session)
}

// dirtyPorts lists the ports with frames that wait for Flush, so that its cost does not depend
// on the number of gateways.
type dirtyPorts struct {
	mu    sync.Mutex // guards first, and changes of port.dirty and port.nextDirty
	first *port
}

// touch makes the next Flush write the port's frames.
func (p *port) touch() {
	if p.dirty.Load() {
		return
	}
	d := &p.hub.dirty
	d.mu.Lock()
	defer d.mu.Unlock()
	if !p.dirty.Swap(true) {
		p.nextDirty, d.first = d.first, p
	}
}

func (d *dirtyPorts) pop() *port {
	d.mu.Lock()
	defer d.mu.Unlock()
	p := d.first
	if p != nil {
		d.first, p.nextDirty = p.nextDirty, nil
		p.dirty.Store(false)
	}
	return p
}

// redirect is the error of a cluster's Backend.Authenticate for a user of another shard.
type redirect interface {
	error
	HomePartition() parley.PartitionID
}

// codeRedirect is the code of kindAuthenticated for a redirect. It is not a code of the protocol.
const codeRedirect parley.Code = 0xffff

// attacher is a Backend that also takes the sessions of other shards' users. A hub with a term
// calls Attached in place of Resumed. It must not wait.
type attacher interface {
	Attached(who parley.Identity, subject string, device parley.DeviceID) error
}

// home returns the partition of a user.
func (h *Hub) home(who parley.Identity) parley.PartitionID {
	return shard.Partition(parley.DefaultTenant, who.User, h.options.Partitions)
}

// admit checks a session that did not log in on its link. It returns why the session must be
// closed, or 0.
func (h *Hub) admit(s *seat, subject string) (code wire.CloseCode, reason string) {
	revoked := h.options.TokenRevoked
	if revoked != nil && h.options.Shard.Has(h.home(s.who)) && revoked(s.who, s.token) {
		return wire.CloseRevoked, parley.Revoked.String()
	}
	var err error
	if a, ok := h.backend.(attacher); ok && h.leads() {
		err = a.Attached(s.who, subject, s.device)
	} else {
		err = h.backend.Resumed(s.who, s.device)
	}
	if err == nil {
		return 0, ""
	}
	if c, ok := errors.AsType[parley.Code](err); ok && c.Retry() {
		return wire.CloseGoingAway, c.String()
	}
	if errors.Is(err, parley.Suspended) {
		return wire.CloseSuspended, parley.Suspended.String()
	}
	return wire.CloseRevoked, parley.Revoked.String()
}

// EndRevokedTokens closes those of a user's sessions for whose token ID revoked returns true.
func (h *Hub) EndRevokedTokens(u parley.UserID, revoked func(token [16]byte) bool) {
	for _, s := range h.people.of(u) {
		if p := h.port(s.session); p != nil && revoked(s.token) {
			p.end(s, wire.CloseRevoked, parley.Revoked.String())
		}
	}
}

// askingMax limits a gateway's concurrent calls of UserPartitions.
const askingMax = 4096

// partitions answers kindAskPartitions. If it cannot find out, the answer is all partitions.
func (p *port) partitions(call uint32, who parley.Identity) {
	answer := func(set shard.Set) {
		if b, ok := p.out.begin(kindPartitions, always); ok {
			p.out.end(append(appendU32(b, call), set...))
		}
		p.out.flush()
	}
	o, home := &p.hub.options, p.hub.home(who)
	if o.UserPartitions == nil || who.User.IsZero() || !o.Shard.Has(home) || p.asking.Load() >= askingMax {
		answer(nil)
		return
	}
	p.asking.Add(1)
	p.calls.Go(func() {
		defer p.asking.Add(-1)
		ctx, cancel := context.WithTimeout(p.context, connectTimeout)
		defer cancel()
		set, err := o.UserPartitions(ctx, who)
		if err != nil || set == nil {
			answer(nil)
			return
		}
		set = slices.Clone(set)
		set.Add(home)
		answer(set)
	})
}
