package sockets

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// room is what one process knows of the room that its users view. Other processes view it too.
type room struct {
	id      []byte
	viewers []viewer // by client number
	showing int      // viewers that are connected and have their first page

	// A message is known by its stamp: the Unix time in nanoseconds at which it was due.
	stamps    map[uint64]int64 // by sequence
	sequences map[int64]uint64 // by stamp
	last      uint64           // the highest sequence seen
	filler    string           // the text after the stamp
	unacked   int
}

const stampDigits = 19

func newRoom(o *Options) *room {
	const words = " what a goal"
	return &room{
		viewers: make([]viewer, o.Users), stamps: map[uint64]int64{}, sequences: map[int64]uint64{},
		filler: strings.Repeat(words, o.Size/len(words)+1)[:o.Size-stampDigits],
	}
}

// scheduleRoom has the viewers write in turn. The intervals are even, because a room refuses bursts above its rate.
func (c *clients) scheduleRoom() {
	for c.loading && c.Rate > 0 && c.next <= c.now {
		c.late.record(c.now - c.next)
		u := &c.all[c.sent%len(c.all)]
		v := c.viewer(u)
		v.drafts = append(v.drafts, c.began.Add(c.next).UnixNano())
		c.touch(u)
		c.sent++
		c.room.unacked++
		c.tally.Sent++
		c.next += time.Duration(float64(time.Second) / c.Rate)
	}
}

func (c *clients) roomSend(v *viewer) *wire.Send {
	return &wire.Send{
		Conversation: c.room.id, Stream: v.stream, Number: v.acked + 1, Kind: wire.Kind(parley.KindText),
		Text: fmt.Sprintf("%0*d%s", stampDigits, v.drafts[0], c.room.filler),
	}
}

// roomSent takes the acknowledgement of a viewer's oldest draft. The sender gets no push for it.
func (c *clients) roomSent(u *client, seq uint64) {
	v := c.viewer(u)
	c.checkStamp(seq, v.drafts[0])
	c.ack.record(c.age(v.drafts[0]))
	v.drafts = v.drafts[1:]
	v.acked++
	c.room.unacked--
	c.tally.Acknowledged++
	v.own = seq
	skipOwn(u, v)
}

func skipOwn(u *client, v *viewer) {
	if v.own == u.last+1 {
		u.last++
	}
}

func (c *clients) age(stamp int64) time.Duration {
	return c.now - time.Duration(stamp-c.began.UnixNano())
}

// checkStamp checks that everybody has the same message at a sequence, and at no other.
func (c *clients) checkStamp(seq uint64, stamp int64) {
	r := c.room
	if known, ok := r.stamps[seq]; ok {
		if known != stamp {
			c.flaws.add(altered, "room: sequence %d has two different messages", seq)
		}
		return
	}
	if other, ok := r.sequences[stamp]; ok {
		c.flaws.add(doubled, "room: sequences %d and %d have the same message", other, seq)
	}
	r.stamps[seq], r.last = stamp, max(r.last, seq)
	if stamp != 0 {
		r.sequences[stamp] = seq
	}
}

// roomGot takes a viewer's next message. One that is not the generator's, such as a visitor's, has the stamp 0.
func (c *clients) roomGot(u *client, m *wire.Message) {
	v := c.viewer(u)
	u.last, c.moved = m.Seq, c.now
	skipOwn(u, v)
	var stamp int64
	if digits, ok := strings.CutSuffix(m.Text, c.room.filler); ok {
		stamp, _ = strconv.ParseInt(digits, 10, 64)
	}
	c.checkStamp(m.Seq, stamp)
	if stamp != 0 && v.showing {
		c.tally.Delivered++
		c.arrive.record(c.age(stamp))
	}
}

// roomBehind counts the viewers that lack a message or wait for a reply.
func (c *clients) roomBehind() (n int) {
	for i := range c.all {
		if v := &c.room.viewers[i]; !v.showing || c.all[i].last < c.room.last || v.wanted|v.asked != 0 {
			n++
		}
	}
	return n
}

// obeyRoom does the room's part of a command.
func (c *clients) obeyRoom(command string) {
	switch command {
	case "make":
		for i := range c.all {
			c.want(&c.all[i], askJoin)
		}
	case "stop": // the state names the last message, which another process may have written
		c.want(&c.all[0], askState)
	}
}

// roomSettled reports whether a command is done, or else what it waits for.
func (c *clients) roomSettled(command string) (done bool, what string) {
	r := c.room
	switch command {
	case "load", "mark":
		return true, ""
	case "stop":
		behind := c.roomBehind()
		return r.unacked+behind == 0, fmt.Sprintf("%d sends are not acknowledged, %d viewers lack messages", r.unacked, behind)
	}
	return r.showing == len(c.all), fmt.Sprintf("%d of %d viewers have the newest page", r.showing, len(c.all))
}
