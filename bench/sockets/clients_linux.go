package sockets

import (
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"runtime"
	"runtime/debug"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/parleychat/parley/bench/benchtls"
	"github.com/parleychat/parley/wire"
)

// clients is a process of them. Everything in it belongs to its one thread.
type clients struct {
	Options
	began   time.Time
	now     time.Duration // of the last read
	poll    *poll
	input   input
	decoder wire.ServerMessageDecoder
	random  *rand.Rand
	run     uint64 // in every body
	pool    []byte // that bodies are taken from
	server  unix.SockaddrInet4
	trust   *tls.Config // nil without TLS
	plain   []byte      // the last read, decrypted

	all           []client
	conversations []conversation
	room          *room    // nil without Options.Room
	devices       []device // by client number; nil without Options.SDK
	crowd         crowd
	course        course

	dirty   []*client // that have something to write
	timers  timers
	dialing int // handshakes under way
	waiting []*client
	in      int // connections that are in
	asking  int // conversations that were asked for
	made    int // and are there

	loading bool
	sent    int           // new messages since the start
	hearing bool          // the deaf ones read after all
	next    time.Duration // message of the schedule
	lastIn  time.Duration // when somebody was last connected
	lostAt  time.Duration // when a connection was first lost since the last tally; 0 is never

	tally  Tally
	ack    *latency
	arrive *latency
	late   *latency
	spread *latency
	taken  *latency
	flaws  flaws

	// Of writing.
	output, payload []byte
	masks           uint32
	marks           wire.Request       // a receipt
	handed          wire.ServerMessage // a message, for a server that hands it on

	commands int // the descriptor that they come from
	answers  io.Writer
	command  string // that is not answered yet
	asked    time.Duration
	moved    time.Duration // when something last arrived
}

// client is one user with one connection. Its zero value is away.
type client struct {
	state    state
	dirty    bool  // listed to be written
	full     bool  // the kernel takes no more for now
	owes     bool  // a receipt
	misses   bool  // messages, and is to pull them
	pulling  bool  // has asked for them
	asks     bool  // how far the other one has got
	refusals uint8 // and losses, since it was in
	receipts uint8 // sent since the last confirmed one, or confirmEvery while the client waits for a reply
	fd       int32
	turn     int32 // of its connections
	number   int32 // among all of this process
	talk     *conversation
	last     uint64 // it has every message up to this sequence
	late     uint64 // pushes up to here may come after they were pulled
	pushes   uint64
	comes    time.Duration // back, not before
	marked   time.Duration // when the oldest unconfirmed receipt was sent
	in, out  []byte        // the rest of a frame, and what the kernel did not take
	token    string
	tunnel   *tunnel // nil without TLS
}

type state uint8

const (
	away     state = iota
	waits          // for its turn, or for the time it was told
	shaking        // hands
	greeting       // shaken; the server's first word is to come
	in
	leaving // it was told that the server goes, and sends nothing more
)

// RunClients runs a process of clients: it reads Options and commands, and writes
// a Tally for each, until its input ends.
func RunClients(in *os.File, out io.Writer) error {
	runtime.LockOSThread()
	defer runtime.KeepAlive(in) // only its descriptor is used, which would be closed with it
	debug.SetGCPercent(400)     // nothing is made for a message
	line, err := firstLine(in)
	if err != nil {
		return fmt.Errorf("options: %w", err)
	}
	c := &clients{commands: int(in.Fd()), answers: out, began: time.Now()}
	if err := json.Unmarshal(line, &c.Options); err != nil {
		return fmt.Errorf("options: %w", err)
	}
	if err := c.prepare(); err != nil {
		return err
	}
	return c.loop()
}

// firstLine reads no further than it.
func firstLine(in io.Reader) (line []byte, err error) {
	var b [1]byte
	for b[0] != '\n' {
		if _, err := io.ReadFull(in, b[:]); err != nil {
			return nil, err
		}
		line = append(line, b[0])
	}
	return line, nil
}

