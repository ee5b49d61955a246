package chat

import (
	"bufio"
	"bytes"
	"encoding/hex"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

var update = flag.Bool("update", false, "write testdata anew")

var (
	goldenRoom = parley.ConversationID{0: 0xc0, 15: 1}
	goldenAnn  = parley.UserID{0: 0xa0, 15: 1}
	goldenBob  = parley.UserID{0: 0xb0, 15: 2}

	goldenDevice = Device{
		ID: parley.DeviceID{0: 0xd0, 15: 3}, Name: "Änn's phone", Platform: "Android",
		Token: [16]byte{0: 0xe0, 15: 4}, TokenExpires: time.UnixMicro(1767229200000000),
	}
)

var (
	goldenCode   = [16]byte{0: 0x1c, 15: 6}
	goldenTarget = target{conversation: goldenRoom, actor: goldenAnn, seq: 7, author: goldenAnn, at: 1767225600000000, kind: parley.KindText}
)

// goldenCommands are bodies of every kind.
func goldenCommands() map[string][]byte {
	draft := parley.Draft{Conversation: goldenRoom, Stream: 0x0102030405060708, Number: 9, Kind: parley.KindImage, Body: []byte("body")}
	rich := draft
	rich.Extras = parley.Extras{
		ReplyTo: 300, Forwarded: true, Mentions: []parley.UserID{goldenBob}, Media: []parley.MediaID{{0: 0xf0, 15: 5}}, Imported: time.UnixMicro(1577836800000000),
	}
	return map[string][]byte{
		"settings": (&settings{bodyMax: 1 << 16, groupMax: 300, fanoutMax: 20, editWindow: 900, deleteWindow: 172800, refuseBlocked: true}).appendBody(nil),
		"settings with retention": (&settings{
			bodyMax: 1 << 16, groupMax: 300, fanoutMax: 20, editWindow: 900, deleteWindow: 172800, refuseBlocked: true, retention: 31536000, surveyed: 7776000,
		}).appendBody(nil),
		"user":    appendUser(nil, goldenAnn, "ann"),
		"create":  appendCreate(nil, goldenRoom, goldenAnn, parley.Group, "títle", []parley.UserID{goldenBob}),
		"add":     appendAdd(nil, goldenRoom, goldenAnn, []parley.UserID{goldenBob, {15: 3}}),
		"remove":  appendRemove(nil, goldenRoom, goldenAnn, goldenBob),
		"role":    appendRole(nil, goldenRoom, goldenAnn, goldenBob, parley.RoleAdmin),
		"send":    appendSend(nil, goldenAnn, &draft),
		"mark":    appendMark(nil, mark{goldenRoom, goldenBob, 12, 11, 10, 4, 0, 0}),
		"prefer":  appendPrefer(nil, goldenRoom, goldenBob, preferMute, 1767225600000000),
		"rename":  appendRename(nil, goldenRoom, goldenAnn, "tïtle"),
		"connect": appendConnect(nil, goldenAnn, &goldenDevice, 1767225600000001),
		"seen":    appendSeen(nil, &Seen{goldenAnn, goldenDevice.ID, time.UnixMicro(1767225602000000)}),
		"revoke":  appendDevice(nil, goldenAnn, goldenDevice.ID),
		"profile": appendProfile(nil, goldenAnn, changeName|changePrivacy, Profile{Name: "Änn", LastSeenTo: parley.Nobody}),
		"beat":    appendBeat(nil, 1767225600000001, 1767225630000000),

		"send with extras":  appendSend(nil, goldenAnn, &rich),
		"mark with deleted": appendMark(nil, mark{goldenRoom, goldenBob, 12, 11, 10, 4, 2, 3}),
		"describe":          appendLongText(append(appendActor(nil, goldenRoom, goldenAnn), describeText), "änd more"),
		"govern":            append(appendActor(nil, goldenRoom, goldenAnn), byte(parley.OpenHistory)),
		"invite":            appendU32(appendU64(append(appendActor(nil, goldenRoom, goldenAnn), goldenCode[:]...), 1767229200000000), 5),
		"uninvite":          append(appendActor(nil, goldenRoom, goldenAnn), goldenCode[:]...),
		"join":              append(appendActor(nil, goldenRoom, goldenBob), goldenCode[:]...),
		"edit":              append(appendTarget(nil, &goldenTarget), "another"...),
		"delete":            appendTarget(nil, &goldenTarget),
		"react":             appendText(appendTarget(nil, &goldenTarget), "👍"),
		"hide":              append(appendActor(nil, goldenRoom, goldenAnn), 7, 9),
		"follow":            append(appendActor(nil, goldenRoom, goldenAnn), goldenBob[:]...),
		"block":             append(append(goldenAnn[:len(goldenAnn):len(goldenAnn)], goldenBob[:]...), 1),
		"report":            appendReport(nil, 3, &Report{By: goldenAnn, Conversation: goldenRoom, Messages: []parley.Seq{7, 300}, Reason: "späm"}),
		"erase":             goldenAnn[:],
		"timer":             appendU32(appendActor(nil, goldenRoom, goldenAnn), 86400),
		"expire": (&expiry{
			conversation: goldenRoom, messages: parley.SeqRange{From: 65, To: 70}, seen: 99, next: 29453760, sent: []authored{{goldenBob, 0b1000110}, {goldenAnn, 0b10000}},
		}).appendTo(nil),
	}
}

// goldenCommandNames are in the order of their kinds.
var goldenCommandNames = []string{
	"settings", "user", "create", "add", "remove", "role", "send", "mark", "prefer", "rename", "connect", "seen", "revoke", "profile", "beat",
	"describe", "govern", "invite", "uninvite", "join", "edit", "delete", "react", "hide", "follow", "block", "report", "erase", "timer", "expire", "settings with retention", "send with extras", "mark with deleted",
}

// goldenCompanions are rows of companions.
func goldenCompanions() map[string][]byte {
	return map[string][]byte{
		"amendments": amendments{
			{place: 3, flags: flagEarlier, version: 9, at: 1767225601000000, edit: 7, earlier: []parley.Seq{2, 5}, hash: 0xdeadbeef, reactions: []reaction{{goldenAnn, "👍", 0}, {goldenBob, "🎉", 0}}},
			{place: 7, flags: flagDeleted | flagCounted, version: 12, at: 1767225602000000, author: goldenBob},
			{place: 63, version: 13, counts: []parley.Reaction{{Emoji: "👍", Count: 70_000}}},
		}.encode(),
		"expired": amendments{
			{place: 3, version: 9, reactions: []reaction{{goldenAnn, "👍", 0}}},
			{place: placeExpired, author: goldenAnn, expired: 0b10000}, {place: placeExpired, author: goldenBob, expired: 0b1000110},
		}.encode(),
		"hidden": hidden{{From: 3, To: 5}, {From: 9, To: 9}}.encode(),
		"follower": (&follower{
			flags: flagFollows | flagPinned, muted: 1767225600000000, read: 12, ordinal: 11, version: 4, settled: 2, reacted: []reacted{{5, "👍"}, {9, "🎉"}},
		}).encode(),
	}
}

// goldenConversation is a row of a group with an owner, and somebody who came twice
// and left.
func goldenConversation() conversation {
	row := newConversation(3, parley.Group, info{title: "títle", description: "änd more", picture: "picture"}, 1767225600000000)
	row = row.joined([]parley.UserID{goldenBob, goldenAnn}, 1)
	row.member(goldenBob).end(5)
	row.setOrdinal(16)
	row = row.joined([]parley.UserID{goldenBob}, 8)
	bob := row.member(goldenBob)
	bob.setDelivered(18)
	bob.setRead(18, 16, 0)
	bob.end(18)
	bob.setLeft(31)
	row = append(row, make([]byte, engine.StreamSize)...)
	ann := row.member(goldenAnn)
	ann.makeRoom(engine.StreamSize).Accept(0x0102030405060708, 6, 20, 0xdeadbeef)
	ann.setRole(parley.RoleOwner)
	ann.setFlag(flagUnread, true)
	ann.setMuted(1767225600000000)
	ann.setDelivered(20)
	ann.setRead(19, 17, 5)
	for range 6 {
		ann.sent(20)
	}
	row = append(row, make([]byte, mentionSize)...)
	row.member(goldenAnn).mention(20)
	row.member(goldenAnn).setGone(1)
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
var goldenTimers = timers{due: 29453760, terms: []term{{parley.SeqRange{From: 1, To: 3}, 0}, {parley.SeqRange{From: 5, To: 9}, 86400}, {parley.SeqRange{From: 12}, 604800}}}

func appendGoldenInvite() invite {
	return append(appendU32(appendU64(append(invite{}, goldenCode[:]...), 1767229200000000), 5), goldenAnn[:]...)
}

// goldenRows are rows of the other tables.
func goldenRows() map[string]engine.Row {
	return map[string]engine.Row{
		"settings": &settings{bodyMax: 1 << 16, groupMax: 300, fanoutMax: 20, editWindow: 900, deleteWindow: 172800, refuseBlocked: true},
		"subject":  &subject{id: goldenAnn},
		"user":     &user{tenant: 3, created: 1767225600000000, subject: "ann"},
		"account": &account{
			privacy: parley.Everybody, hideReads: true, name: "Änn", picture: "https://example.com/ann.png",
			devices: []accountDevice{
				{id: goldenDevice.ID, name: "Änn's phone", platform: "Android", created: 1767225600000000, at: 1767225601000000,
					epoch: 1767225600000001, token: goldenDevice.Token, expires: 1767229200000000},
				{created: 1767225602000000, at: 1767225603000000},
			},
			revoked: []revoked{{parley.DeviceID{0: 0xd1}, [16]byte{0: 0xe1}, 1767229200000000}},
			gone:    1767225604000000,
			blocked: []parley.UserID{goldenBob},
		},
		"beats": &beats{epochs: []beat{{1767225600000001, 1767225630000000}, {1767225700000000, 1767225700000000}}},
	}
}

var goldenTables = map[string]uint8{
	"settings": tableSettings, "subject": tableSubject, "user": tableUser,
	"account": tableAccount, "beats": tableBeats,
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
		if err := checkConversation(b); err != nil {
			t.Error(err)
		}
		for n := range b { // no part of a row is a row
			if checkConversation(b[:n:n]) == nil {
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
