package e2ee

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/client/internal/archive"
	"github.com/parleychat/parley/wire"
)

func (d *device) has(want Account) {
	d.t.Helper()
	if a, err := d.enc.Account(); a != want || err != nil {
		d.t.Errorf("%s has account %+v, %v; want %+v", d.user, a, err, want)
	}
}

func (d *device) linkCode() string {
	d.t.Helper()
	code, err := d.enc.LinkCode(d.w.ctx)
	check(d.t, err)
	return code
}

func (d *device) link(other *device) *device {
	d.t.Helper()
	check(d.t, d.enc.Link(d.w.ctx, other.linkCode(), nil))
	check(d.t, other.enc.AwaitLink(d.w.ctx, nil))
	return other
}

// warned waits until a conversation has notices of exactly these kinds about a user.
func (d *device) warned(id parley.ConversationID, user string, want ...NoticeKind) {
	d.t.Helper()
	eventually(d.t, func() string {
		var got []NoticeKind
		notices, err := d.enc.Notices(id)
		for _, n := range notices {
			if n.User == user {
				got = append(got, n.Kind)
			}
		}
		return unless(slices.Equal(got, want) && err == nil, "%s has notices %v, %v; want %v", d.user, notices, err, want)
	})
}

func (d *device) verified(id parley.ConversationID, user string, want bool) {
	d.t.Helper()
	eventually(d.t, func() string {
		got, err := d.enc.Verified(id, user)
		return unless(got == want && err == nil, "%s: %s is verified: %v, %v", d.user, user, got, err)
	})
}

func (d *device) files(prefix string) []string {
	d.t.Helper()
	files, err := d.session().listFiles(prefix)
	check(d.t, err)
	return slices.Sorted(maps.Keys(files))
}

func fails(t testing.TB, what string, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Errorf("%s: got %v, want %v", what, err, want)
	}
}

func TestLink(t *testing.T) {
	w := newWorld(t)
	ann, bob := w.device("ann"), w.device("bob")
	id, group := ann.direct("bob"), ann.group("bob")
	media, err := bob.Upload(w.ctx, id, "", strings.NewReader("secret file"))
	check(t, err)
	draft, err := bob.SendWith(id, parley.KindText, []byte("secret one"), client.Extras{Media: []parley.MediaID{media}})
	check(t, err)
	one, two, gone := bob.sent(draft), ann.say(id, "secret two"), ann.say(id, "secret gone")
	check(t, ann.EditText(w.ctx, id, two, "secret 2"))
	check(t, bob.React(w.ctx, id, two, "👍"))
	ann.say(group, "secret group")
	check(t, ann.SetTimer(w.ctx, group, time.Hour))
	ann.say(group, "secret timed")
	ann.readAll(id, "secret one", "secret 2 👍1", "secret gone")
	bob.ticks(id, one, client.Read)
	agree(id, ann, bob)
	agree(group, ann, bob)
	number, err := ann.enc.SafetyNumber(group, "bob")
	check(t, err)
	check(t, bob.enc.Verify(id, "ann", SafetyCode(number)))
	check(t, ann.enc.Verify(id, "bob", number))
	bob.verified(group, "ann", true)

	laptop := w.device("ann")
	laptop.has(Account{State: AccountUnlinked})
	laptop.reads(id, "<history>", "<history>", "<history>")
	bob.warned(id, "ann", NoticeDevice)
	bob.verified(id, "ann", false)
	fails(t, "no code", laptop.enc.AwaitLink(w.ctx, nil), ErrNoLinkCode)
	code := laptop.linkCode()
	fails(t, "mistyped", ann.enc.Link(w.ctx, code[:20]+code[21:], nil), ErrCodeMistyped)
	fails(t, "other user", bob.enc.Link(w.ctx, code, nil), ErrCodeOtherUser)
	fails(t, "own code", laptop.enc.Link(w.ctx, code, nil), ErrCodeKind)
	fails(t, "as a recovery code", laptop.enc.Restore(w.ctx, code, nil), ErrCodeKind)
	fails(t, "from an unlinked device", laptop.enc.Link(w.ctx, ann.linkCode(), nil), ErrNotLinked)
	if d, err := ann.enc.DescribeLink(w.ctx, code); d.ID != laptop.id() || err != nil || laptop.linkCode() != code {
		t.Errorf("device %+v, %v", d, err)
	}
	check(t, ann.enc.Link(w.ctx, strings.ToLower(code[:30])+"\n "+code[30:], nil))
	check(t, ann.Delete(w.ctx, id, gone))
	var imported Progress
	check(t, laptop.enc.AwaitLink(w.ctx, func(p Progress) { imported = p }))
	if want := (Progress{StepImport, 4, 4}); imported != want {
		t.Errorf("progress %+v, want %+v: an archive has no message under a timer", imported, want)
	}
	fails(t, "used", ann.enc.Link(w.ctx, code, nil), ErrCodeUsed)

	laptop.has(Account{State: AccountLinked, CanLink: true})
	if got, err := laptop.transcript(id); !slices.Equal(got[:2], []string{"secret one", "secret 2 👍1"}) || laptop.stores("gone") {
		t.Errorf("the laptop reads %q, %v", got, err)
	}
	laptop.reads(group, "secret group", "secret timed") // the first device resends it
	file, err := laptop.Download(w.ctx, client.Message{Conversation: id, Seq: one}, media)
	check(t, err)
	if data, err := io.ReadAll(file); string(data) != "secret file" || errors.Join(err, file.Close()) != nil {
		t.Errorf("downloaded %q, %v", data, err)
	}
	laptop.verified(id, "bob", true)
	bob.warned(id, "ann")
	bob.verified(id, "ann", true)
	if left := ann.files(linkDir(laptop.id())); len(left) > 0 || ann.line.carried("secret") {
		t.Errorf("files %q, or plaintext was sent", left)
	}
	fails(t, "used on another device", w.device("ann").enc.Link(w.ctx, code, nil), ErrCodeUsed)
}