func (c *clients) prepare() (err error) {
	if err = c.Check(); err != nil {
		return err
	}
	if c.server, err = resolve(c.Address); err != nil {
		return err
	}
	if c.poll, err = openPoll(); err != nil {
		return err
	}
	if c.Patience == 0 {
		c.Patience = 20 * time.Second
	}
	c.random = rand.New(rand.NewPCG(c.Seed, uint64(c.First)))
	c.trust = benchtls.Trust([]byte(c.Certificate))
	if c.trust != nil {
		c.trust.ServerName = benchtls.ServerName
	}
	c.run = rand.Uint64()
	c.pool, c.handed.Message = newPool(), new(wire.Message)
	c.marks.Acknowledge = &wire.Acknowledge{Marks: []*wire.Mark{{}}}
	c.ack, c.arrive, c.late = newLatency(), newLatency(), newLatency()
	c.spread, c.taken = newLatency(), newLatency()
	c.all = make([]client, c.Users)
	c.conversations = make([]conversation, c.Users/c.Members)
	for i := range c.conversations {
		c.conversations[i].begin(c, i)
	}
	if c.Room != "" {
		c.room = newRoom(&c.Options)
	}
	if c.SDK {
		c.devices = make([]device, c.Users)
	}
	if c.SDK && c.trust != nil {
		c.trust.ClientSessionCache = tls.NewLRUClientSessionCache(1) // shortens the set-up; a crowd does not resume
	}
	tokens, err := newTokens(c.Keys)
	if err != nil {
		return err
	}
	for i := range c.all {
		u := &c.all[i]
		u.number, u.talk = int32(i), &c.conversations[i/c.Members]
		if u.token, err = tokens.of(UserName(c.First + i)); err != nil {
			return err
		}
	}
	if err := unix.SetNonblock(c.commands, true); err != nil {
		return fmt.Errorf("commands: %w", err)
	}
	return c.poll.watch(add, c.commands, unix.EPOLLIN, -1, 0)
}

// loop runs until the commands end.
func (c *clients) loop() error {
	for {
		events, err := c.poll.wait(c.pause())
		if err != nil {
			return err
		}
		c.now = time.Since(c.began)
		for i := range events {
			e := &events[i]
			if e.Fd < 0 {
				if over, err := c.hear(); over || err != nil {
					return err
				}
				continue
			}
			if u := &c.all[e.Fd]; u.turn == e.Pad && u.fd != 0 {
				c.event(u, e.Events)
			}
		}
		c.expire()
		c.admitCrowd()
		if c.room != nil {
			c.scheduleRoom()
		} else {
			c.schedule()
		}
		for i := 0; i < len(c.dirty); i++ { // writing may end a connection, and add to them
			c.flush(c.dirty[i])
		}
		c.dirty = c.dirty[:0]
		if err := c.settle(); err != nil {
			return err
		}
	}
}

// pause is how long nothing needs to be done.
func (c *clients) pause() time.Duration {
	pause := 100 * time.Millisecond
	if len(c.timers) > 0 {
		pause = min(pause, c.timers[0].at-time.Since(c.began))
	}
	if c.loading && c.Rate > 0 {
		pause = min(pause, c.next-time.Since(c.began))
	}
	if at, ok := c.nextArrival(); ok {
		pause = min(pause, at-time.Since(c.began))
	}
	return max(pause, 0)
}

func (c *clients) event(u *client, events uint32) {
	if events&unix.EPOLLOUT != 0 {
		u.full = false
		_ = c.poll.watch(change, int(u.fd), c.interest(u), u.number, u.turn)
		c.touch(u)
	}
	if events&^unix.EPOLLOUT != 0 {
		c.read(u)
	}
}

// hearAll has the deaf ones read again, and those who are away come back.
func (c *clients) hearAll() {
	c.hearing = true
	for i := range c.all {
		u := &c.all[i]
		if !c.slow(u) {
			continue
		}
		u.misses = true
		if u.state == away {
			c.queue(u)
		} else if u.fd != 0 {
			c.setLowWater(u)
			_ = c.poll.watch(change, int(u.fd), c.interest(u), u.number, u.turn)
			c.touch(u)
		}
	}
}

// rareBytes is how much a rare reader lets the kernel collect.
const rareBytes = 16_000

// setLowWater has the kernel wake a rare reader only for rareBytes, until the load ends.
func (c *clients) setLowWater(u *client) {
	if !c.Rare || !c.slow(u) {
		return
	}
	bytes := rareBytes
	if c.hearing {
		bytes = 1
	}
	_ = unix.SetsockoptInt(int(u.fd), unix.SOL_SOCKET, unix.SO_RCVLOWAT, bytes)
}

// sendAway ends the connections of the deaf ones.
func (c *clients) sendAway() {
	for i := range c.all {
		if u := &c.all[i]; c.slow(u) && u.state == in {
			c.lose(u)
			c.tally.Lost-- // it was to be
		}
	}
	c.lostAt = 0
}

// interest is what a connection is waited for.
func (c *clients) interest(u *client) uint32 {
	events := uint32(0)
	if !c.deaf(u) || u.state != in {
		events |= unix.EPOLLIN
	}
	if u.full {
		events |= unix.EPOLLOUT
	}
	return events
}

