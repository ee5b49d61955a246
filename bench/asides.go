package bench

import (
	"slices"
	"sync"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"github.com/parleychat/parley/wire"
)

// aside is what users ask for beside messages, and wait for.
type aside uint8

const (
	asidePut      aside = iota // a file is stored
	asideGet                   // and was fetched
	asidePresence              // he knows who is online
	asidesEnd
)

// asideNames are those of their metrics.
var asideNames = [asidesEnd]string{asidePut: "file_put", asideGet: "file_get", asidePresence: "presence"}

// asides are the latencies of all of them, in the measured window or not: there are few.
type asides struct {
	mu sync.Mutex
	of [asidesEnd]*hdrhistogram.Histogram
}

func newAsides() *asides {
	a := &asides{}
	for i := range a.of {
		a.of[i] = newHistogram()
	}
	return a
}

func (a *asides) record(what aside, d time.Duration) {
	a.mu.Lock()
	defer a.mu.Unlock()
	recordLatency(a.of[what], d)
}

// askedMax bounds the users after whom one request asks.
const askedMax = 200

// companions are the others of a conversation, as many as one may ask after.
func (u *user) companions(p int32) []int32 {
	others := slices.DeleteFunc(slices.Clone(u.run.members[u.rooms[p]]), func(i int32) bool { return i == u.index })
	return others[:min(len(others), askedMax)]
}

// wonder has him ask who is online of one of his conversations.
func (u *user) wonder() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.wonders = true
	u.proceed(u.run.now())
}

func (u *user) askPresence(b *batch, now time.Duration) error {
	if !u.wonders {
		return nil
	}
	u.wonders = false
	return u.request(b, slot{kind: slotPresence, place: int32(u.random.Uint64() % uint64(len(u.places))), intended: now})
}

func (u *user) presenceOf(p int32) *wire.GetPresence {
	q := &wire.GetPresence{}
	for _, i := range u.companions(p) {
		q.Users = append(q.Users, u.run.users[i].name())
	}
	return q
}

// onlineAfter is how soon a server must know that somebody is connected.
const onlineAfter = time.Second

// presences holds an answer to what is known here: it tells of everybody who was asked
// after, and who has been connected to this process all the while is online.
func (u *user) presences(s *slot, answer *wire.Presences, now time.Duration) {
	if answer == nil {
		return
	}
	u.tally.wondered++
	u.run.asides.record(asidePresence, now-s.intended)
	others := u.companions(s.place)
	if len(answer.Presences) != len(others) {
		u.run.flaws.add(newFlaw(presenceWrong, "presence query for %d users returned %d", len(others), len(answer.Presences)).at(u, s.place))
		return
	}
	if answer.Degraded || len(u.run.Scenario.Troubles) > 0 {
		return
	}
	mayBeOnline := make(map[string]bool, len(others))
	for _, p := range answer.Presences {
		mayBeOnline[p.User] = p.Online || p.Hidden // a member who has not taken part yet is hidden
	}
	for _, i := range others {
		of := u.run.users[i]
		if since := time.Duration(of.since.Load()); since != 0 && since+onlineAfter < s.intended && !mayBeOnline[of.name()] {
			u.run.flaws.add(newFlaw(presenceWrong, "user %d is reported offline but has been connected for %v", i, now-since).at(u, s.place))
		}
	}
}
