package node

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/cluster/backups/unattended"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/tiering/object"
	"github.com/parleychat/parley/tiering/segment"
)

func TestALeaderWithACorruptFileLeavesTheBackupToAnother(t *testing.T) {
	t.Parallel()
	w := startShipping(t, 1, object.NewMemory(time.Now))
	w.sayInAll("after-the-backup")
	damaged, l := w.shardLeader(0)
	w.check(l.service.Engine().Checkpoint(t.Context()))
	segments, err := filepath.Glob(filepath.Join(w.configs[damaged].Data, "segments", "*.seg"))
	w.check(err)
	file, err := os.OpenFile(segments[len(segments)-1], os.O_WRONLY, 0)
	w.check(err)
	_, err = file.WriteAt([]byte{1}, 100) // among the header's zeros, which a running store does not read
	w.check(errors.Join(err, file.Close()))

	o := unattended.CreateOptions{Data: w.configs[(damaged+1)%3].Data, Logger: quiet()}
	testenv.Eventually(t, "a backup", func() bool {
		_, err := unattended.Create(t.Context(), w.backups, o)
		return err == nil
	})
	report, err := backup.Verify(t.Context(), w.backups, backup.VerifyOptions{Sample: 1})
	w.check(err)
	if len(report.Flaws) > 0 {
		t.Errorf("verify reports %q", report.Flaws)
	}
	testenv.Eventually(t, "the repair", func() bool {
		_, err := segment.Verify(vfs.Default, segments[len(segments)-1], nil)
		return err == nil
	})
}
