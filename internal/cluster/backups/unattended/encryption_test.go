package unattended

import (
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/backup/encrypted"
	"github.com/parleychat/parley/tiering/object"
)

func TestOnlyTheFirstBackupWaitsForTheKey(t *testing.T) {
	for existing, want := range map[int]int{0: 0, 1: 3} {
		synctest.Test(t, func(t *testing.T) {
			plain, data := object.NewMemory(time.Now), t.TempDir()
			for range existing {
				_, err := backUp(t.Context(), plain, data, ours, time.Now())
				must(t, err)
			}
			keys, err := encrypted.Generate(filepath.Join(t.TempDir(), "key"))
			must(t, err)
			s := keys.Wrap(plain, "")
			n := startNode(t, s, Config{Location: "s3://b", Every: 2 * time.Minute}, data, false)
			n.keyless.Store(true)
			n.leads.Store(true)
			after(5 * time.Minute)
			wantBackups(t, s, "while a node lacks the key", want)
			wantReport(t, n.Fault(), "--backup-key-file")

			n.keyless.Store(false)
			after(10 * tick)
			if b, err := backup.Read(t.Context(), s, ""); err != nil || b.Key != keys.Newest() {
				t.Errorf("once all nodes have the key, the latest backup is %+v, %v", b, err)
			}
		})
	}
}

func TestLeaderWithoutTheKeyMakesNoFirstBackup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := object.NewMemory(time.Now)
		n := startNode(t, s, Config{Location: "s3://b", Every: 2 * time.Minute}, t.TempDir(), false)
		n.keyed.Store(true)
		n.leads.Store(true)
		after(5 * time.Minute)
		wantBackups(t, s, "while another node has a key", 0)
		wantReport(t, n.Fault(), "--backup-key-file")

		n.keyed.Store(false)
		after(10 * tick)
		wantBackups(t, s, "once no node has a key", 1)
		n.keyed.Store(true)
		after(2 * time.Minute)
		wantBackups(t, s, "while a key is added node by node", 2)
	})
}
