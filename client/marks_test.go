package client

import (
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// confirm answers the next request of marks that has an ID.
func (e *remote) confirm() *wire.Acknowledge {
	e.t.Helper()
	q := e.expect("confirming request", func(q *wire.Request) bool { return q.Acknowledge != nil && q.Id != 0 })
	e.answer(q, &wire.ServerMessage{Done: &wire.Done{}})
	return q.Acknowledge
}

// wantReads checks the read marks of a request, by room number.
func wantReads(t *testing.T, a *wire.Acknowledge, want map[int]uint64) {
	t.Helper()
	for _, m := range a.Marks {
		if want[int(m.Conversation[15])] != m.Read {
			t.Fatalf("got %v, want reads %v", a.Marks, want)
		}
	}
	if len(a.Marks) != len(want) {
		t.Fatalf("got %v, want reads %v", a.Marks, want)
	}
}

// reader is a device with two conversations, whose marks never age.
type reader struct {
	*device
	server  *server
	remote  *remote
	options Options
}

func unreadRooms() []*wire.State {
	return []*wire.State{state(1, 50, 1, 50, 0, 0), state(2, 50, 1, 50, 0, 0)}
}

// startReader returns a reader that has sent a read mark of 7 in room 1, without an ID.
func startReader(t *testing.T, change func(*Options)) *reader {
	t.Helper()
	r := openReader(t, change)
	r.markRead(1, 7)
	wantReads(t, r.next(false).Acknowledge, map[int]uint64{1: 7})
	return r
}

// openReader returns a reader that has synced and read nothing.
func openReader(t *testing.T, change func(*Options)) *reader {
	t.Helper()
	r := &reader{server: newServer(t)}
	r.options = testOptions(r.server, wire.Binary, nil)
	r.options.confirmWait = time.Hour
	if change != nil {
		change(&r.options)
	}
	r.device = start(t, r.options)
	r.remote = r.server.greetSynced(77, 5, unreadRooms()...)
	r.remote.also = func(q *wire.Request) bool { return q.State != nil } // for the counts, which no test here needs
	r.untilSynced()
	return r
}

func (r *reader) markRead(n int, seq parley.Seq) {
	r.t.Helper()
	if err := r.MarkRead(room(n), seq); err != nil {
		r.t.Fatal(err)
	}
}

// next returns the next request of marks, which must have an ID only if confirming is set.
func (r *reader) next(confirming bool) *wire.Request {
	r.t.Helper()
	q := r.remote.expect("mark", func(q *wire.Request) bool { return q.Acknowledge != nil })
	if (q.Id != 0) != confirming {
		r.t.Fatalf("got %v, want confirming=%v", q, confirming)
	}
	return q
}

func (r *reader) untilConfirmed(n int, read parley.Seq) {
	r.t.Helper()
	r.until("the mark is confirmed", func() bool { return r.conversation(room(n)).Confirmed.Read == read })
}

func TestSixteenthRequestOfMarksConfirmsAll(t *testing.T) {
	r := startReader(t, nil)
	for seq := range parley.Seq(14) {
		r.markRead(2, seq+1)
		wantReads(t, r.next(false).Acknowledge, map[int]uint64{2: uint64(seq + 1)})
	}
	if got := r.conversation(room(1)).Confirmed.Read; got != 0 {
		t.Fatalf("%d is confirmed without a reply", got)
	}
	r.markRead(2, 15)
	q := r.next(true)
	wantReads(t, q.Acknowledge, map[int]uint64{1: 7, 2: 15})
	r.markRead(2, 16) // it waits for the reply, which does not confirm it
	r.remote.answer(q, &wire.ServerMessage{Done: &wire.Done{}})
	wantReads(t, r.next(false).Acknowledge, map[int]uint64{2: 16})
	r.untilConfirmed(1, 7)
	r.untilConfirmed(2, 15)
}

func TestDroppedMarksAreConfirmedWhenTheyAge(t *testing.T) {
	r := openReader(t, func(o *Options) { o.confirmWait = 20 * time.Millisecond })
	r.markRead(1, 7) // the request without an ID may be written before or after the confirming one
	wantReads(t, r.remote.confirm(), map[int]uint64{1: 7})
	r.untilConfirmed(1, 7)
}

func TestRefusedMarksAreConfirmed(t *testing.T) {
	for _, code := range []parley.Code{parley.Overloaded, parley.NotMember} {
		r := startReader(t, nil)
		r.remote.refuse(&wire.Request{}, code, 0)
		q := r.next(true)
		refused := time.Now()
		r.remote.answer(q, &wire.ServerMessage{Error: &wire.Error{Code: uint32(parley.Unavailable), RetryAfterMs: 40}})
		wantReads(t, r.remote.confirm(), map[int]uint64{1: 7})
		if waited := time.Since(refused); waited < 40*time.Millisecond {
			t.Errorf("retried after %v, before retry_after", waited)
		}
		r.untilConfirmed(1, 7)
	}
}

func TestOnlyFinalErrorsWithoutAnIDAreWarnings(t *testing.T) {
	for code, want := range map[parley.Code]string{parley.Overloaded: "DEBUG", parley.NotMember: "WARN"} {
		var log strings.Builder
		logger := slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug}))
		r := startReader(t, func(o *Options) { o.Logger = logger })
		r.remote.refuse(&wire.Request{}, code, 0)
		r.remote.confirm()
		r.stop()
		if !strings.Contains(log.String(), want+` msg="server reported an error"`) {
			t.Errorf("%v is not logged at %s:\n%s", code, want, log.String())
		}
	}
}

