package chat

import (
	"fmt"
	"sync"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// Whatever needs rows that have left memory finds them, those of companions too, while
// others are evicted.
func TestEvictedRows(t *testing.T) {
	const rooms = 120
	w := open(t, Options{Engine: engine.Options{HeadSize: 1 << 20, RowMemory: 24 << 10}})
	ann, u := w.user("ann"), w.users(4)
	ctx := t.Context()
	do := func(f func() error) { insist(t, f) }
	all := make([]parley.ConversationID, rooms)
	for i := range all {
		by, c := u[i%len(u)], &all[i]
		do(func() (err error) {
			if i%2 == 0 {
				*c, err = w.CreateGroup(ctx, by.Identity, "group", []parley.UserID{ann.User})
				return err
			}
			*c, err = w.CreateChannel(ctx, by.Identity, "channel")
			return err
		})
		if i%2 == 1 {
			do(func() error { return w.Add(ctx, by.Identity, *c, ann.User) })
		}
		for range 4 {
			w.say(by, *c, "x")
		}
		do(func() error { return w.Edit(ctx, by.Identity, *c, 2, []byte("edited")) })
		do(func() error { return w.Delete(ctx, by.Identity, *c, 4) })
		do(func() error { return w.React(ctx, ann.Identity, *c, 3, "👍") })
	}
	w.flush()
	var users sync.WaitGroup
	for n := range 3 {
		users.Go(func() {
			for i := n; i < rooms; i += 3 {
				if err := w.useEvicted(ann, all[i]); err != nil {
					t.Errorf("conversation %d: %v", i, err)
				}
			}
		})
	}
	users.Wait()
	if s := w.Engine().Stats(); s.Loads == 0 || s.Evicted == 0 {
		t.Errorf("%d rows loaded, %d evicted", s.Loads, s.Evicted)
	}
	if b, err := w.Badge(ctx, ann.Identity); err != nil || b.Unread != rooms {
		t.Errorf("badge %+v, %v", b, err)
	}
}

// useEvicted reads a conversation up to its third message, and looks at it in every way.
func (w *world) useEvicted(u Login, c parley.ConversationID) error {
	ctx := w.t.Context()
	insist(w.t, func() error { return w.Acknowledge(ctx, u.Identity, acknowledgement(c, 0, 3)) })
	insist(w.t, func() error { return w.Pin(ctx, u.Identity, c, true) })
	st, err := w.State(ctx, u.Identity, c)
	if err != nil || st.Unread() != 1 || !st.Pinned || st.Marks.Read != 3 {
		return fmt.Errorf("state %+v, %w", st, err)
	}
	p, err := w.History(ctx, u.Identity, c, parley.SeqRange{From: 2, To: 5}, false)
	if err != nil || len(p.Items) != 4 {
		return fmt.Errorf("page %+v, %w", p, err)
	}
	if edited, answered, deleted := p.Items[0].Message, p.Items[1].Message, p.Items[2].Message; string(edited.Body) != "edited" ||
		len(answered.Reactions) != 1 || !answered.Reactions[0].Mine || !deleted.Deleted {
		return fmt.Errorf("page %+v", p)
	}
	return nil
}
