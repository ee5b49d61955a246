package rules

import (
	"bytes"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// A run is one Told for consecutive messages of one stream that have no extras, and the same kind, time and origin.
// The Told describes the first. Sequence, ordinal, version and number rise by one with each of the others.
//
// These limits keep a run well below what may wait for a session. A longer message is a run of one.
const (
	runMessagesMax = 256
	runBytesMax    = 64 << 10
)

// WholeRuns marks a Deliverer that looks at RunOf. Any other gets a Told for each message.
type WholeRuns struct{ Deliverer }

// RunOf returns the bodies of all messages of a run, or nil if t is something else. They are valid until Deliver returns.
func RunOf(t *Told) [][]byte { return t.run }

// DetachRun makes a Told own the bodies of its run, and returns the memory that they take.
func DetachRun(t *Told) (size int) {
	const sliceSize = 24
	t.run = slices.Clone(t.run)
	for i, body := range t.run {
		t.run[i] = bytes.Clone(body)
		size += sliceSize + len(body)
	}
	return size
}

// openRun is what a send must match to join the last run.
type openRun struct {
	told      int      // len(Effects.told) while the run is its last entry; 0 if there is no run
	sender    [40]byte // the conversation, user and stream with which the command begins
	partition parley.PartitionID
	index     uint64 // of the first command
	time      int64
	bytes     int
}

// isPlain reports whether the body of a send has nothing but its header and content.
func isPlain(body []byte) bool { return body[SendHeaderSize-1]&(extrasBit|noticeBit|replyBit) == 0 }

// beginRun sets the message of t, the last Told, whose command is a plain send.
func (x *Effects) beginRun(tx *engine.Tx, t *Told) {
	c, m, r := t.command, &t.Message, &x.open
	m.Conversation, m.Seq, m.Ordinal, m.At = t.Conversation, t.Seq, t.Ordinal, TimeOf(tx.Time())
	m.From, m.Stream, m.Number, m.Kind = SendOf(c.Body)
	m.Body = c.Body[SendHeaderSize:]
	x.bodies = append(x.bodies, m.Body)
	t.run = x.bodies[len(x.bodies)-1:]
	r.told, r.sender, r.partition, r.index = len(x.told), [40]byte(c.Body), c.Partition, c.Index
	r.time, r.bytes = tx.Time(), len(m.Body)
}

// extendRun adds an accepted send to the last run, and reports whether it could. No other command of the
// partition may lie in between, so the recipients are the same.
func (x *Effects) extendRun(tx *engine.Tx, c *engine.Command, seq parley.Seq, version parley.Version) bool {
	if x == nil || !tx.Live() || x.open.told == 0 || x.open.told != len(x.told) {
		return false
	}
	r, t, body := &x.open, &x.told[len(x.told)-1], c.Body[SendHeaderSize:]
	n := len(t.run)
	next := c.Partition == r.partition && c.Index == r.index+uint64(n) &&
		seq == t.Seq+parley.Seq(n) && version == t.Version+parley.Version(n)
	if !next || n == runMessagesMax || r.bytes+len(body) > runBytesMax || tx.Time() != r.time || tx.Origin() != t.Origin ||
		c.Body[SendHeaderSize-1] != byte(t.Message.Kind) || !bytes.HasPrefix(c.Body, r.sender[:]) {
		return false
	}
	r.bytes += len(body)
	x.bodies = append(x.bodies, body)
	t.run = x.bodies[len(x.bodies)-n-1:]
	return true
}

// splitRuns replaces each run with a Told for each of its messages.
func (x *Effects) splitRuns() {
	before, end := len(x.told), 0
	for i := range x.told {
		end += max(len(x.told[i].run), 1)
	}
	x.told = slices.Grow(x.told, end-before)[:end]
	for i := before - 1; i >= 0; i-- { // backwards, so that nothing is overwritten before it has moved
		run := x.told[i].run
		x.told[i].run = nil
		for n := max(len(run), 1) - 1; n >= 0; n-- {
			end--
			t := &x.told[end]
			if end != i {
				*t = x.told[i]
			}
			if m := &t.Message; n > 0 {
				t.Seq, t.Ordinal, t.Version = t.Seq+parley.Seq(n), t.Ordinal+parley.Ordinal(n), t.Version+parley.Version(n)
				m.Seq, m.Ordinal, m.Number, m.Body, t.First = t.Seq, t.Ordinal, m.Number+parley.Number(n), run[n], false
			}
		}
	}
}