func TestMarksFollowARefusedConfirmationOfALeftConversation(t *testing.T) {
	r := startReader(t, nil)
	r.remote.refuse(&wire.Request{}, parley.NotMember, 0)
	q := r.next(true)
	r.Client.mu.Lock()
	left, other := r.conversations[room(1)], r.conversations[room(2)]
	left.Left, other.Marks.Read, r.unmarked[other] = true, 3, true
	r.sendMarks(r.session) // as the new mark's timer does, while the confirmation is in flight
	r.Client.mu.Unlock()
	r.remote.refuse(q, parley.Overloaded, 0)
	wantReads(t, r.next(false).Acknowledge, map[int]uint64{2: 3})
}

func TestUnconfirmedMarksAreSentInTheNextSession(t *testing.T) {
	file := filepath.Join(t.TempDir(), "store")
	r := startReader(t, func(o *Options) { o.Store = openFile(t, file) })
	r.remote.cut()
	r.remote = r.server.greetSynced(78, 5, unreadRooms()...)
	wantReads(t, r.next(false).Acknowledge, map[int]uint64{1: 7})

	r.server.refuseWith(503)
	r.remote.cut()
	r.stop()
	r.options.Store, r.server = openFile(t, file), newServer(t)
	r.options.URL = r.server.url()
	r.device = start(t, r.options)
	r.remote = r.server.greetSynced(79, 5, unreadRooms()...)
	wantReads(t, r.next(false).Acknowledge, map[int]uint64{1: 7})
}

func TestCloseWaitsUntilMarksAreConfirmed(t *testing.T) {
	r := startReader(t, func(o *Options) { o.CloseWait = patience })
	closed := make(chan error, 1)
	go func() { closed <- r.Close() }()
	r.remote.refuse(r.next(true), parley.Overloaded, 0)
	wantReads(t, r.remote.confirm(), map[int]uint64{1: 7})
	if err := <-closed; err != nil {
		t.Fatal(err)
	}
	r.untilConfirmed(1, 7)
}

func TestMarkUnreadWaitsForAnUnconfirmedReadMark(t *testing.T) {
	r := startReader(t, nil)
	done := make(chan error, 1)
	go func() { done <- r.MarkUnread(t.Context(), room(1), true) }()
	wantReads(t, r.remote.confirm(), map[int]uint64{1: 7})
	r.remote.answer(r.remote.expect("flag", func(q *wire.Request) bool { return q.Prefer != nil }), &wire.ServerMessage{Done: &wire.Done{}})
	if err := <-done; err != nil {
		t.Fatal(err)
	}
}

func TestOwnDeliveredMarkDoesNotWaitForConfirmation(t *testing.T) {
	r := startReader(t, nil)
	r.remote.push(push(message(2, 51)))
	r.next(false)
	event(r.device, func(e Changed) bool {
		return e.Conversation.Marks.Delivered == 51 && e.Conversation.Confirmed.Delivered == 50
	})
}

