package mutant

// Faults in how a gateway routes requests to shards and merges their answers.
const (
	MergeSkipsFinished Name = "merge-skips-finished" // 7: the last page of a sync does not ask finished shards again
	MergeTrustsResumed Name = "merge-trusts-resumed" // 7: a full listing that began in an earlier sync counts as complete
	MergeHidesSilent   Name = "merge-hides-silent"   // 7: a page does not say that a shard was silent
	MergeForgetsLeft   Name = "merge-forgets-left"   // 7: one shard's full listing does not make the others list everything

	ShardCallRangeUnchecked Name = "shard-call-range-unchecked" // 2: a leader answers a call that expects another range

	RouteForgetsUncertain Name = "route-forgets-uncertain" // 2: a request that moves to a new shard is no longer marked as possibly executed
	RouteWatchOvertaken   Name = "route-watch-overtaken"   // a presence hint that overtakes a watch reply is not repeated
	RouteSkipsAudit       Name = "route-skips-audit"       // 7: a user's first conversation in a shard without a link prompts no sync
)
