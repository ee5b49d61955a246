package mutant

// Faults in the forced recovery of a shard, and in a member's change of address.
const (
	RecoveryFenceIgnored     Name = "recovery-fence-ignored"       // old members that return form a second group
	RecoveryFenceNotLearned  Name = "recovery-fence-not-learned"   // a node does not ask the others for their fences
	RecoveryFenceForgotten   Name = "recovery-fence-forgotten"     // a node loses its fences in a restart
	RecoveryDeletesEarly     Name = "recovery-deletes-early"       // a fenced replica is deleted before a new group has a leader
	RecoveryDropsLog         Name = "recovery-drops-log"           // the survivor's unflushed entries are lost
	RecoveryIgnoresMajority  Name = "recovery-ignores-majority"    // a shard that could elect a leader is recovered
	MoveWhileOriginalRuns    Name = "move-while-original-runs"     // a copy takes the place of a running member
	MoveKeepsOldAddressHeard Name = "move-keeps-old-address-heard" // a member's messages count from any address
)