func TestFullRequestOfMarksConfirms(t *testing.T) {
	s := newServer(t)
	o := testOptions(s, wire.Binary, nil)
	o.confirmWait = time.Hour
	d := start(t, o)
	states := make([]*wire.State, marksMax+1)
	for i := range states {
		states[i] = state(i, 1, 1, 1, 0, 0)
		states[i].Conversation[14] = byte(1 + i>>8)
	}
	e := s.greetSynced(77, 5, states...)
	d.untilSynced()
	d.Client.mu.Lock()
	for _, v := range d.conversations { // all at once, as after a time offline
		v.Marks.Read = 1
		d.dueMarks(v)
	}
	d.Client.mu.Unlock()
	if n := len(e.confirm().Marks); n != marksMax {
		t.Fatalf("confirmed %d marks, want %d", n, marksMax)
	}
	if q := e.request(); q.Id != 0 || len(q.Acknowledge.GetMarks()) != 1 {
		t.Fatalf("got %v, want the last mark without an ID", q)
	}
}

// untilInside waits until a goroutine is in a function, to order a test's next step after a call has begun to wait.
func untilInside(t *testing.T, function string) {
	t.Helper()
	stacks := make([]byte, 1<<20)
	until(t, "a goroutine is in "+function, func() bool {
		return strings.Contains(string(stacks[:runtime.Stack(stacks, true)]), function)
	})
}

func (r *reader) goOffline() {
	r.t.Helper()
	r.remote.cut()
	r.until("it is offline", func() bool {
		r.Client.mu.Lock()
		defer r.Client.mu.Unlock()
		return r.session == nil
	})
}

func TestLogOutDuringAReconnectConfirmsMarks(t *testing.T) {
	r := startReader(t, func(o *Options) { o.CloseWait = patience })
	r.goOffline()
	out := make(chan error, 1)
	go func() { out <- r.LogOut(t.Context(), LogOutOptions{}) }()
	untilInside(t, "(*Client).waitOnline")
	for _, lost := range []bool{true, false} {
		r.remote = r.server.greet(78, 5)
		r.remote.also = func(q *wire.Request) bool { return q.Sync != nil }
		q := r.remote.expect("confirming request", func(q *wire.Request) bool { return q.Acknowledge != nil && q.Id != 0 })
		wantReads(t, q.Acknowledge, map[int]uint64{1: 7})
		if lost {
			r.remote.cut()
		} else {
			r.remote.answer(q, &wire.ServerMessage{Done: &wire.Done{}})
		}
	}
	q := r.remote.expect("withdrawal", func(q *wire.Request) bool { return q.WithdrawDevice != nil })
	r.remote.answer(q, &wire.ServerMessage{Done: &wire.Done{}})
	if err := <-out; err != nil {
		t.Fatal(err)
	}
}

func TestOfflineLogOutWithMarksEndsWithItsContext(t *testing.T) {
	r := startReader(t, nil)
	r.goOffline()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := r.LogOut(ctx, LogOutOptions{}); !errors.Is(err, context.Canceled) {
		t.Fatalf("got %v, want %v", err, context.Canceled)
	}
}

func TestWatchedConversationSendsOneMark(t *testing.T) {
	r := openReader(t, func(o *Options) { o.readWait = time.Hour })
	r.Client.mu.Lock()
	r.people.watched = []parley.ConversationID{room(1)}
	r.Client.mu.Unlock()
	r.remote.push(push(message(1, 51)), push(message(2, 51)))
	wantReads(t, r.next(false).Acknowledge, map[int]uint64{2: 0})
	r.markRead(1, 51)
	wantReads(t, r.next(false).Acknowledge, map[int]uint64{1: 51})
}

// The server pushes no state to the session that has read to the end.
func TestReadMarkBeyondAGapClearsTheCounts(t *testing.T) {
	mentioned := func(w *wire.State) *wire.ServerMessage {
		w.Mentions = 2
		return &wire.ServerMessage{State: w}
	}
	for name, late := range map[string][]*wire.ServerMessage{
		"a state from before the mark": {mentioned(state(1, 53, 54, 50, 0, 0))},
		"the missing messages":         {push(message(1, 51)), push(message(1, 52))},
	} {
		t.Run(name, func(t *testing.T) {
			r := openReader(t, nil)
			r.remote.push(mentioned(state(1, 50, 51, 50, 0, 0)), push(message(1, 53)))
			r.until("the message after the gap", func() bool { return r.conversation(room(1)).Last == 53 })
			r.markRead(1, 53)
			r.remote.push(append(late, push(message(1, 54)))...)
			r.until("the next message", func() bool { return r.conversation(room(1)).Counted == 54 })
			if v := r.conversation(room(1)); v.Unread() != 1 || v.Mentions != 0 {
				t.Errorf("%d are unread with %d mentions, want 1 with 0", v.Unread(), v.Mentions)
			}
		})
	}
}
