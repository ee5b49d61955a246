package restore

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/backup/shardlog"
	"github.com/parleychat/parley/internal/base/durable"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/cluster/controlapi"
	"github.com/parleychat/parley/internal/cluster/datadir"
	"github.com/parleychat/parley/internal/cluster/member"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/placement"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/tiering/object"
)

// Config describes one node's part in the restore of a cluster. Addresses (in any order after
// the first), Backup, To, Replicas, AllowIncomplete and SkipRevocations must be the same on all nodes.
type Config struct {
	From    object.Store // the backup location
	Archive object.Store // that of the cluster, if it has one
	Data    string       // empty, or left by an interrupted restore

	// Addresses are cluster addresses: that of this node, and then those of all others.
	Addresses []string
	// ClusterListen, Credentials, Zone and Replicas are as in node.ReplicaConfig.
	ClusterListen, Credentials, Zone string
	Replicas                         int

	Backup string    // the ID of a backup to restore without the log after it; default: the latest, with its log
	To     time.Time // default: the end of each shard's log

	// AllowIncomplete restores each shard as far as its log goes, also if it has a gap or ends early.
	AllowIncomplete bool
	// SkipRevocations is as in backup.RestoreOptions.
	SkipRevocations bool

	// Timeout is how long another node may be absent. Default 10 minutes.
	Timeout time.Duration

	// Progress, if not nil, is called with the current step, and for downloads with the bytes that are done and their total.
	Progress func(step string, done, total int64)
	Logger   *slog.Logger // default slog.Default()
}

// Result is the result of Run on one node.
type Result struct {
	Cluster string    `json:"cluster"`
	Backup  string    `json:"backup"`
	Until   time.Time `json:"until"` // every shard has what was acknowledged before this time
	Shards  int       `json:"shards"`

	// End is "stopped" if the log of every shard ends with a graceful stop, "open" if acknowledged
	// messages may follow it, and "chosen" for a restore to a time or of a backup without its log.
	End string `json:"end"`

	Own []parley.PartitionID `json:"own"` // the shards that this node has restored

	// Revocations and NotKept are as in backup.Restored, for those shards.
	Revocations int      `json:"revocations"`
	NotKept     []string `json:"not_kept"`
}

// StateFile holds a restoreState in the data directory.
const StateFile = "restore.json"

// restoreState is what lets a restore resume. Its maps and slices are replaced, never modified.
type restoreState struct {
	Arguments, Address string
	Plan               *restorePlan
	Built              map[parley.PartitionID]time.Time // this node's shards, with their newest timestamps
	Revocations        int
	NotKept            []string
	Committed          bool     // all nodes have flushed everything
	Done               []string // the nodes that know that; only the coordinator has them

	// Of a restore that a server runs.
	Unattended bool     `json:",omitempty"`
	Location   string   `json:",omitempty"`
	Kept       []string `json:",omitempty"` // what the directory had before
	Finished   bool     `json:",omitempty"`
}

// clusterRestore is a Run in progress.
type clusterRestore struct {
	Config
	unattended bool   // see Attempt
	location   string // likewise

	tls       *peer.Credentials
	process   string
	meeting   *restoreMeeting // nil except on the coordinator
	transport *http.Transport // to the coordinator

	stage   atomic.Int32
	latest  atomic.Pointer[restoreAnswer]
	leading atomic.Pointer[restoredCluster]

	saving sync.Mutex // guards state
	state  restoreState
}

// Run restores this node's share of a cluster's backup. It must run on all nodes at the
// same time: they agree on one plan, and then repeat later erasures and revocations together. No
// server opens the directory before all shares are complete. After an error, run it again.
func Run(ctx context.Context, c Config) (*Result, error) { return run(ctx, &clusterRestore{Config: c}) }

func run(ctx context.Context, r *clusterRestore) (done *Result, err error) {
	c := &r.Config
	c.Logger, c.Timeout = cmp.Or(c.Logger, slog.Default()), cmp.Or(c.Timeout, 10*time.Minute)
	if c.Progress == nil {
		c.Progress = func(string, int64, int64) {}
	}
	switch n := len(c.Addresses); {
	case n == 0 || n > placement.NodesMax:
		return nil, fmt.Errorf("a cluster has 1 to %d nodes, not %d", placement.NodesMax, n)
	case c.Replicas < 0 || c.Replicas > min(n, placement.ReplicasMax):
		return nil, fmt.Errorf("--replicas (%d) must be between 1 and %d", c.Replicas, min(n, placement.ReplicasMax))
	}
	r.process = rand.Text()
	r.tls, err = peer.Load(c.Credentials)
	if err != nil {
		return nil, err
	}
	if err := durable.MakeDir(vfs.Default, c.Data); err != nil {
		return nil, err
	}
	lock, err := lockData(c.Data)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	if err := r.begin(ctx); err != nil {
		return nil, err
	}
	err = r.meet(ctx)
	switch {
	case r.unattended && err != nil && (errors.Is(err, errOtherPlan) || (ctx.Err() == nil && r.superseded(ctx))):
		err = errors.Join(err, r.reset())
	case r.state.Unattended && err == nil:
		err = r.change(func(s *restoreState) { s.Finished = true })
	}
	if err != nil {
		return nil, err
	}
	s := r.saved()
	return &Result{
		Cluster: s.Plan.Cluster.String(), Backup: s.Plan.Backup, Until: s.Plan.Until, Shards: len(s.Plan.Shards),
		Own: slices.Sorted(maps.Keys(s.Built)), Revocations: s.Revocations, NotKept: s.NotKept, End: r.endOf(s.Plan),
	}, nil
}

