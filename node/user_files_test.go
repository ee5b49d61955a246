package node

import (
	"crypto/sha256"
	"errors"
	"net/http"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/cluster/backups/snapshot"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/tiering/object"
	"github.com/parleychat/parley/wire"
)

// transfer uses a ticket, and repeats that while a shard is unavailable.
func (d *groupDevice) transfer(method string, ticket *wire.Ticket, body []byte) (status int, reply []byte) {
	d.t.Helper()
	testenv.Eventually(d.t, "a transfer", func() bool {
		status, _, reply = do(d.t, method, d.server.URL()+ticket.Url, body, "")
		return status != http.StatusServiceUnavailable && status != http.StatusConflict
	})
	return status, reply
}

func (d *groupDevice) putFile(name, content string) {
	d.t.Helper()
	sum := sha256.Sum256([]byte(content))
	ticket := d.must(&wire.Request{PutUserFile: &wire.PutUserFile{Name: name, Size: uint64(len(content)), Sha256: sum[:]}}).Ticket
	if status, reply := d.transfer("PUT", ticket, []byte(content)); status >= 300 {
		d.t.Fatalf("put %s: %d %s", name, status, reply)
	}
}

func (d *groupDevice) wantFile(name, content string) *wire.Ticket {
	d.t.Helper()
	ticket := d.must(&wire.Request{GetUserFile: &wire.GetUserFile{Name: name}}).Ticket
	if status, got := d.transfer("GET", ticket, nil); string(got) != content {
		d.t.Errorf("%s of %s: %d %q, want %q", name, d.user, status, got, content)
	}
	return ticket
}

func TestUserFilesNotesAndDeviceListsAreBackedUp(t *testing.T) {
	t.Parallel()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir, to := t.TempDir(), t.TempDir()
	place, err := object.Open(t.TempDir())
	check(err)
	ann := connectGroupDevice(t, start(t, dir, nil), "ann", 1)
	ann.putFile("backup/settled", "ann's") // a backup leaves out files of that name
	createRoom(&wire.Create{Title: "Team"}, ann)
	ann.seal()
	ann.sendNoteAndList()
	source, err := snapshot.OpenSource(t.Context(), dir, quiet())
	check(err)
	_, err = backup.Create(t.Context(), place, source.Source, backup.CreateOptions{})
	check(errors.Join(err, source.Close()))
	_, err = backup.Restore(t.Context(), place, "", vfs.Default, to, backup.RestoreOptions{Rules: Restored{Logger: quiet()}})
	check(errors.Join(err, place.Close()))
	restored := connectGroupDevice(t, start(t, to, nil), "ann", 2)
	restored.wantFile("backup/settled", "ann's")
	restored.room = ann.room
	restored.wantNoteAndList("ann")
}

func TestUserFilesAcrossSplitsAndFailover(t *testing.T) {
	testenv.SkipSlow(t)
	t.Parallel()
	w := startRESTWorld(t, 3)
	for _, user := range w.users {
		d := connectGroupDevice(t, w.nodes[0], user, 1)
		d.putFile("backup/part", user)
		d.putFile("backup/index", "old")
	}
	w.splitInThirds()
	home, _ := w.shardLeader(3)
	w.kill(home)
	for i, user := range w.users {
		d := connectGroupDevice(t, w.nodes[(home+1+i%2)%3], user, 2)
		d.putFile("backup/index", "new")
		d.wantFile("backup/index", "new")
		ticket := d.wantFile("backup/part", user)
		if page := d.must(&wire.Request{ListUserFiles: &wire.ListUserFiles{}}).UserFiles; len(page.Files) != 2 || int(page.Used) != len(user)+3 {
			t.Errorf("%s has %v", user, page)
		}
		if i == 1 {
			w.must(w.key, "DELETE /v1/admin/users/"+user, "", nil)
			if status, _ := d.transfer("GET", ticket, nil); status != http.StatusNotFound {
				t.Errorf("an erased user's file: %d", status)
			}
		}
	}
}
