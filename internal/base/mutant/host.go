package mutant

// Faults in how a node hosts several shards.
const (
	ShardSettingsNotPolled Name = "shard-settings-not-polled" // a shard that missed a change of settings does not catch up
	ShardJoinedBeforeSplit Name = "shard-joined-before-split" // 1: a node joins a shard that one of its replicas has yet to make
	NodeStartsFromCopy     Name = "node-starts-from-copy"     // a majority of copied data directories serves under the old incarnation
	NodeIgnoresDevMode     Name = "node-ignores-dev-mode"     // a node with --dev joins a production cluster
)
