package chat

import (
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/rules"
)

func TestErasureSearchesForUnlistedNotices(t *testing.T) {
	w := open(t, Options{Rules: rules.Version6})
	ctx, u := t.Context(), w.users(searchTogether+4)
	courier, ann, peers := u[0], u[1], u[2:]
	for i, peer := range peers {
		c := w.direct(ann, peer)
		for n := 0; i == 0 && n < eraseTogether; n++ {
			w.say(ann, c, "Where is it?")
		}
		d := w.draft(courier, c, "At the door")
		d.Notice = true
		_, err := w.Send(ctx, courier.Identity, d)
		w.check(err)
	}
	w.opts.Rules = 0
	w.restart()
	w.restart()

	e := Eraser{Service: w.Service}
	later, err := e.searchHere(ctx, noticeSearch{User: courier.Identity, Created: w.now().UnixMicro() + 2*searchClockSkew})
	if err != nil || !later.ShardDone || later.Deleted != 0 {
		t.Errorf("the search for a user from after the upgrade: %+v, %v", later, err)
	}
	deleted, steps := 0, 0
	for ; e.Conversation.IsZero(); steps++ {
		e = Eraser{Service: w.Service, User: courier.Identity, Messages: true, Search: e.Search}
		w.check(e.Begin(ctx))
		_, err := e.Step(ctx)
		w.check(err)
		deleted += e.Deleted
	}
	if deleted != len(peers) || steps < 2 {
		t.Errorf("deleted %d of %d notices in %d steps", deleted, len(peers), steps)
	}
	want(t, (&Eraser{Service: w.Service, User: ann.Identity, Messages: true, Search: []byte{1}}).Begin(ctx), parley.BadRequest)
}

func TestNewStoreHasNoUnlistedNotices(t *testing.T) {
	w := open(t, Options{})
	if until := w.unlistedUntil(w.Service.own()); until != 0 {
		t.Errorf("erasures search for notices from before %d", until)
	}
}

// The author is a member, a follower, a former member or a stranger where version 6 has stored their notices.
func TestErasureFindsUnlistedNoticesInEveryRelation(t *testing.T) {
	w := open(t, Options{Rules: rules.Version6})
	ctx, backend, ann, bob, courier := t.Context(), parley.Identity{}, w.user("ann"), w.user("bob"), w.user("courier")
	channel := func(follower Login) parley.ConversationID {
		c, err := w.CreateChannel(ctx, ann.Identity, "news")
		w.check(err)
		w.check(w.Add(ctx, ann.Identity, c, follower.User))
		return c
	}
	left, joined, closed, thread, deleted := w.group(ann, courier), w.group(ann), w.group(ann), w.group(ann), w.group(ann)
	w.check(w.Remove(ctx, backend, left, courier.User))
	nobodyLeaves := map[parley.Permission]parley.Role{parley.MayLeave: parley.RoleNobody}
	w.check(w.Control(ctx, backend, closed, ControlChange{Frozen: new(true), Permissions: nobodyLeaves}))
	all := []parley.ConversationID{w.group(ann, bob), w.direct(ann, bob), channel(bob), channel(courier), left, joined, closed, thread}
	notices := make(map[parley.ConversationID]parley.Seq)
	for _, c := range append(all, deleted) {
		d := w.draft(courier, c, "At the door")
		d.Notice, d.Card = true, `{"type":"shop.door"}`
		if c == thread {
			d.Thread, d.ThreadOnly = w.say(ann, c, "Where is it?").Seq, true
		}
		r, err := w.Send(ctx, courier.Identity, d)
		w.check(err)
		notices[c] = r.Seq
	}
	w.check(w.Add(ctx, backend, joined, courier.User))
	w.check(Admin{Service: w.Service}.Delete(ctx, deleted))
	w.opts.Rules = 0
	w.restart()

	e := Eraser{Service: w.Service, User: courier.Identity, Messages: true}
	w.check(e.run(ctx))
	if e.Deleted != len(all) {
		t.Errorf("deleted %d of %d notices", e.Deleted, len(all))
	}
	for i, c := range all {
		if f, err := w.targetFor(ctx, backend, c, notices[c]); err != nil || !f.Deleted {
			t.Errorf("conversation %d: the notice is not deleted: %v", i, err)
		}
	}
}
