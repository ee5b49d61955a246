package chat

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/test/strict"
)

// everywhere checks what stands: as it is, after a replay of the log, and with all rows
// read from segments.
func (w *world) everywhere(check func(when string)) {
	w.t.Helper()
	check("at once")
	w.restart()
	check("after a replay")
	w.flush()
	w.restart()
	check("after a checkpoint")
}

// message is one message as a user sees it.
func (w *world) message(u Login, c parley.ConversationID, seq parley.Seq) parley.Message {
	w.t.Helper()
	p, err := w.History(w.t.Context(), u.Identity, c, parley.SeqRange{From: seq, To: seq}, false)
	w.check(err)
	if len(p.Items) != 1 || p.Items[0].Withheld != 0 {
		w.t.Fatalf("message %d is shown as %+v", seq, p.Items)
	}
	return p.Items[0].Message
}

// amendments are those of all messages since a version.
func (w *world) amendments(u Login, c parley.ConversationID, since parley.Version) AmendmentsPage {
	w.t.Helper()
	p, err := w.Amendments(w.t.Context(), u.Identity, c, parley.SeqRange{From: 1, To: 1 << 60}, since)
	w.check(err)
	return p
}

func TestEdit(t *testing.T) {
	w := open(t, Options{EditWindow: time.Hour})
	u := w.users(4)
	c := w.group(u[0], u[1], u[2])
	ctx := t.Context()
	first := w.say(u[1], c, "helo")
	known := w.state(u[2], c)
	if known.Amended != 0 {
		t.Errorf("amended %d, though nothing was", known.Amended)
	}
	want(t, w.Edit(ctx, u[0].Identity, c, first.Seq, []byte("his")), parley.NotAllowed) // not even the owner
	want(t, w.Edit(ctx, u[3].Identity, c, first.Seq, []byte("his")), parley.NotMember)
	want(t, w.Edit(ctx, u[1].Identity, c, 1, []byte("created")), parley.BadRequest) // a system message
	want(t, w.Edit(ctx, u[1].Identity, c, 9, []byte("none")), parley.BadRequest)
	want(t, w.Edit(ctx, u[1].Identity, c, 0, []byte("none")), parley.BadRequest)
	want(t, w.Edit(ctx, u[1].Identity, c, first.Seq, []byte("\xff")), parley.BadRequest) // clients read pages as UTF-8
	want(t, w.Edit(ctx, u[1].Identity, c, first.Seq, make([]byte, 61<<10)), parley.TooLarge)
	w.check(w.Edit(ctx, u[1].Identity, c, first.Seq, []byte("hello")))
	version := w.state(u[2], c).Version
	w.check(w.Edit(ctx, u[1].Identity, c, first.Seq, []byte("hello"))) // sent again
	if st := w.state(u[2], c); st.Version != version || st.Amended != version || st.Last != known.Last || st.Unread() != 1 || st.Active != known.Active {
		t.Errorf("after an edit: %+v, before %+v", st, known)
	}
	w.check(w.Edit(ctx, u[1].Identity, c, first.Seq, []byte("hello!")))
	w.everywhere(func(when string) {
		if m := w.message(u[2], c, first.Seq); string(m.Body) != "hello!" || m.EditedAt.IsZero() || m.Version == 0 || !m.At.Equal(first.At) || m.Number != 1 {
			t.Errorf("%s: %+v", when, m)
		}
		kind, edits, err := w.Edits(ctx, u[2].Identity, c, first.Seq)
		var bodies []string
		for _, e := range edits {
			bodies = append(bodies, string(e.Body))
		}
		if err != nil || kind != parley.KindText || fmt.Sprint(bodies) != "[helo hello hello!]" || edits[0].At >= edits[1].At || edits[1].At >= edits[2].At {
			t.Errorf("%s: edits %v, %v", when, edits, err)
		}
		p := w.amendments(u[2], c, known.Version)
		if len(p.Amendments) != 1 || p.Amendments[0].Seq != first.Seq || string(p.Amendments[0].Body) != "hello!" || !p.Amendments[0].Edited || p.Amendments[0].Version > p.Version {
			t.Errorf("%s: amendments %+v", when, p)
		}
		if p := w.amendments(u[2], c, p.Version); len(p.Amendments) != 0 {
			t.Errorf("%s: amendments since the newest: %+v", when, p)
		}
		again, err := w.Send(ctx, u[1].Identity, parley.Draft{Conversation: c, Stream: u[1].Stream, Number: 1, Kind: parley.KindText, Body: []byte("helo")})
		if err != nil || again.Seq != first.Seq {
			t.Errorf("%s: the message sent again: %+v, %v", when, again, err)
		}
	})
	_, edits, err := w.Edits(ctx, u[2].Identity, c, w.say(u[1], c, "as it was").Seq)
	if err != nil || len(edits) != 1 || string(edits[0].Body) != "as it was" {
		t.Errorf("edits of a message that was not: %v, %v", edits, err)
	}
	w.clock.pass(time.Hour)
	want(t, w.Edit(ctx, u[1].Identity, c, first.Seq, []byte("late")), parley.TooLate)
	w.check(w.Delete(ctx, u[1].Identity, c, first.Seq)) // for that there is time
	want(t, w.Edit(ctx, u[1].Identity, c, first.Seq, []byte("gone")), parley.TooLate)
	_, _, err = w.Edits(ctx, u[2].Identity, c, first.Seq)
	want(t, err, parley.TooLate)
}

