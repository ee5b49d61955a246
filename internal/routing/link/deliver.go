package link

import (
	"bytes"
	"fmt"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// handle carries out a frame from the process that holds the store.
func (l *Uplink) handle(o *outlet, k kind, f *fields) error {
	if k == kindBeat {
		return nil
	}
	if k == kindRefused {
		return fmt.Errorf("the store or leader rejected this gateway: %s", f.rest())
	}
	if (k == kindStore) == (l.out.Load() == o) {
		return fmt.Errorf("%w: unexpected frame kind %d", errFrame, k)
	}
	switch k {
	case kindStore:
		return l.handshake(o, f)
	case kindPartitions:
		l.answerCall(f.u32(), authenticated{partitions: bytes.Clone(f.rest())})
		return nil
	case kindChecked:
		l.answerCall(f.u32(), authenticated{incarnation: f.u64(), cursor: bytes.Clone(f.rest())})
		return nil
	case kindAuthenticated:
		return l.authenticated(f)
	case kindReply:
		return l.reply(f)
	case kindReceipts:
		return l.receipts(f)
	case kindPush:
		return l.push(f)
	case kindHint:
		return l.hint(f)
	case kindEndDevice:
		user, device, code, reason := parley.UserID(f.id()), parley.DeviceID(f.id()), f.u32(), f.bytes()
		l.gateway.EndDevice(user, device, wire.CloseCode(code), string(reason))
		return nil
	case kindEndSession:
		session, code, reason := f.u64(), f.u32(), f.bytes()
		l.gateway.EndSession(l.restore(session), wire.CloseCode(code), string(reason))
		return nil
	case kindReach, kindRelease:
		return l.handleRegistry(k, f)
	case kindLost:
		l.gateway.PushesLost()
		return nil
	}
	return fmt.Errorf("%w: unknown frame kind %d", errFrame, k)
}

func (l *Uplink) authenticated(f *fields) error {
	id := f.u32()
	a := authenticated{code: parley.Code(f.u32()), who: f.identity(), welcome: new(wire.Welcome)}
	device := parley.DeviceID(f.id())
	if expires := int64(f.u64()); a.code == codeRedirect {
		a.home = parley.PartitionID(expires)
	} else if expires != 0 {
		a.expires = time.UnixMicro(expires)
	}
	if l.holder != nil {
		a.rank, a.incarnation = rank{time: int64(f.u64()), term: f.u64()}, l.incarnation
	}
	if err := a.welcome.UnmarshalVT(f.rest()); err != nil {
		return fmt.Errorf("%w: %w", errFrame, err)
	}
	if !l.answerCall(id, a) && a.code == parley.OK {
		l.endLogin(a.who, device)
	}
	return nil
}

// answerCall passes an answer on. It returns false if nobody waits any more.
func (l *Uplink) answerCall(id uint32, a authenticated) bool {
	l.mu.Lock()
	answer := l.calls[id]
	delete(l.calls, id)
	l.mu.Unlock()
	if answer != nil {
		answer <- a
	}
	return answer != nil
}

func (l *Uplink) reply(f *fields) error {
	session, id, item := l.restore(f.u64()), f.u32(), f.rest()
	s := l.line(session)
	if s == nil || id == 0 && s.watchAnswered(codeOf(item)) {
		return nil
	}
	if err := l.settle(s, id, item); err != nil {
		return err
	}
	return l.passReplies(s)
}

// settle marks a request as answered, and adds what its client is to get to l.replies.
func (l *Uplink) settle(s *line, id uint32, item []byte) error {
	switch {
	case l.holder != nil:
		return l.holder.reply(s, id, item)
	case !s.answered(id):
	case len(item) == 0:
		l.gateway.Reply(s.session, nil)
	default:
		l.replies = append(l.replies, item...)
	}
	return nil
}

// passReplies gives l.replies to a session.
func (l *Uplink) passReplies(s *line) error {
	items := l.replies
	if len(items) == 0 {
		return nil
	}
	if l.replies = items[:0]; cap(items) > keptMax {
		l.replies = nil
	}
	return l.gateway.ReplyEncoded(s.session, items)
}

// codeOf is the code of an answer that is an error.
func codeOf(item []byte) parley.Code {
	var d wire.ServerMessageDecoder
	if m, err := d.Decode(wire.Binary, item); err == nil {
		return parley.Code(m[0].GetError().GetCode())
	}
	return parley.OK
}

func (l *Uplink) push(f *fields) error {
	but, n := l.restore(f.u64()), int(f.u32())
	l.users = l.users[:0]
	for range min(n, len(f.b)/16) {
		l.users = append(l.users, parley.UserID(f.id()))
	}
	return l.gateway.PushEncoded(l.users, but, f.rest())
}

func (l *Uplink) hint(f *fields) error {
	n := int(f.u32())
	l.sessions = l.sessions[:0]
	for range min(n, len(f.b)/8) {
		l.sessions = append(l.sessions, l.restore(f.u64()))
	}
	return l.gateway.HintEncoded(l.sessions, f.rest())
}
