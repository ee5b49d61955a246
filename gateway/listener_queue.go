package gateway

import (
	linked "container/list"
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/parleychat/parley/internal/base/timing"
)

const (
	// classifyAfter is how long connections wait in the order of their arrival. After that they wait by class, and the newest of a class is
	// served first, because its client is the least likely to give up before the work is done.
	classifyAfter = 100 * time.Millisecond
	// overloadedAfter is the wait from which the listener reports an overload.
	overloadedAfter = time.Second
	// queuedMax is the longest wait. The SDKs give up earlier.
	queuedMax = 30 * time.Second
)

// queue holds the accepted connections that nobody serves yet. They cost no goroutine and no buffer.
type queue struct {
	max     int
	arrived chan struct{} // holds one element after an add

	mu    sync.Mutex           // guards below
	lists [classes]linked.List // of *accepted, the oldest first
	count int
}

// add appends a connection to the list of its class. It returns false if the queue is full.
func (q *queue) add(c *accepted) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.count >= q.max && c.class == fresh { // the others only come back from the list of the fresh ones
		return false
	}
	q.lists[c.class].PushBack(c)
	q.count++
	select {
	case q.arrived <- struct{}{}:
	default:
	}
	return true
}

func (q *queue) len() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.count
}

func (q *queue) has(k class) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.lists[k].Len() > 0
}

// takeNext removes the connection of a class that should be served next, or returns nil.
func (q *queue) takeNext(k class) *accepted {
	q.mu.Lock()
	defer q.mu.Unlock()
	if k == fresh {
		return q.removeLocked(k, q.lists[k].Front())
	}
	return q.removeLocked(k, q.lists[k].Back())
}

// takeOldest removes the oldest connection of a class if it meets a condition, or returns nil.
func (q *queue) takeOldest(k class, meets func(*accepted) bool) *accepted {
	q.mu.Lock()
	defer q.mu.Unlock()
	oldest := q.lists[k].Front()
	if oldest == nil || !meets(oldest.Value.(*accepted)) {
		return nil
	}
	return q.removeLocked(k, oldest)
}

// takeSurplus removes the oldest eighth of the largest class. It leaves the fresh connections.
func (q *queue) takeSurplus() []*accepted {
	q.mu.Lock()
	defer q.mu.Unlock()
	largest := fresh + 1
	for k := largest; int(k) < classes; k++ {
		if q.lists[k].Len() > q.lists[largest].Len() {
			largest = k
		}
	}
	surplus := make([]*accepted, (q.lists[largest].Len()+7)/8)
	for i := range surplus {
		surplus[i] = q.removeLocked(largest, q.lists[largest].Front())
	}
	return surplus
}

func (q *queue) removeLocked(k class, e *linked.Element) *accepted {
	if e == nil {
		return nil
	}
	q.count--
	return q.lists[k].Remove(e).(*accepted)
}

// dequeue waits for a connection that may be served. It returns nil when the listener has ended and the queue is empty.
func (l *Listener) dequeue() *accepted {
	l.dequeuing.Lock()
	defer l.dequeuing.Unlock()
	for {
		ended := stopped(l.collected)
		l.tidyQueue()
		if c := l.takeAdmitted(); c != nil {
			return c
		}
		if l.queue.len() > 0 {
			l.awaitRoom()
			continue
		}
		if ended {
			return nil
		}
		select {
		case <-l.queue.arrived:
		case <-l.collected:
		}
	}
}

// awaitRoom returns when a connection has left or arrived, or when one may be due to be classified or closed.
func (l *Listener) awaitRoom() {
	timer := time.NewTimer(classifyAfter / 2)
	defer timer.Stop()
	select {
	case <-l.guests.room:
	case <-l.queue.arrived:
	case <-timer.C:
	}
}

// tidyQueue classifies the connections that are due for it, and closes those that have waited in vain.
func (l *Listener) tidyQueue() {
	now := timing.Now()
	due := func(c *accepted) bool { return now-c.arrived >= classifyAfter }
	for c := l.queue.takeOldest(fresh, due); c != nil; c = l.queue.takeOldest(fresh, due) {
		c.class = l.classify(c, l.peeked[:])
		l.queue.add(c)
	}
	if now-l.swept < classifyAfter {
		return
	}
	l.swept = now
	inVain := func(c *accepted) bool {
		if now-c.arrived >= overloadedAfter {
			l.overloaded.Raise(now)
		}
		return now-c.arrived >= queuedMax || l.abandoned(c)
	}
	for k := fresh + 1; int(k) < classes; k++ {
		for c := l.queue.takeOldest(k, inVain); c != nil; c = l.queue.takeOldest(k, inVain) {
			l.drop(c)
		}
	}
}

// abandoned reports whether the client of a classified connection has given up. A plain HTTP client may close its side after the
// request, and still read the response.
func (l *Listener) abandoned(c *accepted) bool {
	return (l.tls != nil || c.class.greeting() == clientGreeting) && c.hungUp()
}

// takeAdmitted removes the next connection of the next class that is within its limits, or returns nil.
func (l *Listener) takeAdmitted() *accepted {
	for range classes {
		l.lastClass = (l.lastClass + 1) % class(classes)
		k := l.lastClass
		for l.queue.has(k) && (stopped(l.closed) || l.admits(k)) {
			c := l.queue.takeNext(k)
			if c != nil && k != fresh && l.abandoned(c) {
				l.drop(c)
			} else if c != nil {
				l.guests.enter(c)
				c.setBusy(true)
				return c
			}
		}
	}
	return nil
}

// admits reports whether a connection of a class may be served now. It closes idle connections to make room.
func (l *Listener) admits(k class) bool {
	if l.turns.saturated(k) {
		return false
	}
	for idle := l.guests.crowded(); idle != nil; idle = l.guests.crowded() {
		l.counters.silent.Add(1)
		_ = idle.Close()
	}
	return l.guests.hasRoom(k)
}

// dropSurplus makes room in the queue and frees descriptors. It returns false if no connection has waited long enough for that.
func (l *Listener) dropSurplus() bool {
	surplus := l.queue.takeSurplus()
	for _, c := range surplus {
		l.overloaded.Raise(timing.Now())
		l.drop(c)
	}
	return len(surplus) > 0
}

// drop closes a queued connection. Without TLS it is cheap to say why.
func (l *Listener) drop(c *accepted) {
	l.counters.dropped.Add(1)
	if l.tls == nil {
		c.control(func(fd int) {
			var unread [4 << 10]byte // closing with unread bytes would reset the connection
			_, _, _ = unix.Recvfrom(fd, unread[:], unix.MSG_DONTWAIT)
		})
		_, _ = fmt.Fprintf(c.TCPConn, overloadedResponse, 1+rand.N(retryAfterMax)) // the first write of a socket never waits
	}
	_ = c.Close()
}

const overloadedResponse = "HTTP/1.1 503 Service Unavailable\r\nRetry-After: %d\r\nConnection: close\r\n" +
	"Content-Type: text/plain; charset=utf-8\r\n\r\noverloaded: too many connections are waiting\n"

// Accept returns the next connection that may ask for something.
func (l *Listener) Accept() (net.Conn, error) {
	for {
		c := l.dequeue()
		if c == nil {
			return nil, l.failed
		}
		if conn := l.receive(c); conn != nil {
			return conn, nil
		}
	}
}