// lockFile is the one that a node holds too.
const lockFile = "cluster.lock"

func lockData(data string) (io.Closer, error) {
	lock, err := vfs.Default.Lock(filepath.Join(data, lockFile))
	if err != nil {
		return nil, fmt.Errorf("%s is in use by a server or another restore: %w", data, err)
	}
	return lock, nil
}

func (r *clusterRestore) self() string        { return r.Addresses[0] }
func (r *clusterRestore) coordinator() string { return slices.Min(r.Addresses) }

func (r *clusterRestore) saved() restoreState {
	r.saving.Lock()
	defer r.saving.Unlock()
	return r.state
}

// change takes effect once it is durable.
func (r *clusterRestore) change(f func(*restoreState)) error {
	r.saving.Lock()
	defer r.saving.Unlock()
	next := r.state
	f(&next)
	text, err := json.Marshal(next)
	if err == nil {
		err = datadir.WritePrivate(r.Data, StateFile, text)
	}
	if err == nil {
		r.state = next
	}
	return err
}

// begin reads the state or checks that the directory is empty, and keeps servers out of it.
func (r *clusterRestore) begin(ctx context.Context) (err error) {
	r.state, err = readState(r.Data)
	if errors.Is(err, fs.ErrNotExist) || member.IsNode(r.Data) {
		err = checkEmpty(r.Data)
	} else if err == nil && r.unattended {
		err = r.resume()
	}
	switch s := r.state; {
	case err != nil:
		return err
	case s.Plan != nil && (s.Arguments != r.arguments() || s.Address != r.self()):
		return fmt.Errorf("%s has part of a restore for %s with %q; use those arguments again, or empty the data directories of all nodes",
			r.Data, s.Address, s.Arguments)
	case !s.Committed:
		if err := r.change(func(s *restoreState) { s.Arguments, s.Address, s.Unattended = r.arguments(), r.self(), r.unattended }); err != nil {
			return err
		}
		if err := datadir.WritePrivate(r.Data, engine.RestoringFile, []byte("parley cluster restore\n")); err != nil {
			return err
		}
	}
	if r.self() == r.coordinator() {
		var draft *restorePlan
		if r.state.Plan == nil {
			r.Progress("reading the backup location", 0, 0)
			draft, err = r.plan(ctx)
		}
		r.meeting = newRestoreMeeting(r, draft)
		if err != nil {
			r.meeting.failure = err.Error() // which the others are to hear too
		}
	}
	return nil
}

func checkEmpty(dir string) error {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if name := e.Name(); name != "lost+found" && name != lockFile && name != StateFile+".tmp" && !strings.HasPrefix(name, ".") {
			return fmt.Errorf("%s is not empty: it contains %s", dir, name)
		}
	}
	return err
}

// headerTimeout is how long another node may take to send the header of a request.
const headerTimeout = 10 * time.Second

// restoreFarewell is how long a node waits for the last exchange, on which no data depends.
const restoreFarewell = 10 * restoreReportEvery

// meet does this node's work while it talks to the others.
func (r *clusterRestore) meet(ctx context.Context) error {
	at, err := r.tls.Listen(r.ClusterListen)
	if err != nil {
		return fmt.Errorf("--cluster-listen: %w", err)
	}
	at = peer.AnswerStatus(at, r.self(), r.status)
	server := &http.Server{Handler: r, ReadHeaderTimeout: headerTimeout, ErrorLog: slog.NewLogLogger(r.Logger.Handler(), slog.LevelDebug)}
	r.transport = &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return r.tls.Dial(ctx, r.coordinator())
	}}
	defer r.transport.CloseIdleConnections()
	working, stop := context.WithCancelCause(ctx)
	var attending, serving sync.WaitGroup
	r.stage.Store(int32(stageStarted))
	serving.Go(func() { _ = server.Serve(at) }) // it ends only when it is closed
	attending.Go(func() { stop(r.attend(working)) })
	if r.unattended {
		attending.Go(func() { stop(r.watch(working)) })
	}
	err = r.work(working)
	if err != nil {
		err = cmp.Or(context.Cause(working), err)
	}
	stop(nil)
	attending.Wait()
	if err != nil {
		last, cancel := context.WithTimeout(context.WithoutCancel(ctx), restoreFarewell)
		defer cancel()
		_, _ = r.report(last, err.Error()) // otherwise the others time out
	}
	if r.meeting != nil && len(r.Addresses) > 1 {
		timing.Sleep(ctx, restoreFarewell)
	}
	_ = server.Close() // nothing is in flight that matters
	serving.Wait()
	return err
}

