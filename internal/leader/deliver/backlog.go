package deliver

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/leader/convert"
	"github.com/parleychat/parley/internal/leader/watch"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/wire"
)

// backlog holds the changes that cannot be pushed until users are fetched from other shards.
// The later changes of their conversations queue after them, which keeps the order.
//
// Each home shard has a lane with a goroutine of its own, so that an unreachable shard delays
// only the conversations that need it. A change that does not fit, or whose users cannot be
// fetched, counts as a lost push.
type backlog struct {
	Options
	directory chat.Directory
	peers     *shard.Peers
	named     []parley.UserID // the applier's scratch memory
	running   sync.WaitGroup

	size atomic.Int64 // in bytes; the applier takes the lock only if it is not 0

	mu            sync.Mutex // guards below
	lanes         map[shard.ID]*lane
	conversations map[watch.Key]*heldConversation
	closed        bool
}

type lane struct{ changes []heldChange }

type heldConversation struct {
	lane    *lane
	changes int // queued or being pushed
}

type heldChange struct {
	chat.Told
	recipients []parley.UserID
	merged     *wire.Deletions // see pusher.push
	size       int64
}

const (
	backlogBytesMax = 32 << 20
	lookupTimeout   = 3 * time.Second // covers an election at the home
)

func newBacklog(opts Options) *backlog {
	return &backlog{
		Options: opts, directory: chat.DirectoryOf(opts.Service), peers: chat.PeersOf(opts.Service),
		lanes: make(map[shard.ID]*lane), conversations: make(map[watch.Key]*heldConversation),
	}
}

func (b *backlog) close() {
	b.mu.Lock()
	b.closed = true
	b.mu.Unlock()
	b.running.Wait()
}

// appendNamed appends the users whose subjects the push of a change contains.
func appendNamed(list []parley.UserID, t *chat.Told) []parley.UserID {
	switch a := t.Amendment; {
	case t.Seq > 0:
		return chat.Named(list, &t.Message)
	case a != nil:
		return chat.Named(list, &parley.Message{From: a.By, Amended: a.Amended})
	case !t.Marker.IsZero():
		return append(list, t.Marker)
	}
	return list
}

// needsPrivacy reports whether a change leads to read receipts or states of a direct
// conversation, which depend on both members' settings.
func needsPrivacy(t *chat.Told) bool {
	return t.Conversation.IsDirect() && (t.Seq == 0 || t.Message.Event != nil || t.Message.ThreadOnly)
}

// isOwnSetting reports whether a change goes to one member of a direct conversation, and
// therefore does not name the other.
func isOwnSetting(t *chat.Told) bool { return needsPrivacy(t) && len(t.To) == 1 }

// blocker returns a user whose home must answer before a change can be pushed. The user is
// zero if the change does not say who it is.
func (b *backlog) blocker(t *chat.Told) (_ parley.UserID, blocked bool) {
	b.named = appendNamed(b.named[:0], t)
	for _, u := range b.named {
		if !b.directory.Cached(u) {
			return u, true
		}
	}
	if !t.Conversation.IsDirect() {
		return parley.UserID{}, false
	}
	for _, u := range t.To {
		// For a message, this only starts the lookup that its read receipt will need.
		if !b.directory.Current(u) && needsPrivacy(t) && !mutant.On(mutant.LeaderReceiptNotHeld) {
			return u, true
		}
	}
	if isOwnSetting(t) {
		_, err := b.Service.StateNow(parley.Identity{Tenant: t.Tenant, User: t.To[0]}, t.Conversation)
		blocked = errors.Is(err, chat.ErrOnDisk)
	}
	return parley.UserID{}, blocked
}