// Edits tells the newest bodies, as many as fit a page.
func TestManyEdits(t *testing.T) {
	w := open(t, Options{Engine: engine.Options{HeadSize: 8 << 20}})
	u := w.users(2)
	c := w.direct(u[0], u[1])
	w.say(u[0], c, "first")
	for i := range 12 {
		w.check(w.Edit(t.Context(), u[0].Identity, c, 1, []byte(strings.Repeat(string(rune('a'+i)), 50<<10))))
	}
	_, edits, err := w.Edits(t.Context(), u[1].Identity, c, 1)
	if err != nil || len(edits) != 6 || string(edits[0].Body) != "first" || edits[1].Body[0] != 'h' || edits[5].Body[0] != 'l' {
		t.Errorf("%d edits, %v", len(edits), err)
	}
}

// Who edits a message thousands of times does not make every change of its neighbours slow.
func TestEditsAreBounded(t *testing.T) {
	w := open(t, Options{Engine: engine.Options{HeadSize: 8 << 20}}) // all of it in one file of the log: none need be ready in time
	defer w.Close()
	u := w.users(2)
	c := w.direct(u[0], u[1])
	for _, text := range []string{"one", "two"} {
		w.say(u[0], c, text)
	}
	for i := range editsMax {
		w.check(w.Edit(t.Context(), u[0].Identity, c, parley.Seq(1+i%2), fmt.Append(nil, i)))
	}
	want(t, w.Edit(t.Context(), u[0].Identity, c, 2, []byte("more")), parley.TooLarge)
	w.check(w.React(t.Context(), u[1].Identity, c, 2, "👍"))
	w.check(w.Delete(t.Context(), u[0].Identity, c, 2))
}

// Where admins alone send, a member cannot do it by an edit.
func TestNobodySendsByAnEdit(t *testing.T) {
	w := open(t, Options{})
	u := w.users(2)
	c := w.group(u[0], u[1])
	r := w.say(u[1], c, "hello")
	w.check(w.Govern(t.Context(), u[0].Identity, c, parley.AdminsSend))
	want(t, w.Edit(t.Context(), u[1].Identity, c, r.Seq, []byte("news")), parley.NotAllowed)
	w.check(w.React(t.Context(), u[1].Identity, c, r.Seq, "👍"))
	w.check(w.Delete(t.Context(), u[1].Identity, c, r.Seq))
}

