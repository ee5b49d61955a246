package calls

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/leader/livekit"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/internal/test/livekittest"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

const (
	start   = wire.CallAction_CALL_ACTION_START
	join    = wire.CallAction_CALL_ACTION_JOIN
	decline = wire.CallAction_CALL_ACTION_DECLINE
	leave   = wire.CallAction_CALL_ACTION_LEAVE
	check   = wire.CallAction_CALL_ACTION_CHECK
)

var device = parley.DeviceID{1}

// world is a conversation of ann and bob, and in a group also cem. The test moves its clock and runs its polls.
type world struct {
	*chat.Service
	t             *testing.T
	ctx           context.Context
	media         *livekittest.Server
	client        *livekit.Client
	x             *Switchboard
	clock         atomic.Int64
	c             parley.ConversationID
	ann, bob, cem parley.Identity
	device        parley.DeviceID // from which requests come
	disk          vfs.FS
	numbers       map[sender]parley.Number
}

func newWorld(t *testing.T, kind parley.ConversationKind) *world {
	w := &world{t: t, ctx: t.Context(), media: livekittest.Start(t), numbers: map[sender]parley.Number{}}
	w.clock.Store(time.Now().Truncate(time.Second).UnixNano())
	w.device, w.disk = device, vfs.NewMem()
	w.openStore()
	var err error
	t.Cleanup(func() { w.ok(w.Close()) })
	w.ok(chat.Outbox{Service: w.Service}.SetEnabled(w.ctx, true))
	w.client, err = livekit.Open(w.media.URL, "", w.media.KeyFile)
	w.ok(err)
	t.Cleanup(w.client.Close)
	w.ann, w.bob, w.cem = w.user("ann"), w.user("bob"), w.user("cem")
	if kind == parley.Direct {
		w.c, err = w.CreateDirect(w.ctx, w.ann, w.bob.User)
	} else {
		w.c, err = w.CreateGroup(w.ctx, w.ann, "Team", []parley.UserID{w.bob.User, w.cem.User})
	}
	w.ok(err)
	w.failOver()
	return w
}

func (w *world) openStore() {
	o := chat.Options{Calls: true}
	o.Engine.Partitions, o.Engine.HeadSize, o.Engine.Now, o.Engine.Logger = 1, 1<<20, w.now, slog.New(slog.DiscardHandler)
	var err error
	w.Service, err = chat.Open(w.disk, "data", o)
	w.ok(err)
}

// failOver loses all that the leader has in memory.
func (w *world) failOver() {
	w.x = New(Options{
		Service: w.Service, LiveKit: w.client, Now: w.now, Logger: slog.New(slog.DiscardHandler),
		Device:  func(wire.SessionID) (parley.DeviceID, bool) { return w.device, true },
		Confirm: func(context.Context) error { return nil },
	})
	w.pollAfter(0)
}

// despiteStalls repeats a step in which a request to a working LiveKit has failed, because a stall of the process makes one time out.
func (w *world) despiteStalls(step func()) {
	for range 3 {
		before := w.x.failures.Load()
		step()
		if w.media.Down.Load() || w.x.failures.Load() == before {
			return
		}
	}
}

func (w *world) now() time.Time { return time.Unix(0, w.clock.Load()) }

// pollAfter moves the clock, and returns the result of a round.
func (w *world) pollAfter(d time.Duration) (pause time.Duration) {
	w.clock.Add(int64(d))
	w.despiteStalls(func() { pause = w.x.round(w.ctx) })
	return pause
}

func (w *world) ok(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func equal[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Fatalf("%s: got %v, want %v", what, got, want)
	}
}

func (w *world) user(name string) parley.Identity {
	login, err := w.Login(w.ctx, parley.DefaultTenant, name, chat.Device{ID: device, TokenExpires: w.now().Add(time.Hour)})
	w.ok(err)
	return login.Identity
}

func (w *world) card(by parley.Identity) uint64 {
	w.t.Helper()
	seq, err := w.send(by, "Voice call", callCard)
	w.ok(err)
	return seq
}