// hold takes over a change and returns true, unless the caller can push it at once.
func (b *backlog) hold(t *chat.Told, to []parley.UserID, merged *wire.Deletions) bool {
	u, blocked := b.blocker(t)
	if !blocked && (b.size.Load() == 0 || mutant.On(mutant.LeaderPushOvertakes)) {
		return false
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	k := watch.Key{Tenant: t.Tenant, Conversation: t.Conversation}
	c := b.conversations[k]
	if c == nil && !blocked {
		return false
	}
	if b.closed || b.size.Load() >= backlogBytesMax {
		pushLost(b.Sockets, to, 0)
		return true
	}
	if c == nil {
		c = &heldConversation{lane: b.lane(u)}
		b.conversations[k] = c
	}
	h := copyChange(t, to)
	h.merged, h.size = merged, h.size+int64(16*len(merged.GetSeqs()))
	c.changes++
	c.lane.changes = append(c.lane.changes, h)
	b.size.Add(h.size)
	return true
}

// lane returns the running lane of a user's home. The caller holds the lock.
func (b *backlog) lane(u parley.UserID) *lane {
	id := b.peers.Own().From
	if !u.IsZero() {
		id = b.peers.Map().Owner(b.directory.Home(u)).From
	}
	l := b.lanes[id]
	if l == nil {
		l = &lane{}
		b.lanes[id] = l
		b.running.Go(func() {
			p := newPusher(b.Options)
			for batch := b.next(id, nil); len(batch) > 0; batch = b.next(id, batch) {
				b.load(batch)
				b.push(p, batch)
			}
		})
	}
	return l
}

// next releases the changes that a lane has pushed, and returns its queue. An empty queue ends the lane.
func (b *backlog) next(id shard.ID, pushed []heldChange) (batch []heldChange) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for i := range pushed {
		h := &pushed[i]
		k := watch.Key{Tenant: h.Tenant, Conversation: h.Conversation}
		c := b.conversations[k]
		c.changes--
		if c.changes == 0 {
			delete(b.conversations, k)
		}
		b.size.Add(-h.size)
	}
	l := b.lanes[id]
	batch, l.changes = l.changes, nil
	if len(batch) == 0 {
		delete(b.lanes, id)
	}
	return batch
}

// load fetches the users of a batch. It ignores errors: push checks the result for each change,
// and privacy checks fail closed.
func (b *backlog) load(batch []heldChange) {
	ctx, cancel := context.WithTimeout(b.Pool.Context(), lookupTimeout)
	defer cancel()
	var users []parley.UserID
	for i := range batch {
		t := &batch[i].Told
		users = appendNamed(users, t)
		if needsPrivacy(t) {
			users = append(users, t.To...)
		}
	}
	_ = b.directory.Load(ctx, users...)
	for i := range batch {
		if t := &batch[i].Told; isOwnSetting(t) {
			_, _ = b.Service.State(ctx, parley.Identity{Tenant: t.Tenant, User: t.To[0]}, t.Conversation) // fetches the peer
		}
	}
}

func (b *backlog) push(p *pusher, batch []heldChange) {
	var named []parley.UserID
	for i := range batch {
		h := &batch[i]
		named = appendNamed(named[:0], &h.Told)
		if b.directory.Cached(named...) {
			p.push(&h.Told, h.recipients, h.merged)
		} else if !mutant.On(mutant.LeaderLostPushSilent) {
			pushLost(b.Sockets, h.recipients, 0)
		}
	}
	p.finish()
	b.Sockets.Flush()
}

// copyChange copies the parts of a change that the applier reuses.
func copyChange(t *chat.Told, to []parley.UserID) heldChange {
	h := heldChange{Told: *t}
	h.To, h.Expired = slices.Clone(t.To), slices.Clone(t.Expired)
	h.recipients = h.To
	if t.Public {
		h.recipients = slices.Clone(to)
	}
	m := &h.Message
	convert.Detach(&m.Body, &m.Extras)
	const overhead = 1024 // the struct, and typical extras
	size := overhead + len(m.Body) + len(m.Metadata) + len(to)*len(parley.UserID{}) + rules.DetachRun(&h.Told)
	if t.Amendment != nil {
		a := *t.Amendment
		a.Body = bytes.Clone(a.Body)
		h.Amendment = &a
		size += len(a.Body)
	}
	h.size = int64(size)
	return h
}
