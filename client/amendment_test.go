package client

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/wire"
)

// edited is a push that bob gave a message another text.
func edited(n int, seq, version uint64, text string) *wire.ServerMessage {
	id := room(n)
	return &wire.ServerMessage{Amendment: &wire.Amendment{
		Conversation: id[:], Seq: seq, Version: version, By: "bob", EditedAt: int64(version), Body: &wire.Body{Text: text},
	}}
}

// amended is a state with the version of the newest change.
func amended(st *wire.State, version uint64) *wire.State {
	st.Amended = version
	return st
}

func (e *remote) expectAmendments(from, to, since uint64) *wire.Request {
	e.t.Helper()
	q := e.expect("question for changes", func(q *wire.Request) bool { return q.Amendments != nil })
	if a := q.Amendments; a.From != from || a.To != to || a.Since != since {
		e.t.Fatalf("asked for changes of %d-%d since %d, want %d-%d since %d", a.From, a.To, a.Since, from, to, since)
	}
	return q
}

// changes answers with those that are given as pushes.
func (e *remote) changes(q *wire.Request, pushes ...*wire.ServerMessage) {
	e.t.Helper()
	out := &wire.Amendments{Conversation: q.Amendments.Conversation, From: q.Amendments.From, To: q.Amendments.To}
	for _, p := range pushes {
		out.Amendments = append(out.Amendments, p.Amendment)
	}
	e.answer(q, &wire.ServerMessage{Amendments: out})
}

func (e *remote) check() {
	e.t.Helper()
	e.push(&wire.ServerMessage{Check: &wire.Check{Pushes: e.pushes}})
}

func (d *device) untilTexts(n int, want ...string) {
	d.t.Helper()
	defer strict.Check(d.t)
	d.until("it holds "+strings.Join(want, ", "), func() bool {
		messages, _, err := d.Messages(room(n), parley.SeqRange{})
		if err != nil || len(messages) != len(want) {
			return false
		}
		for i := range messages {
			if messages[i].Text() != want[i] {
				return false
			}
		}
		return true
	})
}

func (d *device) untilSettled(n int, version parley.Version) {
	d.t.Helper()
	d.until("all changes are known", func() bool { return d.conversation(room(n)).Settled == version })
}

// Changes are laid over what is held, the newest one wins in whatever order they come,
// and events tell of them.
func TestChangesComeInAnyOrder(t *testing.T) {
	s := newServer(t)
	d := start(t, testOptions(s, wire.Binary, nil))
	e := s.greetSynced(5, 1, state(1, 0, 1, 0, 0, 0))
	d.untilSynced()
	e.push(push(message(1, 1)), push(message(1, 2)))
	d.untilReceived(room(1), "1:m1 2:m2")
	e.push(edited(1, 1, 8, "new"), edited(1, 1, 7, "old"), edited(1, 3, 9, "of one that is not here"))
	d.untilTexts(1, "new", "m2")
	event(d, func(x Amended) bool { return len(x.Messages) == 1 && x.Messages[0].Text() == "new" })
	if v := d.conversation(room(1)); v.Settled != 0 || v.Amended != 9 {
		t.Fatalf("all is known up to %d of %d before the server has counted", v.Settled, v.Amended)
	}
	e.check()
	d.untilSettled(1, 9)
	e.quiet() // nothing was asked
}

// A change whose push was lost is asked for, since the last one that is surely known.
func TestLostChangesAreAskedFor(t *testing.T) {
	s := newServer(t)
	d := start(t, testOptions(s, wire.Binary, nil))
	e := s.greetSynced(5, 1, state(1, 0, 1, 0, 0, 0))
	d.untilSynced()
	e.push(push(message(1, 1)), push(message(1, 2)), edited(1, 1, 5, "five"))
	e.check()
	d.untilSettled(1, 5)
	e.pushes++ // the edit 6 of message 2
	e.push(edited(1, 1, 7, "seven"))
	e.check()
	e.also = func(q *wire.Request) bool {
		if q.Sync != nil {
			e.answer(q, &wire.ServerMessage{SyncPage: &wire.SyncPage{States: []*wire.State{amended(state(1, 2, 7, 2, 0, 0), 7)}, Cursor: []byte("c"), Incarnation: 1}})
		}
		return q.Sync != nil
	}
	e.changes(e.expectAmendments(1, 2, 5), edited(1, 1, 7, "seven"), edited(1, 2, 6, "six"))
	d.untilTexts(1, "seven", "six")
	d.untilSettled(1, 7)
}

