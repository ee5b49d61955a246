package e2ee

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/client/internal/archive"
	"github.com/parleychat/parley/node"
	"github.com/parleychat/parley/wire"
)

func (d *device) enableBackup() string {
	d.t.Helper()
	code, err := d.enc.EnableBackup(d.w.ctx, nil)
	check(d.t, err)
	return code
}

func TestLogOutAndRestore(t *testing.T) {
	w := newWorld(t)
	path := filepath.Join(t.TempDir(), "dora.keys")
	ann, dora := w.device("ann"), w.offline("dora")
	dora.enc = openAt(t, path)
	id := ann.direct(dora.online().user)
	ann.say(id, "secret one")
	dora.reads(id, "secret one")
	fails(t, "not enabled", dora.enc.BackUp(w.ctx, nil), ErrNoBackup)
	code := dora.enableBackup()
	laptop := dora.link(w.device("dora"))
	laptop.has(Account{State: AccountLinked, CanLink: true, Backup: true})
	check(t, laptop.enc.BackUp(w.ctx, nil))
	laptop.stop()
	dora.say(id, "secret two")
	agree(id, ann, dora)
	number, err := ann.enc.SafetyNumber(id, "dora")
	check(t, err)
	check(t, ann.enc.Verify(id, "dora", number))

	// Unsent drafts are reported, and nothing changes.
	dora.line.down.Store(true)
	dora.line.cut()
	draft := dora.queue(id, "secret three")
	ctx, cancel := context.WithTimeout(w.ctx, 10*time.Millisecond)
	defer cancel()
	err = dora.LogOut(ctx, client.LogOutOptions{})
	if unsent, _ := errors.AsType[*client.UnsentError](err); unsent == nil || unsent.Drafts[0].ID != draft.ID {
		t.Fatalf("logging out offline: %v", err)
	}
	dora.line.down.Store(false)
	device := dora.id()
	check(t, dora.LogOut(w.ctx, client.LogOutOptions{}))
	saved, err := dora.store.Load()
	if _, missing := os.Stat(path); missing == nil || err != nil || len(saved.Conversations)+len(saved.Drafts) > 0 || saved.Meta.User != "" {
		t.Errorf("after logging out: key store %v; store %+v, %v", missing, saved, err)
	}
	four := ann.say(id, "secret four")
	keys := w.raw("ann", ann.id()).group(id).Devices
	if slices.ContainsFunc(keys, func(d *wire.DeviceKey) bool { return parley.DeviceID(d.Device) == device }) {
		t.Error("the device still has keys")
	}

	// The restored device needs no approval, and is no reason for a notice.
	dora = w.device("dora")
	ann.asked(id, "dora", four)
	other, err := archive.NewKeys()
	check(t, err)
	fails(t, "another code", dora.enc.Restore(w.ctx, other.RecoveryCode(), nil), ErrNoBackup)
	check(t, dora.enc.Restore(w.ctx, code, nil))
	dora.has(Account{State: AccountLinked, CanLink: true, Backup: true})
	dora.readAll(id, "secret one", "secret two", "secret three", "secret four")
	ann.ticks(id, four, client.Read)
	ann.warned(id, "dora")
	ann.verified(id, "dora", true)

	// It adds only what the backup lacks.
	var last Progress
	check(t, dora.enc.BackUp(w.ctx, func(p Progress) { last = p }))
	if b, err := dora.enc.backup(); err != nil || len(b.Parts) != 1 || b.Parts[0].Messages != 1 {
		t.Errorf("backup %+v, %v; progress %v", b.Parts, err, last)
	}
	check(t, dora.enc.DisableBackup(w.ctx))
	fails(t, "disabled", laptop.online().enc.BackUp(w.ctx, nil), ErrNoBackup)
	laptop.has(Account{State: AccountLinked, CanLink: true, BackupStopped: true})
}

