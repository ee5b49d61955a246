package bench

import (
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// message takes in a message that came unasked.
func (u *user) message(m *wire.Message, now time.Duration) {
	if m.Kind == wire.Kind_KIND_SYSTEM {
		return
	}
	p, st, f := u.whose(m.Conversation, m)
	if f == nil {
		f = u.places[p].push(m.Seq).at(u, p)
	}
	if f != nil {
		u.run.flaws.add(f)
		return
	}
	if u.hold(p, st, m.Seq) {
		u.timed(st, now)
		u.see(p, m, now)
	}
	if u.run.inWindow(now) {
		u.tally.delivered++
	}
}

// timed notes how long a message of another one took to him, by a push or, where that was
// lost, by a page. Those from before he came were not late.
func (u *user) timed(st stamp, now time.Duration) {
	if u.run.inWindow(st.intended) && int32(st.sender) != u.index && st.intended >= u.cameAt {
		u.heard++
		if u.run.users[st.sender].ours { // another machine has another clock
			u.delivers = append(u.delivers, now-st.intended)
		}
	}
}

// whose finds the place of a message by what its body says, and proves that this is
// where it belongs, and that others were told the same of it.
func (u *user) whose(id []byte, m *wire.Message) (int32, stamp, *flaw) {
	r := u.run
	st, ok := readStamp(m.Data, r.Scenario.Ciphertext)
	if !ok || st.run != r.id || len(m.Data) != r.size(st) || int(st.conversation) >= len(r.conversations) || int(st.sender) >= len(r.users) {
		return 0, st, newFlaw(altered, "user %d got a message that this run did not send: sequence %d of %x", u.index, m.Seq, id)
	}
	p, f := u.shown(id)
	if f != nil {
		return 0, st, f
	}
	if u.rooms[p] != int32(st.conversation) || st.number != m.Number || m.Stream != r.users[st.sender].stream {
		return 0, st, newFlaw(altered, "user %d got number %d of user %d in conversation %v as number %d in %x", u.index, st.number, st.sender, r.conversations[st.conversation].id, m.Number, id)
	}
	kind := wire.Kind_KIND_CIPHERTEXT
	if len(m.Media) == 1 {
		kind = wire.Kind_KIND_DOCUMENT
	}
	if m.Kind != kind || len(m.Media) > 1 || !r.isName(m.From, st.sender) {
		return 0, st, newFlaw(altered, "user %d got number %d of user %d in conversation %x with sender %q, kind %v and %d attachments, which is not what was sent", u.index, st.number, st.sender, id, m.From, m.Kind, len(m.Media))
	}
	return p, st, u.conversation(p).learn(m.Seq, int32(st.sender), st.number).at(u, p)
}

// at says where a flaw was seen.
func (f *flaw) at(u *user, p int32) *flaw {
	if f == nil {
		return nil
	}
	return newFlaw(f.kind, "user %d, conversation %v: %s", u.index, u.conversation(p).id, f.text)
}

// hold notes that he has a message, and reports whether it was missing.
func (u *user) hold(p int32, st stamp, seq uint64) (fresh bool) {
	at := &u.places[p]
	if int32(st.sender) == u.index { // sent before his connection broke
		fresh = at.held.add(seq)
	} else {
		fresh = at.hold(seq)
	}
	u.marksRose(p)
	return fresh
}

// marksRose lists a place whose watermarks are to be told.
func (u *user) marksRose(p int32) {
	at := &u.places[p]
	if u.run.Scenario.Receipts && !at.dirty && at.markDue() {
		at.dirty = true
		u.dirty = append(u.dirty, p)
	}
}

func (u *user) peerMarks(m *wire.MarksChanged) {
	u.tally.marksTold++
	p, f := u.shown(m.Conversation)
	if f == nil && u.places[p].pair {
		f = u.places[p].peerMarked(m.Delivered, m.Read).at(u, p)
	}
	u.run.flaws.add(f)
}

// shown finds the place of a conversation of which he is told.
func (u *user) shown(id []byte) (int32, *flaw) {
	p := u.byID.find(id, func(p int32) bool { return string(u.places[p].id[:]) == string(id) })
	if p < 0 {
		return 0, newFlaw(altered, "user %d received a conversation without being a member: %x", u.index, id)
	}
	return p, nil
}

// check compares the pushes counted here with those counted there.
func (u *user) check(pushes uint64) {
	if pushes > u.pushes {
		u.tally.pushesLost += pushes - u.pushes
		u.pushes, u.syncDue = pushes, true
	}
}

// answered takes a reply in.
func (u *user) answered(m *wire.ServerMessage, now time.Duration) {
	i, turn := m.ReplyTo&(slotsMax-1), uint16(m.ReplyTo>>15)
	if int(i) >= len(u.slots) || u.slots[i].kind == slotFree || u.slots[i].turn != turn {
		u.run.flaws.add(newFlaw(doubled, "user %d got a reply to request %d, which is not pending", u.index, m.ReplyTo))
		return
	}
	s := &u.slots[i]
	if m.Error != nil {
		u.refused(uint16(i), m.Error, now)
		return
	}
	u.patience = 0
	answered := true
	switch s.kind {
	case slotSend:
		answered = m.Sent != nil
		u.acknowledged(s, m.Sent, now)
	case slotPull:
		answered = m.Page != nil
		u.pulling--
		u.page(s.place, m.Page, now)
	case slotSync:
		answered = m.SyncPage != nil
		u.synced(m.SyncPage)
	case slotMarks:
		answered = m.Done != nil
		u.marking--
		u.forgetMarks()
	case slotUpload, slotDownload:
		if answered = m.Ticket != nil; answered {
			u.transfer(s, m.Ticket)
		}
	case slotWatch:
		answered = m.Presences != nil
	case slotPresence:
		answered = m.Presences != nil
		u.presences(s, m.Presences, now)
	}
	if !answered {
		u.run.flaws.add(newFlaw(unanswered, "user %d got a reply of the wrong type", u.index))
	}
	u.release(uint16(i))
}

func (u *user) acknowledged(s *slot, sent *wire.Sent, now time.Duration) {
	u.inFlight--
	u.think()
	if sent == nil {
		return
	}
	u.run.flaws.add(u.conversation(s.place).learn(sent.Seq, u.index, s.number).at(u, s.place))
	u.places[s.place].held.add(sent.Seq)
	u.marksRose(s.place) // it may have filled a hole before a message of another one
	u.tally.messages++
	if u.run.inWindow(now) {
		u.tally.acknowledged++
	}
	if u.run.inWindow(s.intended) {
		u.acks = append(u.acks, now-s.intended)
	}
}

// page takes a page of history in, and asks for the next hole if the user made progress.
func (u *user) page(p int32, page *wire.Page, now time.Duration) {
	at := &u.places[p]
	at.pulling = false
	if page == nil {
		return
	}
	id, brought, before := at.id, false, uint64(0)
	for _, item := range page.Items {
		if item.Message == nil || item.Message.Kind == wire.Kind_KIND_SYSTEM {
			continue
		}
		_, st, f := u.whose(id[:], item.Message)
		if f == nil && item.Message.Seq <= before {
			f = newFlaw(reordered, "a page has sequence %d after %d", item.Message.Seq, before).at(u, p)
		}
		before = item.Message.Seq
		if f != nil {
			u.run.flaws.add(f)
		} else if u.hold(p, st, item.Message.Seq) {
			brought = true
			if !u.auditing { // else he had it before
				u.tally.caughtUp++
				u.timed(st, now)
				u.see(p, item.Message, now)
			}
		}
	}
	// Receipts and pushes can fill the requested hole before the page arrives. The page then
	// brings nothing new, but later holes still have to be fetched.
	filled := at.held.prefix >= page.From
	if (brought || filled) && (at.held.prefix < page.Last || len(at.held.ahead) > 0) {
		u.miss(p)
	}
}

// miss has him ask for what is missing at a place, unless he does.
func (u *user) miss(p int32) {
	if at := &u.places[p]; !at.pulling {
		at.pulling = true
		u.pulls = append(u.pulls, p)
	}
}

// synced takes a page of a sync in.
func (u *user) synced(page *wire.SyncPage) {
	u.syncing = false
	if page == nil {
		return
	}
	u.cursor = append(u.cursor[:0], page.Cursor...)
	u.syncDue = u.syncDue || page.More
	for _, st := range page.States {
		if p, f := u.shown(st.Conversation); f != nil {
			u.run.flaws.add(f)
		} else {
			u.state(p, st)
		}
	}
}

// state compares what a list shows of a conversation with what is known of it, and
// follows it up.
func (u *user) state(p int32, st *wire.State) {
	at := &u.places[p]
	u.run.flaws.add(u.counted(p, st))
	if u.auditing {
		u.audited(p, st)
		return
	}
	if st.Read > at.marked || st.Delivered > at.marked {
		u.run.flaws.add(newFlaw(marksWrong, "watermarks are (%d, %d), but the user sent %d", st.Delivered, st.Read, at.marked).at(u, p))
	}
	if st.Read < at.marked { // the last ones were lost with the connection, or the server still holds them
		at.unmarked = st.Read + 1
		u.marksRose(p)
	}
	if st.Last > at.held.prefix {
		u.miss(p)
	}
}

// counted compares an unread count that he is shown with what is known of the conversation.
func (u *user) counted(p int32, st *wire.State) *flaw {
	if unread, known := u.conversation(p).unread(u.index, st.Read, st.Last); known && unread != st.Unread {
		return newFlaw(unreadWrong, "unread count is %d, but others sent %d messages after watermark %d, up to %d", st.Unread, unread, st.Read, st.Last).at(u, p)
	}
	return nil
}

// A user waits so long after a refusal that names no longer time, and twice as
// long after each that follows without a success between.
const (
	backOff    = 5 * time.Millisecond
	backOffMax = 200 * time.Millisecond
)

// refused takes a refusal in. What may be tried again is, in the order of numbers; after
// a refused message nothing new is sent until then.
func (u *user) refused(i uint16, e *wire.Error, now time.Duration) {
	u.countRefusal(u.slots[i].kind, e)
	if !parley.Code(e.Code).Retry() {
		u.run.flaws.add(newFlaw(refused, "user %d: %s (%d) %s", u.index, e.Name, e.Code, e.Message))
		switch s := &u.slots[i]; s.kind {
		case slotSend, slotUpload:
			u.inFlight--
		case slotDownload:
			u.fetching--
		case slotPull:
			u.pulling--
			u.places[s.place].pulling = false
		case slotSync:
			u.syncing = false
		case slotMarks:
			u.marking--
			u.forgetMarks()
		}
		u.release(i)
		return
	}
	if len(u.retries) == 0 {
		u.run.backingOff.Add(1)
		u.patience = min(max(2*u.patience, backOff), backOffMax)
		u.retryAt = now + max(u.patience, time.Duration(e.RetryAfterMs)*time.Millisecond)
	}
	if u.slots[i].kind == slotSend {
		u.blocked++
	}
	u.retries = append(u.retries, i)
}

// marksRefused takes the refusal of watermarks that were sent without an id. They are
// cumulative, so the next ones say it all, and the last ones are sent again when the
// load is over.
func (u *user) marksRefused(e *wire.Error) {
	u.countRefusal(slotMarks, e)
	if !parley.Code(e.Code).Retry() {
		u.run.flaws.add(newFlaw(refused, "user %d: watermarks: %s (%d) %s", u.index, e.Name, e.Code, e.Message))
	}
}

func (u *user) countRefusal(kind slotKind, e *wire.Error) {
	request, code := slotNames[kind], parley.Code(e.Code)
	u.tally.refuse(code, 1)
	u.run.refusals.Add(1)
	if u.run.drained.Load() {
		u.tally.refusedReadBack++
		request = "read_back"
	}
	u.tally.addCause(request+"_"+code.String(), 1)
}
