package mutant

// Faults in how a gateway routes requests to shards and merges their answers.
const (
	MergeSkipsFinished Name = "merge-skips-finished"
	MergeTrustsResumed Name = "merge-trusts-resumed"
	MergeHidesSilent   Name = "merge-hides-silent"
	MergeForgetsLeft   Name = "merge-forgets-left"

	ShardCallRangeUnchecked Name = "shard-call-range-unchecked"

	RouteForgetsUncertain Name = "route-forgets-uncertain"
	RouteWatchOvertaken   Name = "route-watch-overtaken"
	RouteSkipsAudit       Name = "route-skips-audit"
)
