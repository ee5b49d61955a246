package replica

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"log/slog"
	mathrand "math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/clock"
	"github.com/parleychat/parley/internal/base/oneshot"
	"github.com/parleychat/parley/internal/base/walsize"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/wal"
)

// Why a group stops. After the first three, close the group and its engine and go on as they say.
var (
	// ErrBehind says that the others no longer have the entries that this member needs. Install a snapshot.
	ErrBehind = errors.New("this member is too far behind to catch up from the log")
	// ErrDamaged says that the store cannot be used. Install a snapshot.
	ErrDamaged = errors.New("this member's store is damaged")
	// ErrRestart says that the log was found to have lost entries. Open the group again.
	ErrRestart = errors.New("this member's log has lost entries")

	// ErrNotMember says that the cluster has removed this member, or never had it.
	ErrNotMember = errors.New("this node is not a member of the cluster")
	// ErrDiverged says that the same log has given this member another state than others.
	ErrDiverged = errors.New("this replica has diverged")
	// ErrClosed reports a use after Close.
	ErrClosed = errors.New("replica: closed")
)

// TickInterval is how often a group's timers advance. They are given in ticks.
const TickInterval = 20 * time.Millisecond

const (
	heartbeatTicks = 10
	electionTicks  = 50
	reportTicks    = 10
)

// Options configure a group. Address and Transport must be set.
type Options struct {
	Address   string // at which the others reach this member
	Transport Transport

	// Node is shared by the groups of a process, which differ in Shard. Without one, the group never rests.
	Node  *Node
	Shard shard.ID

	// Changed is called after each new Status. It must not wait.
	Changed func()

	// Elected is called when this member has become the leader and has applied everything
	// that earlier leaders acknowledged. It must not wait.
	Elected func(*Term)

	// ChildDir returns the data directory for the upper half of a split, on the same file system.
	// If that exists, the split leaves it alone. ChildReady is called when it is complete, and must
	// not wait. After a crash the call may be missing or repeated.
	ChildDir   func(shard.ID) string
	ChildReady func(shard.ID)

	Rules   uint32 // see Report
	Release string

	// Clock is given the voters' times, and says whether this member should lead. Nil: none are exchanged.
	Clock *clock.Monitor

	Buffered bool // see wal.Options
	Ships    bool // keep the entries that no leader has uploaded; see shipping.go

	// Manual starts no goroutine: the caller calls Tick, Poll, StepLog, StepState and StepFeed, from one.
	Manual bool
	Random io.Reader    // default crypto/rand
	Logger *slog.Logger // default slog.Default()
}

// Group is one member of a raft group. Its methods may be called from any goroutine.
type Group struct {
	opts    Options
	id      ID
	cluster ID
	engine  *engine.Engine
	replica *engine.Replica
	feeder  feeder

	wake    chan struct{} // there is something for Poll
	done    chan struct{} // closed when err is set
	running sync.WaitGroup
	leaving atomic.Bool
	renewal atomic.Int32

	mu      sync.Mutex      // guards below
	inbox   []func()        // for Poll to call
	notices map[string]bool // see notify
	err     error

	// For the Node.
	resting   atomic.Bool
	alone     atomic.Bool   // it leads, and is the only voter
	published atomic.Uint64 // raft's term
	listed    *Members      // guarded by Node.mu

	status   atomic.Pointer[Status]
	shipping shipping

	// Owned by Poll.
	raft     *raft.RawNode
	storage  storage
	random   *mathrand.Rand
	now      uint64 // ticks since Open
	members  *Members
	encoded  []byte // members
	applied  entryID
	applying []*pb.Message // committed entries that are not yet applied, oldest first
	peers    map[ID]*peer
	cuts     []Digest // flushed, oldest first
	disputed uint64   // since when the digest differs from another; 0 if it does not
	full     uint64   // for how many ticks the log has refused entries
	saving   uint64   // for how many ticks a write of the state files has been in progress
	saved    uint64   // the serial of the durable state at the last tick
	history  history
	matched  uint64 // the last term in which this member may have acknowledged entries
	election election
	rest     rest
	clock    clock.Status
	term     *Term // while this member leads

	sent       *Report // last
	encodeSent func() ([]byte, error)
}

