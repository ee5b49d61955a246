package e2ee

import (
	"bytes"
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/mls"
	"github.com/parleychat/parley/wire"
)

var (
	withBackup = Account{State: AccountLinked, CanLink: true, Backup: true}
	toRenew    = Account{State: AccountLinked, CanLink: true, Backup: true, RenewBackup: true}
	stopped    = Account{State: AccountLinked, CanLink: true, BackupStopped: true}
)

// backedUp returns Ann's first device, and the recovery code of a backup that has the message "one".
func (w *world) backedUp() (*device, string) {
	phone := w.device("ann")
	phone.say(phone.group(), "one")
	return phone, phone.enableBackup()
}

// restores checks that a code brings the message and the account key. No other device may be online to resend it.
func (w *world) restores(code string) {
	w.t.Helper()
	d := w.device("ann")
	check(w.t, d.enc.Restore(w.ctx, code, nil))
	if a, err := d.enc.Account(); !a.CanLink || err != nil || !d.stores("one") {
		w.t.Errorf("restored account %+v, %v; has the message: %v", a, err, d.stores("one"))
	}
	d.stop()
}

// cancelRestore restores until the account key is imported, and no message is.
func (d *device) cancelRestore(code string) {
	d.t.Helper()
	ctx, cancel := context.WithCancel(d.w.ctx)
	defer cancel()
	fails(d.t, "a cancelled restore", d.enc.Restore(ctx, code, func(p Progress) {
		if p.Step == StepImport {
			cancel()
		}
	}), context.Canceled)
}

func (d *device) restart() *device {
	d.stop()
	return d.online()
}

func (d *device) logOut() error { return d.LogOut(d.w.ctx, client.LogOutOptions{}) }

func (d *device) gets(want Account) {
	d.t.Helper()
	eventually(d.t, func() string {
		a, err := d.enc.Account()
		return unless(a == want && err == nil, "account %+v, %v; want %+v", a, err, want)
	})
}

// list returns the user's current device list.
func (d *device) list() mls.Account {
	d.t.Helper()
	account, err := d.session().changeList(nil)
	check(d.t, err)
	return account
}

func TestRevokeDuringRestoreKeepsBackup(t *testing.T) {
	w := newWorld(t)
	phone, code := w.backedUp()
	phone.stop()
	next := w.device("ann")
	next.cancelRestore(code)
	if renewed, err := next.enc.RevokeDevice(w.ctx, phone.id()); renewed != "" || err != nil || len(next.list().Devices) != 1 {
		t.Fatalf("revoking: code %q, %v, list %+v", renewed, err, next.list())
	}
	_, err := next.enc.EnableBackup(w.ctx, nil)
	fails(t, "enabling", err, ErrUnfinishedImport)
	next.has(Account{State: AccountLinked, CanLink: true, Backup: true, UnfinishedImport: true})
	linked := next.link(w.device("ann"))
	linked.has(Account{State: AccountLinked, CanLink: true})
	next.stop()
	linked.stop()
	w.restores(code)

	check(t, next.online().enc.Restore(w.ctx, code, nil))
	next.has(toRenew)
}

func TestRevokeDuringLinkKeepsRecoveryCode(t *testing.T) {
	w := newWorld(t)
	phone, code := w.backedUp()
	next := w.device("ann")
	check(t, phone.enc.Link(w.ctx, next.linkCode(), nil))
	phone.stop()
	if renewed, err := next.enc.RevokeDevice(w.ctx, phone.id()); renewed != "" || err != nil {
		t.Fatalf("revoking: code %q, %v", renewed, err)
	}
	_, err := next.enc.EnableBackup(w.ctx, nil)
	fails(t, "enabling", err, ErrUnfinishedImport)
	fails(t, "logging out", next.logOut(), ErrBackupMissing)
	check(t, next.enc.Restore(w.ctx, code, nil))
	next.has(toRenew)
	renewed := next.enableBackup()
	next.stop()
	w.restores(renewed)
}