// Who was removed sees no change that came after.
func TestFormerMembersSeeNoLaterChange(t *testing.T) {
	strict.Test(t)
	w := open(t, Options{})
	u := w.users(4)
	ctx := t.Context()
	c := w.group(u[0], u[1], u[2])
	for _, text := range []string{"one", "two", "three", "four"} {
		w.say(u[0], c, text)
	}
	w.check(w.Edit(ctx, u[0].Identity, c, 2, []byte("one, edited")))
	w.check(w.Remove(ctx, u[0].Identity, c, u[2].User))
	w.check(w.Edit(ctx, u[0].Identity, c, 3, []byte("secret")))
	w.check(w.React(ctx, u[1].Identity, c, 4, "👍"))
	w.check(w.Delete(ctx, u[0].Identity, c, 5))
	w.everywhere(func(when string) {
		var shown []string
		for _, it := range w.history(u[2], c) {
			m := it.Message
			shown = append(shown, fmt.Sprintf("%s %v %d", m.Body, m.Deleted, len(m.Reactions)))
		}
		if !slices.Equal(shown, []string{" false 0", "one, edited false 0", "two false 0", "three false 0", " true 0", " false 0"}) {
			t.Errorf("%s: a former member sees %q", when, shown)
		}
		if p := w.amendments(u[2], c, 0); len(p.Amendments) != 2 || string(p.Amendments[0].Body) != "one, edited" || !p.Amendments[1].Deleted {
			t.Errorf("%s: amendments %+v", when, p)
		}
		if _, edits, err := w.Edits(ctx, u[2].Identity, c, 3); err != nil || len(edits) != 1 || string(edits[0].Body) != "two" {
			t.Errorf("%s: edits %v, %v", when, edits, err)
		}
	})
	for what, err := range map[string]error{
		"edit": w.Edit(ctx, u[2].Identity, c, 2, []byte("x")), "delete": w.Delete(ctx, u[2].Identity, c, 2),
		"react": w.React(ctx, u[2].Identity, c, 2, "x"), "hide": w.Hide(ctx, u[2].Identity, c, parley.SeqRange{From: 1, To: 2}),
	} {
		if err != parley.NotMember {
			t.Errorf("%s of a former member: %v", what, err)
		}
	}
}

func TestDelete(t *testing.T) {
	w := open(t, Options{DeleteWindow: time.Hour})
	u := w.users(3)
	ctx := t.Context()
	c, direct := w.group(u[0], u[1], u[2]), w.direct(u[0], u[1])
	w.say(u[1], c, "one")
	d := w.draft(u[1], c, "two")
	d.ReplyTo, d.Mentions = 2, []parley.UserID{u[2].User}
	_, err := w.Send(ctx, u[1].Identity, d)
	w.check(err)
	w.sent[sender{u[1].Stream, c}]++
	w.say(u[0], c, "three")
	want(t, w.Delete(ctx, u[2].Identity, c, 3), parley.NotAllowed)
	if st := w.state(u[2], c); st.Unread() != 3 || st.Mentions != 1 {
		t.Errorf("%d unread, %d mentions", st.Unread(), st.Mentions)
	}
	w.check(w.React(ctx, u[2].Identity, c, 3, "👍"))
	w.check(w.Delete(ctx, u[1].Identity, c, 3))
	w.check(w.Delete(ctx, u[1].Identity, c, 3)) // sent again
	w.check(w.Delete(ctx, u[0].Identity, c, 2)) // the owner may delete others'
	w.everywhere(func(when string) {
		if st := w.state(u[2], c); st.Unread() != 1 || st.Mentions != 0 || st.Last != 4 {
			t.Errorf("%s: %d unread, %d mentions, last %d", when, st.Unread(), st.Mentions, st.Last)
		}
		m := w.message(u[0], c, 3)
		if !m.Deleted || len(m.Body) != 0 || !m.Extras.Empty() || len(m.Reactions) != 0 || m.From != u[1].User || m.Ordinal != 2 {
			t.Errorf("%s: a deleted message is shown as %+v", when, m)
		}
		if p := w.amendments(u[2], c, 0); len(p.Amendments) != 2 || !p.Amendments[1].Deleted || len(p.Amendments[1].Body) != 0 {
			t.Errorf("%s: %+v", when, p)
		}
	})
	want(t, w.React(ctx, u[2].Identity, c, 3, "👍"), parley.TooLate)
	// In a direct conversation nobody deletes what is the other's.
	w.say(u[0], direct, "mine")
	want(t, w.Delete(ctx, u[1].Identity, direct, 1), parley.NotAllowed)
	w.clock.pass(time.Hour)
	want(t, w.Delete(ctx, u[0].Identity, direct, 1), parley.TooLate)
	w.check(w.Delete(ctx, u[0].Identity, c, 4)) // for admins there is no end
	if st := w.state(u[2], c); st.Unread() != 0 {
		t.Errorf("%d unread of none", st.Unread())
	}
}

