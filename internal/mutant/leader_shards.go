package mutant

// Faults in how a shard's leader serves the users of other shards.
const (
	LeaderNameLeftEmpty  Name = "leader-name-left-empty"
	LeaderPushOvertakes  Name = "leader-push-overtakes"
	LeaderReceiptNotHeld Name = "leader-receipt-not-held"
	LeaderLostPushSilent Name = "leader-lost-push-silent"
	LeaderSubscribesOnce Name = "leader-subscribes-once"
	LeaderBlockStaysHome Name = "leader-block-stays-home"
)
