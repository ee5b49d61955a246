package mutant

// Faults in how a cluster node leads.
const (
	ReplicaRefusalUnconfirmed Name = "replica-refusal-unconfirmed" // 5: a cut-off leader gives a final refusal
	ReplicaFlagsOverrideLog   Name = "replica-flags-override-log"  // 9: a new leader proposes its own flags as settings
)
