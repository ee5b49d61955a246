package mutant

// Faults in how a gateway routes requests to shards and merges their answers.
const (
	MergeSkipsFinished Name = "merge-skips-finished"
	MergeTrustsResumed Name = "merge-trusts-resumed"
	MergeForgetsLeft   Name = "merge-forgets-left"
)
