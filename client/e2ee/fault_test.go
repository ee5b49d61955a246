package e2ee

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/cluster/backups/snapshot"
	"github.com/parleychat/parley/internal/mls"
	"github.com/parleychat/parley/internal/test/mlstest"
	"github.com/parleychat/parley/node"
	"github.com/parleychat/parley/tiering/object"
	"github.com/parleychat/parley/wire"
)

func TestLostReplies(t *testing.T) {
	w := newWorld(t)
	ann, bob, watch := w.device("ann"), w.device("bob"), w.raw("bob", parley.DeviceID{})
	v, err := ann.CreateDirect(w.ctx, "bob")
	check(t, err)
	id := v.ID
	// lose sends a text whose receipt is lost, and runs f before ann is back.
	lose := func(text string, seq parley.Seq, f func()) {
		t.Helper()
		ann.line.loseReply(func(q *wire.Request) bool { return q.Send != nil })
		draft := ann.queue(id, text)
		watch.awaitLast(id, seq)
		ann.line.down.Store(true)
		ann.line.cut()
		f()
		ann.line.down.Store(false)
		if got := ann.sent(draft); got != seq {
			t.Errorf("%q has sequence %d, want %d", text, got, seq)
		}
	}
	lose("two", ann.say(id, "one")+1, func() { check(t, bob.Describe(w.ctx, id, client.GroupChange{Encrypt: true})) })
	lose("four", ann.say(id, "three")+1, func() {})
	lose("six", ann.say(id, "five")+1, func() { agree(id, w.device("bob")) }) // the epoch ends
	last := ann.say(id, "seven")

	ann.line.loseReply(func(q *wire.Request) bool { return q.Edit != nil })
	edited := make(chan error)
	go func() { edited <- ann.EditText(w.ctx, id, last, "7") }()
	bob.reads(id, "one", "two", "three", "four", "five", "six", "7")
	ann.line.cut()
	check(t, <-edited)
	if edits, err := bob.Edits(w.ctx, id, last); len(edits) != 2 || err != nil {
		t.Errorf("edits %q, %v", edits, err)
	}

	// The key store has the plaintext of all own messages.
	ann.stop()
	ann.store = client.NewMemoryStore()
	ann.online().reads(id, "one", "two", "three", "four", "five", "six", "7")
}

func TestLostStores(t *testing.T) {
	w := newWorld(t)
	ann, bob := w.device("ann"), w.device("bob")
	id := ann.direct("bob")
	ann.say(id, "one")
	bob.say(id, "two")
	before := agree(id, ann, bob)

	// Without the client's store, the device is still the same and reads what it missed.
	bob.stop()
	bob.store = client.NewMemoryStore()
	ann.say(id, "three")
	bob.online().reads(id, "one", "two", "three")
	if after := agree(id, ann, bob); after.Epoch != before.Epoch {
		t.Errorf("epoch %d, want %d", after.Epoch, before.Epoch)
	}

	// An old copy of the key store must not use its keys again.
	bob.stop()
	memory, _ := bob.enc.vault.db.(*memoryDatabase)
	old := slices.Clone(memory.records)
	bob.online().say(id, "four")
	bob.stop()
	memory.records = old
	bob.online().say(id, "five")
	ann.reads(id, "one", "two", "three", "four", "five")

	// Without the key store, it joins again with new keys.
	bob.stop()
	bob.enc = NewMemory()
	ann.say(id, "missed")
	bob.online().say(id, "six")
	ann.say(id, "seven")
	bob.reads(id, "one", "two", "three", "four", "five", "<waiting>", "six", "seven")
	ann.reads(id, "one", "two", "three", "four", "five", "missed", "six", "seven")
	eventually(t, func() string {
		notices, err := ann.enc.Notices(id)
		return unless(len(notices) > 0 && notices[0].User == "bob", "notices %v, %v", notices, err)
	})
}

