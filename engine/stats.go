package engine

import (
	"sync/atomic"
	"time"

	"github.com/parleychat/parley/wal"
)

type counters struct {
	applied, refused, groups, flushes     atomic.Uint64
	spacedCommits                         atomic.Uint64
	refusedFull, refusedDisk, refusedRows atomic.Uint64
	refusedMemory, refusedWaiting         atomic.Uint64
	headsWaiting                          atomic.Int64
	messages                              atomic.Uint64 // applied: what there will be to seal
	conversations                         atomic.Uint64
	loads, loadErrors, evicted            atomic.Uint64
	ioUring                               atomic.Bool
	applierBusy                           atomic.Int64 // nanoseconds
	linesFlushed                          atomic.Uint64
	rowsFlushed                           atomic.Uint64
	merges, mergedBytes, erasedBytes      atomic.Uint64
	flushedBytes, bodyBytes               atomic.Uint64
}

// Stats tells what an engine has done since Open, and how near its limits are.
type Stats struct {
	ApplierBusy time.Duration // in which the applier was not waiting for the log

	Applied, Refused uint64 // commands, and those among them that apply refused
	Groups           uint64 // of records that became durable together
	SpacedCommits    uint64 // made while Options.CommitInterval applied
	Flushes          uint64 // heads written as segments
	RowsFlushed      uint64 // conversations written with them
	LinesFlushed     uint64 // of users' lists written with them
	FlushedBytes     uint64 // of the segments that flushes wrote
	BodyBytes        uint64 // of the messages in them: what was asked to be stored

	RefusedFull    uint64 // batches: heads wait for their flush (HeadsMax)
	RefusedDisk    uint64 // batches: the disk is nearly full (ReserveBytes)
	RefusedRows    uint64 // batches: too many rows (RowsMax)
	RefusedMemory  uint64 // batches: rows that wait for their flush fill the memory (RowMemory)
	RefusedWaiting uint64 // commands that would wait for their conversations, as too many do (WaitingMax)

	Rows, RowsMax          int64  // of tables other than the conversations'
	RowBytes, RowMemory    int64  // memory of conversations
	Made                   uint64 // conversations
	Loads, LoadErrors      uint64 // conversations read from segments
	IOUring                bool   // they are read through io_uring, many with one call
	Evicted                uint64 // conversations dropped from memory
	Waiting, WaitingMax    int64  // commands, for their conversations
	HeadsWaiting, HeadsMax int    // closed, and not yet named by the catalogue
	Segments               int    // of what is not sealed, and the rest of what is
	SegmentBytes           int64
	SegmentMessages        uint64
	Pages                  int // segments of what is sealed (Options.SealAfter)
	PageBytes              int64
	PageMessages           uint64
	FlushDebt              int64 // bytes of log files whose heads are closed and not flushed
	FlushDebtMax           int64
	CheckpointDebt         int64 // bytes of log files that the next Open reads, at most
	CheckpointDebtMax      int64
	MergeDebt              int64 // bytes of the segments that wait to be merged
	Merges, MergedBytes    uint64
	MergesDue              int           // segments that wait to be merged
	Erasing                int64         // messages that were erased, whose bodies are to leave the disk
	EraseOldest            time.Time     // since when one is, on the disk, as of the last look, an hour ago at most; zero if there is none
	EraseWithin            time.Duration // how long they may wait
	ErasedBytes            uint64        // of segments that were written anew for it
	Damaged                int           // segments that a merge or the scrubber could not read, and that stay as they are
	DamagedBlocks          int           // of them, that the scrubber has met
	BlockHits, BlockMisses uint64
	BlockBytes, BlockMax   int64
	DiskLow                bool
	DiskFree, DiskSize     uint64

	Stages Stages // how long messages spent on their way

	ScrubEvery    time.Duration // below 0: there is no scrubber
	ScrubbedBytes uint64        // that it read
	ScrubBegan    time.Time     // when the pass under way did; zero before the first
	ScrubPassed   time.Time     // when the last whole one ended; zero before that

	Archive ArchiveStats

	Log wal.Stats // zero where Options.OpenLog put another log in place of the wal
}

