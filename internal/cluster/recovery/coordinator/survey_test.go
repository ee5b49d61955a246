package coordinator

import (
	"strings"
	"testing"

	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard"
)

func TestWhatCountsAsLost(t *testing.T) {
	own := shard.Range{From: 4, To: 8}
	members := &replica.Members{Members: []replica.Member{
		{ID: 1, Address: "a"}, {ID: 2, Address: "b"}, {ID: 3, Address: "c"}, {ID: 4, Address: "d", Learner: true},
	}}
	at := func(id replica.ID, term, index uint64, change func(*held)) held {
		survivor := peer.Survivor{Holding: replica.Holding{ID: id, Members: members}, Range: own, State: peer.StateRunning}
		x := held{survivor, members.Find(id).Address}
		x.Last.Term, x.Last.Index = term, index
		if change != nil {
			change(&x)
		}
		return x
	}
	fenced := func(x *held) { x.State, x.Fenced = peer.StateStopped, true }
	for _, c := range []struct {
		name   string
		copies []held
		want   string // the chosen node, or a part of the refusal
	}{
		{"one voter", []held{at(2, 1, 9, nil)}, "b"},
		{"a learner that is further", []held{at(1, 1, 9, nil), at(4, 1, 10, nil)}, "d"},
		{"a majority", []held{at(1, 1, 9, nil), at(2, 1, 9, nil)}, "can elect a leader"},
		{"a voter that only the survivor reaches", []held{at(1, 1, 9, func(x *held) { x.Hears = []replica.ID{3} })}, "can elect a leader"},
		{"a leader that only the survivor reaches", []held{at(1, 1, 9, func(x *held) { x.Leader = "c" })}, "follows the leader c"},
		{"a node that is starting", []held{
			at(1, 1, 9, nil),
			at(2, 0, 0, func(x *held) { x.ID, x.Members, x.State = 0, nil, peer.StateStarting }),
		}, "still opening"},
		{"a suspect that waits for the dead voter", []held{at(1, 1, 9, nil), at(2, 1, 5, func(x *held) { x.Suspect = true })}, "a"},
		{"a wiped voter", []held{at(1, 1, 9, nil), at(2, 0, 0, func(x *held) { x.ID, x.Members, x.State = 7, nil, peer.StateJoining })}, "a"},
		{"a fenced majority", []held{at(1, 1, 9, fenced), at(2, 2, 8, fenced)}, "b"},
		{"a survivor that missed a split", []held{at(1, 1, 9, func(x *held) { x.To = 16 })}, "missed a split"},
		{"no replica", nil, "--from"},
	} {
		p := Plan{seen: &survey{}}
		err := p.addLost(t.Context(), &group{own, c.copies}, true)
		if (err != nil && (len(c.want) == 1 || !strings.Contains(err.Error(), c.want))) || (err == nil && p.Shards[0].Node != c.want) {
			t.Errorf("%s: got %+v and %v, want %q", c.name, p.Shards, err, c.want)
		}
	}
}
