package clustersim

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/shard"
)

// clients is what the users know. It outlives every fault.
type clients struct {
	active bool // they write new messages
	users  []*user
	guest  parley.Identity // joins and leaves the groups
	rooms  []*room
	boxes  []*outbox
	reads  []func() // confirmed, and not yet done

	newcomers        []*user // created after a split
	devices, offline []*device

	drafts, written int // the last number of a draft, and the last value

	// By partition, so that a child inherits them.
	newest   [partitions]int64 // the latest timestamp in a receipt
	valueSet [partitions]int   // the last value that was acknowledged
}

// user is connected to a gateway of their own.
type user struct {
	parley.Identity
	home   parley.PartitionID
	shards shard.Map // as far as redirects have shown them
}

type room struct {
	id        parley.ConversationID
	partition parley.PartitionID
	members   []*user
	last      parley.Seq // acknowledged
	bySeq     map[parley.Seq]*draft
}

// outbox is the stream of one user in one room.
type outbox struct {
	user   *user
	room   *room
	stream parley.StreamID
	drafts []*draft // number n at n-1
	acked  int      // all up to this number were acknowledged
}

type draft struct {
	body              string
	seq               parley.Seq // 0 until a receipt names it
	deleting, deleted bool
}

// marker starts every body, and is followed by a number that no other has, and a colon.
const marker = "#text-"

func (w *world) createClients(s *chat.Service) error {
	c, ctx := &w.clients, context.Background()
	for i := range 5 {
		l, err := s.Login(ctx, parley.DefaultTenant, fmt.Sprint("user-", i), chat.Device{})
		c.guest = l.Identity
		if err != nil {
			return err
		}
		c.users = append(c.users, &user{Identity: l.Identity, home: chat.DirectoryOf(s).Home(l.User), shards: w.shards})
	}
	c.users = c.users[:4]
	for _, u := range c.users {
		c.devices = append(c.devices, newDevice(u))
	}
	for i := range 8 {
		a, b := c.users[i%4], c.users[(i+1)%4]
		var id parley.ConversationID
		var err error
		if i < 4 {
			id, err = s.CreateDirect(ctx, a.Identity, b.User)
		} else {
			id, err = s.CreateGroup(ctx, a.Identity, "group", []parley.UserID{b.User})
		}
		if err != nil {
			return err
		}
		c.addRoom(id, a, b)
	}
	return nil
}

func (c *clients) addRoom(id parley.ConversationID, members ...*user) {
	r := &room{id: id, partition: shard.Partition(parley.DefaultTenant, id, partitions), members: members, bySeq: make(map[parley.Seq]*draft)}
	c.rooms = append(c.rooms, r)
	for _, u := range members {
		born := uint64(epoch.Add(-2 * time.Hour).Unix()) // before the slowest clock
		c.boxes = append(c.boxes, &outbox{user: u, room: r, stream: parley.StreamID(born<<32 | uint64(len(c.boxes)))})
	}
}

func (w *world) stepClients() {
	c := &w.clients
	for len(c.reads) > 0 {
		read := c.reads[0]
		c.reads = c.reads[1:]
		read()
	}
	for _, d := range c.devices {
		w.stepSync(d)
	}
	switch n := w.random.IntN(100); {
	case n < 12 && c.active, n < 50 && !c.active:
		w.send(pick(w, c.boxes))
	case n < 14 && c.active:
		w.startSync(pick(w, c.devices))
	case n < 16 && c.active:
		if p := w.believedLeader(w.anyShard()); p != nil {
			w.probe(p)
		}
	}
	// A request that began before the leader's services stopped for a split.
	for _, r := range w.shards {
		for _, n := range w.nodes {
			if p := n.members[r.From]; p != nil && p.stopped != nil && n.running(r.From) != nil && c.active && w.chance(20) {
				w.sendTo(p, p.stopped, pick(w, c.boxes))
			}
		}
	}
}

// reaches reports whether the leader of a shard in a user's map still has the whole range.
// Otherwise the user learns of the split.
func (w *world) reaches(u *user, p *member, r shard.Range) bool {
	if p.serves.To >= r.To {
		return true
	}
	u.shards = u.shards.With(p.serves)
	w.counts["redirects"]++
	return false
}

// send writes a few messages, and may repeat earlier ones first.
func (w *world) send(box *outbox) {
	if !w.clients.active && box.acked == len(box.drafts) {
		return
	}
	// The engine must also refuse a send that is not redirected.
	r := box.user.shards.Owner(box.room.partition)
	if p := w.leader(r.From); p != nil && (w.reaches(box.user, p, r) || w.chance(50)) {
		w.sendTo(p, p.led, box)
	}
}

