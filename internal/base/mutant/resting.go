package mutant

// Faults in how idle raft groups rest, and in how nodes confirm their leaders.
const (
	ReplicaSilenceUnnoticed   Name = "replica-silence-unnoticed"    // a silent node wakes no resting group
	ReplicaReturnUnnoticed    Name = "replica-return-unnoticed"     // a node that returns wakes no resting group
	ReplicaStopUnannounced    Name = "replica-stop-unannounced"     // a node's beats hide that a replica has stopped
	ReplicaRestsInMinority    Name = "replica-rests-in-minority"    // a leader rests without a majority
	ReplicaRestsWithoutMember Name = "replica-rests-without-member" // a group rests without a silent member whose node is up
	ReplicaRestsOnOldReport   Name = "replica-rests-on-old-report"  // a group rests on the report of a replica that has stopped since
	ReplicaRestsBeforeErasure Name = "replica-rests-before-erasure" // a group rests while its log has erased data
	ReplicaRestsUninspected   Name = "replica-rests-uninspected"    // a resting leader misses a fault of its store or clock
	ReplicaConfirmIgnoresTerm Name = "replica-confirm-ignores-term" // a node confirms a leader of an earlier term
	ReplicaConfirmJoinsLate   Name = "replica-confirm-joins-late"   // a read shares a round that was sent before it
	ReplicaConfirmOldAnswer   Name = "replica-confirm-old-answer"   // the answer to an earlier request confirms a read
)
