package sockets

import (
	"fmt"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// The TypeScript SDK's timeouts and limits, from clients/js/src/core.
const (
	firstOpenWait = 6 * time.Second  // for the welcome
	openWait      = 15 * time.Second // likewise, once a dial has timed out
	probeAfter    = 3 * time.Second  // of silence while a request is unanswered
	replyTimeout  = 7 * time.Second  // likewise; then the SDK reconnects
	typingApart   = 2200 * time.Millisecond
	marksApart    = time.Second
	windowMax     = 64 // unanswered sends
	roundsAtOnce  = 4  // resends after retry_in_order that need no pause
	chatPage      = 50
)

// device is the state of a client with Options.SDK, which times out, backs off and retries like the TypeScript SDK.
type device struct {
	cursor   []byte
	attempts int           // dials since the last completed sync
	slowOpen bool          // a dial has timed out since the last welcome
	returns  bool          // it is part of the crowd, and does not show its chat yet
	raised   time.Duration // replaces a shorter replyTimeout
	rounds   int           // of refused sends, since the last acknowledgement
	typedAt  time.Duration
	session
}

// session is the part of a device that starts afresh with each connection.
type session struct {
	deadline          time.Duration // for the welcome; 0 is none
	sync, watch, open call
	syncFails         int
	window            int
	typeAt            time.Duration // when the next typing hint is due; 0 is never
	markAt, pullAt    time.Duration // no receipt or pull is sent before these
	wakeAt            time.Duration // of the earliest timer that is known to be set

	unanswered int
	silentFrom time.Duration
	probed     bool
}

// call is a request that is repeated until it succeeds.
type call struct {
	asked, done bool
	at          time.Duration // not before
}

// The IDs of a device's own requests.
const (
	idSync = idMarks + 1 + iota
	idWatch
	idOpen
	idProbe
)

// device returns nil without Options.SDK.
func (c *clients) device(u *client) *device {
	if c.devices == nil {
		return nil
	}
	return &c.devices[u.number]
}

func (c *clients) backoff(attempt int) time.Duration {
	return time.Duration((0.5 + c.random.Float64()/2) * float64(min(time.Second<<min(attempt, 5), 30*time.Second)))
}

// reached reports whether a time has come. If not, it makes sure that the client gets a turn by then.
func (c *clients) reached(u *client, at time.Duration) bool {
	if c.now >= at {
		return true
	}
	if d := c.device(u); d.wakeAt <= c.now || at < d.wakeAt {
		d.wakeAt = at
		c.later(u, at-c.now)
	}
	return false
}

// deviceDials starts a session, and returns the target and the last header fields of its handshake.
// The token is a subprotocol, so an overloaded server answers with close code 4102.
func (c *clients) deviceDials(u *client, d *device) (target, credentials string) {
	c.course.Dials++
	d.session = session{window: windowMax}
	if !c.crowd.paced() {
		wait := firstOpenWait
		if d.slowOpen {
			wait = openWait
		}
		d.deadline = c.now + wait
		c.later(u, wait)
	}
	return fmt.Sprintf("/ws?device=%032x", c.First+int(u.number)+1), ", parley.token." + u.token
}

// deviceEnters asks only for what the device has missed, as the SDK does after its sync.
func (c *clients) deviceEnters(u *client, d *device) {
	t := u.talk
	d.slowOpen = false
	u.misses = !c.sends(u) && u.last < t.base+uint64(t.top)
	u.asks = u.asks && t.told < t.top
}

// deviceRedials waits before the next dial. Like a browser, the SDK cannot read Retry-After.
func (c *clients) deviceRedials(u *client, d *device) {
	wait := time.Duration(c.random.Int64N(int64(100 * time.Millisecond)))
	if u.comes != 0 {
		wait, u.comes = u.comes-c.now, 0
	} else if d.attempts > 0 {
		wait = c.backoff(d.attempts - 1)
	}
	d.attempts++
	u.turn++ // cancels the timers of the last connection
	u.state = waits
	c.later(u, wait)
}

// timedOut reports whether the SDK would give up the connection now, and counts the cause.
func (c *clients) timedOut(u *client) bool {
	d := c.device(u)
	switch {
	case d == nil:
		return false
	case u.state == shaking || u.state == greeting:
		if d.deadline == 0 || c.now < d.deadline {
			return false
		}
		d.slowOpen = true
		c.course.count("dial_timeout")
		return true
	case u.state == in && d.unanswered > 0 && !c.crowd.paced() && c.now >= d.silentFrom+d.timeout():
		d.raised = 2 * d.timeout()
		c.course.count("reply_timeout")
		return true
	}
	return false
}

func (d *device) timeout() time.Duration { return max(d.raised, replyTimeout) }

// expect notes a request that has an ID.
func (c *clients) expect(d *device) {
	if d.unanswered == 0 {
		d.silentFrom = c.now
	}
	d.unanswered++
}

// deviceHears ends a silence. A long one raises the timeout.
func (c *clients) deviceHears(d *device) {
	if d.unanswered > 0 {
		d.raised = max(d.raised, 2*min(c.now-d.silentFrom, d.timeout()))
	}
	d.silentFrom = c.now
}

// watchSilence probes a silent server, and sets the timer for timedOut.
func (c *clients) watchSilence(u *client, d *device) {
	if d.unanswered == 0 || !c.reached(u, d.silentFrom+probeAfter) {
		return
	}
	if !d.probed {
		d.probed = true
		c.askAs(d, &wire.Request{Id: idProbe, Acknowledge: &wire.Acknowledge{}})
	}
	c.reached(u, d.silentFrom+d.timeout())
}

// askAs is ask for a client that may be a device.
func (c *clients) askAs(d *device, r *wire.Request) {
	if d != nil && r.Id != 0 {
		c.expect(d)
	}
	c.ask(r)
}

// deviceSay syncs, opens the chat and types.
func (c *clients) deviceSay(u *client, d *device) {
	due := func(r *call) bool {
		if r.done || r.asked || !c.reached(u, r.at) {
			return false
		}
		r.asked = true
		return true
	}
	if due(&d.sync) {
		c.askAs(d, &wire.Request{Id: idSync, Sync: &wire.Sync{Cursor: d.cursor}})
	}
	t := u.talk
	if !d.sync.done || !t.made {
		return
	}
	if due(&d.watch) {
		c.askAs(d, &wire.Request{Id: idWatch, Watch: &wire.Watch{Conversations: [][]byte{t.id[:]}}})
	}
	if d.returns && due(&d.open) {
		newest := &wire.History{Conversation: t.id[:], To: t.base + uint64(t.top), Backward: true, Limit: chatPage}
		c.askAs(d, &wire.Request{Id: idOpen, History: newest})
	}
	if d.typeAt != 0 && c.reached(u, d.typeAt) {
		d.typeAt, d.typedAt = 0, c.now
		c.ask(&wire.Request{Typing: &wire.Typing{Conversation: t.id[:], Active: true}})
	}
}

// deviceTake handles an item from the server, or else returns false.
func (c *clients) deviceTake(u *client, d *device, m *wire.ServerMessage) bool {
	if m.ReplyTo != 0 {
		d.unanswered--
		c.touch(u)
	}
	switch {
	case m.ReplyTo == idProbe: // any answer will do, and it is an error
		d.probed = false
	case m.Error != nil:
		c.deviceRefused(u, d, m.ReplyTo, m.Error)
	case m.ReplyTo == idSync && m.SyncPage != nil:
		d.cursor = append(d.cursor[:0], m.SyncPage.Cursor...)
		d.sync = call{done: !m.SyncPage.More}
		d.attempts = 0
	case m.ReplyTo == idWatch:
		d.watch.done = true
	case m.ReplyTo == idOpen && m.Page != nil:
		d.open.done = true
		c.opened(u, d, m.Page)
	default:
		return false
	}
	return true
}

// maySend reports whether the next message fits the window. Without a device, it does.
func (d *device) maySend(t *conversation) bool { return d == nil || int(t.next-t.acked) <= d.window }

// deviceSent follows the acknowledgement of a message. The user goes on to type the next one.
func (c *clients) deviceSent(u *client, d *device) {
	d.window, d.rounds = min(d.window+1, windowMax), 0
	if d.typeAt == 0 && c.loading && c.Rate > 0 {
		d.typeAt = max(c.now, d.typedAt+typingApart)
	}
	c.touch(u)
}

// deviceRefused repeats a request after the server's hint or the SDK's backoff, whichever is longer.
func (c *clients) deviceRefused(u *client, d *device, id uint32, e *wire.Error) {
	c.countRefusal(requestName(id), e)
	c.course.at(c.now).Refused++
	if code := parley.Code(e.Code); !code.Retry() || code == parley.ResendUnknown {
		c.flaws.add(refused, "user %d: %s: %s (%d) %s", u.number, requestName(id), e.Name, e.Code, e.Message)
	}
	after := func(attempt int) time.Duration {
		return c.now + max(c.backoff(attempt), time.Duration(e.RetryAfterMs)*time.Millisecond)
	}
	c.touch(u)
	switch id {
	case idSync:
		d.sync = call{at: after(d.syncFails)}
		d.syncFails++
	case idWatch:
		d.watch = call{at: after(1)}
	case idOpen:
		d.open = call{at: after(1)}
	case idHistory:
		u.pulling, u.misses, d.pullAt = false, true, after(1)
	case idState:
		u.asks, d.pullAt = true, after(1)
	case idCreate:
		u.talk.asked = true
	case 0, idMarks: // without an ID, it was a receipt or a typing hint
		if u.receipts > 0 && (id == idMarks || u.receipts < confirmEvery) {
			u.owes, u.receipts, d.markAt = true, confirmEvery-1, after(1)
		}
	default:
		c.sendRefused(u.talk, d, id, e)
	}
}

func (c *clients) sendRefused(t *conversation, d *device, id uint32, e *wire.Error) {
	code, hint := parley.Code(e.Code), time.Duration(e.RetryAfterMs)*time.Millisecond
	if code == parley.Overloaded {
		d.window = max(d.window/2, 1)
	}
	if id>>24 == uint32(t.turn) { // the first refusal of this round
		if code == parley.RetryInOrder && e.Expected <= t.acked {
			c.flaws.add(lost, "conversation %d: the server expects message %d but has acknowledged %d", t.index, e.Expected, t.acked)
		}
		d.rounds++
		t.sendAgain(t.acked + 1)
	}
	if code != parley.RetryInOrder || d.rounds > roundsAtOnce {
		t.holds = max(t.holds, c.now+max(hint, c.backoff(d.rounds)))
	}
}

func requestName(id uint32) string {
	switch id {
	case 0:
		return "receipt_or_typing"
	case idCreate, idGather:
		return "create"
	case idHistory, idOpen:
		return "history"
	case idState:
		return "state"
	case idMarks:
		return "receipt"
	case idSync:
		return "sync"
	case idWatch:
		return "watch"
	}
	return "send"
}
