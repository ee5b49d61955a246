package node

import (
	"context"
	"log/slog"
	"path/filepath"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/cluster/datadir"
	"github.com/parleychat/parley/internal/media"
)

// refusalShownFor is how long an upload that found no space stays in the status.
const refusalShownFor = time.Minute

// mediaRoom knows whether uploads are refused for lack of space, for the status and the log.
type mediaRoom struct {
	data    string
	reserve int64

	mu      sync.Mutex // guards below
	low     bool       // less than the reserve is free, so every upload is refused
	cause   string     // of the last refusal; "" once that is over
	need    int64      // the free space that ends it; 0 if only time does
	refused time.Time
}

// wrap has the media folders of c report to m.
func (m *mediaRoom) wrap(c *Config) {
	m.data, m.reserve = c.Data, media.New(vfs.Default, "", c.Media).Reserve()
	c.Media.OnFull(func(cause string, need int64) {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.cause, m.need, m.refused = cause, need, time.Now()
	})
}

// watch reads the free space once a second until ctx ends, so that a health check never waits for the disk.
func (m *mediaRoom) watch(ctx context.Context, logger *slog.Logger) {
	for logged := ""; ; {
		usage, err := vfs.Default.GetDiskUsage(filepath.Join(m.data, datadir.Media))
		if err != nil { // a cluster node may not have the directory
			usage, err = vfs.Default.GetDiskUsage(m.data)
		}
		if err == nil {
			m.note(int64(usage.AvailBytes), time.Now()) //nolint:gosec // no disk has 8 EiB
		}
		switch fault := m.fault(); fault {
		case logged:
		case "":
			logger.Info("uploads are no longer rejected")
			logged = fault
		default:
			logger.Warn("uploads are rejected: "+fault, "free", usage.AvailBytes, "reserve", m.reserve)
			logged = fault
		}
		if !timing.Sleep(ctx, time.Second) {
			return
		}
	}
}

func (m *mediaRoom) note(free int64, now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.low = free < m.reserve
	if fits := m.need > 0 && free >= m.need; fits || now.Sub(m.refused) > refusalShownFor {
		m.cause = ""
	}
}

// fault returns why uploads are refused, or "". It is public, so it names no path.
func (m *mediaRoom) fault() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.low {
		return "free disk space is below --media-reserve"
	}
	return m.cause
}

func (m *mediaRoom) reasons() []reason {
	if fault := m.fault(); fault != "" {
		return []reason{{"media_full", "uploads are rejected: " + fault, false}}
	}
	return nil
}