// A change that is pushed before the sync has ended says nothing of those that came before
// it, while the device was away.
func TestAChangeComesDuringASync(t *testing.T) {
	s := newServer(t)
	d := start(t, testOptions(s, wire.Binary, nil))
	e := s.greetSynced(5, 1, state(1, 0, 1, 0, 0, 0))
	d.untilSynced()
	e.push(push(message(1, 1)), push(message(1, 2)))
	d.untilReceived(room(1), "1:m1 2:m2")
	e.cut()
	e = s.greet(6, 1) // and message 1 has become "three" meanwhile
	e.push(edited(1, 2, 4, "four"))
	d.untilTexts(1, "m1", "four")
	e.answerSync(amended(state(1, 2, 4, 2, 0, 0), 4))
	e.changes(e.expectAmendments(1, 2, 0), edited(1, 1, 3, "three"), edited(1, 2, 4, "four"))
	d.untilTexts(1, "three", "four")
}

func TestAReactionOvertakesTheAnswerWithAMissedEdit(t *testing.T) {
	s := newServer(t)
	d := start(t, testOptions(s, wire.Binary, nil))
	e := s.greetSynced(5, 1, state(1, 0, 1, 0, 0, 0))
	d.untilSynced()
	e.push(push(message(1, 1)), push(message(1, 2)))
	d.untilReceived(room(1), "1:m1 2:m2")
	e.cut()
	e = s.greet(6, 1)
	e.answerSync(amended(state(1, 2, 4, 2, 0, 0), 4))
	q := e.expectAmendments(1, 2, 0)
	reacted := func(seq, version uint64) *wire.ServerMessage {
		m := edited(1, seq, version, "")
		m.Amendment.Body, m.Amendment.Reactions = nil, []*wire.Reaction{{Emoji: "a", Count: 2}}
		return m
	}
	e.push(reacted(1, 5), edited(1, 2, 6, "newest"), reacted(2, 7))
	missed := edited(1, 1, 3, "missed")
	missed.Amendment.Reactions = []*wire.Reaction{{Emoji: "a", Count: 1, Mine: true}}
	e.changes(q, missed, edited(1, 2, 4, "older"))
	d.untilTexts(1, "missed", "newest")
	messages, _, err := d.Messages(room(1), parley.SeqRange{})
	if err != nil {
		t.Fatal(err)
	}
	if got := messages[0].Reactions; len(got) != 1 || got[0].Count != 2 || !got[0].Mine {
		t.Fatalf("reactions %+v, want two, of which one is the user's", got)
	}
}

// A page that was read before a change, and comes after its push, is asked about.
func TestAPageIsOvertakenByAChange(t *testing.T) {
	s := newServer(t)
	d := start(t, testOptions(s, wire.Binary, nil))
	e := s.greetSynced(5, 1, state(1, 2, 2, 0, 0, 0))
	q := e.expectHistory(1, 2, false)
	e.push(edited(1, 2, 3, "new"))
	e.check()
	d.untilSettled(1, 3)
	e.answer(q, page(1, 1, 2, 2))
	e.changes(e.expectAmendments(1, 2, 0), edited(1, 2, 3, "new"))
	d.untilTexts(1, "m1", "new")
	d.untilSettled(1, 3)
}

// What was not answered when the device was closed is asked again when it is opened,
// though no sync names the conversation any more.
func TestAQuestionForChangesSurvives(t *testing.T) {
	s := newServer(t)
	file := filepath.Join(t.TempDir(), "s.db")
	d := start(t, testOptions(s, wire.Binary, openFile(t, file)))
	e := s.greetSynced(5, 1, state(1, 0, 1, 0, 0, 0))
	d.untilSynced()
	e.push(push(message(1, 1)))
	d.untilReceived(room(1), "1:m1")
	e.push(&wire.ServerMessage{State: amended(state(1, 1, 4, 1, 0, 0), 4)})
	e.expectAmendments(1, 1, 0)
	d.stop()
	d = start(t, testOptions(s, wire.Binary, openFile(t, file)))
	e = s.greet(6, 1)
	e.also = func(q *wire.Request) bool {
		if q.Sync != nil {
			e.answer(q, &wire.ServerMessage{SyncPage: &wire.SyncPage{Cursor: []byte("c"), Incarnation: 1}})
		}
		return q.Sync != nil
	}
	e.changes(e.expectAmendments(1, 1, 0), edited(1, 1, 4, "new"))
	d.untilTexts(1, "new")
	d.untilSettled(1, 4)
}

