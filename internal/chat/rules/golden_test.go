package rules

import (
	"bufio"
	"bytes"
	"encoding/hex"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/test/mlstest"
)

var update = flag.Bool("update", false, "write testdata anew")

var (
	goldenRoom = parley.ConversationID{0: 0xc0, 15: 1}
	goldenAnn  = parley.UserID{0: 0xa0, 15: 1}
	goldenBob  = parley.UserID{0: 0xb0, 15: 2}

	goldenDevice = AccountDevice{
		ID: parley.DeviceID{0: 0xd0, 15: 3}, Name: "Änn's phone", Platform: "Android",
		Token: [16]byte{0: 0xe0, 15: 4}, Expires: 1767229200000000, Epoch: 1767225600000001,
	}
)

var (
	goldenCode   = [16]byte{0: 0x1c, 15: 6}
	goldenTarget = Target{Conversation: goldenRoom, Actor: goldenAnn, Seq: 7, Author: goldenAnn, At: 1767225600000000, Kind: parley.KindText}
)

// goldenCommands are bodies of every kind.
func goldenCommands() map[string][]byte {
	draft := parley.Draft{Conversation: goldenRoom, Stream: 0x0102030405060708, Number: 9, Kind: parley.KindImage, Body: []byte("body")}
	rich := draft
	rich.Extras = parley.Extras{
		ReplyTo:   300,
		Forwarded: true,
		Mentions:  []parley.UserID{goldenBob},
		Media:     []parley.MediaID{{0: 0xf0, 15: 5}},
		Imported:  time.UnixMicro(1577836800000000),
	}
	return map[string][]byte{
		"settings": (&Settings{
			BodyMax: 1 << 16, GroupMax: 300, FanoutMax: 20, EditWindow: 900, DeleteWindow: 172800, RefuseBlocked: true,
		}).AppendBody(nil),
		"settings with retention": (&Settings{
			BodyMax: 1 << 16, GroupMax: 300, FanoutMax: 20, EditWindow: 900, DeleteWindow: 172800,
			RefuseBlocked: true, Retention: 31536000, Surveyed: 7776000,
		}).AppendBody(nil),
		"user":    AppendUser(nil, goldenAnn, "ann"),
		"create":  AppendCreate(nil, goldenRoom, goldenAnn, parley.Group, "títle", []parley.UserID{goldenBob}),
		"add":     AppendAdd(nil, goldenRoom, goldenAnn, []parley.UserID{goldenBob, {15: 3}}),
		"remove":  AppendRemove(nil, goldenRoom, goldenAnn, goldenBob),
		"role":    AppendRole(nil, goldenRoom, goldenAnn, goldenBob, parley.RoleAdmin),
		"send":    AppendSend(nil, goldenAnn, &draft),
		"mark":    AppendMark(nil, Mark{goldenRoom, goldenBob, 12, 11, 10, 4, 0, 0, parley.ReadFlat}),
		"prefer":  AppendPrefer(nil, goldenRoom, goldenBob, PreferMute, 1767225600000000),
		"rename":  AppendRename(nil, goldenRoom, goldenAnn, "tïtle"),
		"connect": AppendConnect(nil, goldenAnn, &goldenDevice),
		"seen":    AppendSeen(nil, goldenAnn, goldenDevice.ID, 1767225602000000),
		"revoke":  AppendDevice(nil, goldenAnn, goldenDevice.ID),
		"profile": AppendProfile(nil, goldenAnn, ChangeName|ChangePrivacy, &Account{Name: "Änn", Privacy: parley.Nobody}),
		"beat":    AppendBeat(nil, 1767225600000001, 1767225630000000),

		"send with extras":  AppendSend(nil, goldenAnn, &rich),
		"mark with deleted": AppendMark(nil, Mark{goldenRoom, goldenBob, 12, 11, 10, 4, 2, 3, parley.ReadFlat}),
		"describe":          AppendLongText(append(AppendActor(nil, goldenRoom, goldenAnn), DescribeText), "änd more"),
		"govern":            append(AppendActor(nil, goldenRoom, goldenAnn), byte(parley.OpenHistory)),
		"invite":            AppendU32(AppendU64(append(AppendActor(nil, goldenRoom, goldenAnn), goldenCode[:]...), 1767229200000000), 5),
		"uninvite":          append(AppendActor(nil, goldenRoom, goldenAnn), goldenCode[:]...),
		"join":              append(AppendActor(nil, goldenRoom, goldenBob), goldenCode[:]...),
		"edit":              append(AppendTarget(nil, &goldenTarget), "another"...),
		"delete":            AppendTarget(nil, &goldenTarget),
		"react":             AppendText(AppendTarget(nil, &goldenTarget), "👍"),
		"hide":              append(AppendActor(nil, goldenRoom, goldenAnn), 7, 9),
		"follow":            append(AppendActor(nil, goldenRoom, goldenAnn), goldenBob[:]...),
		"block":             append(append(goldenAnn[:len(goldenAnn):len(goldenAnn)], goldenBob[:]...), 1),
		"report": AppendReport(nil, 3, &Report{
			By:           goldenAnn,
			Conversation: goldenRoom,
			Messages:     []parley.Seq{7, 300},
			Reason:       "späm",
		}),
		"erase": goldenAnn[:],
		"timer": AppendU32(AppendActor(nil, goldenRoom, goldenAnn), 86400),
		"expire": (&Expiry{
			Conversation: goldenRoom,
			Messages:     parley.SeqRange{From: 65, To: 70},
			Seen:         99,
			Next:         29453760,
			Sent:         []Authored{{goldenBob, 0b1000110}, {goldenAnn, 0b10000}},
		}).AppendTo(nil),
	}
}

