package verify

import (
	"hash/crc32"
	"reflect"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/rules"
)

func TestGoldenFields(t *testing.T) {
	const end, sent, streamID = 1767229200000000, 1767225600000000, 0x0102030405060708
	room, ann, bob := parley.ConversationID{0: 0xc0, 15: 1}, parley.UserID{0: 0xa0, 15: 1}, parley.UserID{0: 0xb0, 15: 2}
	g, change := goldenFile(t, "fields.golden"), controlChange{nil, {1}, {30, 0}, {12, 4}, nil, nil, nil, nil}
	same := func(got, want any, err error) {
		t.Helper()
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v (%v), want %+v", got, err, want)
		}
	}
	command := func(kind uint8, name string, want any) {
		t.Helper()
		c, err := DecodeRecord(record(kind, g["command "+name]))
		same(c.Body, want, err)
	}
	send := Send{Conversation: room, From: ann, Stream: streamID, Number: 9, Kind: parley.KindText, Size: 4}
	send.Hash, send.tagged = crc32.Checksum([]byte("\x41body"), castagnoli), sendFields{notice: true}
	command(7, "notice", &send)
	send.Hash, send.tagged = crc32.Checksum([]byte("\x01body"), castagnoli), sendFields{markdown: true}
	command(7, "markdown", &send)
	send.Hash, send.ReplyTo = crc32.Checksum(g["command send"][44:], castagnoli), 7
	send.tagged = sendFields{silent: true, everyone: true, card: 21}
	command(7, "send", &send)
	command(3, "create", &Create{
		Conversation: room, Kind: parley.Group, Title: "order", Users: []parley.UserID{bob},
		Backend: true, ExternalID: "order-1", controls: change,
	})
	command(36, "ban", &Ban{room, bob, true, end, parley.UserID{}})
	command(87, "freeze", &freeze{room, ann, true})
	command(88, "control", &control{room, parley.UserID{}, change})
	command(89, "silence", &silence{room, ann, bob, end})
	command(90, "remind", &remind{Target: Target{room, bob, 7, ann, sent, parley.KindText}})
	command(91, "revise", &Edit{
		Target: Target{room, parley.UserID{}, 7, ann, sent, parley.KindText}, revision: &revision{2, true, true, 0},
		Hash: crc32.Checksum([]byte("\x15\x00"+`{"type":"shop.offer"}body`), castagnoli), Size: 25,
	})
	command(94, "fail", &Edit{
		Target: Target{room, parley.UserID{}, 7, ann, sent, parley.KindText},
		Hash:   ^crc32.Checksum([]byte("half"), castagnoli), Size: 4, finishes: true, fails: true,
	})

	bans, err := decodeBans(g["companion bans"])
	same(bans, &bansRow{[]parley.UserID{ann, bob}, map[parley.UserID]int64{bob: end}, nil}, err)
	account, err := decodeAccountRow(g["row account"])
	same(account.service, true, err)
	var silent, unread, deleted event
	same(&deleted, &event{kind: 22, conversation: room}, deleted.change(g["change deleted"]))
	same(&silent, &event{kind: 1, conversation: room, actor: ann, version: 33, seq: 15, size: 49, silent: true},
		silent.change(g["change silent"]))
	same(&unread, &event{kind: 28, flags: 3, conversation: room, user: ann, version: 33, seq: 18, detail: 2, last: 20},
		unread.change(g["change unread"]))

	r, err := decodeConversationRow(image{row: g["row extended"]})
	if err != nil {
		t.Fatal(err)
	}
	same(r.tagged, rowFields{
		present: true, backendOwned: true,
		controls: parley.Controls{
			Frozen: true, FrozenByBackend: true, Locked: true, SlowMode: 30 * time.Second, Permissions: [32]parley.Role{12: 4},
		},
		notices:  rowMember{lastOwn: 15, streams: []stream{{streamID, 9, 15, 0xdeadbeef}}},
		silences: map[parley.UserID]int64{bob: end}, reminded: map[parley.UserID]int64{ann: 20},
		backendSilences: map[parley.UserID]int64{bob: end},
	}, nil)
}

func TestGoldenLeave(t *testing.T) {
	g := goldenFile(t, "leave.golden")
	if c, err := DecodeRecord(record(rules.KindRemove, g["command remove"])); err != nil || !c.afterBlock {
		t.Errorf("the command is %+v: %v", c, err)
	}
	if r, err := decodeConversationRow(image{row: g["row controls"]}); err != nil || !r.tagged.leaveByBackend {
		t.Errorf("the row is %+v: %v", r, err)
	}
}
