package mutant

// Faults in how the REST API, attachments, events and notifications span shards.
const (
	ShardSweepsForeignFile     Name = "shard-sweeps-foreign-file"
	ShardQuotaNotAtHome        Name = "shard-quota-not-at-home"
	ShardPublishesForeignEvent Name = "shard-publishes-foreign-event"
	ShardFeedSkipsSilent       Name = "shard-feed-skips-silent"
	ShardKeyChangeNotAwaited   Name = "shard-key-change-not-awaited"
	ShardPushAddressKept       Name = "shard-push-address-kept"
)
