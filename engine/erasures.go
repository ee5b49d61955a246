package engine

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/store/kv"
	"github.com/parleychat/parley/tiering/segment"
)

// erasure is messages of a conversation whose bodies are to leave the disk. The machine
// says so (Tx.Erase); the flush of its head puts a line into the catalogue, which stays
// until they have left. So the lines are exactly the messages that wait for it: those of a
// conversation do not overlap.
type erasure struct {
	segment.Key
	messages parley.SeqRange
	since    int64 // stamp of the command, in microseconds
}

// Erase says that the bodies of messages, of the command's conversation or of a companion,
// are to leave the disk, within Options.EraseWithin. They keep their places: a reader finds each sequence as before,
// with its body or without. That nobody is shown it any more is the machine's to see to.
// What is beyond the last sequence is left out, and what was erased before may be in the
// range again.
func (tx *Tx) Erase(c *Conversation, r parley.SeqRange) {
	r.From, r.To = max(r.From, 1), min(r.To, c.last)
	if r.Empty() {
		return
	}
	s := tx.head.share(tx.p.id)
	s.erasures = append(s.erasures, erasure{segment.Key{Partition: tx.p.id, Conversation: c.id}, r, tx.time})
	tx.head.erases(tx.time)
}

// erasures are those of the head, in the order of the catalogue. Those of a conversation
// are as old as its oldest.
func (h *head) erasures() (all []erasure) {
	for i := range h.shares {
		all = append(all, h.shares[i].erasures...)
	}
	slices.SortFunc(all, func(a, b erasure) int {
		return cmp.Or(a.Compare(b.Key), cmp.Compare(a.messages.From, b.messages.From))
	})
	for rest := all; len(rest) > 0; {
		n := sameKey(rest)
		oldest := slices.MinFunc(rest[:n], func(a, b erasure) int { return cmp.Compare(a.since, b.since) }).since
		for i := range rest[:n] {
			rest[i].since = oldest
		}
		rest = rest[n:]
	}
	return all
}

// sameKey is how many erasures are of the first one's conversation.
func sameKey(all []erasure) int {
	n := 1
	for n < len(all) && all[n].Key == all[0].Key {
		n++
	}
	return n
}

// without is what is left of wanted ranges without those that stand: both are in order, and
// the standing ones do not overlap; nor does what is left.
func without(wanted, standing []erasure) (left []erasure) {
	next := parley.Seq(1)
	for _, w := range wanted {
		next = max(next, w.messages.From)
		for next <= w.messages.To {
			for len(standing) > 0 && standing[0].messages.To < next {
				standing = standing[1:]
			}
			part := w
			part.messages.From = next
			if len(standing) > 0 && standing[0].messages.From <= w.messages.To {
				part.messages.To = standing[0].messages.From - 1
				next = standing[0].messages.To + 1
			} else {
				next = w.messages.To + 1
			}
			if !part.messages.Empty() {
				left = append(left, part)
			}
		}
	}
	return left
}

func erasureKey(k segment.Key, from parley.Seq) []byte {
	b := binary.BigEndian.AppendUint16([]byte{keyErasure}, uint16(k.Partition))
	b = append(b, k.Conversation[:]...)
	return binary.BigEndian.AppendUint64(b, uint64(from))
}

// erasureSize is that of a line's value: to (8), since (8).
const erasureSize = 8 + 8

func (x *erasure) put(b kv.Batch) error {
	v := binary.LittleEndian.AppendUint64(nil, uint64(x.messages.To))
	return b.Set(erasureKey(x.Key, x.messages.From), binary.LittleEndian.AppendUint64(v, uint64(x.since)))
}

func parseErasure(k, v []byte) (x erasure, err error) {
	if len(k) != 27 || len(v) != erasureSize {
		return x, fmt.Errorf("%w: invalid erasure entry (%d-byte key, %d-byte value)", ErrCorrupt, len(k), len(v))
	}
	x.Partition, x.Conversation = parley.PartitionID(binary.BigEndian.Uint16(k[1:])), parley.ConversationID(k[3:19])
	x.messages.From = parley.Seq(binary.BigEndian.Uint64(k[19:]))
	x.messages.To = parley.Seq(binary.LittleEndian.Uint64(v))
	x.since = int64(binary.LittleEndian.Uint64(v[8:]))
	return x, nil
}

// erasureLines reads the lines of erasures in their order.
type erasureLines struct {
	c      *catalogue
	it     kv.Iterator
	opened time.Time
	begun  bool
	more   bool
	next   erasure // where there are more
}

func (c *catalogue) erasureLines() (*erasureLines, error) {
	l := &erasureLines{c: c}
	return l, l.open()
}

// open begins to read the lines as they are now.
func (l *erasureLines) open() error {
	it, err := l.c.db.NewIter([]byte{keyErasure}, []byte{keyErasure + 1})
	if err != nil {
		return fmt.Errorf("catalogue: %w", err)
	}
	l.it, l.opened, l.begun = it, time.Now(), false
	return nil
}

// linesOpen is how long a merge reads the lines as they were: the catalogue keeps all that it had then,
// in memory and on the disk, and a quiet merge takes hours.
const linesOpen = time.Minute

