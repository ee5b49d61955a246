package e2eetest

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/parleychat/parley/internal/mls"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/wire"
)

// thief has all the storage of one of the hero's devices. Once the hero has revoked that and has a linked device:
//
//   - The storage decrypts no message that was sent after the revocation, and opens no backup of a later one.
//   - It lacks the account key, and the hero is asked to replace the backup to which it could add.
//   - With a fresh token, the thief's device is not signed, makes the hero unverified, and gets no earlier message.
//     That holds even if the thief signs it with the stolen account key.
type thief struct {
	stolen    *belonging
	copied    string // its directory at the time; it may go on running in its own
	code      string // the hero's recovery code at the time, if the device added to that backup
	revokedAt int    // how many letters there were
}

func (l *life) steal(v *belonging) {
	l.logf("%s is stolen", v.name)
	l.thief = &thief{stolen: v, copied: l.t.TempDir()}
	must(l.t, v.instance.process.freeze(func() error { return os.CopyFS(l.thief.copied, os.DirFS(v.dir)) }))
	if v.account().Backup {
		l.thief.code = v.owner.code
	}
}

// revoked notes the revocation, and whether the hero had a linked or restored device by then.
func (t *thief) revoked(letters int, restored bool, total *tally) {
	t.revokedAt = letters
	if restored {
		total.add("thefts: revoked after restoring or linking", 1)
	} else {
		total.add("thefts: revoked before restoring", 1)
	}
}

func (t *thief) directories() []string { return []string{t.copied, t.stolen.dir} }

// accountKeyIn returns the key that has signed a device list.
func accountKeyIn(list []byte) []byte { return list[17:49] }

func (o *observer) ownList() *wire.DeviceList {
	return o.call(&wire.Request{GetDeviceLists: &wire.GetDeviceLists{}}).DeviceLists.Lists[0]
}

// awaitNewKey waits until the hero's list is signed by a key that the thief lacks, and does not name the stolen device.
func (l *life) awaitNewKey() {
	l.t.Helper()
	for _, dir := range l.thief.directories() {
		module := loadModule(l.t, l.thief.stolen.recordsIn(dir), mls.DeviceScope)
		stolen, err := module.Account()
		device, failed := module.Device()
		must(l.t, errors.Join(err, failed, module.Close()))
		l.await(func() error {
			_, list := l.userFiles(l.hero)
			held := stolen.Holder && bytes.Equal(stolen.Key, accountKeyIn(list))
			listed := bytes.Contains(list, device.Key)
			return unless(!held && !listed, "the thief has the account key: %v; the stolen device is listed: %v", held, listed)
		})
	}
}

// checkLoot tries the stolen storage on all that the server has. The last letters are in the hero's backup.
func (l *life) checkLoot(last []*letter) {
	l.t.Helper()
	defer strict.Check(l.t)
	t := l.thief
	files, _ := l.userFiles(l.hero)
	if t.code != "" && t.code == l.hero.code {
		must(l.t, unless(l.hero.prompted, "%s was never asked to replace the backup whose secret the thief has", l.hero.name))
		l.tally.add("thefts: the owner did not renew the backup when asked to", 1)
	}
	for _, dir := range t.directories() {
		opened := texts{}
		for _, identity := range l.identitiesIn(dir) {
			for _, file := range files {
				records, _ := openArchive(file, identity) // most fail
				opened.addFrom(records)
			}
		}
		for _, x := range last {
			must(l.t, unless(!opened[x.Text], "the thief opens an archive with %q", x.Text))
		}
		records := t.stolen.recordsIn(dir)
		for _, c := range []id{l.group, l.direct} {
			var ciphertexts [][]byte
			for _, m := range l.observer.messages(c) {
				ciphertexts = append(ciphertexts, m.Data)
			}
			for _, m := range decryptAll(l.t, records, c, l.observer.entries(c), ciphertexts) {
				var content wire.Content
				must(l.t, content.UnmarshalVT(m.Plaintext))
				x := l.byText[textOf(&content)]
				must(l.t, unless(x.number < t.revokedAt, "the thief decrypts %q", x.Text))
				l.tally.add("thefts: messages from before the revocation that the storage decrypts", 1)
			}
		}
	}
}

// identitiesIn returns every age identity in a directory's files, including their unused space.
func (l *life) identitiesIn(dir string) (identities []string) {
	entries, err := os.ReadDir(dir)
	must(l.t, err)
	for _, entry := range entries {
		data, err := os.ReadFile(filepath.Join(dir, entry.Name()))
		must(l.t, err)
		for _, rest := range bytes.Split(data, []byte("AGE-SECRET-KEY-1"))[1:] {
			identities = append(identities, ageIdentity.FindString("AGE-SECRET-KEY-1"+string(rest[:min(len(rest), 58)])))
		}
	}
	slices.Sort(identities)
	return slices.Compact(identities)
}