// A mark is right whatever is deleted between its look at the facts and its apply: the facts
// are looked up again.
func TestMarksBesideDeletions(t *testing.T) {
	w := open(t, Options{})
	u := w.users(2)
	c := w.direct(u[0], u[1])
	p := w.Engine().Partition(0, c)
	for range 4 {
		w.say(u[0], c, "x")
	}
	w.check(w.Delete(t.Context(), u[0].Identity, c, 4))
	l, code, err := w.look(t.Context(), u[1].Identity, acknowledgement(c, 0, 2))
	want(t, err, parley.OK)
	if code != parley.OK {
		t.Fatal(code)
	}
	w.check(w.read(t.Context(), &l))
	if l.Gone != 1 || l.Deletions != 1 || l.Ordinal != 2 {
		t.Errorf("facts %+v", l.Mark)
	}
	w.check(w.Delete(t.Context(), u[0].Identity, c, 3))
	stale := engine.Command{Partition: p, Kind: rules.KindMark, Body: rules.AppendMark(nil, l.Mark)}
	if r := w.raw(stale); r.Code != parley.Unavailable {
		t.Errorf("a mark with stale facts: %+v", r)
	}
	w.mark(u[1], c, 0, 2)
	if st := w.state(u[1], c); st.Unread() != 0 || st.Gone != 2 || st.Marks.Read != 2 {
		t.Errorf("%+v", st)
	}
	if r := w.raw(stale); !r.Repeat {
		t.Errorf("a mark that is no news: %+v", r)
	}
	// By a batch it is left to Acknowledge.
	b := w.NewBatch(func(*Batch) {})
	b.Acknowledge(u[1].Identity, acknowledgement(c, 0, 3))
	w.check(b.Append())
	if o := b.Outcome(0); !o.Facts {
		t.Errorf("%+v", o)
	}
}

func TestReactions(t *testing.T) {
	heard := &recorder{}
	w := open(t, Options{Deliverer: heard})
	u := w.users(4)
	ctx := t.Context()
	c := w.group(u[0], u[1], u[2])
	w.say(u[0], c, "hello")
	want(t, w.React(ctx, u[3].Identity, c, 2, "👍"), parley.NotMember)
	want(t, w.React(ctx, u[1].Identity, c, 2, strings.Repeat("x", rules.EmojiMax+1)), parley.BadRequest)
	want(t, w.React(ctx, u[1].Identity, c, 2, "\xff"), parley.BadRequest)
	want(t, w.React(ctx, u[1].Identity, c, 1, "👍"), parley.BadRequest)
	w.check(w.React(ctx, u[1].Identity, c, 2, "👍"))
	w.check(w.React(ctx, u[2].Identity, c, 2, "👍"))
	w.check(w.React(ctx, u[0].Identity, c, 2, "🎉"))
	heard.take()
	w.check(w.React(ctx, u[1].Identity, c, 2, "🎉")) // in place of the other
	told := heard.take()
	if len(told) != 1 || told[0].Amendment == nil || told[0].Amendment.By != u[1].User || told[0].Amendment.Emoji != "🎉" || len(told[0].To) != 3 || told[0].Seq != 0 {
		t.Errorf("told %+v", told)
	}
	w.check(w.React(ctx, u[1].Identity, c, 2, "🎉"))
	w.check(w.React(ctx, u[2].Identity, c, 2, ""))
	w.check(w.React(ctx, u[2].Identity, c, 2, ""))
	if told := heard.take(); len(told) != 1 || told[0].Amendment.Emoji != "" {
		t.Errorf("told %+v", told)
	}
	w.everywhere(func(when string) {
		m := w.message(u[1], c, 2)
		if len(m.Reactions) != 1 || m.Reactions[0].Emoji != "🎉" || m.Reactions[0].Count != 2 || !m.Reactions[0].Mine || !slices.Equal(m.Reactions[0].Users, []parley.UserID{u[1].User, u[0].User}) {
			t.Errorf("%s: %+v", when, m.Reactions)
		}
		if w.message(u[2], c, 2).Reactions[0].Mine {
			t.Errorf("%s: who took his back has one", when)
		}
		if !m.EditedAt.IsZero() {
			t.Errorf("%s: a reaction is an edit", when)
		}
	})
}

