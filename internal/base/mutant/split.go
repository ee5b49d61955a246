package mutant

// Faults in how a store is split.
const (
	SplitChildRecreated      Name = "split-child-recreated"       // 3: a repeated split makes the new shard again, without its votes
	SplitForeignRead         Name = "split-foreign-read"          // 4: a read of a foreign partition finds no row instead of failing
	SplitRangeNotFromLog     Name = "split-range-not-from-log"    // 1: a new shard's range does not end where its parent's did
	SplitForeignApplied      Name = "split-foreign-applied"       // 4: a command that follows a split changes a foreign partition
	SplitSkippedForSnapshot  Name = "split-skipped-for-snapshot"  // 3: a member takes a snapshot before it has finished a split
	SplitForeignDataKept     Name = "split-foreign-data-kept"     // 3: a half does not purge the other's data
	SplitSharedObjectDeleted Name = "split-shared-object-deleted" // 3: a shard deletes an archive object without asking the others
)
