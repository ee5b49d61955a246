package engine

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/base/oneshot"
	"github.com/parleychat/parley/wal"
)

// ErrDeposed reports a batch whose replica stopped leading before it was committed. Each of
// its commands may still be applied.
var ErrDeposed = fmt.Errorf("%w: leadership changed, and the outcome is unknown", parley.Unavailable)

var errNotLeader = fmt.Errorf("%w: this replica is not the leader", parley.Unavailable)

// Consensus is what a Replica needs of the protocol that orders and stores its entries. No
// method may wait.
type Consensus interface {
	// Proposed says that Take has an entry. It is called from any goroutine.
	Proposed()
	// Flushed says that the store will not need the entries up to a cut again.
	Flushed(ReplicaCut)
	// Renew asks for all log files to be replaced, because they hold erased data. Renewed
	// reports that this is done.
	Renew()
	Renewed() bool
}

// Replica is the log of a replicated store. On the leader it packs appended commands into
// entries for a consensus protocol. On every replica it takes the committed entries, gives
// their commands positions, and has them applied. Replicas that are fed the same entries
// flush the same segments.
type Replica struct {
	e         *Engine
	consensus atomic.Pointer[Consensus]
	flushed   atomic.Pointer[ReplicaCut]
	stopped   chan struct{}
	stopOnce  sync.Once
	closing   atomic.Bool  // a command that closes the head is in flight
	leads     atomic.Bool  // elected is set
	weight    atomic.Int64 // of all entries applied since Open
	renew     atomic.Bool  // the consensus protocol has yet to be asked for a renewal

	sharing sync.Mutex // guards sharers and changes of Engine.rowLimit
	sharers int        // see ShareMemory

	archivePeers atomic.Pointer[ArchivePeers]

	// Drive is for manual mode: a call that waits for the log repeats it while it reports progress.
	Drive func() bool

	// Guarded by Engine.intake.
	elected   uint64   // the term in which this replica leads, and can close heads; 0 if there is none
	term      uint64   // the same once other commands are taken too
	proposals [][]byte // entries that Take has not returned, oldest first
	inFlight  int      // commands that were proposed and not fed
	bytes     int      // their size
	pace      pace

	feeder feeder
	digest uint64 // of the open head's results; owned by the applier
}

// ReplicaOf returns the log of an engine that was opened with Options.Replicated, or else nil.
func ReplicaOf(e *Engine) *Replica { return e.replica }

// An entry is a version (1) and a count (4), and then that many records as in a log file.
const (
	entryVersion    = 1
	entryHeaderSize = 1 + 4
)

// Start connects the replica to its consensus protocol.
func (r *Replica) Start(c Consensus) {
	r.e.intake.Lock()
	defer r.e.intake.Unlock()
	_, r.pace.enabled = c.(paced)
	r.pace.timer = oneshot.New(r.endCollecting)
	r.consensus.Store(&c)
}

// Stop makes Feed and AfterApply return without waiting. Engine.Close must not run beside them.
func (r *Replica) Stop() { r.stopOnce.Do(func() { close(r.stopped) }) }

// Cut returns the newest flushed cut. Feed continues after the one that the store was opened with.
func (r *Replica) Cut() ReplicaCut { return *r.flushed.Load() }

// EntryMax returns the size limit of an entry.
func (r *Replica) EntryMax() int { return min(r.Cut().HeadSize/4, 4<<20) }

// Lead starts to take commands, and reports false if the term is already over. Until then,
// and after Resign, Append fails with parley.Unavailable.
func (r *Replica) Lead(term uint64) bool {
	r.e.intake.Lock()
	defer r.e.intake.Unlock()
	if r.elected == term {
		r.term = term
	}
	return r.elected == term
}

// Take returns the next entry to propose in a term, or nil. Entries must be proposed in
// order, and none may be skipped while the term lasts.
func (r *Replica) Take(term uint64) (entry []byte) {
	r.e.intake.Lock()
	defer r.e.intake.Unlock()
	if r.elected != term || len(r.proposals) == 0 || r.collects() {
		return nil
	}
	r.took()
	entry, r.proposals[0] = r.proposals[0], nil
	r.proposals = r.proposals[1:]
	return entry
}

// replicaLog is a Replica as the engine's Log.
type replicaLog struct{ *Replica }

// Propose implements Log. Positions and final timestamps are given when the entry is fed.
func (r replicaLog) Propose(cmds []Command) error {
	size, limit := 0, r.EntryMax()
	for i := range cmds {
		size += 4 + recordSize(&cmds[i])
	}
	switch {
	case r.elected == 0, r.term == 0 && !closesHead(&cmds[0]):
		return errNotLeader
	case entryHeaderSize+size > limit:
		return fmt.Errorf("%w: %d bytes, the limit is %d", wal.ErrTooLarge, size, limit)
	case r.bytes+size > 4*limit:
		return wal.ErrFull
	}
	first := len(r.proposals) == 0
	if first || len(r.proposals[len(r.proposals)-1])+size > min(limit, entryTarget) {
		r.proposals = append(r.proposals, newEntry(size))
	}
	entry := r.proposals[len(r.proposals)-1]
	for i := range cmds {
		entry = AppendRecord(binary.LittleEndian.AppendUint32(entry, uint32(recordSize(&cmds[i]))), &cmds[i])
	}
	binary.LittleEndian.PutUint32(entry[1:], binary.LittleEndian.Uint32(entry[1:])+uint32(len(cmds)))
	r.proposals[len(r.proposals)-1], r.inFlight, r.bytes = entry, r.inFlight+len(cmds), r.bytes+size
	if first && !r.pace.enabled {
		(*r.consensus.Load()).Proposed()
	}
	r.announce()
	return nil
}

