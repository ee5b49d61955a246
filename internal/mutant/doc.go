// Package mutant holds the named faults that tests put into Parley to prove
// that they would notice. In an ordinary build On is a constant false and the
// compiler removes every fault; built with the tag mutants, the environment
// variable PARLEY_MUTANT names the one that is alive.
package mutant

// Name is one seeded fault.
type Name string

// The faults, each caught by a named test or by the simulator; docs/TESTING.md
// says by which.
const (
	AckBeforeWrite       Name = "ack-before-write"
	EpochReused          Name = "epoch-reused"
	DirSyncForgotten     Name = "dir-sync-forgotten"
	TwoFramesInOneWrite  Name = "two-frames-in-one-write"
	CutBeforeSegment     Name = "cut-before-segment"
	CutPastLog           Name = "cut-past-log"
	LinkedAgain          Name = "linked-again"
	ReplaySkipped        Name = "replay-skipped"
	OptionInApply        Name = "option-in-apply"
	DiskInApply          Name = "disk-in-apply"
	DeleteBeforeCommit   Name = "delete-before-commit"
	NumberOutOfOrder     Name = "number-out-of-order"
	AckBeforeSync        Name = "ack-before-sync"
	SyncErrorIgnored     Name = "sync-error-ignored"
	EpochIgnored         Name = "epoch-ignored"
	TailNotRewritten     Name = "tail-not-rewritten"
	CutPastFlush         Name = "cut-past-flush"
	CommitNotSynced      Name = "commit-not-synced"
	SequenceReused       Name = "sequence-reused"
	LateCapture          Name = "late-capture"
	DirtyEvicted         Name = "dirty-evicted"
	OlderRowLoaded       Name = "older-row-loaded"
	LoadedOutOfOrder     Name = "loaded-out-of-order"
	MergeKeepsOlder      Name = "merge-keeps-older"
	RepeatAsNew          Name = "repeat-as-new"
	MarkFalls            Name = "mark-falls"
	CompanionUncaptured  Name = "companion-not-captured"
	DeletionNotCounted   Name = "deletion-not-counted"
	StaleMarkTaken       Name = "stale-mark-taken"
	ErasureForgotten     Name = "erasure-forgotten"
	LogNotRenewed        Name = "log-not-renewed"
	EventsNotReplayed    Name = "events-not-replayed"
	EventsNotSynced      Name = "events-not-synced"
	EventsDirNotSynced   Name = "events-dir-not-synced"
	EventsDeletedEarly   Name = "events-deleted-early"
	EventsNotInSnapshot  Name = "events-not-in-snapshot"
	EventForRefusal      Name = "event-for-refusal"
	PackageNotConsumed   Name = "package-not-consumed"
	HandshakeUnchecked   Name = "handshake-unchecked"
	RevocationNotAwaited Name = "revocation-not-awaited"
)

// PushDropped loses every push. It is no fault to catch but one to survive: with
// it alive devices come to show the same, later.
const (
	PushDropped Name = "push-dropped"
)

// All lists the faults to catch in the order of docs/TESTING.md.
var All = []Name{
	CutBeforeSegment, CutPastLog, LinkedAgain, ReplaySkipped, AckBeforeWrite,
	DirSyncForgotten, EpochReused, TwoFramesInOneWrite, OptionInApply,
	DiskInApply, DeleteBeforeCommit, NumberOutOfOrder,
	AckBeforeSync, SyncErrorIgnored, EpochIgnored, TailNotRewritten,
	CutPastFlush, CommitNotSynced, SequenceReused, LateCapture, DirtyEvicted,
	OlderRowLoaded, LoadedOutOfOrder, MergeKeepsOlder, RepeatAsNew, MarkFalls,
	CompanionUncaptured, DeletionNotCounted, StaleMarkTaken, ErasureForgotten, LogNotRenewed,
	EventsNotReplayed, EventsNotSynced, EventsDirNotSynced, EventsDeletedEarly, EventsNotInSnapshot, EventForRefusal,
	PackageNotConsumed, HandshakeUnchecked, RevocationNotAwaited,
	ReplicaAckBeforeSync, ReplicaLogNotRenewed, ReplicaTimeUnclamped, ReplicaMatchedByCount, ReplicaRowsNotLoaded,
	ReplicaUnknownRefused, ReplicaReadUnconfirmed, ReplicaServesEarly, ReplicaRefusalUnconfirmed, ReplicaClosesHeadAlone, ReplicaSealsAlone,
	ReplicaArchiveDeletesUnlogged, ReplicaOwnIncarnation, ReplicaVoteNotStored, ReplicaTrimsPastCut, ReplicaFlagsOverrideLog, ReplicaDigestIgnored,
	ReplicaDeletesUnlogged, GatewayOrderIgnoresTerm, GatewayResendsNothing, GatewayTrustsRefusal, ReplicaDamagedVotes,
}

// The faults of replication, one or more for each of its rules.
const (
	ReplicaAckBeforeSync          Name = "replica-ack-before-sync"
	ReplicaVoteNotStored          Name = "replica-vote-not-stored"
	ReplicaTimeUnclamped          Name = "replica-time-unclamped"
	ReplicaMatchedByCount         Name = "replica-matched-by-count"
	ReplicaRowsNotLoaded          Name = "replica-rows-not-loaded"
	ReplicaReadUnconfirmed        Name = "replica-read-unconfirmed"
	ReplicaServesEarly            Name = "replica-serves-early"
	ReplicaClosesHeadAlone        Name = "replica-closes-head-alone"
	ReplicaOwnIncarnation         Name = "replica-own-incarnation"
	ReplicaTrimsPastCut           Name = "replica-trims-past-cut"
	ReplicaDigestIgnored          Name = "replica-digest-ignored"
	ReplicaDamagedVotes           Name = "replica-damaged-votes"
	ReplicaLogNotRenewed          Name = "replica-log-not-renewed"
	ReplicaUnknownRefused         Name = "replica-unknown-refused"
	ReplicaSealsAlone             Name = "replica-seals-alone"
	ReplicaArchiveDeletesUnlogged Name = "replica-archive-deletes-unlogged"
	ReplicaDeletesUnlogged        Name = "replica-deletes-unlogged"
	GatewayOrderIgnoresTerm       Name = "gateway-order-ignores-term"
	GatewayResendsNothing         Name = "gateway-resends-nothing"
	GatewayTrustsRefusal          Name = "gateway-trusts-refusal"
)
