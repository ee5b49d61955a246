package node

import (
	"cmp"
	"context"
	"log/slog"
	"sync"

	"github.com/parleychat/parley/internal/cluster/configcheck"
	"github.com/parleychat/parley/internal/leader/livekit"
	"github.com/parleychat/parley/tiering/object"
)

// StoreStats say why each object store failed its last check. They are empty for a store that
// works or is not configured.
type StoreStats struct{ MediaFault, ArchiveFault string }

// storeMonitors check the object stores of a node, and LiveKit. A failing one degrades the node but does not
// stop it, because messaging needs none of them.
type storeMonitors struct {
	media, archive *object.Monitor     // nil if not configured
	liveKit        *livekit.Client     // likewise
	sharing        configcheck.Checker // empty outside a cluster

	room     mediaRoom
	breaches []string // see Config.checkRequirements

	cancel  context.CancelFunc
	running sync.WaitGroup
}

// share has the stores in c checked against those of the other nodes. Call it before wrap.
func (s *storeMonitors) share(c *Config) {
	c.Media.Store, c.Chat.Engine.Archive = s.sharing.Add("--media-store", c.Media.Store), s.sharing.Add("--archive", c.Chat.Engine.Archive)
}

// wrap replaces the stores in c with monitored ones.
func (s *storeMonitors) wrap(c *Config) {
	s.breaches, s.liveKit = c.checkRequirements(), c.liveKit
	s.room.wrap(c)
	if c.Media.Store != nil {
		s.media = object.NewMonitor(c.Media.Store)
		c.Media.Store = s.media
	}
	if c.Chat.Engine.Archive != nil {
		s.archive = object.NewMonitor(c.Chat.Engine.Archive)
		c.Chat.Engine.Archive = s.archive
	}
}

func (s *storeMonitors) start(logger *slog.Logger) {
	ctx, cancel := context.WithCancel(context.Background())
	s.cancel = cancel
	s.running.Go(func() { s.room.watch(ctx, logger) })
	if s.liveKit != nil {
		s.running.Go(func() { s.liveKit.Watch(ctx, logger) })
	}
	for flag, m := range map[string]*object.Monitor{"--media-store": s.media, "--archive": s.archive} {
		if m != nil {
			s.running.Go(func() { m.Run(ctx, logger.With("store", flag)) })
		}
	}
}

func (s *storeMonitors) stop() {
	s.cancel()
	s.running.Wait()
}

func (s *storeMonitors) stats() (stats StoreStats) {
	if s.media != nil {
		stats.MediaFault = cmp.Or(s.sharing.Fault("--media-store"), s.media.Fault())
	}
	if s.archive != nil {
		stats.ArchiveFault = cmp.Or(s.sharing.Fault("--archive"), s.archive.Fault())
	}
	return stats
}

// reasons lists the failing stores for /healthz and /readyz.
func (s StoreStats) reasons() (why []reason) {
	if s.MediaFault != "" {
		why = append(why, reason{
			"media_store_failing", "the attachment store is failing (" + s.MediaFault + "); messaging is unaffected; see the log", false,
		})
	}
	if s.ArchiveFault != "" {
		why = append(why, reason{
			"archive_failing", "the archive is failing (" + s.ArchiveFault + "); recent messages are unaffected; see the log", false,
		})
	}
	return why
}
