package convert

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/base/logend"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/cluster/datadir"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/cluster/valuestore"
	"github.com/parleychat/parley/internal/media"
	"github.com/parleychat/parley/tiering/object"
)

// Config describes the conversion of a standalone server into the first node of a cluster.
type Config struct {
	Data string

	// Addresses are cluster addresses: that of this node, and then those of the nodes to invite.
	Addresses []string

	// HeadSize becomes that of all replicas, permanently. See engine.Options.
	HeadSize int

	// Media and Archive are the object stores that all nodes will use. Each may be nil if the
	// server has nothing to keep there.
	Media, Archive object.Store

	// FormerMedia and FormerArchive, if not nil, are those that the server has used so far.
	// Their objects are copied.
	FormerMedia, FormerArchive object.Store

	// AllowMissingMedia converts a server although Media lacks some of its attachments, as it does
	// after a restore if they were deleted since the backup.
	AllowMissingMedia bool

	// Progress, if not nil, is called with the current step, and for steps that copy data with
	// the bytes that are done and their total. Calls are not concurrent.
	Progress func(step string, done, total int64)

	Logger *slog.Logger // default slog.Default()
}

// Result is the result of Run.
type Result struct {
	Cluster string   `json:"cluster"`
	Member  string   `json:"id"`
	Address string   `json:"address"`
	Invited []string `json:"invited"`
	Already bool     `json:"already"` // an earlier run had converted the directory
}

// Run makes the data directory of a stopped standalone server the first node of a new
// cluster, which keeps its incarnation and its settings. One write to the catalogue commits the
// conversion. Until then the directory still opens as a standalone store, and at any point
// Run can be run again. It also accepts the restored backup of a cluster with several shards.
func Run(ctx context.Context, c Config) (*Result, error) {
	c.Logger = cmp.Or(c.Logger, slog.Default())
	if c.Progress == nil {
		c.Progress = func(string, int64, int64) {}
	}
	if datadir.HasRestoredShards(c.Data) && len(c.Addresses) > 0 {
		return c.refound(ctx)
	}
	if n := len(c.Addresses); n == 0 || (n > replica.MembersMax && !datadir.HasShards(c.Data)) {
		return nil, fmt.Errorf("a cluster has 1 to %d nodes, not %d", replica.MembersMax, n)
	}
	if _, err := os.Stat(filepath.Join(c.Data, "catalogue")); err != nil {
		return nil, fmt.Errorf(`%s has no data to convert; a new cluster needs no init, only "parley serve --peers" on each node: %w`,
			c.Data, err)
	}
	if replica.Installing(vfs.Default, c.Data) {
		return nil, fmt.Errorf("%s already belongs to a cluster, and was stopped while it installed a snapshot", c.Data)
	}
	if _, pending, err := logend.ReadLoss(vfs.Default, c.Data); err != nil || pending {
		return nil, fmt.Errorf("%s: %w", c.Data, cmp.Or(err, logend.ErrLossPending))
	}
	c.Progress("opening the store", 0, 0)
	e, err := c.open(c.Data, false)
	already := errors.Is(err, engine.ErrReplicated)
	if err == nil {
		err = c.convert(ctx, e)
	}
	if err != nil && !already {
		return nil, err
	}
	e, err = c.open(c.Data, true)
	if err != nil {
		return nil, err
	}
	done, err := c.finish(e)
	if err := errors.Join(err, e.Close()); err != nil {
		return nil, err
	}
	done.Already = already
	return done, nil
}

func (c *Config) open(dir string, replicated bool) (*engine.Engine, error) {
	e, err := engine.Open(vfs.Default, dir, &chat.Machine{}, engine.Options{
		Replicated: replicated, HeadSize: c.HeadSize, ScrubEvery: -1, Logger: c.Logger,
		// The server's own periods are not known here, so nothing is sealed, uploaded or deleted meanwhile.
		Archive: c.Archive, SealAfter: math.MaxInt64, ArchiveAfter: math.MaxInt64, ArchiveKeep: math.MaxInt64,
	})
	switch {
	case errors.Is(err, engine.ErrLocked):
		return nil, fmt.Errorf("%s is in use; stop the server first: %w", c.Data, err)
	case errors.Is(err, engine.ErrNoArchive):
		return nil, fmt.Errorf("%w; set --archive to a location that all nodes can reach", err)
	}
	return e, err
}

