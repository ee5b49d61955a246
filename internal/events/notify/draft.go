package notify

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/events/push"
)

// draft holds notifications until they are queued. The planner remembers none before that,
// so after a failure it plans the same again.
type draft struct {
	out    []push.Notification
	shown  map[slot]display        // changes to Planner.shown
	totals map[parley.UserID]total // each is computed once in a turn
}

// total is what waits for a user in all conversations.
type total struct {
	unread   uint64
	mentions bool      // there may be some, also in muted conversations
	changes  time.Time // when the first mute ends; zero without a mute
	partial  bool      // a shard has not answered
}

func (t *total) add(unread uint64, mentions bool, changes time.Time) {
	t.unread, t.mentions = t.unread+unread, t.mentions || mentions
	if !changes.IsZero() && (t.changes.IsZero() || changes.Before(t.changes)) {
		t.changes = changes
	}
}

// totalOf covers the conversations of one shard.
func totalOf(ctx context.Context, s *chat.Service, who parley.Identity) (t total, _ error) {
	all, err := s.Waiting(ctx, who)
	for i := range all {
		t.add(all[i].Adds.Total(), all[i].Adds.Mentions > 0, all[i].Until)
	}
	return t, err
}

func (d *draft) discard() {
	clear(d.out)
	d.out = d.out[:0]
	clear(d.shown)
}

// showing returns what a slot shows once the draft is queued.
func (p *Planner) showing(at slot) display {
	if d, ok := p.draft.shown[at]; ok {
		return d
	}
	return p.shown.get(at)
}

// add drafts a notification for each of a user's devices. It gets its badge when it is queued.
func (p *Planner) add(ctx context.Context, to *recipient, c parley.ConversationID, content push.Content, expires time.Time) error {
	if len(to.Devices) == 0 {
		return nil
	}
	d, who := &p.draft, parley.Identity{Tenant: to.info.Tenant, User: to.info.ID}
	if p.shards != nil {
		p.shards.unbadged[who] = true
	} else if _, ok := d.totals[who.User]; !ok {
		t, err := totalOf(ctx, p.service, who)
		if err != nil {
			return err
		}
		d.totals[who.User] = t
	}
	content.User, content.Conversation = to.info.Subject, c.String()
	held := p.rings.all[slot{who.User, c}].holds(&content, expires)
	for _, device := range to.Devices {
		if held && !cannotRing(device) {
			continue
		}
		n := push.Notification{User: who.User, Address: device.PushAddress, Registered: device.Registered, Expires: expires, Content: content}
		if device.HidePreview || p.opts.HidePreviews {
			n.Content = content.WithoutPreview()
		}
		d.out = append(d.out, n)
	}
	if at := (slot{who.User, c}); content.Type == push.TypeClear && !c.IsZero() && content.RingEnd == "" { // alert records a message
		d.shown[at] = display{seq: p.showing(at).seq, known: true}
	}
	return nil
}

// addClear drafts the removal of a notification for a message up to seq.
func (p *Planner) addClear(ctx context.Context, to *recipient, c parley.ConversationID, seq parley.Seq) error {
	return p.add(ctx, to, c, push.Content{Type: push.TypeClear, Seq: uint64(seq)}, p.opts.Now().Add(ageMax))
}

// flush queues the draft, without the badge updates that would change nothing.
func (p *Planner) flush(ctx context.Context) error {
	d := &p.draft
	p.shards.addTotals(ctx, d)
	if err := ctx.Err(); err != nil { // reads have failed, so the draft is incomplete
		return err
	}
	for i := range d.out {
		n, t := &d.out[i], d.totals[d.out[i].User]
		n.Content.Badge, n.Content.BadgePartial = t.unread, t.partial
		n.Transient = n.Content.Type == push.TypeClear && (t.unread > 0 || t.mentions || t.partial)
	}
	d.out = slices.DeleteFunc(d.out, func(n push.Notification) bool {
		return n.Content.Conversation == push.NoConversation && (n.Content.BadgePartial || p.icons.shows(n.User, n.Content.Badge))
	})
	if len(d.out) > 0 {
		if err := p.queue.Enqueue(ctx, d.out); err != nil {
			return fmt.Errorf("queue notifications: %w", err)
		}
	}
	for i := range d.out {
		n := &d.out[i]
		if n.Content.Type == push.TypeClear {
			p.clears.Add(1)
		} else {
			p.messages.Add(1)
		}
		if push.HasIcon(n.Address.Provider) {
			p.badgeSent(n.User, d.totals[n.User])
		}
	}
	now := p.opts.Now()
	for at, shows := range d.shown {
		if p.shown.set(at, shows, now); shows.visible {
			p.startInterval(at.conversation)
		}
	}
	d.discard()
	return nil
}
