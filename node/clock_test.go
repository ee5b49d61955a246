package node

import (
	"context"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

const aYear = 365 * 24 * time.Hour

var clocksBooted = time.Now()

// wallClock is a machine's clock, which is wrong by skew.
type wallClock struct{ skew atomic.Int64 }

func (w *wallClock) set(skew time.Duration) { w.skew.Store(int64(skew)) }

func (w *wallClock) configure(c *Config) {
	c.Chat.Retention = 90 * 24 * time.Hour
	c.readClock = func() (time.Time, time.Duration) {
		now := time.Now()
		return now.Add(time.Duration(w.skew.Load())), now.Sub(clocksBooted)
	}
}

// expireAndRead runs expiry, and returns the texts that remain.
func expireAndRead(t *testing.T, s *chat.Service, d *device, room []byte) []string {
	t.Helper()
	if _, err := s.Expire(t.Context(), 100, func([]parley.MediaID) {}); err != nil {
		t.Fatal(err)
	}
	return historyTexts(d, room)
}

func historyTexts(d *device, room []byte) (texts []string) {
	for _, item := range d.persist(&wire.Request{History: &wire.History{Conversation: room}}).GetPage().GetItems() {
		if text := item.GetMessage().GetText(); text != "" {
			texts = append(texts, text)
		}
	}
	return texts
}

func wantTexts(t *testing.T, when string, got []string, want ...string) {
	t.Helper()
	defer strict.Check(t)
	if !slices.Equal(got, want) {
		t.Errorf("%s: the history is %q, want %q", when, got, want)
	}
}

func healthCodes(t *testing.T, s server) []string {
	t.Helper()
	_, body := get(t, s.URL()+"/healthz")
	_, codes := told(t, body)
	return codes
}

func TestClockJumpHoldsDeletion(t *testing.T) {
	t.Parallel()
	var wall wallClock
	dir := t.TempDir()
	configure := func(c *Config) { wall.configure(c); c.Cluster.ExpireEvery = time.Hour }
	n := start(t, dir, configure)
	connect(t, n, "bob", wire.Binary)
	ann := connect(t, n, "ann", wire.Binary)
	room := ann.direct("bob")
	wantCode(t, ann.ask(ann.text(room, 1, "one")), parley.OK)

	wall.set(aYear)
	wantTexts(t, "after the jump", expireAndRead(t, n.service, ann, room), "one")
	if err := n.Close(); err != nil {
		t.Fatal(err)
	}
	n = start(t, dir, configure)
	ann = connect(t, n, "ann", wire.Binary)
	wantTexts(t, "after a restart", expireAndRead(t, n.service, ann, room), "one")
	if born := time.Unix(int64(parley.StreamID(ann.conn.Welcome().Stream).Birth()), 0); time.Until(born) > time.Hour {
		t.Errorf("a new stream is dated %v", born)
	}
	if codes := healthCodes(t, n); !slices.Contains(codes, "clock_jumped") {
		t.Errorf("/healthz has the reasons %v", codes)
	}

	if jump, err := ConfirmClock(t.Context(), dir); err != nil || jump.Round(24*time.Hour) != aYear {
		t.Fatalf("ConfirmClock = %v, %v", jump, err)
	}
	wantTexts(t, "after the confirmation", expireAndRead(t, n.service, ann, room))
}

func TestWrongClockDoesNotLead(t *testing.T) {
	t.Parallel()
	var walls [3]wallClock
	w := startTrio(t, func(i int, c *ReplicaConfig) { walls[i].configure(&c.Config); c.Cluster.ExpireEvery = time.Hour })
	wrong := w.leader()
	home := (wrong + 1) % 3
	connect(t, w.nodes[home], "bob", wire.Binary)
	ann := connect(t, w.nodes[home], "ann", wire.Binary)
	room := ann.direct("bob")
	wantCode(t, ann.persist(ann.text(room, 1, "one")), parley.OK)

	walls[wrong].set(aYear)
	if at := time.UnixMicro(int64(ann.persist(ann.text(room, 2, "two")).GetSent().GetAt())); time.Until(at).Abs() > time.Hour {
		t.Errorf("the send after the jump has the time %v", at)
	}
	w.leader(wrong)
	awaitReason(t, w.nodes[wrong], http.StatusOK, "clock_wrong")
	wantMetrics(t, w.nodes[wrong], "parley_clock_wrong 1")
	connect(t, w.nodes[wrong], "cem", wire.Binary) // a fresh token
	testenv.Eventually(t, "the wrong clock in another node's status", func() bool {
		return w.nodes[home].host.Status(0).Node(w.nodes[wrong].host.Address()).Clock.Far()
	})

	walls[home].set(2 * aYear)
	walls[3-home-wrong].set(3 * aYear)
	for _, r := range w.nodes {
		testenv.Eventually(t, "the end of the majority", func() bool { return r.clock.monitor.Check().NoMajority })
		r.clock.disagreed.Store(new(time.Now().Add(-clockQuietFor))) // saves the wait
		awaitReason(t, r, http.StatusOK, "clock_no_majority")
	}
	wantCode(t, ann.persist(ann.text(room, 3, "three")), parley.OK)
	w.onShard(0, "expiry", func(ctx context.Context, s *chat.Service) error {
		_, err := s.Expire(ctx, 100, func([]parley.MediaID) {})
		return err
	})
	wantTexts(t, "without a majority", historyTexts(ann, room), "one", "two", "three")
}

// repairAndCheck sends while the log's time is a year ahead, repairs it, and checks the next timestamp.
func repairAndCheck(t *testing.T, s server, data string) {
	t.Helper()
	connect(t, s, "bob", wire.Binary)
	ann := connect(t, s, "ann", wire.Binary)
	room := ann.direct("bob")
	sentIn := func(number uint32) time.Duration {
		return time.Until(time.UnixMicro(int64(ann.persist(ann.text(room, number, "text")).GetSent().GetAt()))).Round(24 * time.Hour)
	}
	if ahead := sentIn(1); ahead != aYear {
		t.Fatalf("before the repair, a message is dated %v ahead", ahead)
	}
	testenv.Eventually(t, "timestamps_ahead in /healthz", func() bool { return slices.Contains(healthCodes(t, s), "timestamps_ahead") })
	for _, want := range []time.Duration{aYear, 0} {
		if by, err := RepairClock(t.Context(), data); err != nil || by.Round(24*time.Hour) != want {
			t.Fatalf("RepairClock = %v, %v; want %v", by, err, want)
		}
	}
	if ahead := sentIn(2); ahead != 0 {
		t.Errorf("after the repair, a message is dated %v ahead", ahead)
	}
	wantTexts(t, "after the repair", historyTexts(ann, room), "text", "text")
}

func TestClockRepair(t *testing.T) {
	t.Parallel()
	var wall wallClock
	dir := t.TempDir()
	n := start(t, dir, wall.configure)
	wall.set(aYear)
	if _, err := n.service.Enter(t.Context(), parley.DefaultTenant, "cem", [16]byte{}); err != nil {
		t.Fatal(err)
	}
	if _, err := RepairClock(t.Context(), dir); err == nil {
		t.Error("RepairClock accepts a clock that has jumped")
	}
	wall.set(0)
	repairAndCheck(t, n, dir)
}

func TestClockRepairOfACluster(t *testing.T) {
	t.Parallel()
	var wall wallClock
	w := startTrio(t, func(_ int, c *ReplicaConfig) { wall.configure(&c.Config) })
	follower := w.nodes[(w.leader()+1)%3]
	w.onShard(0, "a command from the future", func(ctx context.Context, s *chat.Service) error {
		_, err := s.Engine().AppendWait(ctx, engine.Command{Kind: 49, Version: 1, Time: time.Now().Add(aYear).UnixMicro()})
		return err
	})
	repairAndCheck(t, follower, follower.config.Data)
}
