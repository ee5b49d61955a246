package deliver

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/leader/convert"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/internal/routing/runs"
	"github.com/parleychat/parley/wire"
)

// pusher encodes and pushes a batch of changes, whose users must be cached. It reuses its memory,
// and belongs to one goroutine.
type pusher struct {
	Options
	encoder convert.Encoder

	message     wire.Message
	messagePush wire.ServerMessage
	marks       wire.MarksChanged
	marksPush   wire.ServerMessage
	state       wire.State
	statePush   wire.ServerMessage
	peer        wire.Member
	current     chat.State
	to          []parley.UserID
	items       []byte // of a run

	pending []pendingState
	index   map[stateKey]int                // in pending
	early   map[parley.ConversationID][]int // in pending; see markEarly
}

// stateKey names a conversation in a user's list.
type stateKey struct {
	user         parley.UserID
	conversation parley.ConversationID
}

// pendingState is a changed state that has yet to be pushed.
type pendingState struct {
	stateKey
	tenant  parley.TenantID
	version parley.Version
	changed time.Time      // of a membership event, or zero
	but     wire.SessionID // a session that knows the state already, or 0
	pushed  bool
	early   bool // see markEarly
	deleted bool // the conversation, unless the user is a member again
	removed bool // see chat.State.Removed
}

func newPusher(opts Options) *pusher {
	p := &pusher{
		Options: opts, encoder: convert.NewEncoder(opts.Service),
		index: make(map[stateKey]int), early: make(map[parley.ConversationID][]int),
	}
	p.messagePush.Message, p.marksPush.Marks, p.statePush.State = &p.message, &p.marks, &p.state
	return p
}

// push pushes one change, and records which states it has changed. If merged is set, the change is the last of those deletions.
func (p *pusher) push(t *chat.Told, to []parley.UserID, merged *wire.Deletions) {
	switch {
	case merged != nil:
		p.pushEarly(t.Conversation)
		p.Sockets.Push(to, 0, &wire.ServerMessage{Deletions: merged})
		p.markChanged(t, 0, t.To...)
	case t.Seq > 0:
		if t.Message.ThreadOnly {
			p.pushAuthorState(t)
		}
		p.pushMessage(t, to)
		if len(t.ThreadReaders) > 0 {
			p.markChanged(t, 0, t.ThreadReaders...)
		}
		if t.First {
			p.FirstMessage(parley.Identity{Tenant: t.Tenant, User: t.Message.From}, t.Conversation)
		}
		if t.Message.Event != nil {
			p.markChanged(t, 0, t.To...)
			p.markEarly(t, joined(t))
		} else if len(t.To) > promptMembersMax && !t.Public {
			p.writers.set(t.Conversation, t.Message.From)
		}
	case t.Amendment != nil:
		p.pushEarly(t.Conversation)
		w := p.encoder.Amendment(t.Amendment)
		w.Conversation, w.By, w.Emoji = t.Conversation[:], p.encoder.Subject(t.Amendment.By), t.Amendment.Emoji
		if w.Deleted && t.Conversation.IsDirect() { // a blocker gets this push, and must not learn of a thread that began since
			w.Annotations = nil
		}
		p.Sockets.Push(to, 0, &wire.ServerMessage{Amendment: w})
		if t.Amendment.Deleted || t.Amendment.Annotated == parley.AnnotationCall { // the unread count or the open call changes
			p.markChanged(t, 0, t.To...)
		}
	case t.Expired != nil:
		p.pushEarly(t.Conversation)
		p.Sockets.Push(to, 0, &wire.ServerMessage{Expired: &wire.Expired{
			Conversation: t.Conversation[:], Version: uint64(t.Version), Ranges: convert.Ranges(t.Expired),
		}})
	case !t.Marker.IsZero():
		p.pushMarks(t)
		switch {
		case !t.ReadRose: // a state does not show the user's own delivered watermark
		case t.Marks.Read == t.Last && !t.HasThreads: // the session that read to the end knows that nothing is unread
			p.markChanged(t, wire.SessionID(t.Origin), t.Marker)
		default:
			p.markChanged(t, 0, t.Marker)
		}
	default: // a direct conversation was created, or a member's own setting changed
		p.markChanged(t, 0, t.To...)
		p.markEarly(t, t.To)
	}
}