// goldenCommandNames are in the order of their kinds.
var goldenCommandNames = []string{
	"settings", "user", "create", "add", "remove", "role", "send", "mark", "prefer", "rename", "connect", "seen", "revoke", "profile", "beat",
	"describe", "govern", "invite", "uninvite", "join", "edit", "delete", "react", "hide", "follow", "block", "report",
	"erase", "timer", "expire", "settings with retention", "send with extras", "mark with deleted",
}

// goldenCompanions are rows of companions.
func goldenCompanions() map[string][]byte {
	return map[string][]byte{
		"amendments": AmendedBlock{
			{
				Place:     3,
				Flags:     flagEarlier,
				Version:   9,
				at:        1767225601000000,
				Edit:      7,
				earlier:   []parley.Seq{2, 5},
				hash:      0xdeadbeef,
				Reactions: []Reaction{{goldenAnn, "👍", 0, false}, {goldenBob, "🎉", 0, false}},
			},
			{Place: 7, Flags: FlagDeleted | flagCounted, Version: 12, at: 1767225602000000, Author: goldenBob},
			{Place: 63, Version: 13, Counts: []parley.Reaction{{Emoji: "👍", Count: 70_000}}},
		}.encode(),
		"expired": AmendedBlock{
			{Place: 3, Version: 9, Reactions: []Reaction{{goldenAnn, "👍", 0, false}}},
			{Place: PlaceExpired, Author: goldenAnn, expired: 0b10000}, {Place: PlaceExpired, Author: goldenBob, expired: 0b1000110},
		}.encode(),
		"hidden": Hidden{{From: 3, To: 5}, {From: 9, To: 9}}.Encode(),
		"follower": (&Follower{
			Flags: FlagFollows | FlagPinned, muted: 1767225600000000, read: 12, ordinal: 11,
			Version: 4, settled: 2, Reacted: []Reacted{{5, "👍"}, {9, "🎉"}},
		}).encode(),
	}
}

// goldenConversation is a row of a group with an owner, and somebody who came twice
// and left.
func goldenConversation() Conversation {
	row := newConversation(3, parley.Group, Info{Title: "títle", Description: "änd more", Picture: "picture"}, 1767225600000000)
	row = row.joined([]parley.UserID{goldenBob, goldenAnn}, 1)
	row.Member(goldenBob).end(5)
	row.setOrdinal(16)
	row = row.joined([]parley.UserID{goldenBob}, 8)
	bob := row.Member(goldenBob)
	bob.setDelivered(18)
	bob.setRead(18, 16, 0)
	bob.end(18)
	bob.setLeft(31)
	row = append(row, make([]byte, engine.StreamSize)...)
	ann := row.Member(goldenAnn)
	ann.makeRoom(engine.StreamSize).Accept(0x0102030405060708, 6, 20, 0xdeadbeef)
	ann.setRole(parley.RoleOwner)
	ann.SetFlag(FlagUnread, true)
	ann.setMuted(1767225600000000)
	ann.setDelivered(20)
	ann.setRead(19, 17, 5)
	for range 6 {
		ann.sent(20, true)
	}
	row = append(row, make([]byte, mentionSize)...)
	row.Member(goldenAnn).mention(20)
	row.Member(goldenAnn).setGone(1)
	row = row.inviting(appendGoldenInvite(), 0)
	row.setPolicy(parley.MembersAdd)
	row.setChanged(1767225601000000)
	row.setActive(1767225600500000)
	row.setAmended(30)
	row.deleted(12)
	row.setHour(490896)
	row.setOrdinal(18)
	row.setVersion(33)
	return row
}

