package clustersim

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/routing/merge"
	"github.com/parleychat/parley/internal/shard"
)

// device syncs the conversations of a user.
type device struct {
	user    *user
	cursor  []byte
	last    map[parley.ConversationID]parley.Seq
	named   map[parley.ConversationID]bool // in this listing
	silent  shard.Set                      // likewise
	request *request                       // for the next page
	synced  int                            // the step at which the last complete listing was requested
}

func newDevice(u *user) *device {
	return &device{user: u, last: make(map[parley.ConversationID]parley.Seq), named: make(map[parley.ConversationID]bool)}
}

// request is a page of a sync in flight. merge.Sync asks the shards concurrently, so it is given
// only recorded answers, and is run again from the start when the missing ones have arrived.
type request struct {
	began, deadline int
	limit           int
	acked           []acked // before it began
	need            shard.Set
	needMissing     bool
	shards          shard.Map
	answers         [partitions][]answer // by shard, in order
	missing         [partitions]bool
}

type answer struct {
	page merge.SyncPage[chat.State]
	err  error
}

var errMissing = errors.New("the answer has not arrived")

// keepDevice copies a device, with its cursor, which then stays offline until the faults stop.
func (w *world) keepDevice() {
	c := &w.clients
	if d := *pick(w, c.devices); len(c.offline) < 3 {
		d.last, d.named, d.silent, d.request = maps.Clone(d.last), maps.Clone(d.named), slices.Clone(d.silent), nil
		c.offline = append(c.offline, &d)
	}
}

func (w *world) startSync(d *device) {
	if d.request != nil {
		return
	}
	if w.clients.active && w.chance(10) {
		*d = *newDevice(d.user)
	}
	w.requestPage(d, pick(w, []int{1, 2, chat.SyncMax, chat.SyncMax}))
}

func (w *world) requestPage(d *device, limit int) {
	u := d.user
	q := &request{began: w.now, deadline: w.after(pick(w, []int{10, 10, 100})), limit: limit, shards: u.shards}
	d.request, q.acked = q, w.acked(func(r *room) bool { return slices.Contains(r.members, u) })
	home := u.shards.Owner(u.home)
	if p := w.believedLeader(home.From); p != nil && slices.Contains(w.clients.newcomers, u) && w.reaches(u, p, home) {
		q.needMissing = true
		w.confirm(p, func(*chat.Service) {
			if q.needMissing {
				q.need, q.needMissing = w.partitionsOf(u, p), false
			}
		})
	}
}

// stepSync continues a request that has its answers, or has waited long enough.
func (w *world) stepSync(d *device) {
	q := d.request
	if q == nil || (w.now < q.deadline && (q.needMissing || slices.Contains(q.missing[:], true))) {
		return
	}
	if !slices.Equal(q.shards, d.user.shards) {
		w.requestPage(d, q.limit)
		return
	}
	for id, missing := range q.missing {
		if missing {
			q.answers[id], q.missing[id] = append(q.answers[id], answer{err: parley.Unavailable}), false
		}
	}
	q.deadline, q.needMissing = max(q.deadline, w.after(5)), false
	w.merge(d)
}

func summarize(s chat.State) merge.Summary {
	return merge.Summary{Conversation: s.Conversation, Version: s.Version, Changed: s.Changed.UnixMicro(), Active: s.Active.UnixMicro()}
}

