package mutant

// Faults in how a cluster survives a slow disk, a restart or a broken link.
const (
	ReplicaVotesBeforeSync   Name = "replica-votes-before-sync"   // a vote leaves before the state files have it
	ReplicaMembersBeforeSync Name = "replica-members-before-sync" // a change of members applies before the state files have it
	ReplicaTrimsBeforeSync   Name = "replica-trims-before-sync"   // log files are reused while the state files still need them
	SplitMissedJoinsAnew     Name = "split-missed-joins-anew"     // a node that missed a split replaces its voter in the child
	SplitIDLostInCrash       Name = "split-id-lost-in-crash"      // a crash while a parent passes on its ID loses that ID
	SplitIDPassedTwice       Name = "split-id-passed-twice"       // a replica that has lost its votes gets its parent's ID again
	SplitParentLeavesEarly   Name = "split-parent-leaves-early"   // a parent's replica is removed before its node runs the child
	RouteNeverRelays         Name = "route-never-relays"          // a node behind a broken link stays unreachable
)
