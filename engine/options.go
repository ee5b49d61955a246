package engine

import (
	"crypto/rand"
	"io"
	"log/slog"
	"time"

	"github.com/parleychat/parley/internal/base/clock"
	"github.com/parleychat/parley/internal/store/budget"
	"github.com/parleychat/parley/tiering/object"
)

// Options tune an engine. The zero value is ready for production.
type Options struct {
	// Partitions is fixed when the store is made: a conversation belongs to one
	// of them, and each is ordered alone. Default 256, at most 4096.
	Partitions int

	// HeadSize is that of a log file and of the memory that mirrors it, in
	// bytes. Larger heads make fewer row writes a message, and longer replays.
	// A batch may have a quarter of it, 4 MiB at most. Default 64 MiB, at most 1 GiB.
	HeadSize int

	// HeadsMax bounds the heads in memory: the open one and those that wait for
	// their flush. Past it Append refuses with parley.Overloaded. Default 4, at
	// least 2.
	HeadsMax int

	// HeadGrowth is how many log files a head may span under sustained load, at most 4. Such heads
	// need one merge less. Each step above 1 allows two more log files of HeadSize, in memory and
	// on disk, until 30 seconds after the load. Default 1: heads do not grow. It is ignored with
	// Replicated and with OpenLog.
	HeadGrowth int

	// HeadRowsMax closes a head, full or not, before the group that follows once
	// so many rows have changed in it. Default 2 million.
	HeadRowsMax int

	// RowMemory bounds the memory of conversations, in bytes: their rows and the
	// table that leads to them. What is beyond is read from segments when it is
	// needed. An eighth of it closes a head; past five quarters, when rows wait for
	// their flush, Append refuses with parley.Overloaded. Up to as much again can
	// lie free between rows that have grown, until a flush moves them together.
	// Default 1 GiB.
	RowMemory int

	// RowsMax bounds the rows of other tables, all of which are in memory. Past
	// it Append refuses commands that say they make rows. Default 20 million.
	RowsMax int

	// WaitingMax bounds the commands that wait for their conversations to be
	// read. Past it one that would wait, too, is refused with parley.Overloaded; the
	// others of its batch are not. Default 65,536.
	WaitingMax int

	// BlockCache bounds the memory of blocks of messages that were read, in
	// bytes. Default 64 MiB.
	// Up to half of it holds a finer index of recent segments.
	BlockCache int

	// MergeRaw has merged segments stay uncompressed: a third of the CPU of a
	// merge, and twice the bytes.
	MergeRaw bool

	// ScrubEvery is how long a pass over all segments takes that reads each whole, to
	// find damage. Default a week; below 0 there is none.
	ScrubEvery time.Duration

	// ScrubRate is how many bytes a second the pass reads at most. One that needs more
	// takes longer. Default 32 MiB.
	ScrubRate int

	// SealAfter is how old messages are when they are put into segments of pages, which are
	// never written again; SealEvery is how many days go into one. Default 30 and 7 days.
	// A replicated store keeps the SealEvery that it had in Replicate, and seals and archives
	// by the options of its leader.
	SealAfter, SealEvery time.Duration

	// Archive is an object store for pages that are older than ArchiveAfter, 365 days unless
	// said otherwise. They are sent with ArchiveRate bytes a second at most, default 16 MiB. Who
	// reads them waits for the store, which is used until Close has returned. A store that has
	// pages there is not opened without it (ErrNoArchive).
	Archive      object.Store
	ArchiveAfter time.Duration
	ArchiveRate  int

	// ArchiveLocal is how many bytes of what was sent to the archive stay here as well, the newest, where they are read
	// sooner. They make room for merges, and for others while less than ArchiveLocalFree is free on the disk. Default
	// none, and twice ReserveBytes, which is the least.
	ArchiveLocal     int64
	ArchiveLocalFree uint64

	// ArchiveKeep is how long an object stays in the archive from which nothing is read any more,
	// because something of it was erased: backups that are older name others in its place. Default
	// 30 days. Those of stores from which this one was restored are deleted only if it is
	// ArchiveAlone: no other reads them.
	ArchiveKeep  time.Duration
	ArchiveAlone bool

	// WithoutArchive opens a store without its archive all the same: for who reads no messages.
	WithoutArchive bool

	// EraseWithin is how soon the bodies of erased messages have left the disk (see Tx.Erase).
	// The sooner, the more often segments are written anew for it. Default 7 days.
	EraseWithin time.Duration

	// ReserveBytes is the room on the disk below which Append refuses with
	// parley.DiskFull, so that what was accepted can still be flushed. Default
	// 512 MiB; a file system that does not tell its room is not watched. Package chat's deletions
	// and revocations may use up to half of it.
	ReserveBytes uint64

	// CommitInterval is how long a busy store, with about 200 commands a second from independent
	// callers, collects them for each sync. That saves CPU and adds up to as much latency. At most
	// 40 ms; default none.
	CommitInterval time.Duration

	// Buffered has the log written through the page cache (see wal.Options).
	Buffered bool

	// Restored says that the folder was put back from a copy: a new incarnation
	// begins. A copy is noticed without it where the file system dates its
	// files.
	Restored bool

	// Restoring opens a folder into which a backup is being restored, to replay the log
	// that belongs to it.
	Restoring bool

	// Now is the clock that stamps commands. Default time.Now.
	Now func() time.Time

	// Clock, which a node sets, limits the time by which data is sealed, archived or deleted. Default: Now is trusted.
	Clock *clock.Monitor

	// Budget, which a cluster node sets, has a replica share memory and background work with the
	// node's others. It then replaces RowMemory and BlockCache. It is ignored without Replicated, and with Manual.
	Budget *budget.Node

	// OpenLog puts another log in place of the wal in the folder.
	OpenLog OpenLog

	// Replicated opens a store that Replicate has converted, or a snapshot of one. See ReplicaOf.
	Replicated bool

	// Detached opens such a store at its cut, as a standalone one: to inspect it, or to
	// replicate it again after a restore. It must not rejoin its cluster afterwards.
	Detached bool

	// Manual starts no goroutine: whoever opened the engine calls Step, and what is
	// done, in which order, depends on nothing but the calls and what the disk
	// answers. It is for simulators. AppendWait, Wait, Look, Read, Checkpoint,
	// Settle and Close do the steps that they need; everything must be called from
	// one goroutine. Pebble, in the catalogue, keeps goroutines of its own: with a
	// small catalogue they only tidy up files, which nothing here looks at.
	Manual bool

	// Random is what the incarnation and the epochs of log files are read from, from
	// several goroutines unless Manual is set. Default crypto/rand.
	Random io.Reader

	// Applied is called by the applier after records that it has applied live, and
	// before their batches are done: at the end of a group, and in a large one after every
	// few hundred. It must not wait.
	Applied func()

	// Completed is called after batches that the log ended are done, by whoever
	// called Done: the applier or Append, also side by side. What Applied and Done
	// began to tell may leave.
	Completed func()

	// SampleEvery has Sampled told of one of so many messages, when it was told of. 0 is
	// none, 1 names each, in the order of the log. The applier calls it: it must not wait.
	SampleEvery int
	Sampled     func(Sample)

	// Progress is called during Open, from its goroutine, with what is done of a
	// phase: "segments" that were opened, then bytes of the "log" that were read,
	// replay included. It must not wait.
	Progress func(phase string, done, total int64)

	// Failed is called once when the engine has ended because of an error. It must not wait: to close
	// the engine is another goroutine's.
	Failed func(error)

	// Logger receives events a human should see. Default slog.Default().
	Logger *slog.Logger

	embedded bool // see SetEmbedded
}

