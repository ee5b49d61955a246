package gateway

import (
	"cmp"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/wire"
)

// Stages count how long messages spent on sockets. Clocks are read for each read and
// each write, of however many messages.
type Stages struct {
	In     timing.Histogram // to read them from the kernel, and to decrypt them
	Decode timing.Histogram // from there until the backend was given them
	Out    timing.Histogram // replies and pushes: from Flush until the kernel has taken them
}

// passages remember what went through the sockets last.
type passages struct {
	reading time.Duration // when the read under way began; owned by the poller

	mu     sync.Mutex // guards below
	stages Stages
	reads  timing.Recent[Read]
	writes timing.Recent[passed]
}

// Read is one of a session that brought messages. The moments are time since the process
// began.
type Read struct {
	Session wire.SessionID
	Began   time.Duration // to read from the kernel
	Done    time.Duration
	Decoded time.Duration
}

// Write is the one that took a push to a session.
type Write struct {
	Session wire.SessionID
	User    parley.UserID
	Left    time.Duration // the kernel had all of it, as time since the process began

	// Early is the moment at which an earlier write left that may have had the push in
	// it, since it was made at the same time; mostly 0, for there was none.
	Early time.Duration
}

// passed is one write.
type passed struct {
	session     wire.SessionID
	user        parley.UserID
	admitted    time.Duration // the session was
	began, left time.Duration
}

// So many reads and writes are remembered.
const (
	readsMax  = 1 << 15
	writesMax = 1 << 16
)

// read notes a read of a session whose requests go to the backend now.
func (p *passages) read(c *session, requests []*wire.Request) {
	messages := 0
	for _, r := range requests {
		if r.Send != nil {
			messages++
		}
	}
	if messages == 0 {
		return
	}
	done := timing.Of(c.server.began) + c.now
	r := Read{Session: c.id, Began: cmp.Or(p.reading, done), Done: done, Decoded: timing.Now()}
	p.mu.Lock()
	p.stages.In.Add(r.Done-r.Began, messages)
	p.stages.Decode.Add(r.Decoded-r.Done, messages)
	p.reads.Add(r)
	p.mu.Unlock()
}

// wrote notes a write that was due since a moment, and returns when it left.
func (p *passages) wrote(c *session, frames int, due, began time.Duration) (left time.Duration) {
	left = timing.Now()
	p.mu.Lock()
	p.stages.Out.Add(left-due, frames)
	p.writes.Add(passed{c.id, c.who.User, c.admitted, began, left})
	p.mu.Unlock()
	return left
}

func (p *passages) stats() Stages {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.stages
}

// ReadBefore finds the read of a session that brought what the backend was given at a
// moment. It is false where that is not known any more.
func (s *Server) ReadBefore(session wire.SessionID, given time.Duration) (Read, bool) {
	for _, l := range s.lanes {
		if r, ok := l.passages.readBefore(session, given); ok {
			return r, true
		}
	}
	return Read{}, false
}

func (p *passages) readBefore(session wire.SessionID, given time.Duration) (Read, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for n := p.reads.First(func(r *Read) bool { return r.Decoded > given }) - 1; ; n-- {
		r := p.reads.At(n)
		if r == nil {
			return Read{}, false
		}
		if r.Session == session {
			return *r, true
		}
	}
}

// WritesAfter finds the writes that took to the sessions of some users what was pushed
// to them between two moments, in the order in which they left. Sessions that have been
// written nothing since are not in it, nor those that came later. It is false where not all
// writes since then are remembered.
func (s *Server) WritesAfter(users []parley.UserID, from, to time.Duration) ([]Write, bool) {
	byLane := make(map[*lane][]parley.UserID)
	for _, u := range users {
		l := s.laneOf(u)
		byLane[l] = append(byLane[l], u)
	}
	list, all := []Write{}, true
	for l, users := range byLane {
		writes, whole := l.passages.writesAfter(users, from, to)
		list, all = append(list, writes...), all && whole
	}
	slices.SortFunc(list, func(a, b Write) int { return cmp.Compare(a.Left, b.Left) })
	return list, all
}

func (p *passages) writesAfter(users []parley.UserID, from, to time.Duration) ([]Write, bool) {
	wanted, found := make(map[parley.UserID]bool, len(users)), make(map[wire.SessionID]*carrier)
	var initials [256]bool // of their ids, which are random: most writes need no closer look
	for _, u := range users {
		wanted[u], initials[u[0]] = true, true
	}
	next, newest, all := p.since(from)
	for all && next <= newest {
		end := min(next+writesChunk, newest+1)
		all = p.look(next, end, func(w *passed) {
			if initials[w.user[0]] && wanted[w.user] && w.admitted < to {
				c := found[w.session]
				if c == nil {
					c = &carrier{Write: Write{Session: w.session, User: w.user}}
					found[w.session] = c
				}
				c.consider(w, to)
			}
		})
		next = end
		runtime.Gosched() // else this goroutine has the lock again before the poller
	}
	list := make([]Write, 0, len(found))
	for _, c := range found {
		list = append(list, c.Write)
	}
	return list, all
}

// carrier is the write of a session that took a push, as far as is known.
type carrier struct {
	Write
	sure bool // it began when the push was over, and is the first that did
}

// consider looks at the session's next write. The push was over at a moment.
func (c *carrier) consider(w *passed, over time.Duration) {
	if c.sure {
		return
	}
	if c.Left > 0 && c.Early == 0 {
		c.Early = c.Left
	}
	c.Left, c.sure = w.left, w.began >= over
}

// writesChunk bounds what is looked at while the poller may have to wait.
const writesChunk = 4096

// since finds the first write that left after a moment, and the newest. It is false
// where others that did are forgotten.
func (p *passages) since(moment time.Duration) (first, newest uint64, all bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	first = p.writes.First(func(w *passed) bool { return w.left > moment })
	return first, p.writes.Newest(), first == 1 || p.writes.At(first-1) != nil
}

// look shows some writes. It is false where one is forgotten.
func (p *passages) look(from, to uint64, f func(*passed)) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	for n := from; n < to; n++ {
		w := p.writes.At(n)
		if w == nil {
			return false
		}
		f(w)
	}
	return true
}
