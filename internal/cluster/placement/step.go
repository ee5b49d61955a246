package placement

import (
	"fmt"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/shard"
)

// State is a shard as its leader reports it. The first replica is that leader.
type State struct {
	Shard
	Joining []string `json:"joining,omitempty"` // nodes that are invited or do not vote yet
	Down    []string `json:"down,omitempty"`    // voters that are unreachable, or unfit to lead
	// Silent are the members that the leader does not hear, and Failed those whose replica has stopped.
	Silent []string `json:"silent,omitempty"`
	Failed []string `json:"failed,omitempty"`
	// Bytes and Commands are the leader's; see peer.Usage.
	Bytes    int64  `json:"bytes,omitempty"`
	Commands uint64 `json:"commands,omitempty"`
	// Copied and Total are the bytes of the snapshot that a joining node fetches.
	Copied int64 `json:"copied,omitempty"`
	Total  int64 `json:"total,omitempty"`
	// Wanted is how many voters it should have at least.
	Wanted int `json:"wanted,omitempty"`
	// Problem says why the shard's state is unknown, or why its last step failed.
	Problem string `json:"problem,omitempty"`
}

// The actions of a step.
const (
	Split    = "split"
	Add      = "add"
	Remove   = "remove"
	Transfer = "transfer"
)

// Step is one change of one shard.
type Step struct {
	Shard  shard.ID           `json:"shard"`
	Action string             `json:"action"`
	Node   string             `json:"node,omitempty"`
	At     parley.PartitionID `json:"at,omitempty"` // of a split
}

// String describes the step to an operator.
func (s Step) String() string {
	return fmt.Sprintf("shard %d: ", s.Shard) + map[string]string{
		Split:    fmt.Sprint("split at partition ", s.At),
		Add:      "add a replica on " + s.Node,
		Remove:   "remove the replica on " + s.Node,
		Transfer: "move the leadership to " + s.Node,
	}[s.Action]
}

// next returns the step that brings a shard closer to the layout, or false if it is there. A
// replica is removed only after its replacement votes, so a move never lowers the number of copies.
func (l *Layout) next(s State) (Step, bool) {
	first, last := l.owner(s.From), l.owner(s.To-1)
	want := l.Shards[first].Replicas
	step := func(action, node string) (Step, bool) { return Step{Shard: s.From, Action: action, Node: node}, true }
	if first != last { // split first, so that less is copied
		if len(s.Joining) > 0 && slices.ContainsFunc(l.Holds(s.Joining[0]), s.Has) {
			return step(Add, s.Joining[0])
		} else if len(s.Joining) > 0 {
			return step(Remove, s.Joining[0])
		}
		if s.mayLead(want[0]) && !slices.ContainsFunc(l.Shards[first:last+1], func(o Shard) bool { return o.Replicas[0] != want[0] }) {
			return step(Transfer, want[0]) // once for all its parts
		}
		return Step{Shard: s.From, Action: Split, At: l.Shards[(first+last+1)/2].From}, true
	}
	if unwanted := without(s.Joining, want); len(unwanted) > 0 {
		return step(Remove, unwanted[0])
	}
	missing, extra := without(want, s.Replicas), without(s.Replicas, want)
	if l.regions.Spread { // the last goes first, and must not be the only replica of its region
		crowd := func(address string) int { return l.inRegion(s.Replicas, l.regionOf(address), "") }
		slices.SortStableFunc(extra, func(a, b string) int { return crowd(a) - crowd(b) })
	}
	down := without(extra, without(extra, s.Down))
	mayLead := s.mayLead(want[0])
	switch tooMany := len(s.Replicas) > len(want); {
	case tooMany && len(down) > 0:
		return step(Remove, down[0])
	case tooMany && (extra[len(extra)-1] != s.Replicas[0] || !mayLead):
		return step(Remove, extra[len(extra)-1])
	case !tooMany && len(missing) > 0:
		return step(Add, missing[0])
	case mayLead:
		return step(Transfer, want[0])
	}
	return Step{}, false
}

// mayLead reports whether the leadership can move to a node.
func (s *State) mayLead(address string) bool {
	return slices.Contains(s.Replicas[1:], address) && !slices.Contains(s.Down, address)
}

func without(all, some []string) []string {
	return slices.DeleteFunc(slices.Clone(all), func(a string) bool { return slices.Contains(some, a) })
}

// after returns the shards that a step is expected to leave.
func (s State) after(step Step) []State {
	node := []string{step.Node}
	s.Joining, s.Replicas = without(s.Joining, node), without(s.Replicas, node)
	switch step.Action {
	case Split:
		upper := s
		s.To, upper.From = step.At, step.At
		return []State{s, upper}
	case Add:
		s.Replicas = append(s.Replicas, step.Node)
	case Transfer:
		s.Replicas = append(node, s.Replicas...)
	}
	return []State{s}
}

// steps returns all steps that lead from the given shards to the layout.
func (l *Layout) steps(shards []State) (steps []Step) {
	for _, s := range shards {
		if len(s.Replicas) == 0 { // unknown
			continue
		}
		if step, ok := l.next(s); ok {
			steps = append(append(steps, step), l.steps(s.after(step))...)
		}
	}
	return steps
}