// refresh opens them, if they are not open yet, or old.
func (l *erasureLines) refresh() error {
	old := l.it
	if old != nil && time.Since(l.opened) < linesOpen {
		return nil
	}
	if err := l.open(); err != nil || old == nil {
		return err
	}
	return old.Close()
}

func (l *erasureLines) close() error {
	if l.it == nil {
		return nil
	}
	return l.it.Close()
}

// of are those of a conversation that have messages of a range. Conversations are asked for in
// order: where the next line is of a later one, nothing is looked for.
func (l *erasureLines) of(k segment.Key, r parley.SeqRange) (all []erasure, err error) {
	if l.begun && (!l.more || l.next.Compare(k) > 0) {
		return nil, nil
	}
	l.begun = true
	err = l.take(l.it.SeekLT(erasureKey(k, r.From+1))) // it may reach into the range
	if err == nil && (!l.more || l.next.Key != k || l.next.messages.To < r.From) {
		err = l.take(l.it.Next())
	}
	for err == nil && l.more && l.next.Key == k && l.next.messages.From <= r.To {
		all = append(all, l.next)
		err = l.take(l.it.Next())
	}
	return all, err
}

// each calls f for every line, until it returns an error.
func (l *erasureLines) each(f func(x *erasure) error) error {
	err := l.take(l.it.First())
	for err == nil && l.more {
		if err = f(&l.next); err == nil {
			err = l.take(l.it.Next())
		}
	}
	return err
}

// take reads the line at which the iterator stands, if there is one.
func (l *erasureLines) take(ok bool) (err error) {
	if l.more = ok; ok {
		l.next, err = parseErasure(l.it.Key(), l.it.Value())
	}
	return errors.Join(err, l.it.Error())
}

// countErasures counts the messages in all lines, when the catalogue is opened.
func (c *catalogue) countErasures() error {
	lines, err := c.erasureLines()
	if err != nil {
		return err
	}
	err = lines.each(func(x *erasure) error {
		c.erasing.Add(int64(x.messages.Len()))
		return nil
	})
	return errors.Join(err, lines.close())
}

// putErasures adds what of a head's is not in the catalogue yet, and returns how many
// messages these are. The lines are locked.
func (c *catalogue) putErasures(b kv.Batch, wanted []erasure) (fresh int64, err error) {
	err = c.changeErasures(wanted, func(wanted, standing []erasure) error {
		left := without(wanted, standing)
		fresh += messagesIn(left)
		return putAll(b, left)
	})
	return fresh, err
}

// addErasures is putErasures in a batch of its own.
func (c *catalogue) addErasures(wanted []erasure) error {
	b := c.db.NewBatch()
	defer func() { _ = b.Close() }()
	c.erasures.Lock()
	defer c.erasures.Unlock()
	fresh, err := c.putErasures(b, wanted)
	if err != nil || fresh == 0 {
		return err
	}
	if err := commitBatch(b); err != nil {
		return err
	}
	c.erasing.Add(fresh)
	return nil
}

// appendErasure adds a message to erasures that are in order, and end before it.
func appendErasure(all []erasure, k segment.Key, s parley.Seq, since int64) []erasure {
	if n := len(all); n > 0 && all[n-1].Key == k && all[n-1].messages.To == s-1 {
		all[n-1].messages.To = s
		return all
	}
	return append(all, erasure{k, parley.SeqRange{From: s, To: s}, since})
}

// takeErasures takes away what has been erased, and returns how many messages these are.
// The lines are locked.
func (c *catalogue) takeErasures(b kv.Batch, erased []erasure) (gone int64, err error) {
	if mutant.On(mutant.ErasureForgotten) {
		erased = slices.Clone(erased)
		for i := range erased {
			erased[i].messages = parley.SeqRange{From: 1, To: math.MaxInt64} // all of the conversation
		}
	}
	err = c.changeErasures(erased, func(erased, standing []erasure) error {
		for i := range standing {
			if err := b.Delete(erasureKey(standing[i].Key, standing[i].messages.From)); err != nil {
				return err
			}
		}
		left := without(standing, erased)
		gone += messagesIn(standing) - messagesIn(left)
		return putAll(b, left)
	})
	return gone, err
}

// changeErasures calls f for those of each conversation, with what stands in the catalogue
// between the first and the last of them: there may be a million more.
func (c *catalogue) changeErasures(all []erasure, f func(some, standing []erasure) error) error {
	if len(all) == 0 {
		return nil
	}
	lines, err := c.erasureLines()
	if err != nil {
		return err
	}
	for len(all) > 0 && err == nil {
		n, r := sameKey(all), all[0].messages
		for i := range all[:n] {
			r.To = max(r.To, all[i].messages.To)
		}
		var standing []erasure
		if standing, err = lines.of(all[0].Key, r); err == nil {
			err = f(all[:n], standing)
		}
		all = all[n:]
	}
	return errors.Join(err, lines.close())
}

func putAll(b kv.Batch, all []erasure) error {
	for i := range all {
		if err := all[i].put(b); err != nil {
			return err
		}
	}
	return nil
}

func messagesIn(all []erasure) (n int64) {
	for i := range all {
		n += int64(all[i].messages.Len())
	}
	return n
}
