package node

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/mlstest"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/tiering/object"
	"github.com/parleychat/parley/wire"
)

const (
	createGroup = wire.HandshakeType_HANDSHAKE_CREATE
	joinGroup   = wire.HandshakeType_HANDSHAKE_JOIN
)

func groupDevices(t *testing.T, n server) (ann, bob, cem *groupDevice) {
	t.Helper()
	return connectGroupDevice(t, n, "ann", 1), connectGroupDevice(t, n, "bob", 1), connectGroupDevice(t, n, "cem", 1)
}

func TestEncryptedConversationSurvivesARestart(t *testing.T) {
	t.Parallel()
	dir, noDrain := t.TempDir(), func(c *Config) { c.DrainTimeout = 1 }
	n := start(t, dir, noDrain)
	ann, bob, _ := groupDevices(t, n)
	createRoom(&wire.Create{Peer: "bob"}, ann, bob)
	ann.refused(ann.getGroup(), parley.BadRequest)
	bob.must(bob.encrypt())
	ann.await("the event", func(m *wire.ServerMessage) bool {
		return m.Message.GetEvent().GetType() == wire.EventType_EVENT_ENCRYPTED
	})
	if g := ann.group(); !g.Stale || g.Latest != nil || len(g.Devices) != 2 || g.Now == 0 {
		t.Errorf("before the first handshake: %v", g)
	}
	ann.refused(ann.ciphertext(mlstest.PrivateMessage(slices.Concat(ann.room, make([]byte, 16)), 0, []byte("x"))), parley.StaleEpoch)

	ann.must(ann.handshake(createGroup, bob))
	pushed := bob.await("the state", func(m *wire.ServerMessage) bool { return m.State.GetGroupEntries() == 1 }).State
	if pushed.EncryptedSince != 1 || pushed.Last != 1 || pushed.Unread != 0 {
		t.Errorf("pushed %v", pushed)
	}
	first := ann.ciphertext(ann.sealed("first"))
	seq, old := ann.store(first), bob.sealed("old")
	bob.must(bob.rotate())
	bob.refused(bob.ciphertext(old), parley.StaleEpoch)
	if again := ann.must(first).Sent.Seq; again != seq {
		t.Errorf("the resend from an earlier epoch got sequence %d, want %d", again, seq)
	}
	old = bob.sealed("old group")
	bob.must(bob.handshake(createGroup, ann))
	ann.await("the reset", func(m *wire.ServerMessage) bool {
		return m.Message.GetEvent().GetType() == wire.EventType_EVENT_ENCRYPTION_RESET && m.Message.From == "bob"
	})
	bob.refused(bob.ciphertext(old), parley.StaleEpoch)
	wantLog(t, bob.log(0, false), "1w 2 3")
	wantLog(t, ann.log(0, true), "3w")
	wantLog(t, bob.log(2, true), "")
	before, room := ann.log(0, false), ann.room
	if h := before.Entries[2].Handshake; !bytes.Equal(h.Roster, rosterOf(ann, bob)) || !bytes.Equal(h.SignatureKey, bob.key) || h.Count != 3 ||
		h.Incarnation != ann.conn.Welcome().Incarnation || before.Entries[2].After != seq || before.Last != seq+1 || before.Next != 4 ||
		before.Handshakes != 3 {
		t.Errorf("the log is %v", before)
	}

	for range 2 { // the first replays the log, the second reads segments
		if err := n.Close(); err != nil {
			t.Fatal(err)
		}
		n = start(t, dir, noDrain)
		ann = connectGroupDevice(t, n, "ann", 1)
		ann.room = room
		if !proto.Equal(ann.log(0, false), before) || ann.group().Stale {
			t.Errorf("after a restart: %v, %v", ann.log(0, false), ann.group())
		}
		if err := n.service.Engine().Checkpoint(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	ann.post("after the restarts")
}

func TestPlaintextIsRefusedEarly(t *testing.T) {
	t.Parallel()
	const marker = "a marker that must not be stored"
	for _, hooked := range []bool{false, true} {
		m := startModerated(t, func(c *Config) {
			if !hooked {
				c.Hook = HookConfig{}
			}
		})
		ann, bob, _ := groupDevices(t, m)
		createRoom(&wire.Create{Peer: "bob"}, ann, bob)
		stored := ann.text(ann.room, 1, "stored before")
		seq := ann.store(stored)
		edit := &wire.Request{Edit: &wire.Edit{Conversation: ann.room, Seq: seq, Text: "edited before"}}
		react := &wire.Request{React: &wire.React{Conversation: ann.room, Seq: seq, Emoji: "👍"}}
		ann.must(edit)
		ann.must(react)
		bob.seal(ann)

		if again := ann.must(stored).Sent.Seq; again != seq {
			t.Errorf("the retry got sequence %d, want %d", again, seq)
		}
		ann.must(edit)
		ann.must(react)
		withMetadata := ann.ciphertext(ann.sealed("x"))
		withMetadata.Send.Metadata = `{"a":"` + marker + `"}`
		ann.refused(withMetadata, parley.Encrypted)
		ann.refused(ann.text(ann.room, 2, marker), parley.Encrypted)
		ann.refused(ann.text(ann.room, 1, marker), parley.NumberReused)
		ann.refused(ann.ciphertext([]byte(marker)), parley.BadRequest)
		ann.refused(ann.edit(seq, []byte(marker)), parley.Encrypted)
		ann.refused(ann.edit(seq, ann.sealed("x")), parley.TooLate)
		ann.refused(ann.react(seq, []byte(marker)), parley.BadRequest)
		ann.refused(&wire.Request{React: &wire.React{Conversation: ann.room, Seq: seq, Emoji: marker}}, parley.Encrypted)
		ann.refused(&wire.Request{
			Upload: &wire.Upload{Conversation: ann.room, Size: 1, Type: "image/png", Sha256: make([]byte, 32)},
		}, parley.Encrypted)
		ann.must(ann.react(seq, nil))
		ann.must(ann.edit(ann.post("ciphertext"), ann.sealed("edit")))
		if hooked {
			m.saw("stored before", "edited before", "", "")
		}
		var all []byte
		err := filepath.WalkDir(filepath.Join(m.dir, "wal"), func(path string, e fs.DirEntry, err error) error {
			if err != nil || e.IsDir() {
				return err
			}
			b, err := os.ReadFile(path)
			all = append(all, b...)
			return err
		})
		if err != nil || bytes.Contains(all, []byte(marker)) || !bytes.Contains(all, []byte("stored before")) {
			t.Errorf("the log has the marker, or lacks the earlier message: %v", err)
		}
	}
}

func TestOneCommitWinsARace(t *testing.T) {
	t.Parallel()
	n := start(t, t.TempDir(), nil)
	var all []*groupDevice
	for id := range byte(6) {
		all = append(all, connectGroupDevice(t, n, []string{"ann", "bob"}[id%2], id+1))
	}
	createRoom(&wire.Create{Peer: "bob"}, all...)
	all[0].must(all[0].encrypt())
	for round := range uint64(4) {
		var requests []*wire.Request
		for _, d := range all {
			others := slices.DeleteFunc(slices.Clone(all), func(o *groupDevice) bool { return o == d })
			if round == 0 {
				requests = append(requests, d.handshake(createGroup, others...))
			} else {
				requests = append(requests, d.rotate())
			}
		}
		for i, d := range all {
			requests[i].Id = 1 << 20
			if err := d.conn.Write(requests[i]); err != nil {
				t.Fatal(err)
			}
		}
		var winners []int
		for i, d := range all {
			if m := d.await("the outcome", func(m *wire.ServerMessage) bool { return m.ReplyTo == 1<<20 }); m.Done != nil {
				winners = append(winners, i)
			} else {
				wantCode(t, m, parley.StaleEpoch)
			}
		}
		h := all[0].group().Latest.Handshake
		if len(winners) != 1 || h.Count != round+1 || !bytes.Equal(h.SignatureKey, all[winners[0]].key) ||
			!bytes.Equal(h.Roster, rosterOf(all...)) {
			t.Fatalf("round %d: winners %v, latest %v", round, winners, h)
		}
		all[winners[0]].refused(requests[winners[0]], parley.StaleEpoch)
	}
	if last := all[0].state().Last; last != 1 {
		t.Errorf("the conversation has %d messages, want only the event", last)
	}
}

func TestChangesMakeTheGroupStale(t *testing.T) {
	t.Parallel()
	n := start(t, t.TempDir(), nil)
	ann, bob, cem := groupDevices(t, n)
	phone, tablet := connectGroupDevice(t, n, "ann", 2), connectGroupDevice(t, n, "ann", 3)
	createRoom(&wire.Create{Title: "team", Members: []string{"bob"}}, ann, bob, cem, phone)
	ann.seal(bob, phone)
	seq := ann.post("first")
	revoke := func(d *groupDevice) { ann.must(&wire.Request{RevokeDevice: &wire.RevokeDevice{Device: d.id[:]}}) }
	for _, c := range []struct {
		name    string
		change  func()
		removes int
		add     []*groupDevice
	}{
		{"add", func() { ann.must(ann.changeMembers([]string{"cem"}, nil)) }, 0, []*groupDevice{cem}},
		{"remove", func() { ann.must(ann.changeMembers(nil, []string{"cem"})) }, 1, nil},
		{"join", func() {
			code := ann.must(&wire.Request{Invite: &wire.Invite{Conversation: ann.room}}).Invites.Invites[0].Code
			cem.must(&wire.Request{Join: &wire.Join{Code: code}})
			cem.must(cem.handshake(joinGroup))
		}, 0, nil},
		{"leave", func() { cem.must(cem.changeMembers(nil, []string{"cem"})) }, 1, nil},
		{"revoke", func() { revoke(phone) }, 1, nil},
		{"new key", func() { bob.publish(1) }, 1, []*groupDevice{bob}},
	} {
		before := ann.rotate()
		c.change()
		ann.refused(before, parley.StaleEpoch)
		data := ann.sealed(c.name)
		for _, q := range []*wire.Request{ann.ciphertext(data), ann.edit(seq, data), ann.react(seq, data)} {
			ann.refused(q, parley.StaleEpoch)
		}
		partial := ann.rotate()
		if len(partial.Commit.Remove) != c.removes {
			t.Fatalf("%s: %v", c.name, ann.group())
		}
		partial.Commit.Remove, partial.Commit.More = nil, c.removes == 0
		ann.must(partial)
		ann.refused(ann.ciphertext(ann.sealed(c.name)), parley.StaleEpoch)
		ann.must(ann.rotate(c.add...))
		ann.post(c.name)
	}
	if h := ann.group().Latest.Handshake; !bytes.Equal(h.Roster, rosterOf(ann, bob)) {
		t.Errorf("the roster of %v is not ann's and bob's", h)
	}

	// A device outside the group stops no message, but a commit can no longer add it.
	adding := ann.rotate(tablet)
	revoke(tablet)
	ann.refused(adding, parley.StaleEpoch)
	ann.refused(ann.rotate(tablet), parley.StaleEpoch)
	ann.post("still fresh")
}

func TestBadCommits(t *testing.T) {
	t.Parallel()
	n := start(t, t.TempDir(), nil)
	ann, bob, cem := groupDevices(t, n)
	phone := connectGroupDevice(t, n, "bob", 2)
	createRoom(&wire.Create{Peer: "bob"}, ann, bob, cem, phone)
	ann.seal(bob)
	for i, c := range []struct {
		change func(q *wire.Commit, h *wire.Handshake)
		code   parley.Code
	}{
		{func(q *wire.Commit, _ *wire.Handshake) { q.Handshake = nil }, parley.BadRequest},
		{func(_ *wire.Commit, h *wire.Handshake) { h.Type = 258 }, parley.BadRequest},
		{func(_ *wire.Commit, h *wire.Handshake) { h.Type = joinGroup }, parley.BadRequest},
		{func(_ *wire.Commit, h *wire.Handshake) { h.Type = createGroup }, parley.BadRequest},
		{func(_ *wire.Commit, h *wire.Handshake) { h.Group = h.Group[:31] }, parley.BadRequest},
		{func(_ *wire.Commit, h *wire.Handshake) { h.Group[0]++ }, parley.BadRequest},
		{func(_ *wire.Commit, h *wire.Handshake) { h.Group[31]++ }, parley.StaleEpoch},
		{func(_ *wire.Commit, h *wire.Handshake) { h.Epoch++ }, parley.StaleEpoch},
		{func(_ *wire.Commit, h *wire.Handshake) { h.Version++ }, parley.StaleEpoch},
		{func(_ *wire.Commit, h *wire.Handshake) { h.Commit = nil }, parley.BadRequest},
		{func(_ *wire.Commit, h *wire.Handshake) { h.Welcome = nil }, parley.BadRequest},
		{func(_ *wire.Commit, h *wire.Handshake) { h.Tree = nil }, parley.BadRequest},
		{func(_ *wire.Commit, h *wire.Handshake) { h.GroupInfo = nil }, parley.BadRequest},
		{func(_ *wire.Commit, h *wire.Handshake) { h.Tree.Media = ann.room }, parley.BadRequest},
		{func(_ *wire.Commit, h *wire.Handshake) { h.Tree = &wire.Part{Media: ann.room} }, parley.NoMedia},
		{func(_ *wire.Commit, h *wire.Handshake) { h.Tree.Data = make([]byte, 61<<10) }, parley.TooLarge},
		{func(q *wire.Commit, _ *wire.Handshake) { q.Add = slices.Repeat(q.Add, 501) }, parley.TooLarge},
		{func(q *wire.Commit, _ *wire.Handshake) { q.Add = slices.Repeat(q.Add, 2) }, parley.BadRequest},
		{func(q *wire.Commit, _ *wire.Handshake) { q.Add[0] = []byte("short") }, parley.BadRequest},
		{func(q *wire.Commit, _ *wire.Handshake) { q.Add[0] = bob.key }, parley.BadRequest},
		{func(q *wire.Commit, _ *wire.Handshake) { q.Add[0] = cem.key }, parley.StaleEpoch},
		{func(q *wire.Commit, _ *wire.Handshake) { q.Remove = [][]byte{cem.key} }, parley.BadRequest},
		{func(q *wire.Commit, _ *wire.Handshake) { q.Remove = [][]byte{bob.key} }, parley.StaleEpoch},
	} {
		q := ann.rotate(phone)
		c.change(q.Commit, q.Commit.Handshake)
		if m := ann.ask(q); m.GetError().GetCode() != uint32(c.code) {
			t.Fatalf("case %d: got %v, want %v", i, m, c.code)
		}
	}
	cem.refused(ann.rotate(), parley.NotMember)
	cem.refused(cem.getGroup(), parley.NotMember)
	cem.refused(&wire.Request{GroupLog: &wire.GetGroupLog{Conversation: ann.room}}, parley.NotMember)
	phone.refused(phone.rotate(), parley.NotAllowed)
	wantCode(t, connect(t, n, "bob", wire.JSON).ask(bob.handshake(joinGroup)), parley.NotAllowed)
	for range 2 { // the second one rejoins
		phone.must(phone.handshake(joinGroup))
	}
	if h := ann.group().Latest.Handshake; h.Count != 3 || !bytes.Equal(h.Roster, rosterOf(ann, bob, phone)) {
		t.Errorf("latest: %v", h)
	}
}

func TestEncryptedEditsAndReactions(t *testing.T) {
	t.Parallel()
	ann, bob, _ := groupDevices(t, start(t, t.TempDir(), nil))
	createRoom(&wire.Create{Peer: "bob"}, ann, bob)
	ann.seal(bob)
	original, edit, reaction := ann.sealed("original"), ann.sealed("edit"), bob.sealed("reaction")
	seq := ann.store(ann.ciphertext(original))
	bob.refused(bob.edit(seq, edit), parley.NotAllowed)
	bob.refused(bob.react(seq, bob.sealed(string(make([]byte, 4096)))), parley.TooLarge)
	ann.must(ann.edit(seq, edit))
	bob.await("the edit", func(m *wire.ServerMessage) bool { return bytes.Equal(m.Amendment.GetBody().GetData(), edit) })
	bob.must(bob.react(seq, reaction))
	sum := sha256.Sum256(reaction)
	emoji := fmt.Sprintf("🔒%x", sum[:16])
	ann.await("the reaction", func(m *wire.ServerMessage) bool { return m.Amendment.GetEmoji() == emoji })

	ann.must(ann.rotate())
	ann.must(ann.edit(seq, edit))
	bob.must(bob.react(seq, reaction))
	page := bob.log(0, false)
	wantLog(t, page, "1w 2 3 4")
	if e := page.Entries[2]; e.From != "bob" || e.Seq != seq || e.After != seq || !bytes.Equal(e.Data, reaction) || bob.state().Unread != 1 {
		t.Errorf("entry %v, state %v", e, bob.state())
	}
	m := bob.must(&wire.Request{History: &wire.History{Conversation: bob.room, From: seq}}).Page.Items[0].Message
	bodies := bob.must(&wire.Request{Edits: &wire.GetEdits{Conversation: bob.room, Seq: seq}}).Edits.Bodies
	if !bytes.Equal(m.Data, edit) || m.Reactions[0].Emoji != emoji || len(bodies) != 2 || !bytes.Equal(bodies[0].Data, original) {
		t.Errorf("message %v with bodies %v", m, bodies)
	}

	bob.must(bob.react(seq, bob.sealed("another")))
	wantLog(t, ann.log(2, false), "2 4 5")
	bob.must(bob.react(seq, nil))
	wantLog(t, ann.log(2, false), "2 4")
	ann.must(&wire.Request{Delete: &wire.Delete{Conversation: ann.room, ForEveryone: true, Ranges: []*wire.SeqRange{{From: seq, To: seq}}}})
	wantLog(t, ann.log(2, false), "4")
}

func TestGroupLogIsForMembersOfItsTime(t *testing.T) {
	t.Parallel()
	strict.Test(t)
	ann, bob, cem := groupDevices(t, start(t, t.TempDir(), nil))
	createRoom(&wire.Create{Title: "team", Members: []string{"bob"}}, ann, bob, cem)
	ann.must(&wire.Request{Describe: &wire.Describe{Conversation: ann.room, Policy: &wire.Policy{AdminsSend: true}, Encrypt: true}})
	withFiles := func(d *groupDevice, q *wire.Request) *wire.Handshake {
		h := q.Commit.Handshake
		for _, p := range []**wire.Part{&h.Commit, &h.Welcome, &h.Tree} {
			if *p != nil {
				*p = d.uploadPart(string((*p).Data))
			}
		}
		d.must(q)
		return h
	}
	wantParts := func(d *groupDevice, want ...any) {
		t.Helper()
		for pair := range slices.Chunk(want, 2) {
			if got := d.download(pair[0].(*wire.Part)); got != pair[1] {
				t.Errorf("%s got %q, want %q", d.user, got, pair[1])
			}
		}
	}
	first := withFiles(bob, bob.handshake(createGroup, ann)) // bob cannot send, but commits
	second := withFiles(bob, bob.rotate())
	seq := ann.post("before cem")
	ann.must(ann.react(seq, ann.sealed("3")))
	ann.must(ann.changeMembers([]string{"cem"}, nil))
	wantLog(t, cem.log(0, false), "")
	wantParts(cem, cem.group().Latest.Handshake.Tree, "tree", second.Commit, "no_media", first.Tree, "no_media", first.Welcome, "no_media")

	adding := withFiles(ann, ann.rotate(cem))
	ann.must(ann.edit(seq, ann.sealed("5")))
	wantLog(t, cem.log(0, false), "4w")
	wantParts(cem, adding.Welcome, "welcome", adding.Tree, "tree", second.Tree, "tree")
	wantParts(bob, adding.Commit, "commit", adding.Welcome, "no_media", bob.uploadPart("unclaimed"), "no_media")

	ann.must(ann.changeMembers(nil, []string{"bob"}))
	removing := withFiles(ann, ann.rotate())
	ann.must(ann.edit(seq, ann.sealed("7")))
	ann.post("after bob")
	later := withFiles(ann, ann.rotate())
	page := bob.log(0, false)
	if wantLog(t, page, "1 2 3 4 5 6"); page.Next != 8 || page.Handshakes != 4 || page.Last != seq+2 {
		t.Errorf("the former member got %v", page)
	}
	wantParts(bob, removing.Commit, "commit", later.Commit, "no_media", later.Tree, "no_media")
	bob.refused(bob.getGroup(), parley.NotMember)
	wantLog(t, ann.log(0, false), "1w 2 3 4 5 6 7 8")
}

func TestBlocksInEncryptedConversations(t *testing.T) {
	t.Parallel()
	ann, bob, cem := groupDevices(t, start(t, t.TempDir(), nil))
	block := func(user string, on bool) { ann.must(&wire.Request{Block: &wire.Block{User: user, Off: !on}}) }
	createRoom(&wire.Create{Peer: "bob"}, ann, bob)
	ann.seal(bob)
	seq, commit, group := bob.post("before"), ann.rotate(), bob.group()
	block("bob", true)
	frozen, log := ann.state(), ann.log(0, false)
	now := bob.group()
	now.Now = group.Now
	if !proto.Equal(now, group) {
		t.Errorf("the block changed the peer's group from %v to %v", group, now)
	}
	ann.refused(commit, parley.NotAllowed)
	ann.refused(ann.getGroup(), parley.NotAllowed)
	q := bob.rotate()
	q.Commit.Handshake.Commit = bob.uploadPart("commit")
	bob.must(q)
	bob.must(bob.edit(seq, bob.sealed("edit")))
	bob.post("during")
	bob.must(bob.rotate())
	bob.post("still during")
	if !proto.Equal(ann.state(), frozen) || !proto.Equal(ann.log(0, false), log) || ann.download(q.Commit.Handshake.Commit) != "no_media" {
		t.Errorf("the blocker sees %v and %v", ann.state(), ann.log(0, false))
	}
	block("bob", false)
	wantLog(t, ann.log(0, false), "1 2 3")
	ann.must(ann.handshake(joinGroup))
	ann.post("after")

	// Nor does a blocker learn that the peer has turned encryption on.
	createRoom(&wire.Create{Peer: "cem"}, ann, cem)
	seq = ann.store(ann.text(ann.room, 1, "plain"))
	block("cem", true)
	cem.seal(ann)
	ann.refused(ann.text(ann.room, 2, "plain"), parley.NotAllowed)
	ann.refused(ann.edit(seq, []byte("plain")), parley.NotAllowed)
	ann.refused(ann.getGroup(), parley.NotAllowed)
	if wantLog(t, ann.log(0, true), ""); ann.state().EncryptedSince != 0 {
		t.Errorf("the blocker sees %v", ann.state())
	}
}

func TestGroupSurvivesAFailover(t *testing.T) {
	testenv.SkipSlow(t)
	t.Parallel()
	store := object.NewMemory(time.Now)
	w := startTrio(t, func(_ int, c *ReplicaConfig) { c.Media.Store = store })
	leader := w.leader()
	ann, bob := connectGroupDevice(t, w.nodes[(leader+1)%3], "ann", 1), connectGroupDevice(t, w.nodes[(leader+2)%3], "bob", 1)
	createRoom(&wire.Create{Peer: "bob"}, ann, bob)
	ann.seal(bob)
	first := ann.rotate()
	first.Commit.Handshake.Commit = ann.uploadPart("commit")
	ann.must(first)
	second, old := bob.rotate(), ann.ciphertext(ann.sealed("old"))
	w.kill(leader)
	if m := bob.ask(second); m.Error != nil { // a repeat of one that was stored
		wantCode(t, m, parley.StaleEpoch)
	}
	ann.refused(first, parley.StaleEpoch)
	ann.refused(old, parley.StaleEpoch)
	wantLog(t, bob.log(0, true), "1w 2 3")
	if got := bob.download(first.Commit.Handshake.Commit); got != "commit" {
		t.Errorf("downloaded %q", got)
	}
	ann.post("new")
}