// finish pushes the changed states, and ends the batch.
func (p *pusher) finish() {
	for i := range p.pending {
		if s := &p.pending[i]; !s.pushed {
			p.pushState(s)
		}
	}
	p.encoder.Reset()
	clear(p.index)
	clear(p.early)
	p.pending = p.pending[:0]
}

// pushMessage skips the sending session, which gets the receipt instead.
func (p *pusher) pushMessage(t *chat.Told, to []parley.UserID) {
	if bodies := rules.RunOf(t); bodies != nil {
		p.pushRun(t, to, bodies)
		return
	}
	w := &p.message
	p.encoder.Message(w, &t.Message)
	if t.Room {
		p.encoder.Sender(w, t.Message.From, t.To)
	}
	w.Conversation, w.Version = t.Conversation[:], uint64(t.Version)
	p.Sockets.Push(to, wire.SessionID(t.Origin), &p.messagePush)
	w.Conversation, w.Text, w.Data, w.Event = nil, "", nil, nil
	w.FromName, w.FromPicture, w.FromStaff = "", "", false
}

// pushRun pushes one or more messages without extras.
func (p *pusher) pushRun(t *chat.Told, to []parley.UserID, bodies [][]byte) {
	m := &t.Message
	p.items = runs.AppendPushes(p.items[:0], &runs.Header{
		Conversation: t.Conversation, Seq: uint64(t.Seq), Ordinal: uint64(t.Ordinal), Version: uint64(t.Version),
		From: p.encoder.Subject(m.From), Stream: uint64(m.Stream), Number: uint32(m.Number),
		Kind: wire.Kind(m.Kind), At: convert.Micros(m.At),
	}, bodies)
	if p.Runs.PushEncoded(to, wire.SessionID(t.Origin), p.items) != nil {
		pushLost(p.Sockets, to, 0)
	}
}

// pushAuthorState precedes a thread-only reply. Clients that know no threads would count the reply among
// the author's own messages, and show one unread message too few. They ignore a state that comes late.
func (p *pusher) pushAuthorState(t *chat.Told) {
	author := parley.Identity{Tenant: t.Tenant, User: t.Message.From}
	if !p.online(author.User, 0) {
		return
	}
	var err error
	p.current, err = p.Service.StateNow(author, t.Conversation)
	p.to = append(p.to[:0], author.User)
	switch {
	case p.current.Role != 0: // the author of a notice need not be a member
		p.encoder.SetState(&p.state, &p.peer, &p.current)
		p.Sockets.Push(p.to, 0, &p.statePush)
		if err != nil { // the state follows again, corrected for the author's blocks
			p.markChanged(t, 0, author.User)
		}
	case errors.Is(err, chat.ErrOnDisk):
		pushLost(p.Sockets, p.to, 0)
	}
}

// pushMarks pushes a member's watermarks to the other members.
func (p *pusher) pushMarks(t *chat.Told) {
	p.to = p.to[:0]
	for _, u := range t.To {
		if u != t.Marker {
			p.to = append(p.to, u)
		}
	}
	if len(p.to) == 0 {
		return
	}
	p.marks.Delivered, p.marks.Read = uint64(t.Marks.Delivered), uint64(t.Marks.Read)
	to := parley.Identity{Tenant: t.Tenant, User: p.to[0]}
	if t.Conversation.IsDirect() && chat.DirectoryOf(p.Service).HidesRead(to, t.Conversation, t.Marker, t.Marks.Read) {
		p.marks.Read = 0
		if !t.Delivered {
			return
		}
	}
	p.marks.Conversation, p.marks.Version, p.marks.User = t.Conversation[:], uint64(t.Version), p.encoder.Subject(t.Marker)
	prompt := len(p.to)
	if len(t.To) > promptMembersMax {
		prompt = 0
		if i := slices.Index(p.to, p.writers.of(t.Conversation)); i >= 0 {
			p.to[0], p.to[i], prompt = p.to[i], p.to[0], 1
		}
		p.Sockets.Push(p.to[prompt:], runs.Deferred, &p.marksPush)
	}
	if prompt > 0 {
		p.Sockets.Push(p.to[:prompt], 0, &p.marksPush)
	}
	p.marks.Conversation = nil
}

