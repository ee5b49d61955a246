package mutant

// Faults in how a node hosts several shards.
const (
	ShardSettingsNotPolled Name = "shard-settings-not-polled"
	ShardJoinedBeforeSplit Name = "shard-joined-before-split"
)
