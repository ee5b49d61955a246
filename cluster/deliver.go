package cluster

import (
	"errors"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/chat"
	"github.com/parleychat/parley/wire"
)

// delivery is what Deliver uses again. It belongs to the applier.
type delivery struct {
	message     wire.Message
	messagePush wire.ServerMessage
	marks       wire.MarksChanged
	marksPush   wire.ServerMessage
	state       wire.State
	statePush   wire.ServerMessage
	peer        wire.Member
	shown       chat.State

	actor     parley.UserID // whose subject was looked up last: many events in a row are one's
	actorName string

	to    []parley.UserID // recipients of one push
	crowd []parley.UserID // of what a channel is told
	due   []dueState
	at    map[listed]int                  // in due
	first map[parley.ConversationID][]int // of due: see dueFirst
}

// listed names a conversation in a user's list.
type listed struct {
	user         parley.UserID
	conversation parley.ConversationID
}

// dueState is a list that shows something new.
type dueState struct {
	listed
	tenant  parley.TenantID
	version parley.Version
	changed time.Time      // of a membership event; else zero
	but     wire.SessionID // who knows already; 0 if all are to be told
	told    bool
}

// Deliver implements chat.Deliverer: it tells those who are online here what was
// applied. Messages and marks go out in the order in which they were applied,
// and then, once each, the lists that look different: as they are now, after all
// of it. A few go earlier, see dueFirst.
func (r *Router) Deliver(told []chat.Told) {
	d := &r.delivery
	d.begin()
	r.badges.note(told)
	for i := range told {
		if i%expectTogether == 0 {
			r.expect(told[i:min(i+expectTogether, len(told))])
		}
		t := &told[i]
		if e := t.Message.Event; e != nil {
			r.regroup(t, e) // a session may watch that is at its end, and counts as online no more
		}
		to := r.recipients(t)
		if t.Origin == 0 && !r.anyOnline(to) { // whose session asked is online
			continue
		}
		r.counters.delivered.Add(1)
		switch {
		case t.Seq > 0:
			r.pushMessage(t, to)
			if t.First {
				r.introduce(parley.Identity{Tenant: t.Tenant, User: t.Message.From}, t.Conversation)
			}
			if e := t.Message.Event; e != nil {
				r.due(t, 0, t.To...)
				d.dueFirst(t, came(t, e))
			}
		case t.Amendment != nil:
			r.pushFirst(t.Conversation)
			r.pushAmendment(t, to)
			if t.Amendment.Deleted { // it counts no longer
				r.due(t, 0, t.To...)
			}
		case t.Expired != nil:
			r.pushFirst(t.Conversation)
			r.pushExpired(t, to)
		case !t.Marker.IsZero():
			r.pushMarks(t)
			r.dueMark(t)
		default: // a direct conversation was made, or somebody's own setting changed
			r.due(t, 0, t.To...)
			d.dueFirst(t, t.To)
		}
	}
	for i := range d.due {
		if s := &d.due[i]; !s.told {
			r.pushState(s)
		}
	}
}

// So many things that are told have their recipients expected together, and so many of those
// at most: more would not stay in the processor's nearest cache.
const (
	expectTogether = 32
	expectMax      = 64
)

// expect tells the sockets whom the next pushes are for. For a few it is not worth while.
func (r *Router) expect(told []chat.Told) {
	if r.expecter == nil || len(told) < expectTogether/4 {
		return
	}
	d := &r.delivery
	d.to = d.to[:0]
	for i := range told {
		d.to = append(d.to, told[i].To[:min(len(told[i].To), expectMax-len(d.to))]...)
	}
	r.expecter.Expect(d.to)
}

// recipients are those who are told: of a channel also who follows it. To those nothing
// goes but the push itself, so that it costs the same work whatever their number.
func (r *Router) recipients(t *chat.Told) []parley.UserID {
	if !t.Conversation.IsChannel() {
		return t.To
	}
	r.audience.follow(t)
	if !t.Public {
		return t.To
	}
	d := &r.delivery
	d.crowd = r.audience.with(t.Conversation, t.To, d.crowd[:0])
	return d.crowd
}

// Delivered implements chat.Deliverer: pushes and the receipts that followed them
// leave together.
func (r *Router) Delivered() { r.sockets.Flush() }

func (d *delivery) begin() {
	if d.at == nil {
		d.at, d.first = make(map[listed]int), make(map[parley.ConversationID][]int)
		d.messagePush.Message, d.marksPush.Marks, d.statePush.State = &d.message, &d.marks, &d.state
	}
	d.actor, d.actorName = parley.UserID{}, ""
	clear(d.at)
	clear(d.first)
	d.due = d.due[:0]
}

// actorOf is the subject of who did what is being told. It belongs to the applier.
func (r *Router) actorOf(u parley.UserID) string {
	d := &r.delivery
	if d.actor != u || u.IsZero() {
		d.actor, d.actorName = u, r.subject(u)
	}
	return d.actorName
}

func (r *Router) anyOnline(users []parley.UserID) bool {
	for _, u := range users {
		if r.sockets.Online(u, 0) {
			return true
		}
	}
	return false
}

// pushMessage passes a message to all its recipients' sessions but the one that
// sent it: that one gets the receipt.
func (r *Router) pushMessage(t *chat.Told, to []parley.UserID) {
	w := &r.delivery.message
	r.fillMessage(w, &t.Message, r.actorOf(t.Message.From))
	w.Conversation, w.Version = t.Conversation[:], uint64(t.Version)
	if t.Message.Kind == parley.KindText {
		// The body is valid until Deliver returns, and encoded when Push does.
		w.Text = textOf(t.Message.Body)
	}
	r.sockets.Push(to, wire.SessionID(t.Origin), &r.delivery.messagePush)
	w.Conversation, w.Text, w.Data, w.Event = nil, "", nil, nil
}

