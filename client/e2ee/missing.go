package e2ee

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"iter"
	"math"
	"slices"
	"time"

	"github.com/parleychat/parley/internal/mls"
	"github.com/parleychat/parley/internal/mls/mlswire"
	"github.com/parleychat/parley/wire"
)

const (
	resendAgeMax = 90 * 24 * time.Hour // of a message that is asked for or resent
	surveyMax    = 50                  // pages of 200 messages that are searched for what to ask for
)

// wanted is a message that this device asks its author's devices for, as the server describes it.
type wanted struct {
	Sender, Digest []byte
	At             int64
	Edit           bool   `json:",omitempty"` // the device has the message, and lacks only its latest edit
	EditDigest     []byte `json:",omitempty"`
}

func (t *txn) wanted(seq uint64) (x wanted, found bool) {
	found = t.get(t.key(tableWanted, seqField(seq)), &x)
	return x, found
}

// allWanted yields the wanted messages in some spans.
func (t *txn) allWanted(in spans) iter.Seq2[uint64, wanted] {
	return func(yield func(uint64, wanted) bool) {
		for key, value := range t.scan(t.key(tableWanted)) {
			var x wanted
			if seq := binary.BigEndian.Uint64(key[keyFields:]); in.has(seq) {
				if t.decode(value, &x); !yield(seq, x) {
					return
				}
			}
		}
	}
}

func (s *session) tooOld(at int64) bool { return s.now().Sub(time.UnixMicro(at)) > resendAgeMax }

// miss records a ciphertext that this device cannot read.
func (c *change) miss(m *wire.Message) {
	switch hash, d := mlswire.UserHash(m.From), digestOf(m.Data); {
	case m.From == "" || c.w.s.tooOld(m.At):
		c.lose(span(m.Seq, m.Seq))
	default:
		c.put(c.key(tableWanted, seqField(m.Seq)), wanted{Sender: hash[:], Digest: d[:], At: m.At})
		c.state.Top, c.state.Untold, c.state.Urgent = max(c.state.Top, m.Seq), true, true
		if hash != c.w.s.hash && c.w.unread(m) {
			c.markUnseen(m.Seq)
		}
	}
}

// lose records messages that this device cannot read and does not ask for.
func (c *change) lose(lost spans) {
	c.state.Lost = c.state.Lost.with(lost)
}

// outdate has the client read messages again.
func (c *change) outdate(seqs spans) {
	if len(seqs) > 0 {
		c.state.Stale = c.state.Stale.with(seqs)
		c.w.outdated++
	}
}

// giveUp stops asking for the messages that f selects.
func (c *change) giveUp(in spans, f func(wanted) bool) {
	var lost spans
	for seq, x := range c.allWanted(in) {
		if f(x) {
			c.remove(c.key(tableWanted, seqField(seq)))
			c.state.Untold = true
			if x.Edit {
				c.state.EditDeclined = true
			} else {
				lost.push(seq, false)
			}
		}
	}
	if len(lost) > 0 {
		c.lose(c.bridge(lost, nil))
		c.outdate(lost)
	}
}

// found records that messages which were missing are stored now.
func (c *change) found(seqs spans) {
	st := &c.state
	c.outdate(seqs)
	st.Lost, st.Unknown = st.Lost.without(seqs).limit(spansMax), st.Unknown.without(seqs).limit(spansMax)
	st.Untold = st.Untold || len(seqs) > 0
	c.unmark(seqs)
}

// bridge joins spans that have neither a stored message nor one of keep between them.
func (t *txn) bridge(s, keep spans) (joined spans) {
	for _, x := range s {
		if n := len(joined) - 1; n >= 0 && !keep.overlaps(joined[n].To+1, x.From-1) {
			next, _ := t.tx.seek(t.key(tableMessage, seqField(joined[n].To+1)))
			if next == nil || bytes.Compare(next, t.key(tableMessage, seqField(x.From))) >= 0 {
				joined[n].To = x.To
				continue
			}
		}
		joined = append(joined, x)
	}
	return joined
}

// rewindTo sets the cursor. Every later message is read again, and any that it jumps over is skipped.
func (c *change) rewindTo(seq uint64) {
	st := &c.state
	c.w.membership = membership{}
	c.outdate(span(seq+1, st.Seq))
	st.Unknown = st.Unknown.with(span(max(st.Seq, st.Since)+1, seq))
	st.Seq, st.Unknown, st.Lost = seq, st.Unknown.within(1, seq), st.Lost.within(1, seq)
}

// rejoined has the survey look at what was deleted while the user was no member. They may never have read it.
func (c *change) rejoined() {
	st := &c.state
	if again := span(st.Since+1, min(st.Forgotten, st.Seq)); len(again) > 0 {
		st.Lost, st.Unknown = st.Lost.without(again), st.Unknown.with(again)
	}
	st.Forgotten = 0
}