// fabricate stores messages that the server does not have, as if this device had read them.
func (d *device) fabricate(id parley.ConversationID, n, size int) {
	worker := d.session().worker(id)
	check(d.t, worker.do(d.w.ctx, func() error {
		return worker.update(func(c *change) error {
			for i := range n {
				content, err := (&wire.Content{Kind: wire.Kind_KIND_TEXT, Text: fmt.Sprintf("%0*d", size, i)}).MarshalVT()
				c.fail(err)
				d := digestOf(content)
				c.keep(c.state.Top+1, nil, &plaintext{Sender: worker.s.hash[:], Digest: d[:], Content: content})
			}
			return nil
		})
	}))
}

// Both sides of a link continue after a restart.
func TestLinkResumes(t *testing.T) {
	w := newWorld(t)
	var uploads, downloads atomic.Int64
	count := func(q *wire.Request, _ *wire.ServerMessage) {
		if q.GetPutUserFile() != nil {
			uploads.Add(1)
		}
		if get := q.GetGetUserFile(); get != nil && !strings.HasSuffix(get.Name, indexName) {
			downloads.Add(1)
		}
	}
	ann, laptop := w.offline("ann").filtered(count), w.offline("ann").filtered(count)
	id := ann.group()
	ann.say(id, "one")
	const messages = 51 // in three parts
	ann.fabricate(id, messages-1, 50_000)
	code := laptop.linkCode()
	interrupt := func(d *device, step Step, run func(context.Context, func(Progress)) error) {
		ctx, cancel := context.WithCancel(w.ctx)
		defer cancel()
		var stopped Progress
		fails(t, string(step), run(ctx, func(p Progress) {
			if p.Step == step && p.Done > 0 {
				stopped = p
				cancel()
			}
		}), context.Canceled)
		d.stop()
		d.filtered(count)
		var seen []Progress
		check(t, run(w.ctx, func(p Progress) {
			if p.Step == step {
				seen = append(seen, p)
			}
		}))
		if seen[0] != stopped || seen[len(seen)-1] != (Progress{step, messages, messages}) {
			t.Errorf("progress %v after %v", seen, stopped)
		}
	}
	interrupt(ann, StepUpload, func(ctx context.Context, f func(Progress)) error { return ann.enc.Link(ctx, code, f) })
	interrupt(laptop, StepImport, laptop.enc.AwaitLink)
	if uploads.Load() != 3+1+1 || downloads.Load() != 3+1+2+2 {
		t.Errorf("%d uploads and %d downloads", uploads.Load(), downloads.Load())
	}
	laptop.reads(id, "one")
}