// ServeHTTP answers the other nodes.
func (r *clusterRestore) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	if c := r.leading.Load(); q.URL.Path == restoreReportPath && r.meeting != nil {
		r.meeting.ServeHTTP(w, q)
	} else if c != nil && c.handlers[q.Host] != nil {
		c.handlers[q.Host].ServeHTTP(w, q)
	} else {
		w.Header().Set("Connection", "close") // a stale name may have led the caller here
		controlapi.Unavailable(w, "this node is being restored, and does not serve that")
	}
}

func (r *clusterRestore) work(ctx context.Context) error {
	if !r.saved().Committed {
		if err := r.prepare(ctx); err != nil {
			return err
		}
		if err := r.change(func(s *restoreState) { s.Committed = true }); err != nil {
			return err
		}
	}
	if err := r.found(); err != nil {
		return err
	}
	// The coordinator stays until every node has heard of the commit.
	limit := 5 * restoreFarewell
	if r.stage.Store(int32(stageDone)); r.meeting != nil {
		limit = r.Timeout
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	if r.meeting == nil {
		for _, err := r.report(ctx, ""); err != nil && timing.Sleep(ctx, restoreReportEvery); {
			_, err = r.report(ctx, "")
		}
	} else if err := r.reach(ctx, stageDone); err != nil {
		return fmt.Errorf("this node is restored, but %s may not be; run the command again here and there: %w",
			strings.Join(r.latest.Load().Waiting, ", "), err)
	}
	return nil
}

// prepare returns when the restore is committed.
func (r *clusterRestore) prepare(ctx context.Context) error {
	if err := r.reach(ctx, stageStarted); err != nil {
		return err
	}
	if r.saved().Committed || r.latest.Load().Stage >= stageFlushed { // only this node had not heard of it
		return nil
	}
	b, err := backup.Read(ctx, r.From, r.saved().Plan.Backup)
	if err != nil {
		return fmt.Errorf("%s restores a backup that this node cannot read; give all nodes the same location: %w", r.coordinator(), err)
	}
	for _, s := range r.own() {
		if err := r.build(ctx, b, &s.Target); err != nil {
			return fmt.Errorf("shard %d: %w", s.From, err)
		}
	}
	if err := r.keepNotes(b); err != nil {
		return err
	}
	if err := r.repeatDecisions(ctx, b); err != nil {
		return err
	}
	return r.reach(ctx, stageFlushed)
}

func (r *clusterRestore) own() []plannedShard {
	return slices.DeleteFunc(slices.Clone(r.saved().Plan.Shards), func(s plannedShard) bool { return s.Nodes[0] != r.self() })
}

func (r *clusterRestore) options() engine.Options {
	return Options{Logger: r.Logger, Archive: r.Archive}.ShardEngine()
}

func (r *clusterRestore) build(ctx context.Context, b *backup.Backup, t *shardlog.Target) error {
	step := fmt.Sprint("restoring shard ", t.From)
	build := shardBuild{
		from: r.From, backup: b, target: t, dir: member.Dir(r.Data, t.From), options: r.options(),
		tell: func(done, total int64) { r.Progress(step, done, total) },
	}
	if _, built := r.saved().Built[t.From]; !built {
		r.Progress(step, 0, 0)
		newest, err := build.run(ctx)
		if err == nil {
			err = r.change(func(s *restoreState) {
				built := map[parley.PartitionID]time.Time{t.From: newest}
				maps.Copy(built, s.Built)
				s.Built = built
			})
		}
		if err != nil {
			return err
		}
	}
	if err := build.install(); err != nil {
		return err
	}
	return Options{Logger: r.Logger, Archive: r.Archive}.reincarnate(build.dir, t.Range, r.saved().Plan.Incarnation)
}

// keepNotes lets any node continue the series of backups, and keeps --dev away from production data.
func (r *clusterRestore) keepNotes(b *backup.Backup) error {
	if slices.ContainsFunc(b.Files, func(f backup.File) bool { return f.Path == datadir.ProductionFile }) {
		datadir.MarkProduction(r.Data, r.Logger)
	}
	return backup.NoteRestored(vfs.Default, r.Data, b.Time)
}

// found makes this node the first member of its shards. Removing the marker commits that.
func (r *clusterRestore) found() error {
	marker := filepath.Join(r.Data, engine.RestoringFile)
	if !isThere(marker) {
		return nil
	}
	for _, s := range r.own() {
		dir := member.Dir(r.Data, s.From)
		e, err := engine.Open(vfs.Default, dir, &chat.Machine{}, r.options())
		if err == nil {
			err = replica.RefoundAmong(vfs.Default, dir, e, r.saved().Plan.Cluster, s.Nodes)
		}
		if err != nil {
			return fmt.Errorf("shard %d: %w", s.From, err)
		}
	}
	err := r.change(func(s *restoreState) {
		plan := *s.Plan
		plan.Secrets, s.Plan = nil, &plan
	})
	if err != nil {
		return err
	}
	return errors.Join(os.Remove(marker), durable.SyncDir(vfs.Default, r.Data))
}