const (
	partitionsMax = 4096
	headSizeMax   = 1 << 30 // places in a head are 32 bits
	headsMaxMin   = 2
	commitQueue   = 64 // groups between the committer and the applier
)

// progress is Progress for one phase, nil where nobody asks.
func (o *Options) progress(phase string) func(done, total int64) {
	if o.Progress == nil {
		return nil
	}
	return func(done, total int64) { o.Progress(phase, done, total) }
}

func (o Options) withDefaults() Options {
	if !o.Replicated || o.Manual {
		o.Budget = nil
	}
	if o.Partitions <= 0 {
		o.Partitions = 256
	}
	o.Partitions = min(o.Partitions, partitionsMax)
	if o.HeadSize <= 0 {
		o.HeadSize = 64 << 20
	}
	o.HeadSize = min(o.HeadSize, headSizeMax)
	if o.HeadsMax <= 0 {
		o.HeadsMax = 4
	}
	o.HeadsMax = max(o.HeadsMax, headsMaxMin)
	o.HeadGrowth = min(max(o.HeadGrowth, 1), headGrowthMax)
	if o.Replicated || o.OpenLog != nil {
		o.HeadGrowth = 1
	}
	if o.HeadRowsMax <= 0 {
		o.HeadRowsMax = 2_000_000
	}
	if o.RowsMax <= 0 {
		o.RowsMax = 20_000_000
	}
	if o.RowMemory <= 0 {
		o.RowMemory = 1 << 30
	}
	if o.WaitingMax <= 0 {
		o.WaitingMax = 65_536
	}
	if o.BlockCache <= 0 {
		o.BlockCache = 64 << 20
	}
	if o.ScrubEvery == 0 {
		o.ScrubEvery = 7 * 24 * time.Hour
	}
	if o.ScrubRate <= 0 {
		o.ScrubRate = 32 << 20
	}
	if o.SealAfter == 0 {
		o.SealAfter = 30 * 24 * time.Hour
	}
	if o.SealEvery < time.Microsecond { // of which stamps are
		o.SealEvery = 7 * 24 * time.Hour
	}
	if o.ArchiveAfter == 0 {
		o.ArchiveAfter = 365 * 24 * time.Hour
	}
	if o.ArchiveKeep <= 0 {
		o.ArchiveKeep = 30 * 24 * time.Hour
	}
	if o.ArchiveRate <= 0 {
		o.ArchiveRate = 16 << 20
	}
	if o.EraseWithin <= 0 {
		o.EraseWithin = 7 * 24 * time.Hour
	}
	if o.ReserveBytes == 0 {
		o.ReserveBytes = 512 << 20
	}
	if o.Random == nil {
		o.Random = rand.Reader
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Logger == nil {
		o.Logger = slog.Default()
	}
	return o
}

// safeNow is a time that has certainly passed.
func (o *Options) safeNow() time.Time {
	if o.Clock != nil {
		return o.Clock.Safe()
	}
	return o.Now()
}

// eraseAfter is how long an erasure waits for a merge that comes anyway.
func (o *Options) eraseAfter() time.Duration { return o.EraseWithin * 3 / 4 }

// headsQueue is how many heads wait for the flusher: all closed ones but the one
// that it has, and the one with which the applier waits. In manual mode nobody has
// one outside the queue before it is stepped.
func (o *Options) headsQueue() int {
	if o.Manual {
		return o.HeadsMax - 1
	}
	return o.HeadsMax - 2
}