// A change in a conversation of which nothing is held, as another device has read it all, is nothing to ask about,
// neither in the next session nor after the next start.
func TestAChangeOfWhatIsNotHeld(t *testing.T) {
	s := newServer(t)
	file := filepath.Join(t.TempDir(), "s.db")
	d := start(t, testOptions(s, wire.Binary, openFile(t, file)))
	e := s.greetSynced(5, 1, state(1, 2, 2, 2, 2, 0))
	d.untilSynced()
	e.push(edited(1, 1, 3, "new"))
	d.until("it has heard of the change", func() bool { return d.conversation(room(1)).Amended == 3 })
	e.cut()
	e = s.greetSynced(6, 1, amended(state(1, 2, 3, 2, 2, 0), 3))
	d.untilSynced()
	e.quiet()
	d.stop()
	d = start(t, testOptions(s, wire.Binary, openFile(t, file)))
	e = s.greetSynced(7, 1, amended(state(1, 2, 3, 2, 2, 0), 3))
	d.untilSynced()
	e.push(push(message(1, 3)))
	d.untilReceived(room(1), "3:m3")
}

// A message is as it is after the newest change, with the user's own reaction.
func TestLay(t *testing.T) {
	thumb, none := "👍", ""
	m := Message{Amended: 5, Body: []byte("text"), Reactions: []Reaction{{Emoji: "👍", Count: 1, Mine: true}}}
	both := []Reaction{{Emoji: "👍", Count: 2}, {Emoji: "❤", Count: 1}}
	for _, step := range []struct {
		a     Amendment
		laid  bool
		mine  string
		text  string
		count int // reactions
	}{
		{Amendment{Version: 4, Body: []byte("older")}, false, "👍", "text", 1},
		{Amendment{Version: 5, Pushed: true}, false, "👍", "text", 1},
		{Amendment{Version: 6, Pushed: true, Reactions: both}, true, "👍", "text", 2},
		{Amendment{Version: 7, Pushed: true, Reactions: both, Reacted: &none}, true, "", "text", 2},
		{Amendment{Version: 8, Pushed: true, Reactions: both, Reacted: &thumb}, true, "👍", "text", 2},
		{Amendment{Version: 8, Body: []byte("new")}, true, "", "new", 0},
		{Amendment{Version: 9, Deleted: true}, true, "", "", 0},
	} {
		if laid := step.a.Lay(&m); laid != step.laid || reactedWith(m.Reactions) != step.mine || m.Text() != step.text || len(m.Reactions) != step.count {
			t.Errorf("after %+v (%v) it is %+v", step.a, laid, m)
		}
	}
}

// What has expired while it was on its way stays away.
func TestExpiredBeforeItCame(t *testing.T) {
	s := newServer(t)
	d := start(t, testOptions(s, wire.Binary, nil))
	e := s.greetSynced(5, 1, state(1, 3, 3, 0, 0, 0))
	q := e.expectHistory(1, 3, false)
	id := room(1)
	e.push(&wire.ServerMessage{Expired: &wire.Expired{Conversation: id[:], Version: 4, Ranges: []*wire.SeqRange{{From: 2, To: 2}}}})
	e.answer(q, page(1, 1, 3, 3)) // as the server read it before
	d.untilTexts(1, "m1", "m3")
}

// What has expired is not held any more, and what was unread of it counts no longer.
func TestExpiredMessagesGo(t *testing.T) {
	s := newServer(t)
	d := start(t, testOptions(s, wire.Binary, nil))
	e := s.greetSynced(5, 1, state(1, 0, 1, 0, 0, 0))
	d.untilSynced()
	e.push(push(message(1, 1)), push(message(1, 2)), push(message(1, 3)))
	d.untilReceived(room(1), "1:m1 2:m2 3:m3")
	id := room(1)
	e.push(&wire.ServerMessage{Expired: &wire.Expired{Conversation: id[:], Version: 9, Ranges: []*wire.SeqRange{{From: 1, To: 2}}}})
	q := e.expect("question for the counts", func(q *wire.Request) bool { return q.State != nil })
	st := amended(state(1, 3, 9, 3, 0, 0), 9)
	st.Gone, st.Timer = 2, 3600
	e.answer(q, &wire.ServerMessage{State: st})
	d.untilTexts(1, "m3")
	e.check()
	d.untilSettled(1, 9)
	if v := d.conversation(room(1)); v.Unread() != 1 || v.Timer != time.Hour {
		t.Errorf("%d unread, timer %v", v.Unread(), v.Timer)
	}
	e.quiet() // nothing else was asked

	refused := make(chan error, 1)
	go func() { refused <- d.SetTimer(t.Context(), id, time.Millisecond) }()
	q = e.expect("timer", func(q *wire.Request) bool { return q.Describe != nil })
	if got := q.Describe.GetTimer(); got != 1 {
		t.Errorf("less than a second is asked for as %d", got)
	}
	e.answer(q, &wire.ServerMessage{Done: &wire.Done{}})
	if err := <-refused; err != nil {
		t.Error(err)
	}
}