// markChanged records that the users' states of a conversation have changed. One session may
// know that already.
func (p *pusher) markChanged(t *chat.Told, but wire.SessionID, users ...parley.UserID) {
	for _, u := range users {
		if !p.online(u, but) {
			continue
		}
		k := stateKey{u, t.Conversation}
		i, ok := p.index[k]
		if !ok {
			i = len(p.pending)
			p.index[k] = i
			p.pending = append(p.pending, pendingState{stateKey: k, tenant: t.Tenant, but: but})
		}
		s := &p.pending[i]
		if s.but != but {
			s.but = 0
		}
		s.version, s.deleted, s.removed = t.Version, s.deleted || t.Deleted, t.Removed
		if t.Seq > 0 {
			s.changed = t.Message.At
		}
	}
}

// markEarly makes the users' pending states precede the conversation's next amendment. A state
// can reveal amendments that no push does: messages that the user has hidden, and changes made
// while they were not a member. A device that has seen a newer amendment would not ask for those.
func (p *pusher) markEarly(t *chat.Told, users []parley.UserID) {
	for _, u := range users {
		if i, ok := p.index[stateKey{u, t.Conversation}]; ok {
			p.pending[i].early = true
			p.early[t.Conversation] = append(p.early[t.Conversation], i)
		}
	}
}

// pushEarly pushes those states. A later change makes them pending again.
func (p *pusher) pushEarly(c parley.ConversationID) {
	for _, i := range p.early[c] {
		if s := &p.pending[i]; !s.pushed {
			p.pushState(s)
			s.pushed = true
			delete(p.index, s.stateKey)
		}
	}
	delete(p.early, c)
}

// pushState pushes a user's current state of a conversation, or that they have left it.
func (p *pusher) pushState(s *pendingState) {
	var err error
	p.current, err = p.Service.StateNow(parley.Identity{Tenant: s.tenant, User: s.user}, s.conversation)
	switch {
	case errors.Is(err, chat.ErrOnDisk) && s.early && p.current.Role != 0 && p.current.Amended >= s.version:
		defer p.pushStateLater(*s) // it cannot wait for the correction for the user's blocks
	case errors.Is(err, chat.ErrOnDisk):
		p.pushStateLater(*s)
		return
	case err != nil:
		p.current = chat.State{Conversation: s.conversation, Version: s.version, Changed: s.changed, Left: true, Deleted: s.deleted}
		p.current.Removed = s.removed
	}
	p.encoder.SetState(&p.state, &p.peer, &p.current)
	p.to = append(p.to[:0], s.user)
	p.Sockets.Push(p.to, s.but, &p.statePush)
}

// pushStateLater has a worker push a state that needs a disk or another shard. If no worker is
// available or the read fails, the push is lost.
func (p *pusher) pushStateLater(s pendingState) {
	who, to := parley.Identity{Tenant: s.tenant, User: s.user}, []parley.UserID{s.user}
	err := p.Pool.Go(who, func(ctx context.Context) {
		var w *wire.State
		st, err := p.Service.State(ctx, who, s.conversation)
		if err == nil {
			w, err = convert.Build(ctx, p.Service, func(e *convert.Encoder) *wire.State { return e.State(&st) })
		}
		switch {
		case errors.Is(err, parley.NotMember): // they have left since, which is a change of its own
		case err != nil:
			pushLost(p.Sockets, to, s.but)
		default:
			p.Sockets.Push(to, s.but, &wire.ServerMessage{State: w})
		}
	})
	if err != nil {
		pushLost(p.Sockets, to, s.but)
	}
}

// pushUnhiddenReads pushes the read receipts that were hidden only while a shard was unreachable.
func (p *pusher) pushUnhiddenReads() (pause time.Duration) {
	for to, c := range chat.DirectoryOf(p.Service).UnhiddenReads() {
		if p.online(to.User, 0) {
			p.pushStateLater(pendingState{stateKey: stateKey{to.User, c}, tenant: to.Tenant})
			p.Sockets.Flush()
		}
	}
	return work.Idle
}

// pushLost makes the users' devices sync. It pushes an empty hint, which the gateway counts as
// a push and clients do not, so the next wire.Check shows that one is missing.
func pushLost(s Sockets, to []parley.UserID, but wire.SessionID) {
	s.Push(to, but, &wire.ServerMessage{Presences: &wire.Presences{}})
}