func TestHide(t *testing.T) {
	w := open(t, Options{})
	u := w.users(2)
	ctx := t.Context()
	c := w.direct(u[0], u[1])
	for range 8 {
		w.say(u[0], c, "x")
	}
	hide := func(from, to parley.Seq) error {
		return w.Hide(ctx, u[1].Identity, c, parley.SeqRange{From: from, To: to})
	}
	want(t, hide(1, 1), parley.NotAllowed) // or he would never know of it
	w.mark(u[1], c, 6, 6)
	want(t, hide(5, 7), parley.NotAllowed)
	want(t, hide(0, 2), parley.BadRequest)
	want(t, hide(3, 2), parley.BadRequest)
	w.check(hide(2, 2))
	w.check(hide(5, 6))
	w.check(hide(4, 4))
	version := w.state(u[1], c).Version
	w.check(hide(4, 6))
	if st := w.state(u[1], c); st.Version != version || st.Amended != version || st.Unread() != 2 {
		t.Errorf("%+v", st)
	}
	w.everywhere(func(when string) {
		var shown []string
		for _, it := range w.history(u[1], c) {
			shown = append(shown, fmt.Sprint(it.Withheld, it.Range, it.Message.Seq))
		}
		if !slices.Equal(shown, []string{"0 {0 0} 1", "2 {2 2} 0", "0 {0 0} 3", "2 {4 6} 0", "0 {0 0} 7", "0 {0 0} 8"}) {
			t.Errorf("%s: %q", when, shown)
		}
		if n := len(w.history(u[0], c)); n != 8 {
			t.Errorf("%s: the other one sees %d", when, n)
		}
		if p := w.amendments(u[1], c, 0); !slices.Equal(p.Hidden, []parley.SeqRange{{From: 2, To: 2}, {From: 4, To: 6}}) {
			t.Errorf("%s: %+v", when, p)
		}
	})
	want(t, w.React(ctx, u[1].Identity, c, 5, "👍"), parley.BadRequest) // he does not see it
}

// What one of a channel's staff has deleted for himself stays so when he loses his role.
func TestHiddenOutlastsRole(t *testing.T) {
	w := open(t, Options{})
	u := w.users(3)
	ctx := t.Context()
	c := w.channelOf(u[0], u[1], u[2])
	w.check(w.SetRole(ctx, u[0].Identity, c, u[1].User, parley.RoleAdmin))
	said := w.say(u[0], c, "x").Seq
	w.mark(u[1], c, said, said)
	w.check(w.Hide(ctx, u[1].Identity, c, parley.SeqRange{From: said, To: said}))
	w.check(w.SetRole(ctx, u[0].Identity, c, u[1].User, parley.RoleMember))
	w.everywhere(func(when string) {
		if slices.Contains(w.seen(u[1], c), said) {
			t.Errorf("%s: he sees again what he has hidden", when)
		}
		if !slices.Contains(w.seen(u[2], c), said) {
			t.Errorf("%s: another follower does not see it", when)
		}
	})
}

// Ranges that touch are one.
func TestHiddenRanges(t *testing.T) {
	var h rules.Hidden
	has := make(map[parley.Seq]bool)
	for i := range 300 {
		r := parley.SeqRange{From: 1 + parley.Seq(i*7919%997)}
		r.To = r.From + parley.Seq(i%5)
		h = h.With(r)
		for s := r.From; s <= r.To; s++ {
			has[s] = true
		}
	}
	again, err := rules.DecodeHidden(h.Encode())
	if err != nil || !slices.Equal(again, h) {
		t.Fatalf("%v: %v", h, err)
	}
	o := overlay{hidden: h}
	for s := parley.Seq(1); s < 1010; s++ {
		if o.hides(s) != has[s] {
			t.Errorf("%d is hidden: %v, want %v", s, o.hides(s), has[s])
		}
	}
}