// A user whose last device has logged out without a backup starts again, with one notice.
func TestLogOutWithoutBackup(t *testing.T) {
	w := newWorld(t)
	ann, dora := w.device("ann"), w.device("dora")
	id := ann.direct("dora")
	ann.say(id, "one")
	dora.readAll(id, "one")
	agree(id, ann, dora)
	check(t, dora.LogOut(w.ctx, client.LogOutOptions{}))
	two := ann.say(id, "two")
	dora.online().has(Account{State: AccountLinked, CanLink: true})
	ann.warned(id, "dora", NoticeIdentity)
	eventually(t, func() string {
		check(t, ann.enc.ApproveResend(w.ctx, id, "dora"))
		return unless(dora.stores("two"), "message %d is not resent", two)
	})

	// Without a server, Force still deletes everything.
	dora.line.down.Store(true)
	dora.line.cut()
	dora.queue(id, "unsent")
	abandoned := dora.id()
	ctx, cancel := context.WithTimeout(w.ctx, 10*time.Millisecond)
	defer cancel()
	if err := dora.LogOut(ctx, client.LogOutOptions{Force: true}); err != nil || dora.stores("two") {
		t.Errorf("logging out by force: %v", err)
	}
	dora.line.down.Store(false)
	dora.online().has(Account{State: AccountUnlinked})
	_, err := dora.enc.EnableBackup(w.ctx, nil)
	fails(t, "a backup without the account key", err, ErrNotLinked)
	check(t, dora.enc.ResetIdentity(w.ctx))
	dora.has(Account{State: AccountLinked, CanLink: true})
	check(t, dora.Revoke(w.ctx, abandoned)) // it was not withdrawn, and counts as unverified
	ann.say(id, "three")
	agree(id, dora, ann)
	ann.warned(id, "dora", NoticeIdentity, NoticeIdentity)
}

func TestBadBackup(t *testing.T) {
	w := newWorld(t)
	ann := w.device("ann")
	id := ann.group()
	ann.say(id, "one")
	code := ann.enableBackup()
	s := ann.session()
	get := func(name string) []byte {
		file, err := s.getFile(w.ctx, name)
		check(t, err)
		return file
	}
	b, err := ann.enc.backup()
	check(t, err)
	index := s.ownBackupDir(b.Recipient) + indexName
	oldIndex := get(index)
	ann.say(id, "two")
	check(t, ann.enc.BackUp(w.ctx, nil))
	b, err = ann.enc.backup()
	check(t, err)
	first, last := b.Parts[0].Name, b.Parts[1].Name
	forged, err := archive.Archive{Keys: archive.Keys{Recipient: b.Recipient}, User: s.hash}.Seal(index, 1<<60, time.Now(), nil)
	check(t, err)
	large, err := archive.Archive{Keys: b.Keys, User: s.hash}.Seal(index, 1, time.Now(), []*wire.ArchiveRecord{
		{Part: &wire.ArchivePart{Name: first, Size: archive.FileMax + 1}},
	})
	check(t, err)

	laptop := w.device("ann")
	for what, c := range map[string]struct {
		name string
		file []byte
		want error
	}{
		"truncated part":  {last, get(last)[:250], ErrArchiveDamaged},
		"swapped part":    {last, get(first), ErrArchiveDamaged},
		"missing part":    {last, nil, ErrArchiveDamaged},
		"truncated index": {index, oldIndex[:len(oldIndex)-1], ErrArchiveDamaged},
		"forged index":    {index, forged, ErrArchiveOlder},
		"oversized part":  {index, large, ErrArchiveTooLarge},
	} {
		good := get(c.name)
		if check(t, s.deleteFiles(c.name)); c.file != nil {
			check(t, s.putFile(w.ctx, c.name, c.file))
		}
		fails(t, what, laptop.enc.Restore(w.ctx, code, nil), c.want)
		if laptop.has(Account{State: AccountUnlinked}); laptop.stores("one") {
			t.Errorf("%s: a message was imported", what)
		}
		check(t, s.putFile(w.ctx, c.name, good))
	}
	fails(t, "mistyped", laptop.enc.Restore(w.ctx, code[:len(code)-1], nil), ErrCodeMistyped)
	fails(t, "as a link code", ann.enc.Link(w.ctx, code, nil), ErrCodeKind)
	fails(t, "another user", w.device("eve").enc.Restore(w.ctx, code, nil), ErrNoBackup)
	check(t, laptop.enc.Restore(w.ctx, " "+strings.ToLower(code[:40])+"\r\n"+code[40:], nil))
	laptop.reads(id, "one", "two")
	check(t, s.putFile(w.ctx, index, oldIndex))
	fails(t, "older index", laptop.enc.Restore(w.ctx, code, nil), ErrArchiveOlder)

	// A device whose directory is incomplete writes it again.
	check(t, s.deleteFiles(first))
	check(t, ann.enc.BackUp(w.ctx, nil))
	phone := w.device("ann")
	check(t, phone.enc.Restore(w.ctx, code, nil))
	phone.reads(id, "one", "two")
	if files := ann.files(s.ownBackupDir(b.Recipient)); len(files) != 2 {
		t.Errorf("files %q", files)
	}
}

