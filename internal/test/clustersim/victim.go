package clustersim

import (
	"context"
	"errors"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/shard"
)

// victim is a user who keeps writing while they are erased with their messages. The erasure starts
// again after each failure. Once it is acknowledged, no replica may have the user or a text of theirs.
type victim struct {
	parley.Identity // zero in a seed without one
	peer            parley.Identity
	rooms           []parley.ConversationID // the first is direct

	streams     uint64
	due, erased bool
	erasing     bool
	listed      bool // an attempt has asked the shards for their conversations
}

// silences reports whether calls to a shard fail. The first listing never reaches the shard of the direct conversation,
// because the other faults rarely silence a shard just then.
func (v *victim) silences(own shard.Range) bool {
	return v.erasing && !v.listed && own.Has(partitionOf(v.rooms[0]))
}

// victimText is the number after the marker in all the victim's messages. No draft has it.
const victimText = "0"

// createVictim needs the newest rules from the start, because an erasure under version 1 is incomplete.
func (w *world) createVictim(s *chat.Service) error {
	if w.rules < chat.NewestRules || !w.chance(35) {
		return nil
	}
	v, ctx := &w.victim, context.Background()
	l, err := s.Login(ctx, parley.DefaultTenant, "victim", chat.Device{})
	v.Identity, v.peer = l.Identity, w.clients.guest
	for i := 0; i < 3 && err == nil; i++ {
		var id parley.ConversationID
		if i == 0 {
			id, err = s.CreateDirect(ctx, v.Identity, v.peer.User)
		} else {
			id, err = s.CreateGroup(ctx, v.Identity, "group", []parley.UserID{v.peer.User})
		}
		v.rooms = append(v.rooms, id)
		if err == nil {
			_, err = s.Send(ctx, v.Identity, *v.draft(id))
		}
	}
	return err
}

// draft returns the first message of a new stream, which no earlier refusal can hold up.
func (v *victim) draft(c parley.ConversationID) *parley.Draft {
	v.streams++
	born := uint64(epoch.Unix()) - 86400 + v.streams
	return &parley.Draft{
		Conversation: c,
		Stream:       parley.StreamID(born << 32),
		Number:       1,
		Kind:         parley.KindText,
		Body:         []byte(marker + victimText + ":"),
	}
}

func partitionOf(id [16]byte) parley.PartitionID {
	return shard.Partition(parley.DefaultTenant, id, partitions)
}

func (w *world) planErasure(ticks int) {
	if !w.victim.User.IsZero() {
		w.later(ticks/4+w.random.IntN(ticks*3/4), func() { w.victim.due = true })
	}
}

// stepVictim writes now and then, and often during an erasure.
func (w *world) stepVictim() {
	v := &w.victim
	if v.User.IsZero() || !w.clients.active || (!w.chance(1) && (!v.erasing || !w.chance(15))) {
		return
	}
	c := pick(w, v.rooms)
	p := w.leader(w.shards.Owner(partitionOf(c)).From)
	if p == nil {
		return
	}
	b := p.led.NewBatch(func(*chat.Batch) {})
	if _, err := b.Send(v.Identity, v.draft(c)); err == nil && b.Append() == nil && v.erasing {
		w.counts["sends during the erasure of their author"]++
	}
	p.busy = true
}

func (w *world) eraseVictimIfDue() {
	v := &w.victim
	if !v.due || !w.chance(10) {
		return
	}
	for _, r := range w.shards {
		if p := w.leader(r.From); p != nil && p.unsure { // the change is decided once a later entry is applied
			p.unsure = w.call(p, p.engine.Checkpoint) != nil
		}
	}
	began := false
	v.erased = w.request(partitionOf(v.User), "users erased", func(ctx context.Context, s *chat.Service) error {
		began, v.erasing = true, true
		defer func() { v.erasing = false }()
		e := &chat.Eraser{Service: s, User: v.Identity, Messages: true}
		w.callEnds = w.after(40)
		err := e.Begin(ctx)
		v.listed = true
		for done := false; !done && err == nil; {
			w.callEnds = w.after(25)
			done, err = e.Step(ctx)
		}
		w.callEnds = w.after(40)
		if err != nil {
			return err
		}
		return s.Erase(ctx, v.Identity, true)
	})
	v.due = !v.erased
	switch {
	case v.erased && len(w.shards) > 1:
		w.counts["users erased from several shards"]++
	case v.due && began:
		w.counts["erasures of a user interrupted"]++
	}
}

// checkVictim reads a replica after an erasure.
func (w *world) checkVictim(p *member, own shard.Range) {
	v := &w.victim
	if !v.erased {
		return
	}
	if own.Has(partitionOf(v.User)) {
		if _, exists := p.service.Subject(v.User); exists {
			w.fail("%v has a user whose erasure was acknowledged", p)
		}
	}
	for _, c := range v.rooms {
		if !own.Has(partitionOf(c)) {
			continue
		}
		if _, err := p.service.State(context.Background(), v.Identity, c); !errors.Is(err, parley.NotMember) {
			w.fail("%v: an erased user is still a member of %v: %v", p, c, err)
		}
		page, err := p.service.History(context.Background(), v.peer, c, parley.SeqRange{From: 1, To: 1 << 40}, true)
		if err != nil {
			w.fail("%v: history: %w", p, err)
		}
		for i := range page.Items {
			if m := &page.Items[i].Message; m.Kind == parley.KindText && !m.Deleted {
				w.fail("%v has message %d of an erased user in %v", p, m.Seq, c)
			}
		}
	}
}
