package mutant

// Faults in the connection registry.
const (
	RegistryHidesFailure Name = "registry-hides-failure" // a leader does not tell gateways that it cannot read the registry
	RegistryIgnoresLoss  Name = "registry-ignores-loss"  // a gateway does not notice that Redis has lost its entries
	CheckTrustsCache     Name = "check-trusts-cache"     // a leader goes on taking a user for offline after a sync that did not attach them
	CheckIgnoresEntry    Name = "check-ignores-entry"    // a sync leaves a session unattached before its entry is in Redis
	CheckIgnoresChannels Name = "check-ignores-channels" // a sync does not attach the follower of an unchanged channel
	RegistrySkipsAudit   Name = "registry-skips-audit"   // a first conversation on a shard during a Redis outage prompts no sync
)