// forgeList signs a device with the account key in a stolen store, and publishes that list. It returns false if there is no such key.
func forgeList(session *observer, stolen []record, device id) bool {
	t, module := session.t, loadModule(session.t, stolen, mls.DeviceScope)
	defer func() { must(t, module.Close()) }()
	account, err := module.Account()
	must(t, err)
	if !account.Holder {
		return false
	}
	devices := session.call(&wire.Request{Devices: &wire.ListDevices{}}).Devices.Devices
	key := where(devices, func(d *wire.Device) bool { return bytes.Equal(d.Device, device[:]) })[0].Key
	list, err := module.SignList(false, [][]byte{key}, account.Devices)
	must(t, err)
	session.call(&wire.Request{SetDeviceList: &wire.SetDeviceList{List: list, Version: session.ownList().Version}})
	return true
}

// checkFreshToken has the thief sign in on a device of their own, which asks for all earlier messages.
func (l *life) checkFreshToken() {
	l.t.Helper()
	hero := l.hero
	on, forges := l.nextPlatform(goSDK, nodeJS), l.chance(1, 2) // before the writes below, whose number depends on timing
	l.forContacts(hero, func(contact *belonging, c id) error {
		var s safety
		err := contact.try(&s, "encryption.safetyNumber", c, hero.name)
		if err == nil {
			err = contact.try(nil, "encryption.verify", c, hero.name, s.Number)
		}
		if err != nil { // a device that has logged out stays in the group until the next message
			l.write(contact, c)
			return err
		}
		err = contact.try(&s, "encryption.safetyNumber", c, hero.name)
		return errors.Join(err, unless(s.Verified, "%s does not show %s as verified", contact.name, hero.name))
	})
	v := l.buy(hero, on)
	l.logf("the thief signs in on %s", v.name)
	v.muted.Store(true)
	v.open()
	v.identify()
	l.awaitPublished(v.device)
	must(l.t, unless(v.account().State == "unlinked", "the thief's device has the account %+v", v.account()))
	l.forContacts(hero, func(contact *belonging, c id) error {
		s, err := contact.tryStatus(c)
		if err != nil || !slices.Contains(s.Unverified, v.id) {
			return errors.Join(err, fmt.Errorf("%s does not flag the thief's device: %+v", contact.name, s))
		}
		var now safety
		if err := contact.try(&now, "encryption.safetyNumber", c, hero.name); err != nil { // the group is changing
			return err
		}
		refused := contact.try(nil, "encryption.verify", c, hero.name, now.Number) != nil
		must(l.t, unless(!now.Verified && refused, "%s has %+v; it refuses to verify: %v", contact.name, now, refused))
		return nil
	})
	if forges && forgeList(hero.files, l.thief.stolen.recordsIn(l.thief.copied), v.id) {
		l.logf("the thief signs %s with the stolen account key", v.name)
		l.tally.add("thefts: a fresh token, and a list that the stolen key has signed", 1)
	} else {
		l.tally.add("thefts: a fresh token alone", 1)
	}
	v.muted.Store(false)
	l.reconnect(v)
	l.await(func() error {
		return unless(int(v.notes.Load()) >= len(l.conversations(hero)), "the thief's device has asked for nothing")
	})
	l.await(func() error { return l.checkEmptyHanded(v) })
}

// checkEmptyHanded fails the test if the thief's device shows a letter. It returns an error while an author still has to decide.
func (l *life) checkEmptyHanded(v *belonging) (err error) {
	defer strict.Check(l.t)
	l.t.Helper()
	for _, c := range l.conversations(l.hero) {
		if err := l.synced(v, c); err != nil {
			return err
		}
		history, failed := v.tryMessages(c)
		err = errors.Join(err, failed)
		for _, m := range history {
			must(l.t, unless(!m.readable(), "the thief reads %+v", m))
		}
		for _, x := range l.letters {
			author := x.by.owner
			decides := author != l.hero && slices.Contains(author.devices, x.by) && slices.Contains(l.members(c), author) && x.by.has[x.Text]
			waiting := slices.ContainsFunc(history, func(m message) bool { return m.Seq == x.seq && m.Waiting })
			if x.Conversation != c || !decides || !waiting {
				continue
			}
			asks := func(r resendRequest) bool { return r.Device == v.id && slices.Contains(r.Seqs, x.seq) }
			err = errors.Join(err, unless(slices.ContainsFunc(x.by.resendRequests(c), asks), "%s has not decided about %q", x.by.name, x.Text))
		}
	}
	return err
}