// goldenTimers are of messages of a day, some of which have expired, and of a week.
var goldenTimers = Timers{
	Due:   29453760,
	Terms: []Term{{parley.SeqRange{From: 1, To: 3}, 0}, {parley.SeqRange{From: 5, To: 9}, 86400}, {parley.SeqRange{From: 12}, 604800}},
}

func appendGoldenInvite() Invite {
	return append(AppendU32(AppendU64(append(Invite{}, goldenCode[:]...), 1767229200000000), 5), goldenAnn[:]...)
}

// goldenRows are rows of the other tables.
func goldenRows() map[string]engine.Row {
	return map[string]engine.Row{
		"settings": &Settings{BodyMax: 1 << 16, GroupMax: 300, FanoutMax: 20, EditWindow: 900, DeleteWindow: 172800, RefuseBlocked: true},
		"subject":  &Subject{ID: goldenAnn},
		"user":     &User{Tenant: 3, Created: 1767225600000000, Subject: "ann"},
		"account": &Account{
			Privacy: parley.Everybody, HideReads: true, Name: "Änn", Picture: "https://example.com/ann.png",
			Devices: []AccountDevice{
				{ID: goldenDevice.ID, Name: "Änn's phone", Platform: "Android", Created: 1767225600000000, At: 1767225601000000,
					Epoch: 1767225600000001, Token: goldenDevice.Token, Expires: 1767229200000000},
				{Created: 1767225602000000, At: 1767225603000000},
			},
			Revoked: []Revoked{{parley.DeviceID{0: 0xd1}, [16]byte{0: 0xe1}, 1767229200000000}},
			Gone:    1767225604000000,
			Blocked: []parley.UserID{goldenBob},
		},
		"beats": &Beats{Epochs: []Beat{{1767225600000001, 1767225630000000}, {1767225700000000, 1767225700000000}}},
	}
}

var goldenTables = map[string]uint8{
	"settings": tableSettings, "subject": tableSubject, "user": TableUser,
	"account": TableAccount, "beats": tableBeats,
}

