package node

import (
	"errors"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/revocation"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/test/testenv"
)

// beforeRevocations calls wait before the list of revocations is read.
type beforeRevocations struct {
	vfs.FS
	wait func()
}

// Open implements vfs.FS.
func (f beforeRevocations) Open(name string, opts ...vfs.OpenOption) (vfs.File, error) {
	if filepath.Base(name) == revocation.File {
		f.wait()
	}
	return f.FS.Open(name, opts...)
}

func TestFullDiskAfterALossSaysToFreeSpace(t *testing.T) {
	t.Parallel()
	w := newRestoreWorld(t)
	var s *scene
	data := w.loseLog(func(data string) { s = newScene(w, data, 0, false) }, func() { s.do("ann DELETE {c}/members/{bob}") })

	var log lockedBuffer
	var o chat.Options
	o.Engine.HeadSize, o.Engine.ReserveBytes, o.Engine.Logger = 1<<20, 1<<60, slog.New(slog.NewTextHandler(&log, nil))
	service, err := chat.Open(beforeRevocations{vfs.Default, func() {
		testenv.Eventually(t, "the first look at the disk", func() bool { return strings.Contains(log.String(), "crossed the reserve") })
	}}, data, o)
	if err == nil {
		w.check(service.Close())
	}
	if !errors.Is(err, parley.DiskFull) || !strings.Contains(err.Error(), "free disk space") {
		t.Errorf("got %v", err)
	}
	w.check(start(t, data, nil).Close())
}
