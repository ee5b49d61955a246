package mutant

// Faults in how a shard's leader serves the users of other shards.
const (
	LeaderNameLeftEmpty        Name = "leader-name-left-empty"       // a push names a user who is not cached with an empty subject
	LeaderPushOvertakes        Name = "leader-push-overtakes"        // a push overtakes one that waits for a user
	LeaderReceiptNotHeld       Name = "leader-receipt-not-held"      // a read receipt does not wait for its users' privacy settings
	LeaderLostPushSilent       Name = "leader-lost-push-silent"      // a push that is dropped because a lookup failed prompts no sync
	LeaderPublishesUnconfirmed Name = "leader-publishes-unconfirmed" // a hung home keeps its presence subscriptions
	LeaderSubscribesOnce       Name = "leader-subscribes-once"       // presence subscriptions are not rebuilt for another shard's new leader
	LeaderBlockStaysHome       Name = "leader-block-stays-home"      // a block does not reach the presence watchers on other shards
)