// touch has a client written at the end of the wake-up.
func (c *clients) touch(u *client) {
	if !u.dirty {
		u.dirty = true
		c.dirty = append(c.dirty, u)
	}
}

// hear reads commands. It reports true when they have ended.
func (c *clients) hear() (over bool, err error) {
	var b [256]byte
	n, err := unix.Read(c.commands, b[:])
	switch {
	case err == unix.EAGAIN || err == unix.EINTR:
		return false, nil
	case err != nil:
		return true, fmt.Errorf("commands: %w", err)
	case n == 0:
		return true, nil
	}
	for line := range strings.Lines(string(b[:n])) {
		if c.command != "" {
			return true, fmt.Errorf("received %q before %q finished", line, c.command)
		}
		if err := c.obey(strings.TrimSpace(line)); err != nil {
			return true, err
		}
	}
	return false, nil
}

func (c *clients) obey(command string) error {
	c.command, c.asked, c.moved = command, c.now, c.now
	name, argument, _ := strings.Cut(command, " ")
	if c.room != nil {
		c.obeyRoom(name)
	}
	switch name {
	case "connect":
		for i := range c.all {
			if c.all[i].state == away {
				c.queue(&c.all[i])
			}
		}
	case "load":
		c.loading, c.next = true, c.now
		if c.SDK {
			c.course = course{began: c.now}
		}
		if c.Away {
			c.sendAway()
		}
		for i := range c.conversations {
			c.touch(c.sender(&c.conversations[i]))
		}
	case "stop":
		c.loading = false
		c.hearAll()
	case "reset", "storm":
		if name == "storm" {
			c.Dialing = 0
		}
		n := 0
		if _, err := fmt.Sscan(argument, &n); err != nil {
			return fmt.Errorf("%q: %w", command, err)
		}
		c.resetSome(n)
	case "move":
		addresses := strings.Split(argument, " ")
		server, err := resolve(addresses[c.Network%len(addresses)])
		if err != nil {
			return fmt.Errorf("%q: %w", command, err)
		}
		c.server, c.Dialing = server, 0
		c.resetSome(len(c.all))
	case "leave":
		c.leave()
	case "crowd":
		if !c.SDK {
			return fmt.Errorf("%q requires Options.SDK", command)
		}
		c.startCrowd()
	case "make", "mark", "back", "finish":
	default:
		return fmt.Errorf("unknown command %q", command)
	}
	return nil
}

// settle answers a command once what it asked for is so.
func (c *clients) settle() error {
	if c.command == "" {
		return nil
	}
	done, what := c.settled()
	if !done && c.now-c.moved < c.Patience {
		return nil
	}
	if !done {
		c.flaws.add(stuck, "%s made no progress: %s", c.command, what)
		c.missing()
	}
	c.command = ""
	return c.answer()
}

// settled reports whether the command is done, or else what it waits for.
func (c *clients) settled() (done bool, what string) {
	name, _, _ := strings.Cut(c.command, " ")
	if c.room != nil && name != "connect" {
		return c.roomSettled(name)
	}
	done = true
	switch name {
	case "connect", "reset", "storm", "move", "back":
		done = c.in == len(c.all)
		what = fmt.Sprintf("%d of %d connected", c.in, len(c.all))
	case "make":
		done = c.makeSome()
		what = fmt.Sprintf("%d of %d conversations created", c.made, len(c.conversations))
	case "stop", "finish":
		done = !c.loading && c.in == len(c.all) && c.arrived()
		what = fmt.Sprintf("%d of %d connected", c.in, len(c.all))
	}
	return done, what
}

// answer writes what happened, and begins anew.
func (c *clients) answer() (err error) {
	t := &c.tally
	t.Connected, t.Course = c.in, c.course.Course
	since := c.asked
	if c.lostAt != 0 {
		since = c.lostAt
	}
	t.BackMs = max(0, float64((c.lastIn-since).Microseconds())/1000)
	t.Flaws, t.Words = c.flaws.count, c.flaws.words
	if t.Ack, err = encode(c.ack.h); err == nil {
		t.Deliver, err = encode(c.arrive.h)
	}
	if err == nil {
		t.Late, err = encode(c.late.h)
	}
	if err == nil {
		t.Spread, err = encode(c.spread.h)
	}
	if err == nil {
		t.Accepted, err = encode(c.taken.h)
	}
	if err == nil {
		err = json.NewEncoder(c.answers).Encode(t)
	}
	*t = Tally{}
	c.lostAt = 0
	c.ack.h.Reset()
	c.arrive.h.Reset()
	c.late.h.Reset()
	c.spread.h.Reset()
	c.taken.h.Reset()
	return err
}
