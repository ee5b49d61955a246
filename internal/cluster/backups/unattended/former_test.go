package unattended

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/backup/shardlog"
	"github.com/parleychat/parley/tiering/object"
)

func TestRestoredStoreLeavesALiveOriginalAlone(t *testing.T) {
	mark, piece := shardlog.Log{Incarnation: ours + 1}.Marks()+"a", fmt.Sprintf(walPieces, ours+1)+"1"
	for name, test := range map[string]struct {
		object         string        // that the original writes just before the restore
		skew           time.Duration // of the location's clock
		again, leads   time.Duration // when it writes once more, and when the restored store has a leader
		foreign, prune bool
	}{
		"it has just died":           {object: mark, prune: true},
		"the location is ahead":      {object: mark, skew: 5 * time.Minute, prune: true},
		"an idle cluster":            {object: mark, again: 2 * time.Second, foreign: true},
		"the location is behind":     {object: mark, skew: -5 * time.Minute, again: 2 * time.Second, foreign: true},
		"a busy server":              {object: piece, again: 2 * time.Second, foreign: true},
		"a server that seldom sends": {object: piece, again: 2 * time.Minute, leads: 5 * time.Minute, foreign: true},
		"a send during the backup":   {object: piece, again: 8 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, data := object.NewMemory(func() time.Time { return time.Now().Add(test.skew) }), t.TempDir()
				b, err := backUp(t.Context(), s, t.TempDir(), ours+1, time.Now().Add(-time.Hour))
				must(t, err)
				must(t, putJSON(t.Context(), s, test.object, struct{}{}))
				must(t, backup.NoteRestored(vfs.Default, data, b.Time))
				n := startNode(t, s, Config{Location: "s3://b", Every: 24 * time.Hour, Keep: backup.Keep{Last: 1}, KeepLog: time.Second}, data, false)
				n.before.Store(new(func(context.Context) error {
					time.Sleep(10 * time.Second)
					return nil
				}))
				time.AfterFunc(test.leads, func() { n.leads.Store(true) })
				if test.again != 0 {
					after(test.again + time.Millisecond)
					must(t, putJSON(t.Context(), s, test.object, struct{}{}))
				}
				after(10 * time.Minute)
				_, err = backup.Read(t.Context(), s, b.ID)
				if stats, _ := n.stats(); stats.Foreign != test.foreign || (n.attempts.Load() == 0) != test.foreign || (err != nil) != test.prune {
					t.Errorf("%+v after %d attempts; reading the original's backup: %v", stats, n.attempts.Load(), err)
				}
			})
		})
	}
}

func TestNextLeaderKeepsTheBackupsOfALiveOriginal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, data := object.NewMemory(time.Now), t.TempDir()
		c := Config{Location: "s3://b", Every: time.Hour, Keep: backup.Keep{Last: 1}, KeepLog: time.Second}
		b, err := backUp(t.Context(), s, t.TempDir(), ours+1, time.Now().Add(-time.Hour))
		must(t, err)
		must(t, backup.NoteRestored(vfs.Default, data, b.Time))
		first := startNode(t, s, Config{Location: c.Location, Every: c.Every}, data, true)
		after(time.Minute)
		first.stop()
		must(t, putJSON(t.Context(), s, shardlog.Log{Incarnation: ours + 1}.Marks()+"a", struct{}{}))
		next := startNode(t, s, c, t.TempDir(), true)
		after(c.Every)
		wantBackups(t, s, "after the original has written again", 3)
		if stats, _ := next.stats(); !stats.PruneFailing {
			t.Error("the alert would not fire")
		}
		must(t, s.Delete(t.Context(), next.formerObject()))
		after(10 * time.Minute)
		wantBackups(t, s, "after the operator has deleted the note", 1)
	})
}

func TestForkedLocationIsNotPruned(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := object.NewMemory(time.Now)
		must(t, putJSON(t.Context(), s, shardlog.Log{Incarnation: ours}.Marks()+"forked", struct{}{}))
		startNode(t, s, Config{Location: "s3://b", Every: time.Minute, Keep: backup.Keep{Last: 1}, KeepLog: time.Second}, t.TempDir(), true)
		after(90 * time.Second)
		wantBackups(t, s, "after a fork", 2)
	})
}
