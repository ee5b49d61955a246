package e2ee

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client/internal/layer"
	"github.com/parleychat/parley/wire"
)

const (
	expireBatch = 1000        // messages in one transaction
	expireEvery = time.Minute // at least, because timers stand still while the machine sleeps
)

// expiry is an entry of tableExpiry.
type expiry struct {
	at  int64
	id  parley.ConversationID
	seq uint64
}

func (x expiry) key() []byte {
	return slices.Concat([]byte{tableExpiry}, seqField(uint64(x.at)), x.id[:], seqField(x.seq))
}

func expiryOf(key []byte) expiry {
	return expiry{int64(binary.BigEndian.Uint64(key[1:])), parley.ConversationID(key[9:25]), binary.BigEndian.Uint64(key[25:])}
}

// keepMessage stores a message with its file keys, and starts its timer. The server can make the
// timer end early, as it can delete any message, but not later than after a full period of running time.
func (c *change) keepMessage(seq uint64, p *plaintext, content *wire.Content, own bool) {
	if timer := time.Duration(content.GetTimer()) * time.Second; timer > 0 {
		var age time.Duration
		if c.w.s.clockKnown.Load() {
			age = min(max(c.w.s.now().Sub(time.UnixMicro(p.At)), 0), timer)
		}
		c.w.s.e.timerClock.start(p, timer-age)
		c.w.s.e.timerClock.save(c.txn)
		c.putBytes(expiry{p.Expires, c.id, seq}.key(), []byte{1})
		signal(c.w.s.e.timers) // its transaction waits for this one
	}
	if content != nil {
		c.remove(c.key(tableWanted, seqField(seq)))
	}
	c.keep(seq, nil, p)
	c.keepFiles(seq, content.GetFiles(), own)
}

// cancelTimers forgets the timers after a sequence, which a restored server gives to other messages.
func (t *txn) cancelTimers(after uint64) {
	for key := range t.scan([]byte{tableExpiry}) {
		if x := expiryOf(key); x.id == t.id && x.seq > after {
			t.remove(key)
		}
	}
}

func (h hook) Expire(owner layer.Owner) {
	stop := make(chan struct{})
	h.mu.Lock()
	h.stop = stop
	h.mu.Unlock()
	pause, err := h.expire(owner) // before the application can read
	h.background.Go(func() {
		for err == nil {
			select {
			case <-stop:
				return
			case <-h.timers:
			case <-time.After(pause):
			}
			pause, err = h.expire(owner)
		}
		owner.Fail(err)
	})
}

// expire deletes the messages whose timer has ended, and returns the time until the next.
func (e *Encryption) expire(owner layer.Owner) (time.Duration, error) {
	for {
		var due []expiry
		pause, now := expireEvery, e.timerClock.now()
		err := e.vault.write(parley.ConversationID{}, func(t *txn) error {
			pending := false
			for key := range t.scan([]byte{tableExpiry}) {
				x := expiryOf(key)
				if left := time.UnixMicro(x.at).Sub(now); left > 0 || len(due) == expireBatch {
					pause, pending = min(pause, left), true
					break
				}
				due = append(due, x)
			}
			if pending && now.Sub(e.clockSaved) >= expireEvery { // so that the running time adds up over restarts
				e.clockSaved = now
				e.timerClock.save(t)
			}
			return nil
		})
		if err != nil || len(due) == 0 {
			return pause, err
		}
		due, err = e.postpone(due)
		if err != nil {
			return 0, err
		}
		if err := e.deleteExpired(owner, due); err != nil {
			return 0, err
		}
	}
}

// postpone moves the entries of messages whose timer a jump of the clock has postponed, and returns the others.
func (e *Encryption) postpone(entries []expiry) (due []expiry, err error) {
	err = e.vault.write(parley.ConversationID{}, func(t *txn) error {
		for _, x := range entries {
			t.id = x.id
			p, _ := t.plaintext(x.seq, nil)
			at, ended := e.timerClock.end(p)
			if ended || at <= x.at {
				due = append(due, x)
				continue
			}
			t.remove(x.key())
			t.putBytes(expiry{at, x.id, x.seq}.key(), []byte{1})
			e.timerClock.save(t)
		}
		return nil
	})
	return due, err
}

// deleteExpired deletes the client's copy first, so that a crash cannot leave it without a timer.
func (e *Encryption) deleteExpired(owner layer.Owner, due []expiry) error {
	seqs := make(map[parley.ConversationID][]parley.Seq)
	for _, x := range due {
		seqs[x.id] = append(seqs[x.id], parley.Seq(x.seq))
	}
	if err := owner.Hide(seqs); err != nil {
		return err
	}
	return e.vault.write(parley.ConversationID{}, func(t *txn) error {
		for _, x := range due {
			t.id = x.id
			t.remove(x.key())
			if p, _ := t.plaintext(x.seq, nil); p != nil { // what remains tells it from a message that is missing
				t.purge(x.seq, x.seq)
				t.put(t.key(tableMessage, seqField(x.seq)), plaintext{At: p.At, Digest: p.Digest, Expires: p.Expires})
			}
		}
		return nil
	})
}
