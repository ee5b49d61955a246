package gateway

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/wire"
)

// audience is a gateway with the viewers of a room, and Ann, who is not among them.
type audience struct {
	*Server
	viewers []*fake
	users   []parley.UserID
	ann     *fake
}

func withAudience(t *testing.T, viewers int, test func(*testing.T, *audience)) {
	synctest.Test(t, func(t *testing.T) {
		s, b := newFakeServer(t, Options{Heartbeat: 1000 * time.Second, Pollers: 1, OutboxBytesMax: 2 << 20})
		a := &audience{Server: s, ann: connect(t, s, "ann", wire.Binary, time.Time{})}
		for i := range viewers {
			name, p := fmt.Sprint("viewer ", i), []wire.Subprotocol{wire.Binary, wire.JSON}[i%2]
			a.viewers, a.users = append(a.viewers, connect(t, s, name, p, time.Time{})), append(a.users, user(name))
		}
		synctest.Wait()
		defer closeFake(t, s, b, append(a.viewers, a.ann)...)
		test(t, a)
	})
}

func (a *audience) pass(d time.Duration) {
	a.Flush()
	time.Sleep(d)
	synctest.Wait()
}

func messageOfSize(seq uint64, size int) *wire.ServerMessage {
	m := message(seq)
	m.Message.Text = strings.Repeat("x", size)
	return m
}

func (f *fake) wantSequences(want ...uint64) {
	f.t.Helper()
	defer strict.Check(f.t)
	var got []uint64
	for _, m := range f.unchecked() {
		got = append(got, m.Message.GetSeq())
	}
	if !slices.Equal(got, want) {
		f.t.Fatalf("a session got the messages %v, want %v", got, want)
	}
}

func TestLargePushesAreShared(t *testing.T) {
	withAudience(t, 100, func(t *testing.T, a *audience) {
		f := &a.lanes[0].flusher
		wake := f.wake.Swap(nil) // the test takes the poller's turns
		a.Push(a.users, 0, message(1))
		a.Push(a.users, 0, messageOfSize(2, 60_000))
		a.Push([]parley.UserID{user("ann"), a.users[0]}, 0, message(9))
		if err := a.PushEncoded(a.users, 0, wire.AppendServerMessage(nil, wire.Binary, messageOfSize(3, 60_000))); err != nil {
			t.Error(err)
		}
		a.Push(a.users, 0, message(4))
		if held := a.Stats().OutboxBytes; held > 300_000 {
			t.Errorf("the outboxes hold %d bytes", held)
		}
		f.start(*wake)
		a.pass(time.Second)
		a.ann.wantSequences(9)
		a.viewers[0].wantSequences(1, 2, 9, 3, 4)
		for _, v := range a.viewers[1:] {
			v.wantSequences(1, 2, 3, 4)
		}
	})
}

func TestLargePushIsWrittenInSlices(t *testing.T) {
	withAudience(t, 100, func(t *testing.T, a *audience) {
		f := &a.lanes[0].flusher
		defer f.start(*f.wake.Swap(nil))
		a.Push(a.users, 0, messageOfSize(1, 60_000))
		a.pass(2 * checkAfter) // the checks must wait too
		f.flush()
		if written := a.Stats().Bytes; written == 0 || written > 3<<19 {
			t.Errorf("one turn of the poller wrote %d bytes", written)
		}
	})
}

func TestLargePushWaitsForASlowNetwork(t *testing.T) {
	withAudience(t, 100, func(_ *testing.T, a *audience) {
		for _, v := range a.viewers {
			v.stall()
		}
		a.Push(a.users, 0, messageOfSize(1, 60_000))
		a.pass(time.Second)
		a.Push([]parley.UserID{user("ann")}, 0, message(9))
		a.pass(tick)
		a.ann.wantSequences(9)
		for _, v := range a.viewers {
			v.unstall()
		}
		a.pass(time.Second)
		for _, v := range a.viewers {
			v.wantSequences(1)
		}
	})
}

func TestCrowdsLeaveMemoryForOtherConversations(t *testing.T) {
	withAudience(t, 100, func(_ *testing.T, a *audience) {
		for seq := range uint64(100) {
			a.Push(a.users, 0, messageOfSize(seq, 400))
		}
		a.Push([]parley.UserID{user("ann")}, 0, message(9))
		a.pass(time.Second)
		a.ann.wantSequences(9)
	})
}

// Clients that do not know the push sync at their next check.
func TestChecksAfterDeletionsAreSpread(t *testing.T) {
	withAudience(t, 1000, func(t *testing.T, a *audience) {
		push := wire.AppendServerMessage(nil, wire.Binary, &wire.ServerMessage{Deletions: &wire.Deletions{Conversation: conversation}})
		if err := a.PushEncoded(a.users, 0, push); err != nil {
			t.Error(err)
		}
		most, checked := 0, map[*fake]bool{}
		for range 20 {
			a.pass(tick)
			before := len(checked)
			for _, v := range a.viewers {
				if slices.ContainsFunc(v.got(), func(m *wire.ServerMessage) bool { return m.Check.GetPushes() == 1 }) {
					checked[v] = true
				}
			}
			most = max(most, len(checked)-before)
		}
		if len(checked) != len(a.viewers) || most > len(a.viewers)/2 {
			t.Errorf("%d viewers got a check, and %d of them in one tick", len(checked), most)
		}
	})
}
