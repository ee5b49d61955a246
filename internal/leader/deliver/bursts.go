package deliver

import (
	"slices"
	"time"

	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/leader/watch"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/wire"
)

const (
	// mergedFrom is the number of recipients from which deletions and expiries are merged.
	mergedFrom = 50
	// mergeEvery is the longest that one of them waits for others.
	mergeEvery = 500 * time.Millisecond
	// Up to unmergedMax deletions get a push each, because wire.Deletions costs an older client a sync.
	unmergedMax = 8
	mergedMax   = 1000
)

// burst holds the deletions or expiries that have followed a first one in a large conversation. All have the same recipients.
type burst struct{ changes []chat.Told }

// mergeable reports whether a change removes messages, and says no more than a merged push can.
func mergeable(t *chat.Told) bool {
	a := t.Amendment
	return t.Expired != nil || (a != nil && a.Deleted && a.Thread == 0 && !a.HasThread && len(a.Annotations) == 0)
}

// endsBurst reports whether a change must not overtake held ones. It changes the recipients, or
// has a version up to which a client would believe that it knows all amendments.
func endsBurst(t *chat.Told) bool {
	return t.Amendment != nil || t.Expired != nil || t.Message.Thread != 0 || t.Message.Event != nil || t.Deleted
}

// fits reports whether a mergeable change can share a push with the held ones.
func (b *burst) fits(t *chat.Told) bool {
	if len(b.changes) == 0 {
		return true
	}
	first := &b.changes[0]
	alike := first.Expired != nil && t.Expired != nil
	if first.Amendment != nil && t.Amendment != nil {
		alike = first.Amendment.Moderated == t.Amendment.Moderated
	}
	return alike && len(b.changes) < mergedMax && first.Public == t.Public && slices.Equal(first.To, t.To)
}

func (b *burst) add(t *chat.Told) {
	held := *t
	held.Expired = slices.Clone(t.Expired)
	if len(b.changes) == 0 {
		held.To = slices.Clone(t.To)
	} else {
		held.To = b.changes[0].To
	}
	b.changes = append(b.changes, held)
}

// merge takes over a change for which endsBurst is true, or pushes what must precede it and returns false.
func (d *Deliverer) merge(t *chat.Told) bool {
	k := watch.Key{Tenant: t.Tenant, Conversation: t.Conversation}
	b := d.bursts[k]
	switch {
	case b != nil && mergeable(t):
		if !b.fits(t) {
			d.pushBurst(b)
		}
		b.add(t)
		d.Delivered.Add(1)
		return true
	case b != nil:
		d.pushBurst(b)
	case mergeable(t) && max(len(t.To), d.opts.Audience.size(t.Conversation)) >= mergedFrom:
		d.bursts[k] = &burst{}
		d.burstsDue.Wake()
	}
	return false
}

// pushBursts pushes all held changes. A burst ends after a round without any.
func (d *Deliverer) pushBursts() (pause time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for k, b := range d.bursts {
		if len(b.changes) == 0 {
			delete(d.bursts, k)
		}
		d.pushBurst(b)
	}
	if len(d.bursts) == 0 {
		return work.Idle
	}
	d.pusher.finish()
	d.opts.Sockets.Flush()
	return mergeEvery
}

func (d *Deliverer) pushBurst(b *burst) {
	changes := b.changes
	if len(changes) == 0 {
		return
	}
	b.changes = nil
	last := &changes[len(changes)-1]
	to := d.recipients(last)
	switch {
	case last.Expired != nil:
		last.Expired = allExpired(changes)
		d.pushPaced(last, to, nil)
	case len(changes) > unmergedMax:
		d.pushPaced(last, to, allDeletions(changes))
	default:
		for i := range changes {
			d.pushPaced(&changes[i], to, nil)
		}
	}
}

func allExpired(changes []chat.Told) (all rules.Hidden) {
	for i := range changes {
		for _, r := range changes[i].Expired {
			all = all.With(r)
		}
	}
	return all
}

func allDeletions(changes []chat.Told) *wire.Deletions {
	c := changes[0].Conversation
	all := &wire.Deletions{Conversation: c[:], Moderated: changes[0].Amendment.Moderated}
	for i := range changes {
		a := changes[i].Amendment
		all.Seqs, all.Versions = append(all.Seqs, uint64(a.Seq)), append(all.Versions, uint64(a.Version))
	}
	return all
}
