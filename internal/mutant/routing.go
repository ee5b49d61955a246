package mutant

// Faults in how a gateway routes requests to shards and merges their answers.
const (
	MergeSkipsFinished Name = "merge-skips-finished"
	MergeTrustsResumed Name = "merge-trusts-resumed"
	MergeForgetsLeft   Name = "merge-forgets-left"

	RouteForgetsUncertain Name = "route-forgets-uncertain"
	RouteWatchOvertaken   Name = "route-watch-overtaken"
	RouteSkipsAudit       Name = "route-skips-audit"
)