func (w *world) sendTo(p *member, s *chat.Service, box *outbox) {
	c, from, at := &w.clients, len(box.drafts), box.room.partition
	floor := shard.Range{From: at, To: at + 1} // the partitions whose later timestamps cannot be lower
	if s == p.led {
		floor = p.serves
	}
	for i := w.random.IntN(3); i >= 0 && c.active && len(box.drafts) < box.acked+8; i-- {
		w.addDraft(box)
	}
	if from == len(box.drafts) || w.chance(60) {
		from = box.acked
	}
	if from > 0 && !box.drafts[from-1].deleting && w.chance(10) {
		from--
	}
	to, acked, newest := len(box.drafts), box.acked, c.newest[at]
	b := s.NewBatch(func(b *chat.Batch) {
		switch {
		case p.mount.dead:
		case b.Err() != nil:
			w.counts["sends with an unknown outcome"]++
		default:
			for i := from; i < to; i++ {
				o := b.Outcome(i - from)
				if o.Code == parley.NotMember { // it comes from memory, and counts only if the leader is confirmed
					if s == p.led {
						w.confirm(p, func(*chat.Service) { w.fail("%v has lost conversation %v", p, box.room.id) })
					}
					continue
				}
				w.receipt(box, i, o, acked, newest)
				// A command that the log has after a split says nothing about the other half.
				for id := floor.From; id < min(floor.To, engine.Owned(s.Engine()).To) && o.Code == parley.OK; id++ {
					c.newest[id] = max(c.newest[id], o.At)
				}
			}
		}
	})
	for i := from; i < to; i++ {
		d := &parley.Draft{
			Conversation: box.room.id,
			Stream:       box.stream,
			Number:       parley.Number(i + 1),
			Kind:         parley.KindText,
			Body:         []byte(box.drafts[i].body),
		}
		if _, err := b.Send(box.user.Identity, d); err != nil {
			w.fail("send: %w", err)
		}
	}
	if from == to {
		return
	}
	if w.chance(20) {
		b.Acknowledge(box.user.Identity, chat.Acknowledgement{
			Conversation: box.room.id,
			Watermarks:   parley.Watermarks{Delivered: box.room.last, Read: box.room.last},
		})
	}
	switch err := b.Append(); {
	case errors.Is(err, engine.ErrForeign):
		w.counts["sends refused as foreign"]++
	case err != nil && !retryable(err) && p.engine.Err() == nil:
		w.fail("append: %w", err)
	}
	p.busy = true
}

func (w *world) addDraft(box *outbox) {
	w.clients.drafts++
	body := marker + strconv.Itoa(w.clients.drafts) + ":" + strings.Repeat("x", w.random.IntN(200))
	box.drafts = append(box.drafts, &draft{body: body})
}

func retryable(err error) bool {
	return errors.Is(err, parley.Unavailable) || errors.Is(err, parley.Overloaded) ||
		errors.Is(err, parley.DiskFull) || errors.Is(err, parley.Stopping)
}

// receipt checks the outcome of a draft that was sent after the receipts up to the number acked,
// and after one with the timestamp newest. Later receipts may have overtaken it.
func (w *world) receipt(box *outbox, i int, o chat.Outcome, acked int, newest int64) {
	d, r := box.drafts[i], box.room
	switch {
	case o.Code == parley.RetryInOrder && int(o.Expected) <= acked:
		w.fail("lost: number %d was acknowledged, and is expected again", o.Expected)
	case o.Code == parley.RetryInOrder || retryable(o.Code):
		w.counts["sends refused"]++
		return
	case o.Code != parley.OK:
		w.fail("%.12s was refused with %v", d.body, o.Code)
	case o.At < newest:
		w.fail("%.12s has a timestamp %d µs before that of an earlier receipt", d.body, newest-o.At)
	case o.Seq != 0 && d.seq != 0 && o.Seq != d.seq:
		w.fail("duplicated: %.12s was acknowledged as %d and as %d", d.body, d.seq, o.Seq)
	case o.Seq != 0 && r.bySeq[o.Seq] != nil && r.bySeq[o.Seq] != d:
		w.fail("sequence %d was acknowledged for %.12s and for %.12s", o.Seq, r.bySeq[o.Seq].body, d.body)
	case o.Repeat:
		w.counts["sends acknowledged again"]++
	default:
		w.counts["sends acknowledged"]++
	}
	if o.Seq != 0 {
		d.seq, r.bySeq[o.Seq], r.last = o.Seq, d, max(r.last, o.Seq)
	}
	box.acked = max(box.acked, i+1)
}

// callLeader makes one of the requests that wait for their result. Most only vary the log.
func (w *world) callLeader() {
	c := &w.clients
	box := pick(w, c.boxes)
	group, p := box.room, w.leader(w.shards.Owner(box.room.partition).From)
	if p == nil {
		return
	}
	d := pick(w, box.drafts[:box.acked])
	var done func()
	err := w.call(p, func(ctx context.Context) error {
		switch n := w.random.IntN(10); {
		case n < 3 && d != nil && d.seq != 0:
			d.deleting, done = true, func() { d.deleted = true }
			return p.led.Delete(ctx, box.user.Identity, box.room.id, d.seq)
		case n < 4 && d != nil && d.seq != 0:
			return p.led.React(ctx, box.user.Identity, box.room.id, d.seq, "👍")
		case n < 5 && !group.id.IsDirect():
			return p.led.Add(ctx, group.members[0].Identity, group.id, c.guest.User)
		case n < 6 && !group.id.IsDirect():
			return p.led.Remove(ctx, group.members[0].Identity, group.id, c.guest.User)
		case n < 8:
			c.written++
			done = func() { mark(&c.valueSet, p.serves, c.written) }
			return engine.ValuesOf(p.engine).Set(ctx, engine.Value{Key: valueKey, Value: []byte(strconv.Itoa(c.written))})
		case n < 9:
			_, err := p.led.Login(ctx, parley.DefaultTenant, fmt.Sprint("visitor-", w.now), chat.Device{})
			return err
		}
		return p.engine.Checkpoint(ctx)
	})
	if err == nil {
		w.counts["other requests acknowledged"]++
		if done != nil {
			done()
		}
	}
}
