package mutant

// Faults in how the REST API, attachments, events and notifications span shards.
const (
	ShardSweepsForeignFile     Name = "shard-sweeps-foreign-file"     // 3: a half deletes the other's attachments
	ShardQuotaNotAtHome        Name = "shard-quota-not-at-home"       // each shard counts a user's upload quota alone
	ShardPublishesForeignEvent Name = "shard-publishes-foreign-event" // 3: both halves publish an event from before the split
	ShardFeedSkipsSilent       Name = "shard-feed-skips-silent"       // the event feed passes over a silent shard
	ShardKeyChangeNotAwaited   Name = "shard-key-change-not-awaited"  // a change of API keys is acknowledged before the other leaders have it
	ShardPushAddressKept       Name = "shard-push-address-kept"       // a push address stays with its former owner on another shard
	DataOnlyUnderOldRules      Name = "data-only-under-old-rules"     // apply accepts a push address that 0.2.0 refuses
)
