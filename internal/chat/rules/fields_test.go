package rules

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

const goldenEnd = 1767229200000000

var goldenControls = parley.Controls{
	Frozen: true, FrozenByBackend: true, Locked: true, SlowMode: 30 * time.Second,
	Permissions: [32]parley.Role{parley.MayLeave: parley.RoleNobody},
}

func goldenValues(u parley.UserID, value int64) userValues {
	return userValues(nil).with(u, value, nil)
}

// goldenExtendedRow has every field, before its timers.
func goldenExtendedRow() Conversation {
	notices := append(append40(nil, 15), make([]byte, engine.StreamSize)...)
	engine.Streams(notices[5:]).Accept(0x0102030405060708, 9, 15, 0xdeadbeef)
	return goldenConversation().withField(fieldReminders, goldenValues(goldenAnn, 20)).withControls(goldenControls).
		withTimers(goldenTimers).withField(fieldSilences, goldenValues(goldenBob, goldenEnd)).
		withField(fieldBackendOwned, present).withField(fieldBackendSilences, goldenValues(goldenBob, goldenEnd)).withField(fieldNotices, notices)
}

func goldenFields() map[string][]byte {
	const card = `{"type":"shop.offer"}`
	send := func(x parley.Extras) []byte {
		d := parley.Draft{Conversation: goldenRoom, Stream: 0x0102030405060708, Number: 9, Kind: parley.KindText, Body: []byte("body")}
		d.Extras = x
		return AppendSend(nil, goldenAnn, &d)
	}
	change := ControlChange(nil).WithPermission(parley.MayLeave, parley.RoleNobody).WithSlowMode(30 * time.Second).WithLocked(true)
	create := AppendCreate(nil, goldenRoom, parley.UserID{}, parley.Group, "order", []parley.UserID{goldenBob})
	target, revision := goldenTarget, Revision{After: 2, Quiet: true, Card: card, Body: []byte("body")}
	target.Actor = parley.UserID{}
	silent := Change{Type: MessageCreated, Conversation: goldenRoom, Actor: goldenAnn, Version: 33, Seq: 15, Size: 49, silent: true}
	unread := Change{Type: ConversationUnread, Conversation: goldenRoom, User: goldenAnn, Version: 33, Seq: 18, value: 2, last: 20}
	banned := appendUsers([]byte{rowBans}, []parley.UserID{goldenAnn, goldenBob})
	return map[string][]byte{
		"command notice":   send(parley.Extras{Notice: true}),
		"command send":     send(parley.Extras{Silent: true, MentionsEveryone: true, Card: card, ReplyTo: 7}),
		"command markdown": send(parley.Extras{Markdown: true}),
		"command fail":     append(AppendTarget(nil, &target), "half"...),
		"command create":   change.AppendTo(AppendText(AppendLongText(append(create, CreateByBackend|CreateWithControls), ""), "order-1")),
		"command ban":      AppendU64(append(AppendActor(nil, goldenRoom, goldenBob), 1), goldenEnd),
		"command profile":  AppendProfile(nil, goldenAnn, ChangeService, &Account{Service: true}),
		"command freeze":   append(AppendActor(nil, goldenRoom, goldenAnn), 1),
		"command control":  change.AppendTo(AppendActor(nil, goldenRoom, parley.UserID{})),
		"command silence":  AppendU64(append(AppendActor(nil, goldenRoom, goldenAnn), goldenBob[:]...), goldenEnd),
		"command remind":   AppendTarget(nil, &Target{goldenRoom, goldenBob, 7, goldenAnn, goldenTarget.At, parley.KindText}),
		"command revise":   revision.AppendTo(AppendTarget(nil, &target)),
		"change deleted":   (&Change{Type: ConversationDeleted, Conversation: goldenRoom, externalID: "order-1"}).appendTo(nil),
		"change silent":    silent.appendTo(nil),
		"change unread":    unread.appendTo(nil),
		"companion bans":   fields(nil).with(fieldBanEnds, goldenValues(goldenBob, goldenEnd)).appendTo(banned),
		"row extended":     goldenExtendedRow(),
		"row account":      (&Account{Name: "Shop", Service: true}).AppendTo(nil),
	}
}