func TestUnreadBackupStaysBesideNewOne(t *testing.T) {
	w := newWorld(t)
	phone, code := w.backedUp()
	phone.stop()
	next := w.device("ann")
	next.cancelRestore(code)
	check(t, next.enc.ResetIdentity(w.ctx))
	second := next.enableBackup()
	check(t, next.enc.Restore(w.ctx, code, nil))
	check(t, next.logOut())
	w.restores(second)
}

func TestVanishedBackupIsWrittenAgain(t *testing.T) {
	w := newWorld(t)
	phone, code := w.backedUp()
	check(t, phone.session().deleteFiles(backupRoot))
	phone.restart()
	eventually(t, func() string {
		exists, err := phone.session().hasBackup()
		return unless(exists && err == nil, "no backup after a restart: %v", err)
	})
	check(t, phone.enc.BackUp(w.ctx, nil)) // which waits for the automatic one
	check(t, phone.session().deleteFiles(backupRoot))
	check(t, phone.logOut())
	w.restores(code)
}

func TestRestoredDeviceReplacesDamagedDirectory(t *testing.T) {
	for _, lost := range []string{"index", "part"} {
		t.Run(lost, func(t *testing.T) {
			w := newWorld(t)
			phone, code := w.backedUp()
			check(t, phone.logOut())
			next := w.device("ann")
			names := next.files(backupRoot)
			check(t, next.enc.Restore(w.ctx, code, nil))
			i := slices.IndexFunc(names, func(name string) bool { return strings.HasSuffix(name, indexName) == (lost == "index") })
			check(t, next.session().deleteFiles(names[i]))
			check(t, next.logOut())
			w.restores(code)
		})
	}
}

func TestLogOutAfterBackupWasStopped(t *testing.T) {
	w := newWorld(t)
	phone, _ := w.backedUp()
	laptop := phone.link(w.device("ann"))
	laptop.stop()
	phone.enableBackup()
	check(t, phone.enc.BackUp(w.ctx, nil))            // which follows the deletion
	check(t, phone.session().deleteFiles(stoppedDir)) // as if version 0.3 had replaced it
	fails(t, "replaced", laptop.online().logOut(), ErrBackupMissing)
	check(t, laptop.enc.DisableBackup(w.ctx))
	fails(t, "backing up", phone.enc.BackUp(w.ctx, nil), ErrNoBackup)
	fails(t, "disabled", phone.logOut(), ErrBackupMissing)
	phone.has(stopped)
	check(t, phone.logOut())
	if left := laptop.files(backupRoot); !slices.Equal(left, laptop.files(stoppedDir)) {
		t.Errorf("files %q", left)
	}
}

func TestLogOutWhileServerTakesNoBackup(t *testing.T) {
	w := newWorld(t)
	phone, _ := w.backedUp()
	phone.stop()
	phone.filtered(func(_ *wire.Request, m *wire.ServerMessage) {
		if m.UserFiles != nil {
			m.UserFiles, m.Error = nil, &wire.Error{Code: uint32(parley.Unsupported)}
		}
	})
	fails(t, "first", phone.logOut(), ErrBackupMissing)
	fails(t, "second", phone.logOut(), ErrBackupMissing)
	check(t, phone.LogOut(w.ctx, client.LogOutOptions{Force: true}))
}

// A process that is killed before it has returned a new code goes on with the earlier backup, whose code still works.
func TestKilledWhileReplacingBackup(t *testing.T) {
	w := newWorld(t)
	phone, old := w.backedUp()
	check(t, phone.enc.exclusive(w.ctx, func(s *session) error { return s.replaceBackup(w.ctx, &newBackup{}, nil) }))
	check(t, phone.restart().enc.BackUp(w.ctx, nil))
	phone.has(withBackup)
	w.restores(old)
	code := phone.enableBackup()
	check(t, phone.enc.BackUp(w.ctx, nil)) // which follows the deletion
	files, err := phone.session().listBackups()
	if len(files.backups()) != 1 || err != nil || phone.stores("AGE-SECRET-KEY") {
		t.Errorf("backups %v, %v; or the store has an identity", files.backups(), err)
	}
	phone.stop()
	w.restores(code)
}

