package mutant

// Faults in a cluster's self-repair.
const (
	RepairRemovesFirst     Name = "repair-removes-first"     // a replica is removed before its replacement votes
	RepairWithoutDelay     Name = "repair-without-delay"     // a node that restarts loses its replicas
	RepairDuringOutage     Name = "repair-during-outage"     // any number of unreachable nodes is rebuilt
	RepairOfAZone          Name = "repair-of-a-zone"         // the failure of a zone counts as that of some nodes
	RepairWithoutMajority  Name = "repair-without-majority"  // the delay runs while shard 0 has no majority
	RepairTrustsController Name = "repair-trusts-controller" // a node that only the controller cannot reach counts as dead
	RepairUnlimited        Name = "repair-unlimited"         // all replicas are copied at once
	RepairFightsPlan       Name = "repair-fights-plan"       // repair goes on during an operator's plan
	RepairIgnoresPause     Name = "repair-ignores-pause"     // repair begins moves while it is paused
	RepairDuringUpgrade    Name = "repair-during-upgrade"    // different releases change nothing
	RepairBalancesAtOnce   Name = "repair-balances-at-once"  // leaders return to a node that has only just started
	RepairWithoutMargin    Name = "repair-without-margin"    // the least gain is worth a move
	RepairParentFirst      Name = "repair-parent-first"      // a node loses a shard before the child whose split it has missed
)
