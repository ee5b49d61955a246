package restore

import "slices"

// The values of Result.End.
const (
	endChosen  = "chosen"  // a time or a backup was asked for
	endStopped = "stopped" // the log of every shard ends with a graceful stop
	endOpen    = "open"    // acknowledged messages may follow the end of a log
)

func (c *Config) endOf(p *restorePlan) string {
	switch {
	case c.Backup != "" || !c.To.IsZero():
		return endChosen
	case slices.ContainsFunc(p.Shards, func(s plannedShard) bool { return !s.Stopped }):
		return endOpen
	}
	return endStopped
}

// DescribeEnd says whether the restore may lack acknowledged messages.
func (r *Result) DescribeEnd() string {
	switch r.End {
	case endChosen:
		return "restored up to the chosen time or backup"
	case endStopped:
		return "ends with a graceful stop of every shard: nothing is missing, unless the cluster has run since"
	}
	return `does not end with a graceful stop of every shard: messages acknowledged after "until" may be missing`
}
