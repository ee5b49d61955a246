package bench

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/parleychat/parley/wire"
)

// proceed writes everything that can be written now: watermarks, what was
// refused before, and what the load wants sent. mu is held.
func (u *user) proceed(now time.Duration) {
	if u.conn == nil {
		return
	}
	b := batches.Get().(*batch)
	err := u.gather(b, now)
	if err == nil {
		err = u.write(b)
	}
	if err != nil {
		b.reset()
		u.broken = err
	}
	batches.Put(b)
	u.setTimer(now)
	leaves := err == nil && !u.wanted && u.idle()
	if err != nil || leaves {
		u.dropped = u.dropped || leaves // he may be wanted again before the end is seen
		u.since.Store(0)
		_ = u.conn.Close() // the goroutine that reads goes on from here
	}
}

// gather adds the requests that are due to a batch.
func (u *user) gather(b *batch, now time.Duration) error {
	err := errors.Join(u.retry(b, now), u.sync(b), u.act(b, now), u.tellMarks(b, now), u.pull(b), u.fetch(b), u.askPresence(b, now))
	if err == nil && u.blocked == 0 {
		err = errors.Join(u.attached(b), u.load(b, now))
	}
	return err
}

// flush writes what a batch holds once it is full.
func (u *user) flush(b *batch) error {
	if b.full(u.frameMax) {
		return u.write(b)
	}
	return nil
}

func (u *user) write(b *batch) error {
	if len(b.out) > 0 {
		u.tally.writes++
		if u.run.inWindow(u.run.now()) {
			u.tally.windowWrites++
		}
		u.tally.written += uint64(len(b.out))
	}
	return b.write(u.conn)
}

// tellMarks sends the watermarks that have risen, unless a request of watermarks awaits its reply.
func (u *user) tellMarks(b *batch, now time.Duration) (err error) {
	for len(u.dirty) > 0 && u.marking == 0 && now >= u.screen.markAt && err == nil {
		if u.run.Scenario.SDK.enabled() {
			u.screen.markAt = now + marksApart
		}
		some := u.dirty[:min(len(u.dirty), marksPerRequest)]
		for _, p := range some {
			at := &u.places[p]
			if !at.repeated {
				u.unconfirmed = append(u.unconfirmed, p)
			}
			at.dirty, at.repeated = false, true
			at.mark()
		}
		if u.markRequests == 0 {
			u.firstMarked = now
		}
		u.markRequests++
		if u.markRequests < confirmEvery && now-u.firstMarked < confirmAfter {
			u.addMarks(b, 0, some)
			err = u.flush(b)
		} else {
			u.marking++
			err = errors.Join(u.write(b), u.request(b, slot{kind: slotMarks})) // it can take half of a frame
		}
		u.dirty = append(u.dirty[:0], u.dirty[len(some):]...)
	}
	return err
}

func (u *user) addMarks(b *batch, id uint32, places []int32) {
	b.acknowledge(id)
	for _, p := range places {
		at := &u.places[p]
		read := at.marked
		if u.run.Scenario.SDK.enabled() {
			read = min(read, at.seen)
		}
		b.mark(at.id[:], at.marked, read)
	}
	u.tally.marks += uint64(len(places))
}

// forgetMarks starts a new series of requests: after a reply, or on a new connection, whose sync finds lost watermarks.
func (u *user) forgetMarks() {
	for _, p := range u.unconfirmed {
		u.places[p].repeated = false
	}
	u.unconfirmed, u.markRequests = u.unconfirmed[:0], 0
}

func (u *user) retry(b *batch, now time.Duration) error {
	if len(u.retries) == 0 || now < u.retryAt {
		return nil
	}
	slices.SortStableFunc(u.retries, func(a, b uint16) int { return int(u.slots[a].number) - int(u.slots[b].number) })
	for _, i := range u.retries {
		u.compose(b, i)
		if err := u.flush(b); err != nil {
			return err
		}
	}
	u.retries, u.blocked = u.retries[:0], 0
	u.run.backingOff.Add(-1)
	return nil
}

// request sends a new request.
func (u *user) request(b *batch, s slot) error {
	i, ok := u.occupy(s)
	if !ok {
		return fmt.Errorf("more than %d requests are pending", slotsMax)
	}
	u.compose(b, i)
	return u.flush(b)
}

func (u *user) sync(b *batch) error {
	if !u.syncDue || u.syncing {
		return nil
	}
	u.syncDue, u.syncing = false, true
	return u.request(b, slot{kind: slotSync})
}

// pullsMax is how many conversations a user catches up with at once, as the clients do.
const pullsMax = 4

func (u *user) pull(b *batch) error {
	for len(u.pulls) > 0 && u.pulling < pullsMax {
		p := u.pulls[0]
		u.pulls = append(u.pulls[:0], u.pulls[1:]...)
		u.pulling++
		if err := u.request(b, slot{kind: slotPull, place: p}); err != nil {
			return err
		}
	}
	return nil
}

