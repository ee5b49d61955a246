package link

import (
	"context"
	"fmt"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/invariant"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/wire"
)

// The methods in this file are for a gateway with one uplink per shard. They require
// UplinkOptions.Hold.

// Redirect is the error of a login at a shard that is not the user's home.
type Redirect struct{ Home parley.PartitionID }

// Error implements error.
func (r Redirect) Error() string { return fmt.Sprintf("link: the user is in partition %d", r.Home) }

// Receiver gets the reply to a request in place of the client, exactly once.
type Receiver interface {
	// Receive borrows the encoded fields of a wire.ServerMessage. They are empty if the request
	// wants no reply, or if the gateway has given up on it. It must not wait or call an Uplink.
	Receive(code parley.Code, reply []byte)
}

// Origin says where a request comes from. The zero value is a new request of the client.
type Origin struct {
	Receiver  Receiver
	Uncertain bool // a leader may have executed it
}

// Held is a request that waits for a link.
type Held struct {
	Request *wire.Request
	Origin
}

// Sibling returns an uplink to another shard. It shares this one's logins.
func (l *Uplink) Sibling(dial Dial, o UplinkOptions) *Uplink {
	sibling := NewUplink(dial, o)
	sibling.admissions = l.admissions
	return sibling
}

// Linked reports whether there is a link.
func (l *Uplink) Linked() bool {
	o := l.out.Load()
	return o != nil && o.reason() == nil
}

// Reachable reports whether there is a link, or requests still wait for one.
func (l *Uplink) Reachable() bool {
	o := l.out.Load()
	return o != nil || l.holder.now() < l.holder.until(nil)
}

// handshake carries out kindStore.
func (l *Uplink) handshake(o *outlet, f *fields) error {
	l.changing.Lock()
	defer l.changing.Unlock()
	incarnation := f.u64()
	if l.holder != nil {
		partitions, from, to := f.u32(), f.u32(), f.u32()
		if from >= to || to > partitions || uint32(parley.PartitionID(partitions)) != partitions {
			return fmt.Errorf("%w: partitions %d to %d of %d", errFrame, from, to, partitions)
		}
		if check := l.options.Handshake; check != nil {
			if err := check(shard.Range{From: parley.PartitionID(from), To: parley.PartitionID(to)}, int(partitions)); err != nil {
				return err
			}
		}
	}
	l.join(o, incarnation)
	return nil
}

// IfUnlinked calls f if there is no link. None begins until f returns, so f may call Take.
func (l *Uplink) IfUnlinked(f func()) {
	l.changing.Lock()
	defer l.changing.Unlock()
	if l.out.Load() == nil {
		f()
	}
}

// Forward is Submit for a session that need not be attached yet.
func (l *Uplink) Forward(s *Session, from Origin, requests ...*wire.Request) {
	if line := l.attach(s); line != nil {
		l.holder.submit(line, requests, from)
		return
	}
	for _, r := range requests {
		l.giveUp(s.session, r.Id, from)
	}
}

// giveUp answers a request with a retryable code. Clients take overloaded as a promise that
// nothing was stored.
func (l *Uplink) giveUp(session wire.SessionID, id uint32, from Origin) {
	code := parley.Overloaded
	if from.Uncertain {
		code = parley.Unavailable
	}
	if from.Receiver == nil {
		l.refuse(session, []uint32{id}, code)
		return
	}
	l.refused.Add(1)
	from.Receiver.Receive(code, nil)
}

// Take removes a session's held requests and returns them, oldest first. There must be no link.
func (l *Uplink) Take(s *Session) (held []Held) {
	line := l.line(s.session)
	if line == nil {
		return nil
	}
	l.holder.edit(line, false, func(b *backlog) {
		for i := b.head; i < len(b.requests); i++ {
			if r := &b.requests[i]; r.state == waiting {
				q := decodeOwn(b.items[r.from:r.to])
				q.Id = r.id
				held = append(held, Held{q, Origin{r.receiver, r.uncertain}})
				b.remove(i)
			}
		}
	})
	return held
}

// decodeOwn returns a copy of a request that this process has encoded.
func decodeOwn(item []byte) *wire.Request {
	q := new(wire.Request)
	_, body, err := cutReply(item) // a request's ID has the tag of reply_to
	if err == nil {
		err = q.UnmarshalVT(body)
	}
	if err != nil {
		invariant.Violated("cannot decode a held request: %v", err)
	}
	return q
}

// Watched returns the conversations of the session's last watch request on this uplink.
func (l *Uplink) Watched(s *Session) [][]byte {
	line := l.line(s.session)
	if line == nil {
		return nil
	}
	line.mu.Lock()
	defer line.mu.Unlock()
	if len(line.watch) == 0 {
		return nil
	}
	return decodeOwn(line.watch).Watch.Conversations
}

// SetWatched replaces the conversations that the session watches from the next link on.
func (l *Uplink) SetWatched(s *Session, conversations [][]byte) {
	if line := l.attach(s); line != nil {
		line.mu.Lock()
		defer line.mu.Unlock()
		line.remember(&wire.Request{Watch: &wire.Watch{Conversations: conversations}})
	}
}

// Partitions asks a user's home for their partitions, the home's included. Nil means all. It does
// not wait for a link. After it has succeeded, for any user, the leader has seen every earlier
// attachment.
func (l *Uplink) Partitions(ctx context.Context, who parley.Identity) (shard.Set, error) {
	id, answer := l.newCall()
	defer l.endCall(id)
	o := l.out.Load()
	if o == nil {
		return nil, ErrNoLink
	}
	b, ok := o.begin(kindAskPartitions, requestBytesMax)
	if !ok {
		return nil, parley.Overloaded
	}
	o.end(appendIdentity(appendU32(b, id), who))
	o.flush()
	select {
	case a, ok := <-answer:
		if !ok {
			return nil, ErrNoLink
		} else if len(a.partitions) == 0 {
			return nil, nil
		}
		return a.partitions, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}