func TestBadMember(t *testing.T) {
	w := newWorld(t)
	ann, bob, eve := w.device("ann"), w.device("bob"), w.device("eve")
	id := ann.group("bob", "eve")
	one := ann.say(id, "one")
	agree(id, ann, bob, eve)
	check(t, ann.React(w.ctx, id, one, "👍"))
	eve.reads(id, "one 👍1")
	eve.stop()
	r := w.raw("eve", eve.id())
	h := r.group(id).Latest.Handshake
	seal := func(c *wire.Content) (ciphertext []byte) {
		check(t, eve.enc.vault.update(id, func(tx *txn) error {
			plain, err := c.MarshalVT()
			if err == nil {
				ciphertext, err = tx.mls.Encrypt(id, plain)
			}
			return err
		}))
		return ciphertext
	}
	log := r.ask(&wire.Request{GroupLog: &wire.GetGroupLog{Conversation: id[:], From: 1}}).GroupLog
	r.ask(&wire.Request{React: &wire.React{Conversation: id[:], Seq: uint64(one), Data: log.Entries[len(log.Entries)-1].Data}})
	r.send(id, mlstest.PrivateMessage(h.Group, h.Epoch, []byte(rand.Text())))
	r.send(id, r.message(id, one).Data)
	r.send(id, seal(&wire.Content{Kind: wire.Kind_KIND_SYSTEM}))
	r.send(id, seal(&wire.Content{Type: wire.ContentType_CONTENT_EDIT, Kind: wire.Kind_KIND_TEXT, Text: "edit"}))
	r.send(id, seal(&wire.Content{Kind: wire.Kind_KIND_TEXT, Text: "valid"}))
	misplaced := seal(&wire.Content{Type: wire.ContentType_CONTENT_EDIT, Kind: wire.Kind_KIND_TEXT, Text: "edit", Target: make([]byte, 16)})
	r.ask(&wire.Request{Edit: &wire.Edit{Conversation: id[:], Seq: uint64(one) + 5, Data: misplaced}})
	ann.say(id, "two")
	want := []string{"one 👍1", "<invalid>", "<invalid>", "<invalid>", "<invalid>", "valid", "two"}
	bob.reads(id, want...)

	// A commit that nobody can process makes the next sender replace the group.
	g, garbage := r.group(id), &wire.Part{Data: []byte(rand.Text())}
	r.ask(&wire.Request{Commit: &wire.Commit{Conversation: id[:], Handshake: &wire.Handshake{
		Type: wire.HandshakeType_HANDSHAKE_COMMIT, Version: g.Version, Group: h.Group, Epoch: g.Latest.Handshake.Epoch + 1,
		Commit: garbage, Tree: garbage, GroupInfo: garbage.Data,
	}}})
	ann.say(id, "three")
	bob.reads(id, append(want, "three")...)

	// So does a device that cannot join from the latest handshake.
	ann.stop()
	bob.stop()
	g = r.group(id)
	if bytes.Equal(g.Latest.Handshake.Group, h.Group) {
		t.Error("the group was not replaced")
	}
	r.ask(&wire.Request{Commit: &wire.Commit{Conversation: id[:], Handshake: &wire.Handshake{
		Type:      wire.HandshakeType_HANDSHAKE_CREATE,
		Version:   g.Version,
		Group:     append(id[:], rand.Text()[:16]...),
		Tree:      garbage,
		GroupInfo: garbage.Data,
	}}})
	phone := w.device("ann")
	phone.say(id, "four")
	bob.online().reads(id, append(want, "three", "four")...)
	agree(id, phone, ann.online(), bob)
}

func TestRestore(t *testing.T) {
	w := newWorld(t)
	ann, bob := w.device("ann"), w.device("bob")
	same, ahead := ann.direct("bob"), ann.group("bob")
	v, err := ann.CreateGroup(w.ctx, "Encrypted after the backup", "bob")
	check(t, err)
	denied := v.ID
	for _, id := range []parley.ConversationID{same, ahead, denied} {
		ann.say(id, "kept")
		bob.reads(id, "kept")
	}
	deleted := ann.say(same, "deleted")
	check(t, ann.Delete(w.ctx, same, deleted))
	bob.reads(same, "kept", "<deleted>")
	bob.stop()
	ann.say(same, "unread")

	place := object.NewMemory(time.Now)
	taken, err := snapshot.Take(w.ctx, w.config.Data, quiet)
	check(t, err)
	_, err = backup.Create(w.ctx, place,
		backup.Source{FS: vfs.Default, Folder: taken.Folder, Snapshot: taken.Snapshot, Data: w.config.Data}, backup.CreateOptions{})
	check(t, errors.Join(err, taken.Close()))

	check(t, ann.Describe(w.ctx, denied, client.GroupChange{Encrypt: true}))
	phone := w.device("ann")
	agree(ahead, phone, ann)
	phone.stop()
	for _, id := range []parley.ConversationID{same, ahead, denied} {
		ann.say(id, "lost")
	}
	gone := ann.group("bob")
	ann.say(gone, "lost")
	ann.stop()
	check(t, w.node.Close())
	dir := t.TempDir()
	t.Cleanup(func() { check(t, w.node.Close()) }) // before the directory is removed
	_, err = backup.Restore(w.ctx, place, "", vfs.Default, dir, backup.RestoreOptions{Rules: node.Restored{Logger: quiet}})
	check(t, err)
	w.start(dir)

	ann.online()
	for id, want := range map[parley.ConversationID][]string{same: {"kept", "<deleted>", "unread"}, ahead: {"kept"}, denied: {"kept"}} {
		ann.say(id, "secret")
		ann.reads(id, append(want, "secret")...)
		if failed := ann.Drafts(id); len(failed) != 1 || string(failed[0].Body) != "lost" || !errors.Is(failed[0].Err(), client.ErrRestored) {
			t.Errorf("failed drafts: %+v", failed)
		}
	}
	ann.forgets("lost")
	bob.online().reads(same, "kept", "<deleted>", "unread", "secret")
	for _, id := range []parley.ConversationID{ahead, denied} {
		bob.say(id, "secret too")
		bob.reads(id, "kept", "secret", "secret too")
		ann.reads(id, "kept", "secret", "secret too")
	}
	if ann.line.carried("secret") {
		t.Error("plaintext was sent")
	}
}

