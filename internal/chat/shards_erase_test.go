package chat

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/strict"
)

// erasable is a user of shard 0 with a message on every shard, each reported.
type erasable struct {
	*fleet
	ann, bob Login
	subject  string
	groups   []parley.ConversationID
	released sync.Map // parley.MediaID to the shard that deleted it
}

func newErasable(t *testing.T) *erasable {
	f := newFleet(t, Options{})
	x := &erasable{fleet: f, subject: f.subject(0), bob: f.user(1)}
	x.ann = f.on[0].user(x.subject)
	for i, w := range f.on {
		c := f.create(i, parley.Group, x.bob, x.ann)
		d := w.draft(x.ann, c, "secret")
		d.Media = []parley.MediaID{{byte(i + 1)}}
		_, err := w.Send(t.Context(), x.ann.Identity, d)
		f.check(err)
		f.check(w.Report(t.Context(), x.bob.Identity, c, []parley.Seq{2}, "by bob"))
		x.groups = append(x.groups, c)
		DirectoryOf(w.Service).Pin(x.ann.Identity, x.subject)
	}
	f.check(f.on[2].Report(t.Context(), x.ann.Identity, x.groups[2], []parley.Seq{2}, "by ann"))
	for _, w := range f.on {
		list, err := w.Reports(t.Context(), 0, 1, 10)
		if err != nil || len(list) != 4 || list[3].Reason != "by ann" || string(list[1].Copies[0].Body) != "secret" {
			t.Fatalf("reports: %+v, %v", list, err)
		}
	}
	x.hook()
	return x
}

func (x *erasable) hook() {
	for i, w := range x.on {
		DirectoryOf(w.Service).OnErase(func(_ context.Context, _ parley.Identity, files ...parley.MediaID) error {
			for _, id := range files {
				x.released.Store(id, i)
			}
			return nil
		})
	}
}

// finish is the background job of the home, without its delay.
func (x *erasable) finish() error {
	return x.on[0].shards.finishErasures(x.Context(), time.Now().Add(time.Hour))
}

func (x *erasable) wantErased() {
	x.Helper()
	defer strict.Check(x)
	for i, w := range x.on {
		if subject, known := w.Subject(x.ann.User); known {
			x.Errorf("shard %d still knows %q", i, subject)
		}
		_, err := w.Users(0, []string{x.subject})
		want(x, err, parley.UnknownUser)
		if m := w.history(x.bob, x.groups[i])[1].Message; !m.Deleted || w.state(x.bob, x.groups[i]).Members != 1 {
			x.Errorf("shard %d keeps the user or their message %q", i, m.Body)
		}
		if by, _ := x.released.Load(parley.MediaID{byte(i + 1)}); by != i {
			x.Errorf("the file of shard %d was deleted by %v", i, by)
		}
	}
	list, err := x.on[1].Reports(x.Context(), 0, 1, 10)
	if x.check(err); list[3].Reason != "" || slices.ContainsFunc(list, func(r Report) bool { return len(r.Copies) > 0 }) {
		x.Errorf("reports: %+v", list)
	}
	for _, prefix := range []string{erasingPrefix, partitionsPrefix} {
		if v, _ := x.tables[0].Get(x.on[0].userValueKey(prefix, x.ann.User)); v != nil {
			x.Errorf("the value in %s is left", prefix)
		}
	}
}

func TestShardStopsDuringErasure(t *testing.T) {
	for _, stage := range []string{"begin", "step", "erase"} {
		t.Run(stage, func(t *testing.T) {
			x, ctx := newErasable(t), t.Context()
			e := x.on[0].eraser(x.ann.Identity, true)
			var err error
			if stage != "begin" {
				x.check(e.Begin(ctx))
			}
			if stage == "erase" {
				x.check(e.run(ctx))
			}
			x.stop(2)
			if stage == "begin" {
				err = e.Begin(ctx)
			}
			for done := stage == "erase"; !done && err == nil; {
				done, err = e.Step(ctx)
			}
			if err == nil {
				err = x.on[0].Erase(ctx, x.ann.Identity, true)
			}
			want(t, err, parley.Unavailable)
			want(t, x.finish(), parley.Unavailable)
			_, err = x.on[1].CreateDirect(ctx, x.bob.Identity, x.ann.User)
			if err == nil {
				t.Error("a user who is being erased got a conversation")
			}
			x.failOver(0)
			x.failOver(2) // which forgets its fence
			want(t, x.on[2].Add(ctx, x.bob.Identity, x.create(2, parley.Group, x.bob), x.ann.User), parley.UnknownUser)
			x.hook()
			x.check(x.finish())
			x.wantErased()
		})
	}
}

// A request that the home has let pass must not add the user after the erasure has read their list.
func TestShardsFenceErasure(t *testing.T) {
	x, ctx := newErasable(t), t.Context()
	w, c := x.on[2], x.create(2, parley.Group, x.bob)
	x.check(w.shards.enrol(ctx, []enrolment{{x.ann.User, w.engine.Partition(0, c)}}))
	e := x.on[0].eraser(x.ann.Identity, true)
	x.check(e.run(ctx))
	want(t, w.pass([]parley.UserID{x.ann.User}, func() error { return nil }), parley.UnknownUser)
	if e.Deleted != 3 {
		t.Errorf("%d messages deleted, want 3", e.Deleted)
	}
	want(t, x.on[1].Erase(ctx, x.ann.Identity, true), parley.Unavailable)
	x.check(x.on[0].Erase(ctx, x.ann.Identity, true))
	x.wantErased()
	if again, err := w.Enter(ctx, 0, x.subject, [16]byte{}); err != nil || again == x.ann.Identity {
		t.Errorf("the subject leads to the erased user: %v", err)
	}
}

func TestShardsEraseAgain(t *testing.T) {
	x := newErasable(t)
	for _, w := range x.on {
		x.check(w.EraseAgain(t.Context(), []parley.Erasure{{User: x.ann.User, Messages: true}}, nil))
	}
	x.wantErased()
}
