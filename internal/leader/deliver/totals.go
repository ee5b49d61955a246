package deliver

import (
	"cmp"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/leader/watch"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/wire"
)

// However many viewers react, a room gets one push of totals in totalsEvery.
const (
	totalsEvery = time.Second
	totalsBytes = 1 << 10 // a push takes no further message beyond this size
	totalsMax   = 256     // messages that wait in a room; the oldest is dropped
)

// roomTotals has the latest counts of the messages whose reactions have changed since they were pushed.
type roomTotals struct {
	staff   []parley.UserID
	pending []*rules.ReactionTotals // by sequence
}

func (r *roomTotals) set(x *rules.ReactionTotals) {
	i, found := slices.BinarySearchFunc(r.pending, x, func(a, b *rules.ReactionTotals) int { return cmp.Compare(a.Seq, b.Seq) })
	if found {
		r.pending[i] = x
		return
	}
	r.pending = slices.Insert(r.pending, i, x)
	if len(r.pending) > totalsMax {
		r.pending = slices.Delete(r.pending, 0, 1)
	}
}

// take returns the totals for one push. The newest messages come first, because they are on the viewers' screens.
func (r *roomTotals) take() (list []*wire.ReactionTotals) {
	for size := 0; size < totalsBytes && len(r.pending) > 0; {
		x := r.pending[len(r.pending)-1]
		r.pending = r.pending[:len(r.pending)-1]
		w := &wire.ReactionTotals{Seq: uint64(x.Seq)}
		for _, reaction := range x.Reactions {
			w.Reactions = append(w.Reactions, &wire.Reaction{Emoji: reaction.Emoji, Count: uint32(reaction.Count)})
		}
		list, size = append(list, w), size+w.SizeVT()
	}
	return list
}

func (d *Deliverer) noteTotals(t *chat.Told) {
	k := watch.Key{Tenant: t.Tenant, Conversation: t.Conversation}
	r := d.totals[k]
	if r == nil {
		r = &roomTotals{}
		d.totals[k] = r
		d.totalsDue.Wake()
	}
	r.staff = append(r.staff[:0], t.To...)
	r.set(rules.TotalsOf(t))
}

// pushTotals sends an amendment of no message, which older clients count and ignore.
func (d *Deliverer) pushTotals() (pause time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	pause = work.Idle
	for k, r := range d.totals {
		d.users = d.opts.Audience.appendRecipients(d.users[:0], k.Conversation, r.staff)
		d.opts.Sockets.Push(d.users, 0, &wire.ServerMessage{Amendment: &wire.Amendment{Conversation: k.Conversation[:], Totals: r.take()}})
		if len(r.pending) == 0 {
			delete(d.totals, k)
		} else {
			pause = totalsEvery
		}
	}
	d.opts.Sockets.Flush()
	return pause
}