// regroup has those who watch a conversation see whom it gained and lost.
func (r *Router) regroup(t *chat.Told, e *parley.Event) {
	p := place{t.Tenant, t.Conversation}
	switch e.Type {
	case parley.EventAdded, parley.EventJoined:
		r.watches.regroup(p, came(t, e), nil)
	case parley.EventRemoved:
		r.watches.regroup(p, nil, e.Users)
	case parley.EventLeft:
		r.watches.regroup(p, nil, []parley.UserID{t.Message.From})
	}
}

// came are those whom an event made members.
func came(t *chat.Told, e *parley.Event) []parley.UserID {
	switch e.Type {
	case parley.EventAdded:
		return e.Users
	case parley.EventJoined:
		return []parley.UserID{t.Message.From}
	}
	return nil
}

// pushMarks passes a member's watermarks to the others.
func (r *Router) pushMarks(t *chat.Told) {
	d := &r.delivery
	d.to = d.to[:0]
	for _, u := range t.To {
		if u != t.Marker {
			d.to = append(d.to, u)
		}
	}
	if len(d.to) == 0 {
		return
	}
	d.marks.Conversation, d.marks.Version = t.Conversation[:], uint64(t.Version)
	d.marks.User = r.actorOf(t.Marker)
	d.marks.Delivered, d.marks.Read = uint64(t.Marks.Delivered), uint64(t.Marks.Read)
	if t.Conversation.IsDirect() && r.service.ReadsHidden(t.Marker, d.to[0]) {
		if d.marks.Read = 0; !t.Delivered {
			return
		}
	}
	r.sockets.Push(d.to, 0, &d.marksPush)
	d.marks.Conversation = nil
}

// dueMark notes that a reader's list shows another count. The session that read
// to the end knows it: nothing is unread.
func (r *Router) dueMark(t *chat.Told) {
	switch {
	case !t.ReadRose: // a list shows no delivered watermark of one's own
	case t.Marks.Read == t.Last:
		r.due(t, wire.SessionID(t.Origin), t.Marker)
	default:
		r.due(t, 0, t.Marker)
	}
}

// due notes that the users' lists show something new of a conversation, which
// one session knows already.
func (r *Router) due(t *chat.Told, but wire.SessionID, users ...parley.UserID) {
	d := &r.delivery
	for _, u := range users {
		if !r.sockets.Online(u, but) {
			continue
		}
		l := listed{u, t.Conversation}
		i, ok := d.at[l]
		if !ok {
			i = len(d.due)
			d.at[l] = i
			d.due = append(d.due, dueState{listed: l, tenant: t.Tenant, but: but})
		}
		if d.due[i].but != but {
			d.due[i].but = 0
		}
		d.due[i].version = t.Version
		if t.Seq > 0 {
			d.due[i].changed = t.Message.At
		}
	}
}

// dueFirst has what is due to users go before the next change of a message there. Their lists
// may tell of changes that no push does: of what a user has hidden, and of what was changed
// while he did not belong. A device that has heard of a newer one asks for none before it.
func (d *delivery) dueFirst(t *chat.Told, users []parley.UserID) {
	for _, u := range users {
		if i, ok := d.at[listed{u, t.Conversation}]; ok {
			d.first[t.Conversation] = append(d.first[t.Conversation], i)
		}
	}
}

// pushFirst shows those lists. Whatever follows in them is due anew.
func (r *Router) pushFirst(c parley.ConversationID) {
	d := &r.delivery
	for _, i := range d.first[c] {
		if s := &d.due[i]; !s.told {
			r.pushState(s)
			s.told = true
			delete(d.at, s.listed)
		}
	}
	delete(d.first, c)
}

// pushState shows a user's sessions what his list shows. Who is no member any
// longer is told so.
func (r *Router) pushState(s *dueState) {
	d := &r.delivery
	var err error
	d.shown, err = r.service.StateNow(parley.Identity{Tenant: s.tenant, User: s.user}, s.conversation)
	switch {
	case errors.Is(err, chat.ErrOnDisk):
		r.pushStateLater(*s)
		return
	case err != nil:
		d.shown = chat.State{Conversation: s.conversation, Version: s.version, Changed: s.changed, Left: true}
	}
	r.fillState(&d.state, &d.peer, &d.shown)
	d.state.Conversation = s.conversation[:]
	d.to = append(d.to[:0], s.user)
	r.sockets.Push(d.to, s.but, &d.statePush)
}

// pushStateLater has a worker show what takes a look at messages, for which the applier must
// not wait. Where none has time, or the look fails, the push is lost.
func (r *Router) pushStateLater(s dueState) {
	who := parley.Identity{Tenant: s.tenant, User: s.user}
	err := r.enqueue(job{who: who, hint: true, then: func() {
		st, err := r.service.State(r.context, who, s.conversation)
		switch {
		case errors.Is(err, parley.NotMember):
			return // he left meanwhile, which is told by itself
		case err != nil:
			r.pushLost(&s)
			return
		}
		w := &wire.State{Conversation: s.conversation[:]}
		r.fillState(w, &wire.Member{}, &st)
		r.sockets.Push([]parley.UserID{s.user}, s.but, &wire.ServerMessage{State: w})
	}})
	if err != nil {
		r.pushLost(&s)
	}
}

// pushLost has a user's devices learn by the next wire.Check that they lack a push, and sync.
// In its place goes an empty hint: the gateway counts it among the pushes, and no client does.
func (r *Router) pushLost(s *dueState) {
	r.sockets.Push([]parley.UserID{s.user}, s.but, &wire.ServerMessage{Presences: &wire.Presences{}})
}