// load sends what the load wants: up to InFlight at once in a closed loop, what
// is due in an open one.
func (u *user) load(b *batch, now time.Duration) error {
	for {
		intended, ok := u.next(now)
		if !ok {
			return nil
		}
		p := u.nextPlace()
		u.inFlight++
		u.run.ledger.offer(intended)
		if u.chance(u.run.Scenario.Files.Share) {
			if err := u.attach(b, p, intended); err != nil {
				return err
			}
			continue
		}
		u.places[p].number++
		if err := u.request(b, slot{kind: slotSend, place: p, number: u.places[p].number, intended: intended}); err != nil {
			return err
		}
	}
}

// nextPlace is where he writes next: what ahead has drawn, if that is anything.
func (u *user) nextPlace() int32 {
	if len(u.drawn) == 0 {
		return u.draw()
	}
	p := u.drawn[0]
	u.drawn = append(u.drawn[:0], u.drawn[1:]...)
	return p
}

func (u *user) draw() int32 { return int32(u.random.Uint64() % uint64(len(u.places))) }

// next says whether the user sends a message now, and since when he wanted to.
func (u *user) next(now time.Duration) (intended time.Duration, ok bool) {
	if k := u.run.Scenario.InFlight; k > 0 {
		return now, u.wanted && u.inFlight+u.thinking < k && u.run.loading(now)
	}
	if u.due.len() == 0 || u.inFlight >= u.inFlightMax {
		return 0, false
	}
	return u.due.pop(), true
}

// think has a user of a closed loop wait before the next message. mu is held.
func (u *user) think() {
	mean := u.run.Scenario.Think
	if mean == 0 {
		return
	}
	u.thinking++
	time.AfterFunc(time.Duration(rand.ExpFloat64()*float64(mean)), func() {
		u.mu.Lock()
		defer u.mu.Unlock()
		u.thinking--
		u.proceed(u.run.now())
	})
}

// want gives the user a message to send. It does not wait where he writes, for he may wait
// for the network, and others have their moments, too.
func (u *user) want(intended, now time.Duration) {
	if u.mu.TryLock() {
		defer u.mu.Unlock()
		u.arrive(intended, now)
		return
	}
	u.run.living.Go(func() {
		u.mu.Lock()
		defer u.mu.Unlock()
		u.arrive(intended, u.run.now())
	})
}

// arrive puts a message behind those that are due. mu is held.
func (u *user) arrive(intended, now time.Duration) {
	if u.due.len() >= dueMax {
		u.run.giveUp(fmt.Errorf("%d messages of user %d are queued: the server cannot sustain this rate", dueMax, u.index))
		return
	}
	if u.run.Scenario.SDK.enabled() {
		u.draft(u.draw(), intended)
	} else {
		u.due.push(intended)
	}
	u.proceed(now)
}

// compose adds the request of a slot to a batch.
func (u *user) compose(b *batch, i uint16) {
	s := &u.slots[i]
	id := uint32(s.turn)<<15 | uint32(i)
	switch s.kind {
	case slotSend:
		body := stamp{u.run.id, uint32(u.rooms[s.place]), uint32(u.index), s.number, s.intended}
		size := u.run.size(body)
		r := b.send(size)
		r.Id = id
		m := r.Send
		m.Conversation, m.Stream, m.Number, m.Kind = u.places[s.place].id[:], u.stream, s.number, wire.Kind_KIND_CIPHERTEXT
		m.Data = body.append(m.Data[:0], size, u.run.Scenario.Ciphertext)
		if m.Media = m.Media[:0]; s.file != nil {
			m.Kind, m.Media = wire.Kind_KIND_DOCUMENT, append(m.Media, s.file.media)
		}
	case slotPull:
		hole := u.places[s.place].held.hole(0)
		b.add(&wire.Request{Id: id, History: &wire.History{Conversation: u.places[s.place].id[:], From: hole.from, To: hole.to}}, requestOverhead)
	case slotSync:
		b.add(&wire.Request{Id: id, Sync: &wire.Sync{Cursor: u.cursor}}, requestOverhead+len(u.cursor))
	case slotMarks:
		if s.marks == nil {
			u.addMarks(b, id, u.unconfirmed)
			return
		}
		b.add(&wire.Request{Id: id, Acknowledge: s.marks}, 28*len(s.marks.Marks))
	case slotUpload:
		b.add(&wire.Request{Id: id, Upload: u.uploadOf(s.file)}, 2*requestOverhead)
	case slotDownload:
		b.add(&wire.Request{Id: id, Download: &wire.Download{Conversation: u.places[s.file.place].id[:], Media: s.file.media}}, requestOverhead)
	case slotWatch:
		b.add(&wire.Request{Id: id, Watch: &wire.Watch{Conversations: [][]byte{u.places[u.screen.open].id[:]}}}, requestOverhead)
	case slotPresence:
		q := u.presenceOf(s.place)
		b.add(&wire.Request{Id: id, Presence: q}, 32*len(q.Users))
	}
}
