package verify

import (
	"bufio"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"hash/crc32"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/parleychat/parley"
)

// golden is what the rules write, by kind and name.
func golden(t testing.TB) map[string][]byte { return goldenFile(t, "v3.golden") }

func goldenFile(t testing.TB, name string) map[string][]byte {
	t.Helper()
	f, err := os.Open("../chat/rules/testdata/" + name)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = f.Close() }()
	out := make(map[string][]byte)
	for lines := bufio.NewScanner(f); lines.Scan(); {
		w := strings.Fields(lines.Text())
		b, err := hex.DecodeString(w[2])
		if err != nil {
			t.Fatal(err)
		}
		out[w[0]+" "+w[1]] = b
	}
	return out
}

func record(kind uint8, body []byte) []byte {
	b := []byte{kind, 0x80 | 1, 3, 0, 11, 0, 0, 0, 0, 0, 12, 0, 0, 0, 0, 0, 0} // partition 3, index 11, time 12
	b = binary.LittleEndian.AppendUint32(b, 7)                                 // tenant
	b = binary.LittleEndian.AppendUint32(b, 0)                                 // key
	b = binary.LittleEndian.AppendUint32(b, 2)                                 // term
	return append(b, body...)
}

// The judge reads by the format pages alone what the rules write.
func TestGoldenCommands(t *testing.T) {
	room, ann, bob := parley.ConversationID{0: 0xc0, 15: 1}, parley.UserID{0: 0xa0, 15: 1}, parley.UserID{0: 0xb0, 15: 2}
	code, target := [16]byte{0: 0x1c, 15: 6}, Target{room, ann, 7, ann, 1767225600000000, parley.KindText}
	g := golden(t)
	sum := func(b []byte) uint32 { return crc32.Checksum(b, castagnoli) }
	for _, c := range []struct {
		kind uint8
		name string
		want any
	}{
		{1, "settings", &Settings{1 << 16, 300, 20, 900, 172800, true, 0, 0}},
		{1, "settings-with-retention", &Settings{1 << 16, 300, 20, 900, 172800, true, 31536000, 7776000}},
		{2, "user", &User{ann, "ann"}},
		{3, "create", &Create{room, ann, parley.Group, "títle", []parley.UserID{bob}, false, false, "", "", false, nil}},
		{4, "add", &Add{room, ann, []parley.UserID{bob, {15: 3}}}},
		{5, "remove", &Remove{room, ann, bob}},
		{6, "role", &Role{room, ann, bob, parley.RoleAdmin}},
		{7, "send", &Send{room, ann, 0x0102030405060708, 9, parley.KindImage, sum([]byte("\x02body")), 4, 0, nil, false, false, "", false, false, ciphertext{}, false, sendFields{}, replyFields{}}},
		{7, "send-with-extras", &Send{room, ann, 0x0102030405060708, 9, parley.KindImage, sum(g["command send-with-extras"][44:]), 4, 300, []parley.UserID{bob}, true, false, "", false, false, ciphertext{}, true, sendFields{}, replyFields{}}},
		{8, "mark", &Mark{room, bob, 12, 11, 10, 4, 0, 0, 0}},
		{8, "mark-with-deleted", &Mark{room, bob, 12, 11, 10, 4, 2, 3, 0}},
		{9, "prefer", &Prefer{room, bob, 1, 1767225600000000}},
		{10, "rename", &Rename{room, ann, "tïtle"}},
		{16, "describe", &Describe{room, ann, 1, "änd more"}},
		{17, "govern", &Govern{room, ann, parley.OpenHistory}},
		{18, "invite", &Invite{room, ann, Invitation{Code: code, Expires: 1767229200000000, Left: 5}}},
		{19, "uninvite", &Uninvite{room, ann, code}},
		{20, "join", &Join{room, bob, code}},
		{21, "edit", &Edit{target, sum([]byte("another")), 7, false, false, false, ciphertext{}, nil}},
		{22, "delete", &Delete{target, 0, false}},
		{23, "react", &React{target, "👍", false, false, ciphertext{}}},
		{24, "hide", &Hide{room, ann, parley.SeqRange{From: 7, To: 9}, false}},
		{25, "follow", &Follow{room, ann, bob}},
		{29, "timer", &Timer{room, ann, 86400}},
		{30, "expire", &Expire{room, 65, 70, []expired{{bob, 0b1000110}, {ann, 0b10000}}, 0}},
		{27, "report", &Reported{reportsID(3), ann, room, "späm", []parley.Seq{7, 300}, nil, false}},
	} {
		r, err := DecodeRecord(record(c.kind, g["command "+c.name]))
		if err != nil || r.Partition != 3 || r.Tenant != 7 || r.Index != 11 || r.Time != 12 || !reflect.DeepEqual(r.Body, c.want) {
			t.Errorf("%s: %+v %+v, want %+v (%v)", c.name, r, r.Body, c.want, err)
		}
		longer, _ := DecodeRecord(record(c.kind, append(g["command "+c.name], 0)))
		if longer.Body != nil && c.kind != 7 && c.kind != 21 {
			t.Errorf("%s with a byte too many: %+v", c.name, longer.Body)
		}
	}
}