func TestErasedPeer(t *testing.T) {
	w := newWorld(t)
	ann, bob := w.device("ann"), w.device("bob")
	direct, group := ann.direct("bob"), ann.group("bob")
	ann.say(direct, "one")
	ann.say(group, "one")
	phone := w.device("bob")
	for _, id := range []parley.ConversationID{direct, group} {
		agree(id, phone, ann)
		ann.noticed(id, "bob")
	}
	phone.stop()
	ann.stop()
	bob.say(direct, "two")
	bob.stop()
	key, err := auth.CreateAPIKey(w.config.Data, "test", parley.DefaultTenant, auth.ScopeUsers)
	check(t, err)
	eventually(t, func() string { // the server rereads its keys from time to time
		q, err := http.NewRequestWithContext(w.ctx, http.MethodDelete, w.node.URL()+"/v1/admin/users/bob", http.NoBody)
		check(t, err)
		q.Header.Set("Authorization", "Bearer "+key)
		answer, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(q)
		check(t, err)
		check(t, answer.Body.Close())
		return unless(answer.StatusCode < 300, "erasing: %s", answer.Status)
	})
	ann.online().reads(direct, "one", "two")
	eventually(t, func() string {
		d, _ := ann.Conversation(direct)
		g, _ := ann.Conversation(group)
		return unless(d.Peer() == "" && g.Present == 1, "bob is not erased: %+v, %+v", d, g)
	})
	if err := ann.outcome(ann.queue(direct, "three")).Err(); !errors.Is(err, parley.UnknownUser) {
		t.Errorf("a draft to an erased user: %v", err)
	}
	ann.say(group, "two")
	check(t, ann.enc.vault.view(parley.ConversationID{}, func(tx *txn) error {
		for key, value := range tx.scan(nil) {
			if bytes.Contains(value, []byte(`"bob"`)) {
				t.Errorf("table %c has the erased name: %s", key[0], value)
			}
		}
		return nil
	}))
}

// silentDevice publishes the keys of a device that never reads.
func (w *world) silentDevice(user string) {
	module, err := mls.New("")
	check(w.t, err)
	var id parley.DeviceID
	_, _ = rand.Read(id[:])
	check(w.t, module.Load(mls.DeviceScope, nil))
	_, err = module.CreateDevice(user, id)
	check(w.t, err)
	packages, err := module.KeyPackages(1, true, time.Now())
	check(w.t, errors.Join(err, module.Close()))
	r := w.dial(user, id)
	r.ask(&wire.Request{PublishKeys: &wire.PublishKeys{Serial: 1, LastResort: packages[0]}})
	check(w.t, r.Close())
}

func TestHandshakeFiles(t *testing.T) {
	w := newWorld(t)
	ann, bob := w.device("ann"), w.device("bob")
	members := []string{"bob"}
	for i := range 208 {
		user := fmt.Sprint("user", i/16)
		w.silentDevice(user)
		members = append(members, user)
	}
	id := ann.group(slices.Compact(members)...)
	ann.say(id, "one")
	if tree := w.raw("ann", ann.id()).group(id).Latest.Handshake.Tree; len(tree.Media) == 0 {
		t.Fatalf("the tree of %d bytes is inline", len(tree.Data))
	}
	bob.reads(id, "one")
	check(t, ann.Describe(w.ctx, id, client.GroupChange{Policy: new(parley.AdminsSend)}))
	phone := w.device("bob")
	agree(id, phone) // a member who may not send still uploads the tree
	ann.say(id, "two")
	phone.reads(id, "<history>", "two")
	agree(id, ann, bob, phone)
}

func TestKeySupply(t *testing.T) {
	w := newWorld(t)
	ann, bob := w.device("ann"), w.device("bob")
	id := ann.direct("bob")
	ann.say(id, "one")
	r, own := w.raw("ann", ann.id()), w.raw("bob", bob.id())
	devices := slices.DeleteFunc(r.group(id).Devices, func(d *wire.DeviceKey) bool { return d.User != "bob" })
	for range packagesFirst - 15 {
		r.ask(&wire.Request{ClaimKeys: &wire.ClaimKeys{Conversation: id[:], Devices: devices}})
	}
	eventually(t, func() string {
		status := own.ask(&wire.Request{PublishKeys: &wire.PublishKeys{}}).KeyStatus
		return unless(status.OneTime > packagesFirst, "key status %v", status)
	})
}
