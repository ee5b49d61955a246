package mutant

// Faults in how a shard deals with the users and conversations of other shards.
const (
	ShardInvalidationNotAwaited Name = "shard-invalidation-not-awaited" // 6: a change is acknowledged before the caches have dropped the user
	ShardInheritedLeaseIgnored  Name = "shard-inherited-lease-ignored"  // 6: a new home leader does not wait for its predecessor's leases
	ShardLeaseUnconfirmed       Name = "shard-lease-unconfirmed"        // 6: a deposed home grants a lease
	ShardLeaseNeverEnds         Name = "shard-lease-never-ends"         // 6: a cache trusts an expired lease
	ShardLookupRaceIgnored      Name = "shard-lookup-race-ignored"      // 6: a lookup that a change overtook is cached
	ShardRenewalUnconfirmed     Name = "shard-renewal-unconfirmed"      // 6: a node renews the lease of a deposed home
	ShardRenewalIgnoresTerm     Name = "shard-renewal-ignores-term"     // 6: a node renews the lease of a home's earlier term
	ShardRenewalAwaitsHung      Name = "shard-renewal-awaits-hung"      // a hung home holds up the other leases of its node
	ShardCacheOutlivesErasure   Name = "shard-cache-outlives-erasure"   // 8: a new leader uses a name that its node cached before an erasure
	ShardPrivacyFailsOpen       Name = "shard-privacy-fails-open"       // 6: cached privacy settings are used without a lease
	ShardPartitionNotRecorded   Name = "shard-partition-not-recorded"   // 5: the home does not record a user's new partition
	ShardErasureSkipsSilent     Name = "shard-erasure-skips-silent"     // 8: an erasure ends without a silent shard
	ShardRevocationStaysHome    Name = "shard-revocation-stays-home"    // a revoked device's encrypted groups on other shards are not marked
	ShardSyncOrderUnstable      Name = "shard-sync-order-unstable"      // 7: the order of a listing changes when a user's home returns
)
