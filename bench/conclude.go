package bench

import (
	"context"
	"fmt"
	"time"

	"github.com/parleychat/parley/wire"
)

const (
	// restMax is how long a run may take to come to rest.
	restMax = 5 * time.Minute
	// returnersMax is how many of those who are away come back at the end.
	returnersMax = 1000
)

// returners are those who come back at the end.
func (r *run) returners() []*user { return r.away[:min(returnersMax/r.parts, len(r.away))] }

// compare has everybody who was here compare something with what the server says.
func (r *run) compare(ctx context.Context, what func(*user)) error {
	for _, u := range r.came {
		what(u)
	}
	return r.settle(ctx, "comparing")
}

// conclude judges what everybody was told.
func (r *run) conclude(metrics map[string]float64) error {
	unsent := r.judge()
	metrics["returners"] = float64(len(r.returners()))
	for _, p := range r.With {
		told, err := r.hear(p)
		if err != nil {
			return err
		}
		unsent += told.Unsent
		metrics["returners"] += float64(told.Returners)
	}
	for i := range r.conversations {
		r.conversations[i].judge(r.flaws.add)
	}
	if unsent > 0 {
		return fmt.Errorf("%d messages were never sent: the server cannot sustain this rate%s", unsent, r.flaws.words())
	}
	return nil
}

// judge says what the users here lack once nothing is under way, and returns how many of
// their messages were never sent.
func (r *run) judge() (unsent int) {
	for _, u := range r.came {
		unsent += u.judge(r.flaws.add)
	}
	return unsent
}

// settle waits until nobody who is connected waits for anything, or lacks a message that
// somebody else knows of. What is still missing when nothing moves any more is for judge.
func (r *run) settle(ctx context.Context, what string) error {
	bar := newProgress(r.Progress, what, -1)
	defer bar.end()
	start := time.Now()
	for left, moved := uint64(0), start; time.Since(start) < restMax; bar.set(0) {
		now, began := uint64(0), time.Now()
		for _, u := range r.came {
			now += u.underWay()
		}
		if now == 0 {
			return nil
		}
		if now != left {
			left, moved = now, time.Now()
		}
		if time.Since(moved) > r.stuckAfter {
			return nil
		}
		if err := r.pause(ctx, max(20*time.Millisecond, 4*time.Since(began))); err != nil {
			return err
		}
	}
	return fmt.Errorf("%s did not finish within %v: the server is overloaded%s", what, restMax, r.flaws.words())
}

// confirm says once more, and waits for the reply, up to where he has read everything.
func (u *user) confirm() {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.conn == nil || !u.run.Scenario.Receipts {
		return
	}
	b := batches.Get().(*batch)
	defer batches.Put(b)
	var err error
	var marks []*wire.Mark
	for i := range u.places {
		at := &u.places[i]
		at.marked, at.unmarked = at.held.prefix, 0
		at.seen, at.unread = at.marked, false
		u.conversation(int32(i)).confirmed.Add(1)
		marks = append(marks, &wire.Mark{Conversation: at.id[:], Delivered: at.marked, Read: at.marked})
		if err == nil && (len(marks) == marksPerRequest || i == len(u.places)-1) {
			u.marking++
			err = u.request(b, slot{kind: slotMarks, marks: &wire.Acknowledge{Marks: marks}})
			marks = nil
		}
	}
	if err == nil {
		err = u.write(b)
	}
	if err != nil {
		b.reset()
		u.broken = err
		_ = u.conn.Close()
	}
}

// audit has the server list all his conversations, as to a new device.
func (u *user) audit() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.auditing, u.cursor, u.syncDue = true, nil, true
	u.proceed(u.run.now())
}

// audited compares a conversation of the list with what everybody knows of it.
func (u *user) audited(p int32, st *wire.State) {
	at, c := &u.places[p], u.conversation(p)
	at.listed = true
	top := c.top()
	if st.Last != top {
		u.run.flaws.add(newFlaw(gapped, "the server's last sequence is %d, but the last one reported to clients is %d", st.Last, top).at(u, p))
	}
	if st.Read != at.marked || st.Delivered != at.marked { // what was read was delivered, in large groups too
		u.run.flaws.add(newFlaw(marksWrong, "watermarks are (%d, %d) after reading up to %d", st.Delivered, st.Read, at.marked).at(u, p))
	}
	if st.Peer != nil && c.confirmed.Load() == 2 && (st.Peer.Read != top || st.Peer.Delivered != top) {
		u.run.flaws.add(newFlaw(marksWrong, "the peer's watermarks are (%d, %d), but the peer has read up to %d", st.Peer.Delivered, st.Peer.Read, top).at(u, p))
	}
}

// rereadMax is about how many conversations are read again at the end.
const rereadMax = 10_000

// reread has him forget some conversations that nobody else forgets, and read them from
// their beginning: what was delivered is there to stay.
func (u *user) reread() {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.conn == nil {
		return
	}
	connected := len(u.run.present) + len(u.run.returners())
	left, first := 1+rereadMax/connected, u.random.Uint64()
	for i := range uint64(len(u.places)) {
		p := int32((first + i) % uint64(len(u.places)))
		if c := u.conversation(p); left > 0 && c.reread.CompareAndSwap(false, true) {
			left--
			u.run.reread += c.top() - c.base
			u.places[p].held = held{prefix: c.base}
			u.miss(p)
		}
	}
	u.proceed(u.run.now())
}

// judge says what a user lacks once nothing is under way, and returns how many of his
// messages were never sent.
func (u *user) judge(say func(*flaw)) (unsent int) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if !u.living {
		return 0
	}
	if u.inFlight+u.marking > 0 || u.syncing {
		say(newFlaw(unanswered, "%d sends and %d watermarks of user %d, or a sync, got no reply", u.inFlight, u.marking, u.index))
	}
	for i := range u.places {
		if u.auditing && !u.syncing && !u.places[i].listed {
			say(newFlaw(lost, "missing from the user's conversation list").at(u, int32(i)))
		}
		top := u.conversation(int32(i)).top()
		if hole := u.places[i].held.hole(top); hole.to >= hole.from {
			say(newFlaw(lost, "sequences %d..%d of %d were not received", hole.from, hole.to, top).at(u, int32(i)))
		}
	}
	return u.due.len()
}