func TestExtras(t *testing.T) {
	w := open(t, Options{})
	u := w.users(3)
	ctx := t.Context()
	c := w.group(u[0], u[1])
	w.say(u[0], c, "question")
	at := time.Date(2020, 1, 2, 3, 4, 5, 6000, time.UTC)
	x := parley.Extras{ReplyTo: 2, Forwarded: true, Mentions: []parley.UserID{u[0].User, u[0].User, u[1].User, u[2].User}, Media: []parley.MediaID{{1}, {2}}, Imported: at}
	d := w.draft(u[1], c, "answer")
	d.Extras = x
	r, err := w.Send(ctx, u[1].Identity, d)
	w.check(err)
	w.everywhere(func(when string) {
		m := w.message(u[0], c, r.Seq)
		if string(m.Body) != "answer" || fmt.Sprint(m.Extras) != fmt.Sprint(x) {
			t.Errorf("%s: %+v", when, m)
		}
		if st := w.state(u[0], c); st.Mentions != 1 {
			t.Errorf("%s: %d mentions", when, st.Mentions)
		}
		if st := w.state(u[1], c); st.Mentions != 0 {
			t.Errorf("%s: who mentions himself has %d mentions", when, st.Mentions)
		}
		again, err := w.Send(ctx, u[1].Identity, d)
		if err != nil || again.Seq != r.Seq {
			t.Errorf("%s: sent again: %+v, %v", when, again, err)
		}
		other := d
		other.ReplyTo = 1
		_, err = w.Send(ctx, u[1].Identity, other)
		want(t, err, parley.NumberReused)
	})
	d = w.draft(u[0], c, "x")
	d.ReplyTo = 99
	_, err = w.Send(ctx, u[0].Identity, d)
	want(t, err, parley.BadRequest)
	d.Extras = parley.Extras{Mentions: make([]parley.UserID, parley.MentionsMax+1)}
	_, err = w.Send(ctx, u[0].Identity, d)
	want(t, err, parley.BadRequest)
	d.Extras = parley.Extras{Media: make([]parley.MediaID, parley.MediaMax+1)}
	_, err = w.Send(ctx, u[0].Identity, d)
	want(t, err, parley.BadRequest)
}

// Mentions are counted behind the read watermark, to a hundred, and go one by one.
func TestMentions(t *testing.T) {
	w := open(t, Options{})
	u := w.users(4)
	c := w.group(u[0], u[1], u[2], u[3])
	for range rules.MentionsMax + 5 {
		d := w.draft(u[0], c, "x")
		d.Mentions = []parley.UserID{u[1].User, u[3].User}
		_, err := w.Send(t.Context(), u[0].Identity, d)
		w.check(err)
		w.sent[sender{u[0].Stream, c}]++
	}
	mentions := func(n1, n2, n3 int) {
		t.Helper()
		if got := fmt.Sprint(w.state(u[1], c).Mentions, w.state(u[2], c).Mentions, w.state(u[3], c).Mentions); got != fmt.Sprint(n1, n2, n3) {
			t.Errorf("mentions %s, want %d %d %d", got, n1, n2, n3)
		}
		w.rowNow(c) // is one
	}
	mentions(100, 0, 100)
	w.mark(u[1], c, 0, 11)
	mentions(90, 0, 100)
	w.check(w.Delete(t.Context(), u[0].Identity, c, 50))
	mentions(89, 0, 99)
	w.check(w.Leave(t.Context(), u[1].Identity, c))
	w.check(w.Add(t.Context(), u[0].Identity, c, u[1].User))
	mentions(0, 0, 99)
	w.mark(u[3], c, 0, 999)
	mentions(0, 0, 0)
}

// Marks and deletions at once leave a right count.
func TestMarksWhileMessagesAreDeleted(t *testing.T) {
	const messages = 300
	w := open(t, Options{})
	u := w.users(3)
	c := w.group(u[0], u[1], u[2])
	for range messages {
		w.say(u[0], c, "x")
	}
	var work sync.WaitGroup
	work.Go(func() {
		for seq := parley.Seq(messages); seq > 1; seq -= 2 {
			insist(t, func() error { return w.Delete(t.Context(), u[0].Identity, c, seq) })
		}
	})
	for _, reader := range u[1:] {
		work.Go(func() {
			for seq := parley.Seq(2); seq <= messages/2; seq++ {
				insist(t, func() error { return w.Acknowledge(t.Context(), reader.Identity, acknowledgement(c, 0, seq)) })
			}
		})
	}
	work.Wait()
	for _, reader := range u[1:] {
		if st := w.state(reader, c); st.Unread() != w.recount(reader, c) || st.Marks.Read != messages/2 || st.Gone == 0 {
			t.Errorf("%d unread, recounted %d: %+v", st.Unread(), w.recount(reader, c), st)
		}
	}
}