// A revoked device never gets another connection, and must not wait for one.
func TestLogOutRevoked(t *testing.T) {
	w := newWorld(t)
	ann, lost := w.device("ann"), w.device("ann")
	id := ann.group()
	ann.say(id, "one")
	lost.reads(id, "one")
	lost.line.down.Store(true)
	lost.line.cut()
	check(t, ann.Revoke(w.ctx, lost.id()))
	lost.line.down.Store(false)
	if err := lost.LogOut(w.ctx, client.LogOutOptions{}); err != nil || lost.stores("one") {
		t.Errorf("logging out: %v", err)
	}
}

// A refused link leaves the new device as it was, and it can be linked with a new code.
func TestBadLink(t *testing.T) {
	w := newWorld(t)
	ann := w.device("ann")
	id := ann.group()
	ann.say(id, "one")
	laptop := w.device("ann")
	s, dir := ann.session(), linkDir(laptop.id())
	replace := func(name string, f func([]byte) []byte) {
		file, err := s.getFile(w.ctx, name)
		check(t, err)
		check(t, s.putFile(w.ctx, name, f(file)))
	}
	alter := func(file []byte) []byte {
		file[len(file)-20] ^= 1
		return file
	}
	for what, c := range map[string]struct {
		spoil func(code string)
		want  error
	}{
		"altered part":  {func(string) { replace(ann.files(dir)[0], alter) }, ErrArchiveDamaged},
		"altered index": {func(string) { replace(dir+indexName, alter) }, ErrArchiveDamaged},
		"index of the server, which knows at most the recipient": {func(code string) {
			l, err := archive.ParseLink(code)
			check(t, err)
			file, err := archive.Archive{Keys: archive.Keys{Recipient: l.Recipient}, User: s.hash}.Seal(dir+indexName, 1, time.Now(), nil)
			check(t, err)
			check(t, s.putFile(w.ctx, dir+indexName, file))
		}, ErrArchiveOlder},
	} {
		code := laptop.linkCode()
		check(t, ann.enc.Link(w.ctx, code, nil))
		c.spoil(code)
		fails(t, what, laptop.enc.AwaitLink(w.ctx, nil), c.want)
		if a, err := laptop.enc.Account(); a.CanLink || err != nil || laptop.stores("one") {
			t.Errorf("%s: something was imported: %+v, %v", what, a, err)
		}
	}
	ann.link(laptop).reads(id, "one")

	// The code of a device that is gone.
	phone := w.device("ann")
	code := phone.linkCode()
	check(t, phone.LogOut(w.ctx, client.LogOutOptions{}))
	eventually(t, func() string { // it is listed until the server sees its connection end
		_, err := ann.enc.DescribeLink(w.ctx, code)
		return unless(err != nil, "the withdrawn device is still listed")
	})
	fails(t, "a withdrawn device", ann.enc.Link(w.ctx, code, nil), ErrCodeOtherUser)
}

func TestRevokeDevice(t *testing.T) {
	w := newWorld(t)
	ann, bob := w.device("ann"), w.device("bob")
	id := ann.direct("bob")
	ann.say(id, "one")
	old := ann.enableBackup()
	lost, kept, unlinked := ann.link(w.device("ann")), ann.link(w.device("ann")), w.device("ann")
	agree(id, ann, bob, lost, kept, unlinked)
	lost.stop()
	if code, err := ann.enc.RevokeDevice(w.ctx, unlinked.id()); code != "" || err != nil {
		t.Errorf("revoking an unlinked device: a new code, or %v", err)
	}
	code, err := ann.enc.RevokeDevice(w.ctx, lost.id())
	check(t, err)
	ann.say(id, "two")
	bob.warned(id, "ann", NoticeIdentity)
	agree(id, kept, ann)
	check(t, ann.enc.BackUp(w.ctx, nil)) // which follows the deletion
	fails(t, "the replaced backup", kept.enc.BackUp(w.ctx, nil), ErrNoBackup)
	kept.has(Account{State: AccountLinked, BackupStopped: true})

	phone := w.device("ann")
	fails(t, "the old code", phone.enc.Restore(w.ctx, old, nil), ErrNoBackup)
	check(t, phone.enc.Restore(w.ctx, code, nil))
	phone.has(Account{State: AccountLinked, CanLink: true, Backup: true})
}