// Open starts the member in a data directory, whose engine was opened with
// engine.Options.Replicated. Close the group before the engine.
func Open(fs vfs.FS, data string, e *engine.Engine, o Options) (*Group, error) {
	o.Logger = cmp.Or(o.Logger, slog.Default())
	if o.Random == nil {
		o.Random = rand.Reader
	}
	g := &Group{
		opts:    o,
		engine:  e,
		replica: engine.ReplicaOf(e),
		wake:    make(chan struct{}, 1),
		done:    make(chan struct{}),
		peers:   make(map[ID]*peer),
	}
	if err := g.open(fs, data); err != nil {
		if g.storage.log != nil {
			err = errors.Join(err, g.storage.log.Close())
		}
		return nil, fmt.Errorf("replica: %w", err)
	}
	g.replica.Start(consensus{g})
	g.published.Store(g.storage.state.Term)
	if o.Node != nil {
		o.Node.add(g)
	}
	g.expectClocks()
	g.publish()
	if !o.Manual {
		g.running.Go(func() {
			var workers sync.WaitGroup
			workers.Go(g.feed)
			workers.Go(g.writeStates)
			g.run()
			workers.Wait()
			g.replica.Resign()
		})
	}
	return g, nil
}

func (g *Group) open(fs vfs.FS, data string) (err error) {
	cut, s := g.replica.Cut(), &g.storage
	g.members, err = decodeMembers(cut.Members)
	if err != nil {
		return err
	}
	s.fs, s.data, s.conf = fs, data, g.members.confState()
	s.state, err = readState(fs, data)
	if err != nil {
		return err
	}
	s.writer = newStateWriter(fs, data, s.state)
	if g.members.Find(s.state.ID) == nil && s.state.Log == 0 {
		return fmt.Errorf("%w: its snapshot was taken before it joined", ErrBehind)
	} else if g.members.Find(s.state.ID) == nil {
		return fmt.Errorf("%w: its ID is %v", g.members.notMember(), s.state.ID)
	}
	g.id, g.cluster, g.encoded = s.state.ID, g.members.Cluster, cut.Members
	g.applied, g.cuts = entryID{cut.Term, cut.Index}, []Digest{{cut.Index, ID(cut.Digest)}}
	if g.replica.Splitting() == nil { // a snapshot may have overtaken a split
		if err := g.discardStaged(); err != nil {
			return err
		}
	}
	newChild := s.state.Log == 0 && s.state.Term != 0
	g.feeder.some = make(chan struct{}, 1)
	g.feeder.timer = oneshot.New(g.feeder.endDelay)
	seed, err := newID(g.opts.Random)
	if err != nil {
		return err
	}
	g.random = mathrand.New(mathrand.NewPCG(uint64(seed), 0)) //nolint:gosec // timeouts
	err = s.open(cut, wal.Options{
		Commit: func(w wal.Group) { s.committed(w); g.signal() }, Failed: g.stop,
		Elastic:  &walsize.Log{Ready: g.signal, IdleAfter: logIdleAfter},
		Buffered: g.opts.Buffered, Manual: g.opts.Manual, Random: g.opts.Random, Logger: g.opts.Logger,
	})
	if err != nil {
		return err
	}
	g.openHistory()
	if s.state.Installed {
		g.renewal.Store(renewalAsked)
	}
	g.raft, err = raft.NewRawNode(&raft.Config{
		ID: uint64(g.id), Storage: s, Applied: cut.Index, Logger: raftLogger{g.opts.Logger},
		ElectionTick: electionTicks, HeartbeatTick: heartbeatTicks,
		MaxSizePerMsg: 1 << 20, MaxCommittedSizePerReady: 64 << 20, MaxInflightMsgs: 1024, MaxInflightBytes: 16 << 20,
		AsyncStorageWrites: true, CheckQuorum: true, PreVote: true, DisableProposalForwarding: true, StepDownOnRemoval: true,
	})
	g.campaignSoon()
	if newChild && err == nil {
		g.campaignFirst(s.state.Vote == uint64(g.id))
	}
	return err
}

