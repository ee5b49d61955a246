package e2ee

import (
	"slices"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// readsThread waits until a thread has these replies, and the stored root counts them.
func (d *device) readsThread(id parley.ConversationID, root parley.Seq, want ...string) {
	d.t.Helper()
	defer strict.Check(d.t)
	eventually(d.t, func() string {
		page, err := d.Thread(d.w.ctx, id, root, 0)
		var got []string
		for i := range page.Replies {
			got = append(got, describe(&page.Replies[i]))
		}
		count := d.awaitMessage(id, root).Replies().Count
		return unless(slices.Equal(got, want) && count == len(want), "%s counts %d and reads %q, %v; want %q", d.user, count, got, err, want)
	})
}

// hasUnread waits until the device and the server agree on the unread messages and threads.
func (d *device) hasUnread(id parley.ConversationID, messages uint64, threads int) {
	d.t.Helper()
	eventually(d.t, func() string {
		v, _ := d.Conversation(id)
		badge, err := d.Badge(d.w.ctx)
		check(d.t, err)
		return unless(v.Unread() == messages && len(v.UnreadThreads) == threads && badge.Unread == messages && badge.Threads == threads,
			"%s has %d unread and %v, and the badge %+v", d.user, v.Unread(), v.UnreadThreads, badge)
	})
}

func TestThreadsAndPins(t *testing.T) {
	w := newWorld(t)
	ann, bob := w.device("ann"), w.device("bob")
	for _, encrypted := range []bool{true, false} {
		id := ann.newGroup(encrypted, "bob")
		root := ann.say(id, "root")
		bob.reads(id, "root")
		one := bob.sayWith(id, "one", client.Extras{Thread: root, ThreadOnly: true})
		two := bob.sayWith(id, "two", client.Extras{Thread: one})
		bob.readsThread(id, root, "one", "two")
		ann.hasUnread(id, 1, 1)
		check(t, ann.MarkTimelineRead(id, 0))
		ann.hasUnread(id, 0, 1)
		check(t, ann.MarkRead(id, 0)) // the watermark does not rise
		ann.hasUnread(id, 0, 0)

		three := bob.sayWith(id, "three", client.Extras{Thread: root, ThreadOnly: true})
		ann.hasUnread(id, 0, 1)
		ann.line.down.Store(true)
		ann.line.cut()
		check(t, ann.MarkThreadRead(id, root, 0))
		ann.stop()
		ann.line.down.Store(false)
		ann.online().hasUnread(id, 0, 0)

		for _, seq := range []parley.Seq{one, two, three} {
			check(t, ann.PinMessage(w.ctx, id, seq, true))
		}
		check(t, bob.Delete(w.ctx, id, one))
		ann.readsThread(id, root, "two", "three")
		check(t, ann.Hide(w.ctx, id, parley.SeqRange{From: two, To: two}))
		ann.readsThread(id, root, "three")
		v, _ := ann.Conversation(id)
		pins, err := ann.PinnedMessages(w.ctx, id)
		if len(pins) != 1 || pins[0].Text() != "three" || !pins[0].Pinned() || !slices.Equal(v.PinnedMessages, []parley.Seq{three}) {
			t.Errorf("pins %v: %+v, %v", v.PinnedMessages, pins, err)
		}

		check(t, ann.FollowThread(w.ctx, id, root, false))
		roots, _, err := ann.Threads(w.ctx, id, 0)
		if len(roots) != 1 || roots[0].Text() != "root" || ann.awaitMessage(id, root).Replies().Following {
			t.Errorf("threads %+v, %v", roots, err)
		}
	}
}

func TestServerCannotMoveAReply(t *testing.T) {
	testenv.LongOnly(t)
	w := newWorld(t)
	ann, bob := w.device("ann"), w.device("bob")
	id := ann.group("bob")
	bob.stop()
	root, other := ann.say(id, "root"), ann.say(id, "other")
	extras := []client.Extras{{}, {Thread: other}, {Thread: root, ThreadOnly: true}}
	var seqs []parley.Seq
	for _, x := range extras {
		seqs = append(seqs, ann.sayWith(id, "text", x))
	}
	bob.filtered(func(_ *wire.Request, m *wire.ServerMessage) {
		for message := range messagesOf(m) {
			message.Thread, message.ThreadOnly = uint64(other), true
		}
	})
	for i, seq := range seqs {
		if m := bob.awaitMessage(id, seq); m.Text() != "text" || m.Thread != 0 || m.ThreadOnly {
			t.Errorf("sent with %+v, shown as %+v", extras[i], m)
		}
	}
}

func TestServerCannotOmitOrRepeatAStoredReply(t *testing.T) {
	w := newWorld(t)
	ann := w.device("ann")
	bob := w.offline("bob").filtered(func(_ *wire.Request, m *wire.ServerMessage) {
		if replies := m.ThreadPage.GetReplies(); len(replies) == 3 {
			m.ThreadPage.Replies, m.ThreadPage.More = []*wire.Message{replies[2], replies[0], replies[0]}, true
		}
	})
	id := ann.group("bob")
	root := ann.say(id, "root")
	for _, text := range []string{"one", "two", "three"} {
		ann.sayWith(id, text, client.Extras{Thread: root, ThreadOnly: true})
	}
	bob.readsThread(id, root, "one", "two", "three")
	first, err := bob.Thread(w.ctx, id, root, 0)
	check(t, err)
	if next, err := bob.Thread(w.ctx, id, root, first.Next); err != nil || len(next.Replies) > 0 {
		t.Errorf("the next page has %+v, %v", next.Replies, err)
	}
}
