// Package mutant holds the named faults that tests put into Parley to prove
// that they would notice. In an ordinary build On is a constant false and the
// compiler removes every fault; built with the tag mutants, the environment
// variable PARLEY_MUTANT names the one that is alive.
//
// scripts/mutants.sh names the test that must catch each fault. A number before a description is the
// rule that the fault breaks: of docs/internals/decisions/0034-replication.md for replica- and gateway- faults,
// of docs/internals/decisions/0045-clocks.md for clock- faults, and of docs/internals/decisions/0037-shards.md for the others.
package mutant

// Name is one seeded fault.
type Name string

// Faults in the log, the engine and the chat rules.
const (
	AckBeforeWrite       Name = "ack-before-write"        // a batch is acknowledged before its write returns
	EpochReused          Name = "epoch-reused"            // a recycled log file keeps its epoch
	DirSyncForgotten     Name = "dir-sync-forgotten"      // a new file's directory is not synced
	TwoFramesInOneWrite  Name = "two-frames-in-one-write" // one write covers two frames, so a torn write looks like corruption
	CutBeforeSegment     Name = "cut-before-segment"      // the catalogue names a segment that is not written yet
	CutPastLog           Name = "cut-past-log"            // the checkpoint is beyond the durable log
	LinkedAgain          Name = "linked-again"            // replay applies records below the checkpoint again
	ReplaySkipped        Name = "replay-skipped"          // replay skips the first record above the checkpoint
	OptionInApply        Name = "option-in-apply"         // apply reads the server's options instead of the logged settings
	DiskInApply          Name = "disk-in-apply"           // apply depends on what has been flushed
	DeleteBeforeCommit   Name = "delete-before-commit"    // a log file or segment is deleted before its replacement is committed
	NumberOutOfOrder     Name = "number-out-of-order"     // a send number is accepted out of order
	AckBeforeSync        Name = "ack-before-sync"         // the log does not sync
	SyncErrorIgnored     Name = "sync-error-ignored"      // a failed sync counts as a success
	EpochIgnored         Name = "epoch-ignored"           // stale frames in a recycled log file are replayed
	TailNotRewritten     Name = "tail-not-rewritten"      // recovery trusts the log's tail without rewriting it
	CutPastFlush         Name = "cut-past-flush"          // the checkpoint covers records that are in no segment
	CommitNotSynced      Name = "commit-not-synced"       // the catalogue does not sync a commit
	SequenceReused       Name = "sequence-reused"         // a new head reuses a conversation's last sequence
	LateCapture          Name = "late-capture"            // a flush writes a row version from after its head closed
	DirtyEvicted         Name = "dirty-evicted"           // unflushed rows are evicted
	OlderRowLoaded       Name = "older-row-loaded"        // a row is loaded from the oldest segment that has it
	LoadedOutOfOrder     Name = "loaded-out-of-order"     // commands that waited for a row resume out of order
	MergeKeepsOlder      Name = "merge-keeps-older"       // a merge keeps the older of two rows
	RepeatAsNew          Name = "repeat-as-new"           // a retried send is stored again
	MarkFalls            Name = "mark-falls"              // a read mark moves backwards
	CompanionUncaptured  Name = "companion-not-captured"  // a flush writes a row version from after its head closed
	DeletionNotCounted   Name = "deletion-not-counted"    // a deleted message still counts as unread
	StaleMarkTaken       Name = "stale-mark-taken"        // a read mark that predates a deletion is accepted
	ErasureForgotten     Name = "erasure-forgotten"       // a merge forgets some pending erasures
	LogNotRenewed        Name = "log-not-renewed"         // log files keep erased text
	EventsNotReplayed    Name = "events-not-replayed"     // replay emits no events
	EventsNotSynced      Name = "events-not-synced"       // an events file is not synced
	EventsDirNotSynced   Name = "events-dir-not-synced"   // the directory of a new events file is not synced
	EventsDeletedEarly   Name = "events-deleted-early"    // a trim deletes files before the catalogue records it
	EventsNotInSnapshot  Name = "events-not-in-snapshot"  // a snapshot lacks the events files
	EventForRefusal      Name = "event-for-refusal"       // a rejected command emits an event
	PackageNotConsumed   Name = "package-not-consumed"    // a claim leaves its one-time key package in the directory
	HandshakeUnchecked   Name = "handshake-unchecked"     // a handshake is stored whatever its version
	RevocationNotAwaited Name = "revocation-not-awaited"  // a revocation is answered before its MLS groups are stale
)

// PushDropped loses every push. It is no fault to catch but one to survive: with
// it alive devices come to show the same, later.
const (
	PushDropped Name = "push-dropped"
)

// The faults of replication, one or more for each of its rules.
const (
	ReplicaAckBeforeSync          Name = "replica-ack-before-sync"          // 1: a member acknowledges entries before they are durable
	ReplicaVoteNotStored          Name = "replica-vote-not-stored"          // 8: a restart forgets the term and vote
	ReplicaTimeUnclamped          Name = "replica-time-unclamped"           // 2: a new leader's slow clock makes timestamps fall
	ReplicaMatchedByCount         Name = "replica-matched-by-count"         // 3: a deposed leader takes another's entries for its own batches
	ReplicaRowsNotLoaded          Name = "replica-rows-not-loaded"          // 4: a follower applies a command without loading its rows
	ReplicaReadUnconfirmed        Name = "replica-read-unconfirmed"         // 5: a read does not wait for a majority
	ReplicaServesEarly            Name = "replica-serves-early"             // 5: a new leader serves before it has applied the earlier terms
	ReplicaClosesHeadAlone        Name = "replica-closes-head-alone"        // 6: a replica closes a head by its own options
	ReplicaOwnIncarnation         Name = "replica-own-incarnation"          // 7: a snapshot starts a new incarnation
	ReplicaTrimsPastCut           Name = "replica-trims-past-cut"           // 8: the raft log is trimmed above the flushed cut
	ReplicaDigestIgnored          Name = "replica-digest-ignored"           // 10: a diverged replica keeps running
	ReplicaDamagedVotes           Name = "replica-damaged-votes"            // 13: a member with a damaged log votes at once
	ReplicaLogNotRenewed          Name = "replica-log-not-renewed"          // 1: the raft log keeps erased text
	ReplicaUnknownRefused         Name = "replica-unknown-refused"          // 4: a follower refuses an unknown command instead of stopping
	ReplicaSealsAlone             Name = "replica-seals-alone"              // 6: a replica seals without the log
	ReplicaArchiveDeletesUnlogged Name = "replica-archive-deletes-unlogged" // 6: an archive object is deleted without the log
	ReplicaDeletesUnlogged        Name = "replica-deletes-unlogged"         // 11: an attachment is deleted before the deletion is logged
	GatewayOrderIgnoresTerm       Name = "gateway-order-ignores-term"       // 12: sessions are ordered without the leader's term
	GatewayResendsNothing         Name = "gateway-resends-nothing"          // 12: requests in flight are dropped at a failover
	GatewayTrustsRefusal          Name = "gateway-trusts-refusal"           // 12: the refusal of a resent send is passed on as final
)
