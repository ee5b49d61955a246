package mutant

// Faults in how a shard deals with the users and conversations of other shards.
const (
	ShardInvalidationNotAwaited Name = "shard-invalidation-not-awaited"
	ShardInheritedLeaseIgnored  Name = "shard-inherited-lease-ignored"
	ShardLeaseUnconfirmed       Name = "shard-lease-unconfirmed"
	ShardLeaseNeverEnds         Name = "shard-lease-never-ends"
	ShardLookupRaceIgnored      Name = "shard-lookup-race-ignored"
	ShardPrivacyFailsOpen       Name = "shard-privacy-fails-open"
	ShardPartitionNotRecorded   Name = "shard-partition-not-recorded"
	ShardErasureSkipsSilent     Name = "shard-erasure-skips-silent"
	ShardRevocationStaysHome    Name = "shard-revocation-stays-home"
	ShardSyncOrderUnstable      Name = "shard-sync-order-unstable"
)