// convert closes the engine.
func (c *Config) convert(ctx context.Context, e *engine.Engine) error {
	err := c.copyStores(ctx)
	if err == nil {
		err = c.checkArchive(ctx, e)
	}
	if err == nil {
		err = c.checkMedia(ctx, filepath.Join(c.Data, datadir.Media))
	}
	if err != nil {
		return errors.Join(err, e.Close())
	}
	values, err := valuestore.Import(ctx, c.Data, c.Media, func(_, _ int, done, total int64) {
		c.Progress("uploading attachments", done, total)
	})
	if err != nil {
		return errors.Join(err, e.Close())
	}
	c.Progress("converting the store", 0, 0)
	return replica.Found(ctx, vfs.Default, c.Data, e, c.Addresses, false, rand.Reader, values)
}

func (c *Config) copyStores(ctx context.Context) error {
	err := copyObjects(ctx, c.FormerArchive, c.Archive, c.Data, func(done, total int64) { c.Progress("copying the archive", done, total) })
	if err != nil {
		return err
	}
	return copyObjects(ctx, c.FormerMedia, c.Media, c.Data, func(done, total int64) {
		c.Progress("copying the attachment store", done, total)
	})
}

// checkArchive refuses an archive that lacks some of the store's archived segments.
func (c *Config) checkArchive(ctx context.Context, e *engine.Engine) error {
	if c.Archive == nil {
		return nil
	}
	// The name of an object ends with the range of heads, and perhaps an edition, which may differ from the local one.
	heads := func(name string) string {
		name, _, _ = strings.Cut(name[strings.LastIndexAny(name, "/_")+1:], ".")
		return name
	}
	stored := make(map[string]bool)
	for info, err := range c.Archive.List(ctx, "") {
		if err != nil {
			return fmt.Errorf("list --archive: %w", err)
		}
		stored[heads(info.Name)] = true
	}
	for _, t := range e.Tiers() {
		if t.Tier == engine.Cold && !stored[heads(t.Name)] {
			return fmt.Errorf("--archive lacks the archived segment %s; if the server used another location, pass that as --copy-archive-from",
				t.Name)
		}
	}
	return nil
}

// checkMedia refuses an object store that lacks attachments of which the server has no local file.
func (c *Config) checkMedia(ctx context.Context, records string) error {
	if c.Media == nil || c.AllowMissingMedia {
		return nil
	}
	attachments, err := media.NewConversion(vfs.Default, records, c.Media)
	if err != nil {
		return err
	}
	missing, total, err := attachments.Missing(ctx)
	if missing > 0 {
		return fmt.Errorf("--media-store lacks %d of %d attachments; if the server used another location, pass that as --copy-media-from; "+
			"if this is a restored backup and they were deleted since, pass --allow-missing-media", missing, total)
	}
	return err
}

// finish deletes the files that the converted store has replaced.
func (c *Config) finish(e *engine.Engine) (*Result, error) {
	members, err := replica.MembersAt(engine.ReplicaOf(e).Cut())
	if err != nil {
		return nil, err
	}
	id, err := replica.ReadID(vfs.Default, c.Data)
	if self := members.Find(id); err != nil || self == nil || self.Address != c.Addresses[0] {
		return nil, errors.Join(fmt.Errorf("%s already belongs to cluster %v, and is not its member at %s; "+
			"to found a new cluster from it, back it up, restore the backup, and convert the restored directory",
			c.Data, members.Cluster, c.Addresses[0]), err)
	}
	if err := errors.Join(valuestore.Adopt(e, c.Data, false, c.Logger), backup.ForgetLog(vfs.Default, c.Data)); err != nil {
		return nil, err
	}
	return &Result{
		Cluster: members.Cluster.String(), Member: id.String(), Address: c.Addresses[0], Invited: append([]string{}, members.Invited...),
	}, nil
}