func TestGoldenFields(t *testing.T) {
	const path = "testdata/fields.golden"
	var now []byte
	samples := goldenFields()
	for _, name := range slices.Sorted(maps.Keys(samples)) {
		now = fmt.Appendf(now, "%s %x\n", name, samples[name])
	}
	if *update {
		if err := os.WriteFile(path, now, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if golden, err := os.ReadFile(path); err != nil || !bytes.Equal(golden, now) {
		t.Errorf("the encodings differ from %s (%v):\n%s", path, err, now)
	}
	for _, name := range []string{"row extended", "companion bans"} {
		if err := (&Machine{}).CheckConversation(samples[name]); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	for _, name := range []string{"change silent", "change unread", "change deleted"} {
		var c Change
		if _, ok := DecodeChange(&c, samples[name]); !ok || !bytes.Equal(c.appendTo(nil), samples[name]) {
			t.Errorf("%s reads back as %+v", name, c)
		}
	}
}

func TestRowWithoutFieldsIsAsBefore(t *testing.T) {
	row, plain := goldenExtendedRow(), goldenConversation().withTimers(goldenTimers)
	if row.Controls() != goldenControls || row.Info() != plain.Info() || row.Kind() != plain.Kind() || row.Timer() != plain.Timer() {
		t.Errorf("the row reads back as a %v with %+v and %+v", row.Kind(), row.Controls(), row.Info())
	}
	for _, tag := range []uint8{fieldNotices, fieldBackendOwned, fieldReminders, fieldSilences, fieldBackendSilences} {
		row = row.withField(tag, nil)
	}
	if got := row.withControls(parley.Controls{}); !bytes.Equal(got, plain) {
		t.Errorf("got %x\nwant %x", []byte(got), []byte(plain))
	}
}

var invalidFields = map[string]string{
	"no length":             "\x03",
	"no field":              "\x00\x00",
	"a list past the input": "\x04\x00\x01\x00\x00",
	"half a header":         "\x02\x00\x01\x00\x00",
	"a value past the list": "\x04\x00\x03\x02\x00ab",
	"tag 0":                 "\x03\x00\x00\x00\x00",
	"an unknown tag":        "\x03\x00\x05\x00\x00",
	"a repeated tag":        "\x06\x00\x01\x00\x00\x01\x00\x00",
	"descending tags":       "\x06\x00\x02\x00\x00\x01\x00\x00",
	"a flag with a value":   "\x04\x00\x01\x01\x00a",
	"an empty card":         "\x03\x00\x03\x00\x00",
}

func TestInvalidFieldsAreRejected(t *testing.T) {
	for name, b := range invalidFields {
		if d := (Decoder{Rest: []byte(b)}); d.fields(validExtra) != nil || !d.Bad {
			t.Errorf("%s is accepted", name)
		}
	}
}

// An accepted list has one encoding: setting its fields in any order gives the same bytes.
func FuzzFields(f *testing.F) {
	for _, b := range invalidFields {
		f.Add([]byte(b))
	}
	f.Add([]byte(goldenExtendedRow()[conversationSize:]))
	f.Add(goldenFields()["command send"][SendHeaderSize+1:])
	f.Add(goldenFields()["command control"][systemHeaderSize:])
	f.Fuzz(func(t *testing.T, b []byte) {
		for _, valid := range []func(uint8, []byte) bool{validExtra, validRowField, validControlChange, validBanField, validChangeField} {
			d := Decoder{Rest: b}
			list := d.fields(valid)
			var again fields
			for tag := uint8(255); tag > 0; tag-- {
				again = again.with(tag, list.get(tag))
			}
			if d.Bad != (list == nil) || (!d.Bad && !bytes.Equal(append(again.appendTo(nil), d.Rest...), b)) {
				t.Fatalf("%x reads as %x, and is written as %x", b, list, again)
			}
		}
	})
}