func (w *world) merge(d *device) {
	var (
		q    = d.request
		mu   sync.Mutex
		used [partitions]int
		asks [partitions]func()
	)
	shards := merge.Shards{Map: func() shard.Map { return q.shards }, Need: q.need}
	page, err := merge.Sync(context.Background(), shards, d.cursor, merge.Limits{States: q.limit}, summarize,
		func(_ context.Context, r shard.Range, cursor []byte, limit int) (merge.SyncPage[chat.State], error) {
			mu.Lock()
			defer mu.Unlock()
			if i := used[r.From]; i < len(q.answers[r.From]) {
				used[r.From]++
				return q.answers[r.From][i].page, q.answers[r.From][i].err
			}
			asks[r.From] = func() { w.ask(d, r, cursor, limit) }
			return merge.SyncPage[chat.State]{}, errMissing
		})
	switch {
	case errors.Is(err, errMissing):
		for _, ask := range asks {
			if ask != nil {
				ask()
			}
		}
	case errors.Is(err, parley.Unavailable): // the only shard is silent
		d.request = nil
	case err != nil:
		w.fail("sync: %w", err)
	default:
		w.applyPage(d, page)
	}
}

// ask has a shard's leader answer once a majority has confirmed it.
func (w *world) ask(d *device, r shard.Range, cursor []byte, limit int) {
	q, p := d.request, w.believedLeader(r.From)
	if p == nil || !w.reaches(d.user, p, r) || p.serves != r {
		q.answers[r.From] = append(q.answers[r.From], answer{err: parley.Unavailable})
		return
	}
	q.missing[r.From] = true
	place := len(q.answers[r.From])
	w.confirm(p, func(led *chat.Service) {
		if d.request != q || len(q.answers[r.From]) != place {
			return
		}
		page, err := led.Sync(context.Background(), d.user.Identity, cursor, limit)
		if err != nil {
			p.checkRead(err)
			err = parley.Unavailable
		}
		synced := merge.SyncPage[chat.State]{
			States: page.Conversations, Cursor: page.Cursor, More: page.More, Authoritative: page.Authoritative,
		}
		a := answer{synced, err}
		q.answers[r.From], q.missing[r.From] = append(q.answers[r.From], a), false
	})
}

// applyPage does what a client does. After a last page the device must know all that was
// acknowledged before that page was requested, except in shards that the page calls silent.
func (w *world) applyPage(d *device, page merge.SyncPage[chat.State]) {
	q := d.request
	for i := range page.States {
		s := &page.States[i]
		d.last[s.Conversation], d.named[s.Conversation] = max(d.last[s.Conversation], s.Last), true
		if s.Left {
			w.fail("a sync reports that a member has left conversation %v", s.Conversation)
		}
	}
	for _, r := range q.shards {
		if slices.ContainsFunc(q.answers[r.From], func(a answer) bool { return a.err != nil }) {
			for id := r.From; id < r.To; id++ {
				d.silent.Add(id)
			}
		}
	}
	d.cursor, d.request = page.Cursor, nil
	if page.More {
		w.requestPage(d, q.limit)
		return
	}
	for _, a := range q.acked {
		r := a.room
		switch last, known := d.last[r.id]; {
		case page.Authoritative && !d.named[r.id]:
			w.fail("an authoritative sync omits conversation %v in partition %d, so the device drops it", r.id, r.partition)
		case page.Unavailable && d.silent.Has(r.partition):
		case !known || last < a.last:
			w.fail("a sync of partition %d ends at sequence %d (listed: %v), but %d was acknowledged before it", r.partition, last, known, a.last)
		}
	}
	clear(d.named)
	d.silent = nil
	switch {
	case page.Unavailable:
		w.counts["syncs with a silent shard"]++
		return
	case q.need != nil && slices.ContainsFunc(q.shards, func(r shard.Range) bool { return !q.need.Meets(r) }):
		w.counts["syncs that skip a shard"]++
	case len(q.shards) > 1:
		w.counts["syncs of several shards"]++
	}
	d.synced = q.began
	w.counts["syncs"]++
}

// checkSyncs has every device sync, also those that were offline during the splits.
func (w *world) checkSyncs() {
	c, from := &w.clients, w.now
	c.devices = append(c.devices, c.offline...)
	w.counts["syncs with a cursor from before a split"] += len(c.offline)
	w.await("all devices to sync", func() bool {
		done := true
		for _, d := range c.devices {
			if d.synced < from {
				w.startSync(d)
				done = false
			}
		}
		return done
	})
}