// What a device adds to an earlier backup would not be restored by the code that the user has seen last.
func TestNewBackupStopsUnreadOne(t *testing.T) {
	w := newWorld(t)
	phone := w.device("ann")
	laptop := phone.link(w.device("ann"))
	old := phone.enableBackup()
	laptop.enableBackup()
	check(t, laptop.enc.BackUp(w.ctx, nil))
	fails(t, "the earlier backup", phone.enc.BackUp(w.ctx, nil), ErrNoBackup)
	laptop.enableBackup()
	check(t, laptop.enc.BackUp(w.ctx, nil))
	check(t, w.device("ann").enc.Restore(w.ctx, old, nil))
}

// A new account key reaches the backup although the call that has published it is cancelled.
func TestCancelledRevocation(t *testing.T) {
	w := newWorld(t)
	lost, code := w.backedUp()
	ctx, cancel := context.WithCancel(w.ctx)
	defer cancel()
	var armed atomic.Bool
	phone := lost.link(w.offline("ann").filtered(func(q *wire.Request, _ *wire.ServerMessage) {
		if q.GetSetDeviceList() != nil && armed.Load() {
			cancel()
		}
	}))
	lost.stop()
	check(t, phone.enc.BackUp(w.ctx, nil))
	before, err := phone.enc.backup()
	check(t, err)
	armed.Store(true)
	_, err = phone.enc.RevokeDevice(ctx, lost.id())
	fails(t, "cancelled", err, context.Canceled)
	eventually(t, func() string {
		b, err := phone.enc.backup()
		return unless(b.Number > before.Number && err == nil, "the backup has number %d, %v", b.Number, err)
	})
	phone.stop()
	w.restores(code)
}

func TestRestoreAfterRevocation(t *testing.T) {
	for _, route := range []string{"RevokeDevice", "Revoke"} {
		t.Run(route, func(t *testing.T) {
			w := newWorld(t)
			phone, code := w.backedUp()
			stolen := phone.list().Key
			phone.stop()
			w.device("ann").stop() // a device whose key is unknown without the server's help
			next := w.device("ann")
			if route == "Revoke" {
				check(t, next.Revoke(w.ctx, phone.id()))
			} else {
				_, err := next.enc.RevokeDevice(w.ctx, phone.id())
				check(t, err)
			}
			check(t, next.enc.Restore(w.ctx, code, nil))
			next.has(toRenew)
			replaced := next.list()
			if bytes.Equal(replaced.Key, stolen) || len(replaced.Devices) != 1 {
				t.Fatalf("list %+v", replaced)
			}
			next.stop()
			w.restores(code)

			renewed, err := next.online().enc.RevokeDevice(w.ctx, phone.id())
			if renewed == "" || err != nil || !bytes.Equal(next.list().Key, replaced.Key) {
				t.Errorf("revoking again: code %q, %v; or another account key", renewed, err)
			}
			next.has(withBackup)
			check(t, next.enc.BackUp(w.ctx, nil)) // which follows the deletion
			fails(t, "the old code", next.enc.Restore(w.ctx, code, nil), ErrNoBackup)
		})
	}
}

