package bench

import (
	"errors"
	"math"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

func changeOptions() GatewayOptions {
	return GatewayOptions{
		Shape: ShapeSpread, Backend: BackendServer, Users: 12, Rate: 50, Reactions: 50, Edits: 50, Joins: 20, Duration: 2 * time.Second,
	}
}

func wantAtLeast(t *testing.T, m map[string]float64, least float64, names ...string) {
	t.Helper()
	for _, name := range names {
		if m[name] < least {
			t.Errorf("%s is %v, want at least %v", name, m[name], least)
		}
	}
}

func TestChangesWaitForASlowLog(t *testing.T) {
	testenv.Require(t, "strace")
	t.Parallel()
	o := changeOptions()
	o.LogDelay = 20 * time.Millisecond
	m := gatewayRunOf(t, buildServer(t), o).Metrics
	wantAtLeast(t, m, 20, "log_write_ms", "ack_ms_p50", "reaction_ms_p50", "edit_ms_p50", "group_join_ms_p50")
	wantAtLeast(t, m, 0.001, "history_ms_p99", "reaction_to_ack_p50", "cpu_us_per_msg")
}

func TestChangesWaitForDistantNodes(t *testing.T) {
	t.Parallel()
	o := changeOptions()
	o.Replicas, o.RoundTrip, o.TLS = 3, 20*time.Millisecond, true
	m := gatewayRunOf(t, buildServer(t), o).Metrics
	wantAtLeast(t, m, 20, "ack_ms_p50", "reaction_ms_p50", "edit_ms_p50", "group_join_ms_p50", "history_ms_p50")
}

func TestPaidClusterOverTLS(t *testing.T) {
	t.Parallel()
	o := bulkOptions()
	o.Users, o.Replicas, o.TLS, o.Baselines = 6, 3, true, []string{baselineSingle}
	o.Messages, o.InFlight, o.Size, o.Serve = 5001, 128, 2000, []string{"--head-size", "1MiB"}
	r := gatewayRunOf(t, buildServer(t), o)
	m := r.Metrics
	wantAtLeast(t, m, 1, "leader_node_cpu_us_per_msg", "follower_node_cpu_us_per_msg", "leader_node_rss_mb", "follower_node_rss_mb")
	wantAtLeast(t, r.Baselines[baselineSingle], 0.001, "leader_cpu_ratio")
	if m["messages"] != 5001 || m["msgs_per_s"] >= m["load_msgs_per_s"] {
		t.Errorf("got %v", m)
	}
}

func TestMissingStraceIsReported(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	data := t.TempDir()
	_, err := StartServer(t.Context(), ServerOptions{Executable: "parley", Parent: data, logDelay: time.Millisecond})
	if left, _ := os.ReadDir(data); err == nil || !strings.Contains(err.Error(), "strace") || len(left) > 0 {
		t.Errorf("got %v, and the files %v", err, left)
	}
}

func TestReplicaCostsNeedOneSteadyLeader(t *testing.T) {
	before := []replicaUsage{{}, {cpu: time.Second, leads: true}, {}}
	after := []replicaUsage{{cpu: time.Second, peak: 1 << 20}, {cpu: 6 * time.Second, peak: 8 << 20, leads: true}, {cpu: 3 * time.Second}}
	m := map[string]float64{}
	addReplicaCosts(m, 1e6, before, after)
	if m["leader_node_cpu_us_per_msg"] != 5 || m["follower_node_cpu_us_per_msg"] != 2 || m["leader_node_rss_mb"] != 8 {
		t.Errorf("got %v", m)
	}
	clear(m)
	after[0].leads, after[1].leads = true, false
	if addReplicaCosts(m, 1e6, before, after); len(m) > 0 {
		t.Errorf("after a change of leader: %v", m)
	}
}

func TestWrongPagesAreViolations(t *testing.T) {
	for want, spoil := range map[string]func(*wire.Page){
		"":              func(*wire.Page) {},
		"lacks message": func(p *wire.Page) { p.Items = p.Items[1:] },
		"after edit 1":  func(p *wire.Page) { p.Items[0].Message.Text = textOf(0) },
		"after edit 0":  func(p *wire.Page) { p.Items[1].Message.Text = textOf(1) },
		`reaction ""`:   func(p *wire.Page) { p.Items[0].Message.Reactions = nil },
		"of changer-0":  func(p *wire.Page) { p.Items[0].Message.Reactions[0].Users = []string{changerName(0), changerName(1)} },
	} {
		c, page := &changers{users: make([]changer, 2)}, &wire.Page{}
		for place := range uint64(changerPage) {
			c.users[place/changerSends].sent[place%changerSends] = place + 1
			page.Items = append(page.Items, &wire.Item{Message: &wire.Message{Seq: place + 1, Text: textOf(0)}})
		}
		for _, v := range []*revisions{&c.users[0].edits[0], &c.users[1].reactions[0]} {
			v.requested.Store(2)
			v.acknowledged.Store(1)
		}
		first := page.Items[0].Message
		first.Text, first.Reactions = textOf(2), []*wire.Reaction{{Emoji: emojiOf(1), Users: []string{changerName(1)}}}
		spoil(page)
		before := c.acknowledged(0)
		c.checkPage(0, page, &before)
		if (c.violations == 0) != (want == "") || !strings.Contains(c.firstViolation, want) {
			t.Errorf("got %d violations (%s), want %q", c.violations, c.firstViolation, want)
		}
	}
}

func TestImpossibleChangesAndDelaysAreRefused(t *testing.T) {
	for text, change := range map[string]func(*GatewayOptions){
		"between 0 and 100000":  func(o *GatewayOptions) { o.Reactions = math.NaN() },
		"require --shape":       func(o *GatewayOptions) { o.Shape = ShapePipelined },
		"use more --users":      func(o *GatewayOptions) { o.Edits = 50_000 },
		"--round-trip requires": func(o *GatewayOptions) { o.RoundTrip = time.Millisecond },
		"--log-delay requires":  func(o *GatewayOptions) { o.LogDelay, o.Replicas = time.Millisecond, 3 },
		"between 0 and 500ms":   func(o *GatewayOptions) { o.LogDelay = -1 },
	} {
		o := changeOptions()
		change(&o)
		if err := o.Check(); !errors.Is(err, ErrOptions) || !strings.Contains(err.Error(), text) {
			t.Errorf("got %v, want %q", err, text)
		}
	}
}
