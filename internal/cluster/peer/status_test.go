package peer

import "testing"

// A move removes a node that does not vote at once, but a voter only after its replacement votes.
func TestStartingVoterIsNotTakenForWiped(t *testing.T) {
	for state, votes := range map[string]bool{StateStarting: true, StateJoining: false} {
		s := &Status{Self: "a", Nodes: []Node{{Address: "b", ID: 7, Role: RoleFollower}}}
		own := Node{Address: "b", Role: RoleNone, Reachable: true, State: state}
		s.merge(Answer{Address: "b", Status: &Status{Self: "b", Nodes: []Node{own}}})
		if n := s.Node("b"); n.Votes() != votes || n.Replaces == votes || (votes && n.Reachable) {
			t.Errorf("a voter that is %s and reports no ID: %+v", state, n)
		}
	}
}