// The account, and what was verified, outlive a device's ID.
func TestNewDeviceKeepsAccount(t *testing.T) {
	w := newWorld(t)
	ann, bob := w.device("ann"), w.device("bob")
	id := ann.direct("bob")
	ann.say(id, "one")
	agree(id, ann, bob)
	number, err := ann.enc.SafetyNumber(id, "bob")
	check(t, err)
	check(t, ann.enc.Verify(id, "bob", number))
	ann.stop()
	ann.online(func(o *client.Options) { o.NewDevice = true }).has(Account{State: AccountLinked, CanLink: true})
	agree(id, ann, bob)
	ann.verified(id, "bob", true)
	bob.warned(id, "ann")
}

// A contact keeps the newer list when the server goes back to an older one, or to none.
func TestOlderDeviceList(t *testing.T) {
	w := newWorld(t)
	var served atomic.Pointer[[]byte]
	ann := w.device("ann")
	bob := w.offline("bob").filtered(func(_ *wire.Request, m *wire.ServerMessage) {
		for _, l := range m.DeviceLists.GetLists() {
			if list := served.Load(); list != nil && l.User == "ann" {
				l.List = *list
			}
		}
	})
	first, err := ann.session().fetchOwnList()
	check(t, err)
	id := ann.direct("bob")
	laptop := ann.link(w.device("ann"))
	agree(id, ann, laptop, bob)
	for _, list := range [][]byte{first.List, nil, []byte("garbage")} {
		served.Store(&list)
		check(t, bob.enc.Wait(w.ctx, id))
		if s, err := bob.enc.Status(id); len(s.Unverified) > 0 || err != nil {
			t.Errorf("status %+v, %v", s, err)
		}
	}

	// The user's own device puts its list back.
	stored, err := ann.session().fetchOwnList()
	check(t, err)
	w.raw("ann", ann.id()).ask(&wire.Request{SetDeviceList: &wire.SetDeviceList{List: first.List, Version: stored.Version}})
	laptop.stop()
	if again, err := laptop.online().session().fetchOwnList(); err != nil || !slices.Equal(again.List, stored.List) {
		t.Errorf("the older list stays: %v", err)
	}
}

// Nothing may fall between the history of a link and what the new device decrypts itself.
func TestLinkCodeJoinsFirst(t *testing.T) {
	w := newWorld(t)
	ann := w.device("ann")
	ids := []parley.ConversationID{ann.group(), ann.group(), ann.group()}
	for _, id := range ids {
		ann.say(id, "one")
	}
	laptop := w.device("ann")
	laptop.linkCode()
	for _, id := range ids {
		if s, err := laptop.enc.Status(id); !s.Joined || err != nil {
			t.Errorf("status %+v, %v", s, err)
		}
	}
}

func TestRevokeUnknownDevice(t *testing.T) {
	w := newWorld(t)
	ann, phone := w.device("ann"), w.device("ann")
	check(t, phone.enc.Restore(w.ctx, ann.enableBackup(), nil))
	before, err := ann.session().fetchOwnList()
	check(t, err)
	_, err = ann.enc.RevokeDevice(w.ctx, parley.DeviceID{1})
	fails(t, "an unknown device", err, parley.BadRequest)
	if after, err := ann.session().fetchOwnList(); err != nil || after.Version != before.Version {
		t.Errorf("the device list has changed: %v", err)
	}
}

// A device that has logged out must not change the safety number until someone sends a message.
func TestLoggedOutDeviceLeavesGroup(t *testing.T) {
	w := newWorld(t)
	ann, bob := w.device("ann"), w.device("bob")
	id := ann.direct("bob")
	laptop := ann.link(w.device("ann"))
	agree(id, ann, bob, laptop)
	before, err := bob.enc.SafetyNumber(id, "ann")
	check(t, err)
	ann.stop()
	check(t, laptop.LogOut(w.ctx, client.LogOutOptions{}))
	check(t, bob.enc.Wait(w.ctx, id))
	if number, err := bob.enc.SafetyNumber(id, "ann"); number != before || err != nil {
		t.Errorf("the safety number is %s, %v; want %s", number, err, before)
	}
}
