package bench

import (
	"sync"
	"sync/atomic"

	"github.com/parleychat/parley"
)

// conversation is a conversation of the load, with everything that anybody was told
// of it: by a receipt, by a push or by a page. All of them must say the same. It fills
// a line of memory.
type conversation struct {
	id   parley.ConversationID
	base uint64 // its last sequence before the load

	mu        sync.Mutex
	said      []said       // by sequence, from base+1 on
	confirmed atomic.Int32 // how many have said at the end that they read everything
	reread    atomic.Bool  // somebody reads it again at the end
}

// said is whose message stands under a sequence. The zero value is nobody's: it is not
// known yet.
type said struct {
	sender uint32 // his index + 1
	number uint32 // of the sender, in the conversation
}

// saidAhead bounds how far a sequence may lie beyond those that are known.
const saidAhead = 1 << 20

// learn notes that a message of a user has a sequence.
func (c *conversation) learn(seq uint64, user int32, number uint32) *flaw {
	c.mu.Lock()
	defer c.mu.Unlock()
	if seq <= c.base || seq > c.base+uint64(len(c.said))+saidAhead {
		return newFlaw(gapped, "number %d of user %d has sequence %d, far from the %d known sequences starting at %d", number, user, seq, len(c.said), c.base+1)
	}
	i, of := int(seq-c.base-1), said{uint32(user) + 1, number}
	for len(c.said) <= i {
		c.said = append(c.said, said{})
	}
	switch before := c.said[i]; before {
	case said{}:
		c.said[i] = of
	case of:
	default:
		return newFlaw(doubled, "sequence %d is number %d of user %d, but was number %d of user %d", seq, number, user, before.number, before.sender-1)
	}
	return nil
}

// top is the highest sequence that anybody was told of.
func (c *conversation) top() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.base + uint64(len(c.said))
}

// reach takes in that others were told of a sequence.
func (c *conversation) reach(top uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.base+uint64(len(c.said)) < top {
		c.said = append(c.said, said{})
	}
}

// unread counts the messages of others behind a user's read watermark, up to last. It
// reports false where not all of them are known.
func (c *conversation) unread(user int32, read, last uint64) (n uint64, known bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	read = max(read, c.base)
	if last > c.base+uint64(len(c.said)) {
		return 0, false
	}
	for seq := last; seq > read; seq-- {
		switch of := c.said[seq-c.base-1]; of.sender {
		case 0:
			return 0, false
		case uint32(user) + 1:
		default:
			n++
		}
	}
	return n, true
}

// judge says what is wrong with a conversation once nothing is under way: its sequences
// must have no gap, and each member's messages must stand there once, in his order.
func (c *conversation) judge(say func(*flaw)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	last := make(map[uint32]uint32)
	gaps := 0
	for i, of := range c.said {
		seq := c.base + uint64(i) + 1
		switch {
		case of.sender == 0:
			if gaps++; gaps == 1 {
				say(newFlaw(gapped, "conversation %v: no client received sequence %d of %d", c.id, seq, c.base+uint64(len(c.said))))
			}
			continue
		case of.number <= last[of.sender]:
			say(newFlaw(reordered, "conversation %v: number %d of user %d is stored after their number %d, at sequence %d", c.id, of.number, of.sender-1, last[of.sender], seq))
		case of.number != last[of.sender]+1 && gaps == 0:
			say(newFlaw(lost, "conversation %v: number %d of user %d directly follows their number %d, at sequence %d", c.id, of.number, of.sender-1, last[of.sender], seq))
		}
		last[of.sender] = max(last[of.sender], of.number)
	}
}

// place is a conversation as one of its members has it.
type place struct {
	id        parley.ConversationID
	held      held   // the sequences that he has
	marked    uint64 // his watermarks, as last sent
	seen      uint64 // with Scenario.SDK, the read watermark; marked is then only the delivered one
	unmarked  uint64 // the first sequence of another one above them; 0 where none is known
	pushed    uint64 // the last that came unasked, on this connection
	delivered uint64 // the watermarks of the other one of two, as last heard
	read      uint64
	number    uint32 // the last that he gave to a message
	dirty     bool   // listed to be sent
	repeated  bool   // listed in user.unconfirmed
	unread    bool   // with Scenario.SDK: the user plans to read it
	pulling   bool
	pair      bool // it has two members
	listed    bool // in the list that he compares at the end
}

// push takes a sequence that came unasked. Pushes of one connection are in order.
func (p *place) push(seq uint64) *flaw {
	before := p.pushed
	if seq > before {
		p.pushed = seq
		return nil
	}
	if seq == before {
		return newFlaw(doubled, "sequence %d was pushed again, after %d", seq, before)
	}
	return newFlaw(reordered, "sequence %d was pushed after %d", seq, before)
}

// hold notes a message of another one, and reports whether it was missing.
func (p *place) hold(seq uint64) bool {
	fresh := p.held.add(seq)
	if fresh && seq > p.marked && (p.unmarked == 0 || seq < p.unmarked) {
		p.unmarked = seq
	}
	return fresh
}

// markDue reports whether he holds, without a gap before it, a message of another one
// that he has not marked.
func (p *place) markDue() bool { return p.unmarked != 0 && p.held.prefix >= p.unmarked }

// mark raises his watermarks to what he holds and returns them.
func (p *place) mark() uint64 {
	p.marked, p.unmarked = p.held.prefix, 0
	if len(p.held.ahead) > 0 {
		p.unmarked = p.held.ahead[0].from
	}
	return p.marked
}

// peerMarked takes the watermarks of the other one of two.
func (p *place) peerMarked(delivered, read uint64) *flaw {
	if delivered < p.delivered || read < p.read {
		return newFlaw(marksWrong, "the peer's watermarks decreased from (%d, %d) to (%d, %d)", p.delivered, p.read, delivered, read)
	}
	p.delivered, p.read = delivered, read
	return nil
}