// What was changed in a long conversation comes in pages that cover all of it.
func TestAmendmentsInPages(t *testing.T) {
	const messages = 40
	w := open(t, Options{Engine: engine.Options{HeadSize: 8 << 20}})
	u := w.users(2)
	c := w.direct(u[0], u[1])
	for seq := range parley.Seq(messages) {
		w.say(u[0], c, "x")
		w.check(w.Edit(t.Context(), u[0].Identity, c, seq+1, make([]byte, 30<<10)))
	}
	due := parley.Seq(1)
	for pages := 0; due <= messages; pages++ {
		p, err := w.Amendments(t.Context(), u[1].Identity, c, parley.SeqRange{From: due, To: 1 << 60}, 0)
		w.check(err)
		if p.Range.From != due || p.Range.Empty() || len(p.Amendments) != int(p.Range.Len()) || len(p.Amendments) > 9 {
			t.Fatalf("page %d covers %v with %d", pages, p.Range, len(p.Amendments))
		}
		for _, a := range p.Amendments {
			if a.Seq != due || len(a.Body) != 30<<10 {
				t.Fatalf("message %d where %d was due", a.Seq, due)
			}
			due++
		}
	}
	p, err := w.Amendments(t.Context(), u[1].Identity, c, parley.SeqRange{From: due, To: 1 << 60}, 0)
	if err != nil || !p.Range.Empty() || len(p.Amendments) > 0 {
		t.Errorf("behind the last: %+v, %v", p, err)
	}
}

// Who came after a message hears of no change of it.
func TestNewcomersHearNoOldMessage(t *testing.T) {
	strict.Test(t)
	for _, members := range []int{2, rules.ListedOnceMin + 1} { // the latter are listed once for a group of the log
		heard := &recorder{}
		w := open(t, Options{Deliverer: heard})
		u := w.users(members + 1)
		c := w.group(u[0], u[1:members]...)
		r := w.say(u[0], c, "secret")
		w.check(w.Add(t.Context(), u[0].Identity, c, u[members].User))
		heard.take()
		w.check(w.Edit(t.Context(), u[0].Identity, c, r.Seq, []byte("another secret")))
		w.check(w.React(t.Context(), u[1].Identity, c, r.Seq, "👍"))
		w.check(w.Delete(t.Context(), u[0].Identity, c, r.Seq))
		for _, x := range heard.take() {
			if len(x.To) != members || slices.Contains(x.To, u[members].User) {
				t.Errorf("%+v is told to %d of %d", x.Amendment, len(x.To), members)
			}
		}
	}
}

// Reactions take room in a page as bodies do.
func TestReactionsFillAPage(t *testing.T) {
	w := open(t, Options{FreeTextReactions: true, Engine: engine.Options{HeadSize: 8 << 20}})
	u := w.users(20)
	c := w.group(u[0], u[1:]...)
	const messages = PageMax
	var all sync.WaitGroup
	for range messages {
		w.say(u[0], c, "x")
	}
	for i := range u {
		all.Go(func() {
			for s := range parley.Seq(messages) { // each with an emoji of his own
				if err := w.React(context.Background(), u[i].Identity, c, 2+s, strings.Repeat("x", rules.EmojiMax-1)+string(rune('a'+i))); err != nil {
					t.Error(err)
				}
			}
		})
	}
	all.Wait()
	want := parley.SeqRange{From: 2, To: 1 + messages}
	page, err := w.History(t.Context(), u[1].Identity, c, want, false)
	changes, wrong := w.Amendments(t.Context(), u[1].Identity, c, want, 0)
	w.check(err)
	w.check(wrong)
	for _, n := range []int{len(page.Items), len(changes.Amendments)} {
		if n == 0 || n > pageBytesMax/len(u)/rules.EmojiMax {
			t.Errorf("%d messages with %d reactions each fit", n, len(u))
		}
	}
}