// Most records are of the one tenant, in plain text and of no term, and say so by
// a bit.
func TestShortRecord(t *testing.T) {
	b := []byte("\x01\x01\x02\x01\x03\x02\x01\x00\x00\x00\xfe\xff\xff\xff\xff\xff\xff\x00\x00\x01\x00\x2c\x01\x14\x00\x09\x00\x00\x00\x00\x00\x00\x00\x00")
	c, err := DecodeRecord(b)
	if err != nil || c.Partition != 0x0102 || c.Index != 0x010203 || c.Time != -2 || c.Tenant != 0 || !reflect.DeepEqual(c.Body, &Settings{1 << 16, 300, 20, 9, 0, false, 0, 0}) {
		t.Errorf("%+v %+v, %v", c, c.Body, err)
	}
	if _, err := DecodeRecord(b[:16]); err == nil {
		t.Error("16 bytes are read as a record")
	}
}

// A number has one form.
func TestVarint(t *testing.T) {
	for in, want := range map[string]uint64{
		"\x00": 0, "\x7f": 127, "\x80\x01": 128, "\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01": 1<<64 - 1,
	} {
		f := fields{b: []byte(in)}
		if got := f.varint(); got != want || f.short || len(f.b) > 0 {
			t.Errorf("%x: %d, want %d", in, got, want)
		}
	}
	for _, in := range []string{"", "\x80", "\x80\x00", "\xff\xff\xff\xff\xff\xff\xff\xff\xff\x02", "\x80\x80\x80\x80\x80\x80\x80\x80\x80\x80\x01"} {
		f := fields{b: []byte(in)}
		if got := f.varint(); !f.short {
			t.Errorf("%x is read as %d", in, got)
		}
	}
}

func TestGoldenRows(t *testing.T) {
	g := golden(t)
	stored := binary.LittleEndian.AppendUint64(nil, 20)
	stored = binary.LittleEndian.AppendUint64(stored, 4)
	i, err := decodeImage(append(stored, g["row conversation"]...))
	if err != nil {
		t.Fatal(err)
	}
	r, err := decodeConversationRow(i)
	if err != nil {
		t.Fatal(err)
	}
	got := fmt.Sprintln(r.last, r.newest, r.tenant, r.kind, r.policy, r.title, r.description, r.picture, r.active, r.hour, r.ordinal, r.version, r.amended, r.deletions, r.newestDeleted, r.present, r.followers, len(r.members))
	if want := "20 4 3 group 2 títle änd more picture 1767225600500000 490896 18 33 30 1 12 1 0 2\n"; got != want {
		t.Errorf("conversation: %s, want %s", got, want)
	}
	if want := (Invitation{[16]byte{0: 0x1c, 15: 6}, 1767229200000000, 5, parley.UserID{0: 0xa0, 15: 1}}); len(r.invites) != 1 || r.invites[0] != want {
		t.Errorf("invitations: %v, want %v", r.invites, want)
	}
	timed, err := decodeConversationRow(image{20, 4, g["row timed"]})
	if got := fmt.Sprint(timed.title, timed.due, timed.timer, timed.terms, len(timed.members)); err != nil || got != "títle29453760 604800 [{{1 3} 0} {{5 9} 86400} {{12 0} 604800}] 2" {
		t.Errorf("with timers: %s, %v", got, err)
	}
	m := r.members[0]
	got = fmt.Sprint(m.role, m.flags, m.muted, m.delivered, m.read, m.ordinal, m.ownAtRead, m.own, m.lastOwn, m.left, m.gone, m.belongs, m.forgotten, m.streams, m.mentions)
	if want := "owner 1 1767225600000000 20 19 17 5 6 20 0 1 [{1 0}] 0 [{72623859790382856 6 20 3735928559}] [20]"; got != want {
		t.Errorf("member: %s, want %s", got, want)
	}
	if m = r.members[1]; fmt.Sprint(m.role, m.left, m.belongs) != "role(0) 31 [{1 5} {8 18}]" {
		t.Errorf("member: %+v", m)
	}
	if s, err := decodeSettingsRow(g["row settings"]); err != nil || s != (Settings{1 << 16, 300, 20, 900, 172800, true, 0, 0}) {
		t.Errorf("settings: %+v, %v", s, err)
	}
	if s, err := decodeSubjectRow(g["row subject"]); err != nil || s.user != (parley.UserID{0: 0xa0, 15: 1}) {
		t.Errorf("subject: %+v, %v", s, err)
	}
	if u, err := decodeUserRow(g["row user"]); err != nil || u.subject != "ann" || u.tenant != 3 || u.created != 1767225600000000 {
		t.Errorf("user: %+v, %v", u, err)
	}
}