// entryTarget is the size up to which batches share an entry.
const entryTarget = 256 << 10

func recordSize(c *Command) int {
	if c.Tenant != parley.DefaultTenant || c.Key != 0 || c.Term != 0 {
		return recordFullSize + len(c.Body)
	}
	return recordShortSize + len(c.Body)
}

// Trim implements Log.
func (r replicaLog) Trim(wal.LSN) {
	if c := r.consensus.Load(); c != nil {
		(*c).Flushed(r.Cut())
	}
}

// Renew and Renewed are those of the consensus protocol; see Engine.renewLog. The engine may
// ask before Start.
func (r replicaLog) Renew() {
	r.renew.Store(!mutant.On(mutant.ReplicaLogNotRenewed))
	r.Renewed()
}

func (r replicaLog) Renewed() bool {
	c := r.consensus.Load()
	if c != nil && r.renew.Swap(false) {
		(*c).Renew()
	}
	return c != nil && (*c).Renewed()
}

// Close implements Log.
func (replicaLog) Close() error { return nil }

// Release implements Log.
func (replicaLog) Release() {}

// Elected says that this replica leads in a term, an entry of which was just fed. From then on
// it closes heads, and Lead is allowed. Call it from Feed's goroutine.
func (r *Replica) Elected(term uint64) {
	r.e.intake.Lock()
	defer r.e.intake.Unlock()
	r.elected = term
	r.leads.Store(true)
}

// AfterApply has the applier call f once all that was fed is applied. Call it from Feed's goroutine.
func (r *Replica) AfterApply(f func()) {
	if mutant.On(mutant.ReplicaServesEarly) {
		f()
		return
	}
	r.hand(commit{then: f})
}

// Resign ends a term: the batches that were not fed end with ErrDeposed. It does not wait.
// Call it before any entry of a later term is fed, and never beside Feed.
func (r *Replica) Resign() {
	if !mutant.On(mutant.ReplicaMatchedByCount) {
		r.resign()
	}
}

func (r *Replica) resign() {
	e := r.e
	e.intake.Lock()
	lost := e.pending.drop(r.inFlight)
	r.elected, r.term, r.proposals, r.inFlight, r.bytes = 0, 0, nil, 0, 0
	r.pace.timer.Stop()
	r.pace.uncommitted = 0
	r.leads.Store(false)
	e.intake.Unlock()
	slices.Reverse(lost)
	e.tell(e.failPieces(nil, lost, ErrDeposed))
}

// hand is Engine.hand, but reports false instead of waiting after Stop.
func (r *Replica) hand(c commit) bool {
	if isClosed(r.stopped) {
		return false
	}
	r.e.makeRoom()
	select {
	case r.e.commits <- c:
		return true
	case <-r.stopped:
		return false
	}
}

// The engine's own commands have kind 0, which no Machine accepts, and this version. Their
// body starts with an operation.
const (
	controlVersion = versionMax

	controlCloseHead = 1 // the head ends with this command's entry
	controlSetValues = 2 // see Values
	controlSplit     = 3 // see split.go; it ends the head too
	controlRewind    = 4 // see rewind.go; so does this

	controlIncarnation = 5 // see replica_recover.go; and this
)

func isControl(c *Command) bool { return c.Kind == 0 && c.Version == controlVersion && len(c.Body) > 0 }

func closesHead(c *Command) bool { return isControl(c) && c.Body[0] != controlSetValues }

func validControl(body []byte) bool {
	switch body[0] {
	case controlSetValues:
		return validValues(body[1:])
	case controlSplit:
		return len(body) == splitBodySize
	case controlIncarnation:
		return len(body) == incarnationBodySize
	case controlRewind:
		return len(body) == rewindBodySize
	}
	return body[0] == controlCloseHead
}

// CloseHead has all replicas close and flush their open head, if this one is the leader. It
// does not wait.
func (r *Replica) CloseHead() {
	if !r.closing.Swap(true) && r.closeHead(func(*Batch) { r.closing.Store(false) }) != nil {
		r.closing.Store(false)
	}
}

func (r *Replica) closeHead(done func(*Batch)) error {
	return r.e.Append(&Batch{Commands: []Command{{Version: controlVersion, Body: []byte{controlCloseHead}}}, Done: done, urgent: true})
}

// checkpoint closes the open head if this replica is the leader, and returns when that is applied.
func (r *Replica) checkpoint(wait func(done <-chan struct{}) error) error {
	done, failed := make(chan struct{}), error(nil)
	err := r.closeHead(func(b *Batch) { failed = b.Err; close(done) })
	if errors.Is(err, errNotLeader) {
		return nil
	}
	if err == nil {
		err = wait(done)
	}
	if err != nil {
		return err
	}
	return failed
}

// apply decides a command of a replicated store, and adds its result to the digest.
func (r *Replica) apply(tx *Tx, c *Command) (result Result) {
	switch control := isControl(c); {
	case !control && tx.p.foreign && !mutant.On(mutant.SplitForeignApplied):
		result.Code = parley.Unavailable
	case !control, isRewind(c) && !tx.p.foreign:
		result = r.e.machine.Apply(tx, c)
	case c.Body[0] == controlIncarnation:
		r.e.raised.Store(new(incarnationIn(c)))
	case c.Body[0] == controlSplit, c.Body[0] == controlSetValues && tx.head.values.apply(c.Body[1:]):
		tx.head.erases(tx.time)
	}
	r.digest = stir(r.digest ^ uint64(result.Code)<<48 ^ uint64(result.Seq)<<16 ^ uint64(result.Version) + 1)
	return result
}