// credentials returns a digest of what others decide this device's requests by, or nil if it is unlinked.
func (c *change) credentials() ([]byte, error) {
	account, err := c.mls.Account()
	if err != nil || !account.Listed {
		return nil, err
	}
	handovers, err := c.mls.Handovers(c.w.s.now())
	d := digestOf(fmt.Appendf(nil, "%x %x %t %x", account.Key, c.w.s.key, account.Holder, handovers))
	return d[:], err
}

// askAgain asks for what was declined or given up, if the device has other credentials than at the time.
// It uses a new recipient, by which it knows the declines that are still in flight.
func (c *change) askAgain() error {
	st := &c.state
	credentials, err := c.credentials()
	if err != nil || st.Out || !c.w.s.notes.Load() || c.w.s.importing.Load() || bytes.Equal(credentials, st.AskedAs) {
		return err
	}
	st.AskedAs = credentials
	if credentials == nil {
		return nil
	}
	st.Imported = st.Imported || st.EditDeclined
	st.EditDeclined, st.CheckResponses = false, st.CheckResponses || st.Seq > st.Since
	lost := st.Lost.within(max(st.Since, st.Forgotten)+1, st.Seq)
	again := slices.Clone(lost)
	for i, x := range lost { // up to the next stored message, so that the survey sees whether the user joined later
		again[i].To = st.Seq
		for next := range c.messages(span(x.To+1, st.Seq)) {
			again[i].To = next - 1
			break
		}
	}
	c.outdate(lost)
	st.Lost, st.Unknown = st.Lost.without(lost), st.Unknown.with(again)
	if st.Asking != nil {
		st.Asked, st.Asking, st.Untold, st.Urgent = st.Asking, nil, true, true
	}
	return nil
}

// adopt finds the gaps in what version 0.2 has stored.
func (c *change) adopt() {
	st := &c.state
	var stored spans
	for key := range c.scan(c.key(tableMessage)) {
		if len(key) == keyFields+8 {
			stored.push(binary.BigEndian.Uint64(key[keyFields:]), false)
		}
	}
	st.Unknown, st.Tracked = span(st.Since+1, st.Seq).without(stored).limit(spansMax), true
	c.kept = span(1, st.Top)
}

// survey looks at the messages that were skipped, newest first, for those to ask for.
func (w *worker) survey() error {
	if len(w.state.Unknown) == 0 || !w.s.notes.Load() {
		return nil
	}
	if err := w.fetchReadMark(); err != nil {
		return err
	}
	var v surveyor
	for pages := 0; len(w.state.Unknown) > 0; pages++ {
		unknown := w.state.Unknown
		from, to := unknown[0].From, unknown[len(unknown)-1].To
		page := &wire.Page{}
		if pages < surveyMax && !v.ancient {
			var err error
			page, err = w.fetchUnknown(from, to)
			if temporary(err) {
				return err
			}
		}
		next := v
		err := w.update(func(c *change) error {
			next = v
			if page.GetFrom() == 0 || page.From > to || page.To < to {
				c.lose(unknown)
				c.outdate(unknown)
				c.state.Unknown = nil
				return nil
			}
			next.read(c, page, to)
			return nil
		})
		v = next
		if err != nil {
			return err
		}
	}
	return nil
}

// fetchUnknown returns the newest page of a range, with the first bodies of the skipped messages.
func (w *worker) fetchUnknown(from, to uint64) (*wire.Page, error) {
	page, err := w.fetchPage(from, to, true)
	for m := range messagesOf(&wire.ServerMessage{Page: page}) {
		if err == nil && w.state.Unknown.has(m.Seq) {
			err = w.fetchOriginal(m)
		}
	}
	return page, err
}

// surveyor reads history backwards.
type surveyor struct {
	from    uint64 // of the previous page
	outside bool   // the user was no member here
	ancient bool   // messages from here on are too old
}

func (v *surveyor) read(c *change, page *wire.Page, to uint64) {
	user, st := c.w.s.login.Welcome.User, &c.state
	v.outside = v.outside && v.from == to+1
	var lost, missed spans
	for _, item := range slices.Backward(page.Items) {
		m := item.Message
		stored, _ := c.plaintext(m.GetSeq(), nil)
		switch event := m.GetEvent(); {
		case m == nil:
			v.outside = false // the event that ended an earlier membership may be among these
		case event != nil && slices.Contains(eventUsers(m), user):
			v.outside = admits(event)
		case m.Kind != wire.Kind_KIND_CIPHERTEXT || m.Deleted || !st.Unknown.has(m.Seq) || stored.opened():
		case v.outside || m.From == "" || c.w.s.tooOld(m.At):
			lost, v.ancient = append(lost, mls.Span{From: m.Seq, To: m.Seq}), c.w.s.tooOld(m.At)
		default:
			c.miss(m)
			if !c.w.s.created { // version 0.2 has called it history
				missed = append(missed, mls.Span{From: m.Seq, To: m.Seq})
			}
		}
	}
	lost = spans(nil).with(lost)
	c.lose(c.bridge(lost, nil))
	c.outdate(lost.with(missed))
	st.Unknown, v.from = st.Unknown.without(span(page.From, math.MaxInt64)), page.From
}
