package compat

import (
	"fmt"
	"log/slog"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/tiering/segment"
)

// The nodes of a cluster exchange segments during an upgrade. The command decodes every block, and compares it with the index.
func TestReleasesReadSegments(t *testing.T) {
	testenv.SkipSlow(t)
	t.Parallel()
	files := writeSegments(t)
	for i, path := range files {
		r, err := segment.Open(vfs.Default, path)
		must(t, err)
		info := r.Info()
		must(t, r.Close())
		if compressed := info.Packed < info.Raw; compressed != (i == 0) || info.Raw/uint64(info.Blocks) > 8<<10 {
			t.Errorf("%s: want short blocks, compressed only after a merge, got %+v", path, info)
		}
	}
	releases := Releases()
	released, err := server.Output(exec.Command(root+"/scripts/released-server.sh", releases[len(releases)-1]))
	must(t, err)
	for _, path := range files {
		_, err = server.Output(exec.Command(released, "segment", "verify", path))
		must(t, err)
	}
}

// writeSegments returns a merged segment and a flushed one.
func writeSegments(t *testing.T) []string {
	dir, now := t.TempDir(), time.Now()
	e, err := engine.Open(vfs.Default, dir, engine.Plain{}, engine.Options{
		Manual: true, HeadSize: 1 << 20, ReserveBytes: 1, Now: func() time.Time { return now }, Logger: slog.New(slog.DiscardHandler),
	})
	must(t, err)
	for head := range parley.Number(9) {
		var commands []engine.Command
		for c := range byte(200) {
			commands = append(commands, engine.PlainAppend(e, parley.ConversationID{1, c}, 1, head+1, fmt.Appendf(nil, "%200d", head)))
		}
		_, err := e.AppendWait(t.Context(), commands...)
		must(t, err)
		must(t, e.Settle(t.Context()))
	}
	must(t, e.Close())
	files, err := filepath.Glob(filepath.Join(dir, "segments", "*.seg"))
	if err != nil || len(files) != 2 {
		t.Fatalf("segments %v, want two: %v", files, err)
	}
	return files
}