const callCard = `{"type":"call"}`

func (w *world) send(by parley.Identity, text, card string) (uint64, error) {
	key := sender{by, w.c}
	sent, err := w.Send(w.ctx, by, parley.Draft{
		Conversation: w.c, Stream: 1, Number: w.numbers[key] + 1, Kind: parley.KindText, Body: []byte(text), Extras: parley.Extras{Card: card},
	})
	if err == nil {
		w.numbers[key]++
	}
	return uint64(sent.Seq), err
}

type sender struct {
	parley.Identity
	conversation parley.ConversationID
}

func (w *world) write(by parley.Identity) {
	w.t.Helper()
	w.clock.Add(int64(time.Second))
	_, err := w.send(by, "Call me now", "")
	w.ok(err)
	w.clock.Add(int64(time.Second))
}

func (w *world) try(by parley.Identity, q *wire.Call) (_ *wire.CallStatus, err error) {
	var m *wire.ServerMessage
	w.despiteStalls(func() {
		m, err = w.x.HandleCall(w.ctx, &work.Job{Who: by, Conversation: w.c, Request: &wire.Request{Call: q}})
	})
	return m.GetCallStatus(), err
}

func (w *world) do(by parley.Identity, action wire.CallAction, seq uint64) *wire.CallStatus {
	w.t.Helper()
	status, err := w.try(by, &wire.Call{Seq: seq, Action: action})
	w.ok(err)
	return status
}

func (w *world) refused(by parley.Identity, action wire.CallAction, seq uint64, code parley.Code) {
	w.t.Helper()
	if _, err := w.try(by, &wire.Call{Seq: seq, Action: action}); !errors.Is(err, code) {
		w.t.Fatalf("%v: got %v, want %v", action, err, code)
	}
}

// seat is a participant with their token.
type seat struct {
	*livekittest.Participant
	*wire.CallStatus
}

func (w *world) connect(ticket *wire.CallStatus) seat {
	w.t.Helper()
	p, err := livekittest.Join(w.t, ticket.Url, ticket.Token)
	w.ok(err)
	return seat{p, ticket}
}

// call has the first user call, and the others answer.
func (w *world) call(users ...parley.Identity) (seq uint64, seats []seat) {
	w.t.Helper()
	seq, action := w.card(users[0]), start
	for _, u := range users {
		seats, action = append(seats, w.connect(w.do(u, action, seq))), join
	}
	w.awaitPresent(seq, len(users))
	return seq, seats
}

func (w *world) id(seq uint64) callID { return callID{parley.DefaultTenant, w.c, parley.Seq(seq)} }

func (w *world) awaitPresent(seq uint64, n int) {
	w.t.Helper()
	testenv.Eventually(w.t, "the participants", func() bool {
		present, err := w.client.Participants(w.ctx, w.x.roomName(w.id(seq)))
		return err == nil && len(present) == n
	})
}

func (w *world) expect(seq uint64, phase rules.CallPhase) *call {
	w.t.Helper()
	c, err := w.x.load(w.ctx, parley.Identity{}, w.id(seq))
	w.ok(err)
	equal(w.t, "phase", c.Phase, phase)
	return c
}

// expectOut checks that participants are disconnected, and that their tokens no longer work.
func (w *world) expectOut(seats ...seat) {
	w.t.Helper()
	for _, s := range seats {
		testenv.Eventually(w.t, "the disconnection", s.Disconnected)
		if _, err := livekittest.Join(w.t, s.Url, s.Token); err == nil {
			w.t.Fatal("the token still works")
		}
	}
}

func (w *world) expectEvents(started, ended int) {
	w.t.Helper()
	counts := map[chat.ChangeType]int{}
	w.ok(chat.Outbox{Service: w.Service}.Read(0, func(c *chat.Change) bool {
		counts[c.Type]++
		return true
	}))
	equal(w.t, "started and ended calls", [2]int{counts[chat.CallStarted], counts[chat.CallEnded]}, [2]int{started, ended})
}