// The golden file is the format's promise: what stands in a log or a catalogue
// is read by every later program, and written the same.
func TestGolden(t *testing.T) {
	path := filepath.Join("testdata", "v3.golden")
	var now bytes.Buffer
	for _, name := range goldenCommandNames {
		fmt.Fprintf(&now, "command %s %x\n", strings.ReplaceAll(name, " ", "-"), goldenCommands()[name])
	}
	for _, name := range []string{"amendments", "expired", "hidden", "follower"} {
		fmt.Fprintf(&now, "companion %s %x\n", name, goldenCompanions()[name])
	}
	fmt.Fprintf(&now, "row conversation %x\n", []byte(goldenConversation()))
	fmt.Fprintf(&now, "row timed %x\n", []byte(goldenConversation().withTimers(goldenTimers)))
	for _, name := range []string{"settings", "subject", "user", "account", "beats"} {
		fmt.Fprintf(&now, "row %s %x\n", name, goldenRows()[name].AppendTo(nil))
	}
	if *update {
		if err := os.MkdirAll("testdata", 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, now.Bytes(), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	golden, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	want := bufio.NewScanner(bytes.NewReader(golden))
	got := bufio.NewScanner(&now)
	for want.Scan() {
		if !got.Scan() || got.Text() != want.Text() {
			t.Errorf("written is\n%s\nand was\n%s", got.Text(), want.Text())
		}
		if f := strings.Fields(want.Text()); f[0] == "row" {
			checkGoldenRow(t, f[1], f[2])
		}
	}
	if got.Scan() {
		t.Errorf("%s is not in the golden file", got.Text())
	}
}

// checkGoldenRow reads a row and writes it again.
func checkGoldenRow(t *testing.T, name, text string) {
	t.Helper()
	b, err := hex.DecodeString(text)
	if err != nil {
		t.Fatal(err)
	}
	if name == "conversation" || name == "timed" {
		if err := CheckConversation(b); err != nil {
			t.Error(err)
		}
		for n := range b { // no part of a row is a row
			if CheckConversation(b[:n:n]) == nil {
				t.Errorf("%d of %d bytes are taken for a row", n, len(b))
			}
		}
		return
	}
	row, err := (&Machine{}).DecodeRow(engine.Key{Table: goldenTables[name]}, b)
	if err != nil {
		t.Errorf("%s: %v", name, err)
		return
	}
	if again := row.AppendTo(nil); !bytes.Equal(again, b) {
		t.Errorf("%s: read and written again it is %x", name, again)
	}
	for n := range b { // no part of a row is a row
		if _, err := (&Machine{}).DecodeRow(engine.Key{Table: goldenTables[name]}, b[:n]); err == nil {
			t.Errorf("%s: %d of %d bytes are read as a row", name, n, len(b))
		}
	}
}

func TestEpochCheckDoesNotAllocate(t *testing.T) {
	row := goldenEncryptedRow()
	d := parley.Draft{
		Conversation: goldenRoom,
		Kind:         parley.KindCiphertext,
		Body:         mlstest.PrivateMessage(slices.Concat(goldenRoom[:], goldenCode[:]), 3, []byte("x")),
		Extras: parley.Extras{
			ReplyTo:  300,
			Mentions: []parley.UserID{goldenBob},
			Media:    []parley.MediaID{{1}, {2}},
			Imported: time.Unix(1, 0),
		},
	}
	body, code := AppendSend(nil, goldenAnn, &d), parley.Unavailable
	if n := testing.AllocsPerRun(10, func() { code = row.Group().CheckSend(body) }); n != 0 || code != parley.OK {
		t.Errorf("%v, with %v allocations", code, n)
	}
}

func goldenHandshake() *Handshake {
	return &Handshake{
		Conversation: goldenRoom, By: Leaf{[32]byte{0: 0x51, 31: 1}, [16]byte{0x41}, goldenDevice.ID, goldenAnn},
		Kind: HandshakeCommit, Stale: StaleCleared, Version: 6, Group: goldenCode, Epoch: 3, Count: 2, Incarnation: 0x0102030405060708,
		Digest: [32]byte{0: 0xd1, 31: 2}, Add: []Leaf{{[32]byte{0: 0x52, 31: 2}, [16]byte{0x42}, parley.DeviceID{0xd2}, goldenBob}},
		Remove: [][32]byte{{0x53}},
		Commit: Part{Data: []byte("commit")}, Welcome: Part{Data: []byte("welcome")},
		Tree: Part{Media: parley.MediaID{0xf0}}, GroupInfo: []byte("info"),
	}
}

func goldenEncryptedRow() Conversation {
	row := goldenConversation().withGroupState(19).withTimers(goldenTimers)
	row.Group().begin(goldenHandshake())
	put40(row.Group()[atLogEnd:], 5)
	return row
}

func TestGoldenEncryption(t *testing.T) {
	const path = "testdata/encryption.golden"
	h := goldenHandshake()
	rows := [][]byte{
		goldenEncryptedRow(),
		(&Roster{Incarnation: h.Incarnation, Count: 2, Handshakes: []parley.Seq{1, 5}, Leaves: []Leaf{h.By, h.Add[0]}}).encode(),
		AmendedBlock{{
			Place:     3,
			Flags:     flagEncryptedEdits | flagEncryptedReactions,
			Version:   9,
			Edit:      2,
			Reactions: []Reaction{{goldenAnn, "👍", 0, false}, {goldenBob, lockedEmoji([]byte("x")), 4, false}},
		}}.encode(),
	}
	now := fmt.Appendf(nil, "command handshake %x\nrow encrypted %x\ncompanion roster %x\ncompanion amendments %x\n",
		h.AppendTo(nil), rows[0], rows[1], rows[2])
	if *update {
		if err := os.WriteFile(path, now, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if golden, err := os.ReadFile(path); err != nil || !bytes.Equal(golden, now) {
		t.Errorf("the encodings differ from %s (%v):\n%s", path, err, now)
	}
	for i, row := range rows {
		if err := (&Machine{}).CheckConversation(row); err != nil {
			t.Error(err)
		}
		for n := 2; n < len(row); n++ {
			if (&Machine{}).CheckConversation(row[:n:n]) == nil {
				t.Errorf("row %d: %d of %d bytes are accepted", i, n, len(row))
			}
		}
	}
}