func TestSignInAfterRevocationAndLogout(t *testing.T) {
	w := newWorld(t)
	phone, _ := w.backedUp()
	lost, laptop := phone.link(w.device("ann")), phone.link(w.device("ann"))
	stolen := phone.list().Key
	check(t, phone.Revoke(w.ctx, lost.id()))
	phone.restart().gets(toRenew)
	eventually(t, func() string { return unless(len(laptop.list().Devices) == 2, "the revoked device is listed") })
	key := laptop.list().Key
	laptop.has(Account{State: AccountLinked, Backup: true})

	check(t, laptop.logOut())
	eventually(t, func() string {
		devices, err := phone.Devices(w.ctx)
		return unless(len(devices) == 1 && err == nil, "devices %v, %v", devices, err)
	})
	phone.restart()
	eventually(t, func() string { return unless(len(phone.files(leftDir)) == 0, "the logout is not handled") })
	if a := phone.list(); bytes.Equal(key, stolen) || !bytes.Equal(a.Key, key) || len(a.Devices) != 1 {
		t.Errorf("list %+v; want one device under %x, which has replaced %x", a, key, stolen)
	}
}

// A kill just after the server has taken a new account key must not keep that key out of the backup.
func TestKilledWhileReplacingKey(t *testing.T) {
	w := newWorld(t)
	phone, code := w.backedUp()
	check(t, phone.enc.exclusive(w.ctx, func(s *session) error {
		defer phone.stop() // before the replacement can finish in the background
		return s.replaceKey(func(mls.Account) *listChange { return &listChange{newKey: true} })
	}))
	var written atomic.Bool
	phone.filtered(func(q *wire.Request, _ *wire.ServerMessage) {
		if strings.HasSuffix(q.GetPutUserFile().GetName(), indexName) {
			written.Store(true)
		}
	})
	eventually(t, func() string { return unless(written.Load(), "the index is not written") })
	check(t, phone.enc.exclusive(w.ctx, func(*session) error { return nil }))
	phone.stop()
	w.restores(code)
}

func TestRevokeKeepsBackupWithLastCopy(t *testing.T) {
	w := newWorld(t)
	phone := w.device("ann")
	id := phone.group()
	phone.say(id, "one")
	code := phone.enableBackup()
	b, err := phone.enc.backup()
	check(t, err)
	name := phone.session().ownBackupDir(b.Recipient) + indexName
	earlier, err := phone.session().getFile(w.ctx, name)
	check(t, err)
	phone.say(id, "two")
	phone.reads(id, "one", "two")
	check(t, phone.enc.BackUp(w.ctx, nil))
	latest, err := phone.session().getFile(w.ctx, name)
	check(t, err)
	phone.stop()

	// As if the phone had backed up its second message after the laptop's restore, and had never resent it.
	laptop := w.device("ann")
	check(t, laptop.session().putFile(w.ctx, name, earlier))
	laptop.restoreWith(code).reads(id, "one", "<history>")
	check(t, laptop.session().putFile(w.ctx, name, latest))

	if renewed, err := laptop.enc.RevokeDevice(w.ctx, phone.id()); renewed == "" || err != nil {
		t.Fatalf("revoking: code %q, %v", renewed, err)
	}
	check(t, laptop.enc.BackUp(w.ctx, nil)) // which would follow the deletion
	laptop.restoreWith(code).reads(id, "one", "two")
}

func TestRevokeWhenKeyCannotBeReplaced(t *testing.T) {
	w := newWorld(t)
	lost := w.device("ann")
	var refuses atomic.Bool
	phone := lost.link(w.offline("ann").filtered(func(_ *wire.Request, m *wire.ServerMessage) {
		if m.UserFiles != nil && refuses.Load() {
			m.UserFiles, m.Error = nil, &wire.Error{Code: uint32(parley.NotAllowed)}
		}
	}))
	lost.stop()
	refuses.Store(true)
	_, err := phone.enc.RevokeDevice(w.ctx, lost.id())
	fails(t, "revoking", err, parley.NotAllowed)
	eventually(t, func() string {
		devices, err := phone.Devices(w.ctx)
		return unless(len(devices) == 1 && err == nil, "devices %v, %v; want only this one", devices, err)
	})
}