// Stats returns the counts so far.
func (e *Engine) Stats() Stats {
	s := Stats{
		Applied: e.stats.applied.Load(), Refused: e.stats.refused.Load(),
		Groups: e.stats.groups.Load(), Flushes: e.stats.flushes.Load(), RowsFlushed: e.stats.rowsFlushed.Load(),
		RefusedFull: e.stats.refusedFull.Load(), RefusedDisk: e.stats.refusedDisk.Load(),
		RefusedRows: e.stats.refusedRows.Load(), RefusedMemory: e.stats.refusedMemory.Load(), RefusedWaiting: e.stats.refusedWaiting.Load(),
		Rows: e.rowCount.Load(), RowsMax: int64(e.opts.RowsMax),
		RowBytes: e.rowBytes.Load(), RowMemory: e.rowLimit.Load(),
		Made: e.stats.conversations.Load(), Loads: e.stats.loads.Load(), LoadErrors: e.stats.loadErrors.Load(), Evicted: e.stats.evicted.Load(),
		IOUring: e.stats.ioUring.Load(),
		Waiting: e.waiting.Load(), WaitingMax: int64(e.opts.WaitingMax),
		HeadsWaiting: int(e.stats.headsWaiting.Load()), HeadsMax: e.opts.HeadsMax,
		Merges: e.stats.merges.Load(), MergedBytes: e.stats.mergedBytes.Load(),
		DiskLow: e.diskLow.Load(), DiskFree: e.diskFree.Load(), DiskSize: e.diskSize.Load(), Log: e.logStats(),
	}
	s.Erasing, s.EraseWithin = e.catalogue.erasing.Load(), e.opts.EraseWithin
	s.EraseOldest, s.ErasedBytes = timeOf(older(older(e.rewrites.oldest.Load(), e.unflushed()), e.segments.undeleted.oldest.Load())), e.stats.erasedBytes.Load()
	s.SpacedCommits = e.stats.spacedCommits.Load()
	s.ApplierBusy = time.Duration(e.stats.applierBusy.Load())
	s.LinesFlushed = e.stats.linesFlushed.Load()
	s.Stages = e.timings.stats()
	s.FlushedBytes, s.BodyBytes = e.stats.flushedBytes.Load(), e.stats.bodyBytes.Load()
	size := int64(e.opts.HeadSize)
	s.FlushDebt, s.FlushDebtMax = int64(s.HeadsWaiting)*size, int64(s.HeadsMax-1)*size
	s.CheckpointDebt, s.CheckpointDebtMax = s.FlushDebt+size, int64(s.HeadsMax)*size // with the open one
	e.growth.describe(&s, &e.opts)
	e.segments.describe(&s)
	e.scrub.describe(&s)
	e.archive.describe(&s.Archive)
	owed := mergeDebt(e.segments.current.Load().all, &e.opts)
	s.MergesDue, s.MergeDebt = owed.segments, owed.bytes
	if s.BlockMax = e.blockLimit(); e.opts.Budget != nil {
		blocks, limit := e.opts.Budget.BlockStats(&e.member)
		s.BlockHits, s.BlockMisses, s.BlockBytes, s.BlockMax = blocks.Hits, blocks.Misses, blocks.Bytes, limit
	}
	return s
}

func (s *segments) describe(to *Stats) {
	all := s.current.Load().all
	to.Segments = len(all)
	for _, o := range all {
		to.SegmentBytes += o.size
		to.SegmentMessages += o.messages
		to.DamagedBlocks += int(o.badBlocks.Load())
	}
	to.Damaged = s.damaged()
	for _, o := range s.current.Load().pages {
		if o.away != 0 {
			to.Archive.Segments++
			to.Archive.Bytes += o.size
			to.Archive.Messages += o.messages
			if o.copy != nil {
				to.Archive.Local += o.size
			}
			continue
		}
		to.Pages++
		to.PageBytes += o.size
		to.PageMessages += o.messages
		to.DamagedBlocks += int(o.badBlocks.Load())
	}
	blocks := s.cache.Stats()
	to.BlockHits, to.BlockMisses, to.BlockBytes = blocks.Hits, blocks.Misses, blocks.Bytes
}

func (s *scrub) describe(to *Stats) {
	to.ScrubEvery, to.ScrubbedBytes = s.e.opts.ScrubEvery, s.bytes.Load()
	to.ScrubBegan, to.ScrubPassed = timeOf(s.began.Load()), timeOf(s.passed.Load())
}

// timeOf is a time in microseconds since 1970, of which 0 is none.
func timeOf(µs int64) time.Time {
	if µs == 0 {
		return time.Time{}
	}
	return time.UnixMicro(µs)
}

// damaged counts the segments that a merge or the scrubber could not read.
func (s *segments) damaged() (n int) {
	for o := range s.current.Load().each() {
		if o.damaged.Load() {
			n++
		}
	}
	return n
}
