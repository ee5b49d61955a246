package mutant

// Faults in how a store is split.
const (
	SplitChildRecreated      Name = "split-child-recreated"
	SplitForeignRead         Name = "split-foreign-read"
	SplitRangeNotFromLog     Name = "split-range-not-from-log"
	SplitForeignApplied      Name = "split-foreign-applied"
	SplitSkippedForSnapshot  Name = "split-skipped-for-snapshot"
	SplitForeignDataKept     Name = "split-foreign-data-kept"
	SplitSharedObjectDeleted Name = "split-shared-object-deleted"
)