func TestGoldenCompanions(t *testing.T) {
	g := golden(t)
	ann, bob := parley.UserID{0: 0xa0, 15: 1}, parley.UserID{0: 0xb0, 15: 2}
	list, _, err := decodeAmendments(g["companion amendments"])
	want := []rowAmendment{
		{3, 4, 0, 9, 1767225601000000, 7, []parley.Seq{2, 5}, 0xdeadbeef, parley.UserID{}, map[parley.UserID]string{ann: "👍", bob: "🎉"}, nil, nil, map[string]int{}, nil},
		{7, 3, 0, 12, 1767225602000000, 0, nil, 0, bob, map[parley.UserID]string{}, nil, nil, map[string]int{}, nil},
		{63, 0, 0, 13, 0, 0, nil, 0, parley.UserID{}, map[parley.UserID]string{}, nil, nil, map[string]int{"👍": 70_000}, nil},
	}
	if err != nil || !reflect.DeepEqual(list, want) {
		t.Errorf("amendments: %+v, want %+v (%v)", list, want, err)
	}
	left, gone, err := decodeAmendments(g["companion expired"])
	if want := []expired{{ann, 0b10000}, {bob, 0b1000110}}; err != nil || len(left) != 1 || !reflect.DeepEqual(gone, want) {
		t.Errorf("expired: %+v behind %+v, want %+v (%v)", gone, left, want, err)
	}
	if hidden, err := decodeHidden(g["companion hidden"]); err != nil || fmt.Sprint(hidden) != "[{3 5} {9 9}]" {
		t.Errorf("hidden: %v, %v", hidden, err)
	}
	w, err := decodeFollower(g["companion follower"])
	if want := (Follower{12, 1767225600000000, flagFollows | flagPinned, 11, 2, map[parley.Seq]string{5: "👍", 9: "🎉"}, ownAnnotations{}, rowMember{}, false, false, 0}); err != nil || !reflect.DeepEqual(*w, want) {
		t.Errorf("follower: %+v, want %+v (%v)", w, want, err)
	}
	for name, decode := range map[string]func(b []byte) error{
		"amendments": func(b []byte) error { _, _, err := decodeAmendments(b); return err },
		"expired":    func(b []byte) error { _, _, err := decodeAmendments(b); return err },
		"hidden":     func(b []byte) error { _, err := decodeHidden(b); return err },
		"follower":   func(b []byte) error { _, err := decodeFollower(b); return err },
	} {
		if b := g["companion "+name]; decode(b[:len(b)-1]) == nil || decode(append(b, 1)) == nil {
			t.Errorf("%s with a byte more or fewer are read", name)
		}
	}
}

// Nothing makes the judge's decoders panic, or read a row in part.
func FuzzDecode(f *testing.F) {
	for name, b := range golden(f) {
		f.Add(record(uint8(len(name)%37), b))
		f.Add(append(make([]byte, 16), b...))
	}
	for _, b := range goldenFile(f, "fields.golden") {
		for _, kind := range []uint8{3, 7, 88, 91} {
			f.Add(record(kind, b))
		}
		f.Add(append(make([]byte, 16), b...))
	}
	f.Fuzz(func(_ *testing.T, b []byte) {
		m := NewModel()
		if c, err := DecodeRecord(b); err == nil {
			m.Apply(c)
			m.Apply(c)
		}
		if i, err := decodeImage(b); err == nil {
			_, _ = decodeConversationRow(i)
			_, _, _ = decodeAmendments(i.row)
			_, _ = decodeHidden(i.row)
			_, _ = decodeBans(i.row)
			_, _ = decodeFollower(i.row)
		}
		_, _ = decodeSettingsRow(b)
		_, _ = decodeSubjectRow(b)
		_, _ = decodeUserRow(b)
	})
}