// A record that another SDK has accepted must not make the other messages unrestorable.
func TestInvalidRecordIsSkipped(t *testing.T) {
	w := newWorld(t)
	ann := w.device("ann")
	id := ann.group()
	one := uint64(ann.say(id, "one"))
	ann.say(id, "two")
	check(t, ann.enc.vault.write(id, func(tx *txn) (err error) {
		p, content := tx.plaintext(one, nil)
		content.Metadata = "not JSON"
		p.Content, err = content.MarshalVT()
		tx.put(tx.key(tableMessage, seqField(one)), p)
		return err
	}))
	ann.link(w.device("ann")).reads(id, "<history>", "two")
}

// A device that has lost its key store, but not its ID, must not replace its old directory with an empty one.
func TestRestoreWithSameID(t *testing.T) {
	w := newWorld(t)
	ann := w.device("ann")
	id, device := ann.group(), ann.id()
	ann.say(id, "one")
	code := ann.enableBackup()
	ann.stop()
	ann.enc = NewMemory()
	if ann.online().id() != device {
		t.Fatal("the device has another ID")
	}
	check(t, ann.enc.Restore(w.ctx, code, nil))
	ann.say(id, "two")
	check(t, ann.enc.BackUp(w.ctx, nil))
	phone := w.device("ann")
	check(t, phone.enc.Restore(w.ctx, code, nil))
	if !phone.stores("one") || !phone.stores("two") {
		t.Errorf("the backup has the first message: %v, and the second: %v", phone.stores("one"), phone.stores("two"))
	}
}

// A backup that was never finished takes no quota from later ones, and keeps no account key.
func TestUnfinishedBackup(t *testing.T) {
	w := newWorld(t, func(c *node.Config) { c.Media.UserStorageMax = 2_500_000 })
	ann := w.device("ann")
	ann.fabricate(ann.group(), 25, 50_000) // in two parts
	interrupt := func() {
		ctx, cancel := context.WithCancel(w.ctx)
		defer cancel()
		_, err := ann.enc.EnableBackup(ctx, func(p Progress) {
			if p.Done > 0 {
				cancel()
			}
		})
		fails(t, "an interrupted backup", err, context.Canceled)
	}
	interrupt()
	interrupt()
	if exists, err := ann.session().hasBackup(); exists || err != nil {
		t.Errorf("parts without an index count as a backup: %v, %v", exists, err)
	}
	ann.enableBackup()
	before := ann.files(backupRoot)
	_, err := ann.enc.EnableBackup(w.ctx, nil)
	fails(t, "a second backup", err, parley.OverQuota)
	if after := ann.files(backupRoot); !slices.Equal(before, after) {
		t.Errorf("files %q, want %q", after, before)
	}
}
