package sockets

import (
	"strings"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// viewer makes the requests that the TypeScript SDK makes for an open room; clients/js/test/room.test.ts lists them.
// Like the SDK, it skips to the newest page if it has missed more than one. While it is connected, that counts as a violation.
type viewer struct {
	wanted, asked requests
	holds         time.Duration // after a refusal, nothing is asked before this
	marks         time.Duration // when the next read receipt is due
	refusals      int           // in a row
	cursor        []byte
	early         []*wire.Message // pushes that came before the first page, or after a gap
	joined        bool
	showing       bool // it has had the newest page on this connection

	stream uint64
	drafts []int64 // stamps
	acked  uint32
	own    uint64 // the sequence of its last message
	newest uint64 // the highest sequence that it has heard of
}

// requests is a set of kinds of request. A viewer has at most one of each in flight, whose ID is its bit.
type requests uint32

const (
	askSync requests = 1 << iota
	askJoin
	askPage
	askProfile
	askMark
	askSend
	askState
)

var viewerRequestNames = map[requests]string{
	askSync: "sync", askJoin: "join", askPage: "history", askProfile: "profile", askMark: "receipt", askSend: "send", askState: "state",
}

const (
	roomPage      = 50
	roomMarkEvery = 30 * time.Second
)

func (c *clients) viewer(u *client) *viewer { return &c.room.viewers[u.number] }

func (c *clients) want(u *client, r requests) {
	c.viewer(u).wanted |= r
	c.touch(u)
}

// viewerLost repeats a viewer's unanswered requests on its next connection.
func (c *clients) viewerLost(u *client) {
	v := c.viewer(u)
	if v.showing {
		c.room.showing--
	}
	v.wanted, v.asked, v.holds, v.showing = (v.wanted|v.asked)&^askPage, 0, 0, false
}

// viewerSay makes the requests that are due.
func (c *clients) viewerSay(u *client) {
	v := c.viewer(u)
	if c.now < v.holds {
		return
	}
	if v.showing && c.now >= v.marks {
		v.wanted |= askMark
		c.markAfter(u, roomMarkEvery)
	}
	if len(v.drafts) > 0 && v.asked&askSend == 0 {
		v.wanted |= askSend
	}
	for kind := askSync; kind <= askState; kind <<= 1 {
		if v.wanted&^v.asked&kind != 0 {
			v.wanted, v.asked = v.wanted&^kind, v.asked|kind
			c.ask(c.viewerRequest(u, kind))
		}
	}
}

func (c *clients) markAfter(u *client, d time.Duration) {
	c.viewer(u).marks = c.now + d
	c.later(u, d)
}

func (c *clients) viewerRequest(u *client, kind requests) *wire.Request {
	v, id, r := c.viewer(u), c.room.id, &wire.Request{Id: uint32(kind)}
	switch kind {
	case askSync:
		r.Sync = &wire.Sync{Cursor: v.cursor}
	case askJoin:
		r.Join = &wire.Join{ExternalId: c.Room}
	case askPage:
		r.History = &wire.History{Conversation: id, From: u.last + 1, Limit: roomPage}
		if v.newest > u.last+roomPage {
			r.History = &wire.History{Conversation: id, To: v.newest, Backward: true, Limit: roomPage}
		}
	case askProfile:
		r.Profiles = &wire.GetProfiles{Users: []string{UserName(c.First + int(u.number))}}
	case askMark:
		r.Acknowledge = &wire.Acknowledge{Marks: []*wire.Mark{{Conversation: id, Delivered: u.last, Read: u.last}}}
	case askSend:
		r.Send = c.roomSend(v)
	case askState:
		r.State = &wire.GetState{Conversation: id}
	}
	return r
}

// viewerTake handles one item from the server.
func (c *clients) viewerTake(u *client, m *wire.ServerMessage) {
	v := c.viewer(u)
	switch {
	case m.ReplyTo != 0:
		c.viewerReply(u, m)
	case m.Message != nil:
		u.pushes++
		c.viewerPushed(u, m.Message)
	case m.State != nil, m.Marks != nil, m.Amendment != nil, m.Expired != nil, m.Deletions != nil:
		u.pushes++
	case m.Check != nil && m.Check.Pushes > u.pushes:
		c.tally.Missed += m.Check.Pushes - u.pushes
		u.pushes = m.Check.Pushes
		c.want(u, askSync)
	case m.Welcome != nil:
		if v.stream == 0 {
			v.stream = m.Welcome.Stream
		}
		c.enter(u)
		c.want(u, askSync)
	case m.GoingAway != nil:
		c.goAway(u, time.Duration(m.GoingAway.RetryAfterMs)*time.Millisecond)
	}
}

func (c *clients) viewerPushed(u *client, m *wire.Message) {
	v := c.viewer(u)
	v.newest = max(v.newest, m.Seq)
	switch {
	case !v.showing || m.Seq > u.last+1:
		if !v.showing || len(v.early) < roomPage { // with more, it skips to the newest page
			v.early = append(v.early, &wire.Message{Seq: m.Seq, Text: strings.Clone(m.Text)})
		}
		if v.showing && v.asked&askPage == 0 {
			c.want(u, askPage)
		}
	case m.Seq == u.last+1:
		c.roomGot(u, m)
		c.takeEarly(u)
	case m.Seq > u.late && m.Seq != v.own:
		c.flaws.add(doubled, "room: user %d got sequence %d again", u.number, m.Seq)
	}
}

// takeEarly takes the pushes that no longer follow a gap.
func (c *clients) takeEarly(u *client) {
	v := c.viewer(u)
	for len(v.early) > 0 && v.early[0].Seq <= u.last+1 {
		if m := v.early[0]; m.Seq == u.last+1 {
			c.roomGot(u, m)
		}
		v.early = v.early[1:]
	}
}

func (c *clients) viewerReply(u *client, m *wire.ServerMessage) {
	v, kind := c.viewer(u), requests(m.ReplyTo)
	v.asked &^= kind
	c.touch(u)
	if m.Error != nil {
		c.viewerRefused(u, kind, m.Error)
		return
	}
	v.refusals = 0
	switch {
	case m.SyncPage != nil:
		v.cursor = append(v.cursor[:0], m.SyncPage.Cursor...)
		for _, s := range m.SyncPage.States {
			v.newest = max(v.newest, s.Last)
		}
		if v.joined && (!v.showing || v.newest > u.last) {
			v.wanted |= askPage
		}
	case kind == askJoin:
		c.room.id = append(c.room.id[:0], m.State.GetConversation()...)
		v.joined, v.newest, c.moved = true, m.State.GetLast(), c.now
		v.wanted |= askPage | askProfile
	case m.State != nil:
		c.room.last = max(c.room.last, m.State.Last)
	case m.Page != nil:
		c.viewerPage(u, m.Page)
	case m.Sent != nil:
		c.roomSent(u, m.Sent.Seq)
		if v.showing {
			c.takeEarly(u) // a later message's push can precede the acknowledgement
		}
	}
}

func (c *clients) viewerRefused(u *client, kind requests, e *wire.Error) {
	c.countRefusal(viewerRequestNames[kind], e)
	v, wait := c.viewer(u), patience(e)
	if code := parley.Code(e.Code); !code.Retry() && code != parley.SlowMode {
		c.flaws.add(refused, "room: user %d: %s: %s", u.number, e.Name, e.Message)
		wait = c.Patience
	}
	backoff := min(time.Second<<min(v.refusals, 5), 30*time.Second)
	wait = max(wait, backoff/2) + time.Duration(c.random.Int64N(int64(backoff/2)))
	v.refusals++
	v.wanted, v.holds = v.wanted|kind, c.now+wait
	c.later(u, wait)
}

func (c *clients) viewerPage(u *client, p *wire.Page) {
	v := c.viewer(u)
	if p.From > u.last+1 {
		if v.showing {
			c.flaws.add(stuck, "room: user %d fell behind, and skipped %d messages", u.number, p.From-1-u.last)
		}
		u.last = p.From - 1
	}
	for _, item := range p.Items {
		if m := item.Message; m != nil && m.Seq == u.last+1 {
			c.roomGot(u, m)
		}
	}
	c.takeEarly(u)
	u.late = max(u.late, u.last)
	if !v.showing {
		v.showing = true
		c.room.showing++
		c.moved, c.lastIn = c.now, c.now
		c.markAfter(u, time.Duration(c.random.Int64N(int64(roomMarkEvery))))
	}
	if v.newest > u.last {
		v.wanted |= askPage
	}
}
