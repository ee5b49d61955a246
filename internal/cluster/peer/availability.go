package peer

import "fmt"

// Votes reports whether the node is a voter.
func (n *Node) Votes() bool { return n.Role == RoleLeader || n.Role == RoleFollower }

// Availability counts the voters and those that are reachable. problem says why the shard does
// not serve, and is empty if it does.
func (s *Status) Availability() (voters, reachable int, problem string) {
	for i := range s.Nodes {
		n := &s.Nodes[i]
		if n.Votes() || n.Replaces {
			voters++
		}
		if n.Votes() && n.Reachable {
			reachable++
		}
	}
	switch {
	case s.Cluster == 0:
		problem = "no node that answers belongs to a cluster yet; a new one forms when all of its --peers are running"
	case reachable <= voters/2:
		problem = fmt.Sprintf("the cluster has no majority: %d of %d voters are reachable", reachable, voters)
	case s.Leader == "":
		problem = "the cluster has no leader; an election may be in progress"
	case s.Leader != s.Self:
		problem = fmt.Sprintf("the last known leader, %s, does not answer as the leader", s.Leader)
	}
	return voters, reachable, problem
}
