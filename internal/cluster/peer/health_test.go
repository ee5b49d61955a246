package peer

import (
	"errors"
	"io"
	"log/slog"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard"
)

func threeVoters() *Status {
	return &Status{Cluster: 1, Self: "a", Leader: "a", Commit: 10, Nodes: []Node{
		{Address: "a", ID: 1, Role: RoleLeader, Reachable: true, Applied: 10},
		{Address: "b", ID: 2, Role: RoleFollower, Reachable: true, Applied: 10},
		{Address: "c", ID: 3, Role: RoleFollower, Reachable: true, Applied: 10},
	}}
}

// answers merges what a node says about itself.
func answers(s *Status, own Node) {
	own.Reachable = true
	s.merge(Answer{Address: own.Address, Status: &Status{Self: own.Address, Nodes: []Node{own}}})
}

func TestHealth(t *testing.T) {
	down := func(s *Status, i int) { s.Nodes[i].Reachable = false }
	for _, c := range []struct {
		name    string
		change  func(*Status)
		working int
		cause   Cause
		says    string
	}{
		{"all is well", func(*Status) {}, 3, "", ""},
		{"one voter is down", func(s *Status) { down(s, 2) }, 2, "", "c: unreachable"},
		{"a follower's disk is full", func(s *Status) { s.Nodes[1].Fault = replica.FaultDiskFull }, 3, "", "b: its disk is full"},
		{"the leader's disk is full", func(s *Status) { s.Nodes[0].Fault = replica.FaultDiskFull }, 3, replica.FaultDiskFull, "disk is full"},
		{"two are down, with a cause", func(s *Status) {
			down(s, 1)
			down(s, 2)
			s.merge(Answer{Address: "b", Err: errors.New("another node answers")})
		}, 1, CauseNoMajority, "b: unreachable (another node answers)"},
		{"one is stuck, and says that it is well", func(s *Status) {
			s.Nodes[1].Stuck = true
			answers(s, Node{Address: "b", ID: 2, State: StateRunning, Applied: 20})
		}, 2, "", "b: stuck"},
		{"one is stuck and one is down", func(s *Status) { s.Nodes[1].Stuck = true; down(s, 2) }, 1, CauseStuck, "1 of 3 voters take"},
		{"one answers without running, and one is down", func(s *Status) {
			answers(s, Node{Address: "b", ID: 2, State: StateStopped, Detail: "diverged"})
			down(s, 2)
		}, 1, CauseStuck, "stopped (diverged)"},
		{"one was wiped", func(s *Status) { answers(s, Node{Address: "b", ID: 9, State: StateJoining}) }, 2, "", "b: its data is lost"},
		{"two were wiped", func(s *Status) {
			answers(s, Node{Address: "b", State: StateJoining})
			answers(s, Node{Address: "c", ID: 9, State: StateJoining})
		}, 1, CauseNoMajority, "1 of 3 voters are reachable"},
		{"the leader does not answer", func(s *Status) { s.Self = "b" }, 3, CauseNoLeader, "does not answer"},
	} {
		s := threeVoters()
		c.change(s)
		h := s.Health()
		if text := h.Problem + h.Degraded; h.Voters != 3 || h.Working != c.working || h.Cause != c.cause ||
			!strings.Contains(text, c.says) || (text == "") != (c.says == "") {
			t.Errorf("%s: %+v", c.name, h)
		}
	}
}

func TestCutOff(t *testing.T) {
	silent, closed, stopped := os.ErrDeadlineExceeded, syscall.ECONNRESET, io.EOF
	crashed := errors.New("closed an hour ago")
	for _, c := range []struct {
		name  string
		lost  map[string]error
		local bool // the process leads shard 0
		want  Loss
	}{
		{"an election", map[string]error{"a": silent, "d": silent}, false, NoLoss},
		{"only the leader is heard", map[string]error{"b": silent, "c": silent, "d": silent}, false, NoLoss},
		{"one shard is down", map[string]error{"a": silent, "b": silent}, false, NoLoss},
		{"a follower is alone", map[string]error{"a": silent, "c": silent, "d": silent}, false, Silent},
		{"a leader is alone", map[string]error{"b": silent, "c": silent, "d": silent}, true, Silent},
		{"all restart", map[string]error{"a": stopped, "b": stopped, "c": stopped, "d": stopped}, false, Stopped},
		{"a restart long after a crash", map[string]error{"a": stopped, "b": stopped, "c": stopped, "d": crashed}, false, Stopped},
		{"a firewall rejects", map[string]error{"a": closed, "b": closed, "c": closed, "d": closed}, false, Closed},
		{"a leader is rejected", map[string]error{"b": closed, "c": closed, "d": closed}, true, Closed},
		{"a leader has crashed", map[string]error{"a": closed, "d": closed}, false, NoLoss},
	} {
		client := NewClient(nil, nil)
		client.Logger = slog.New(slog.DiscardHandler)
		tracker := &client.tracker
		tracker.cancel() // it dials nothing
		views := map[string]shardView{"d": {Range: shard.Range{From: 1, To: 2}, Term: 1, Leads: true, Members: []string{"d"}}}
		for _, address := range []string{"a", "b", "c"} {
			views[address] = shardView{Range: shard.Range{To: 1}, Term: 1, Leads: address == "a", Members: []string{"a", "b", "c"}}
		}
		for address, v := range views {
			tracker.watches[address] = &watch{address: address, shards: make(map[shard.ID]struct{}), cancel: func() {}}
			tracker.name([]string{address}, 1)
			stopping := errors.Is(c.lost[address], stopped)
			tracker.update(tracker.watches[address], view{Cluster: 1, Partitions: 2, Shards: []shardView{v}, Stopping: stopping}, nil)
		}
		for address, err := range c.lost {
			w := tracker.watches[address]
			tracker.update(w, view{}, err)
			w.lost = w.lost.Add(-cutOffGrace)
			if errors.Is(err, crashed) {
				w.lost = w.lost.Add(-time.Hour)
			}
		}
		if got := client.Loss(func(id shard.ID) bool { return c.local && id == 0 }); got != c.want {
			t.Errorf("%s: the loss is %v, want %v", c.name, got, c.want)
		}
		client.Close()
	}
}