// ID returns that of this member.
func (g *Group) ID() ID { return g.id }

// Done is closed when the group has stopped, and Err then says why.
func (g *Group) Done() <-chan struct{} { return g.done }

// Err returns nil while the group runs.
func (g *Group) Err() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.err
}

func (g *Group) stop(err error) {
	defer g.opts.Node.remove(g)
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.err == nil {
		g.err = err
		g.replica.Stop()
		close(g.done)
	}
}

// Close stops the group. A leader should call Leave first.
func (g *Group) Close() error {
	g.stop(ErrClosed)
	g.running.Wait()
	g.saveHistory(true)
	g.storage.writer.flushHistory()
	g.resign()
	g.replica.Resign()
	if err := g.storage.log.Close(); !errors.Is(err, wal.ErrFailed) {
		return err
	}
	return nil
}

func (g *Group) signal() {
	select {
	case g.wake <- struct{}{}:
	default:
	}
}

// inboxMax limits the messages and requests that wait for Poll.
const inboxMax = 4096

// do has Poll call f, and reports false if the group is too busy or has stopped.
func (g *Group) do(f func()) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.err != nil || len(g.inbox) >= inboxMax {
		return false
	}
	g.inbox = append(g.inbox, f)
	g.signal()
	return true
}

var started = time.Now()

func (g *Group) run() {
	// The groups of a node tick at the same moments, and so share a wake-up. Other nodes have other
	// moments, also within one process, because simultaneous campaigns split the vote.
	phase := time.Duration(crc32.ChecksumIEEE([]byte(g.opts.Address)))
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	for due := 0; ; { // the ticks that the timer stands for; 0 if it is not set
		g.Poll()
		if !g.Resting() {
			if stride := g.stride(); due == 0 || due > stride {
				span := time.Duration(stride) * TickInterval
				passed := (time.Since(started) + phase) % span
				if passed < 0 { // simulated time begins before the process did
					passed += span
				}
				wait := span - passed
				due = int((wait + TickInterval - 1) / TickInterval)
				timer.Reset(wait)
			}
		}
		select {
		case <-g.wake:
		case <-timer.C:
			g.Poll() // what has arrived counts before any timeout
			for due = min(due, g.stride()); due > 0; due-- {
				g.Tick()
			}
		case <-g.done:
			g.resign()
			return
		}
	}
}

// stride returns how many ticks may pass at once. A follower that misses heartbeats takes single
// ones, so that elections do not coincide, and a starved process does not time out sooner.
func (g *Group) stride() int {
	s, e := g.raft.BasicStatus(), &g.election
	hearsLeader := s.Lead != raft.None && g.now-e.heard < 2*heartbeatTicks && e.at > g.now+heartbeatTicks
	if s.RaftState == raft.StateLeader || hearsLeader {
		return heartbeatTicks
	}
	return 1
}

// StepLog does one write of the log in manual mode, and reports whether there was one.
func (g *Group) StepLog() bool { return g.storage.log.Step() }

// consensus is a group as its engine sees it.
type consensus struct{ *Group }

var _ interface{ Paced() } = consensus{} // lets the engine's entries collect commands

func (c consensus) Proposed()                 { c.signal() }
func (consensus) Paced()                      {}
func (c consensus) Flushed(engine.ReplicaCut) { c.signal() }
func (c consensus) Renew()                    { c.renewal.Store(renewalAsked); c.signal() }
func (c consensus) Renewed() bool             { return c.renewal.Load() == renewalNone }
