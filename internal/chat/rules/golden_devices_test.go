package rules

import (
	"bytes"
	"fmt"
	"os"
	"testing"

	"github.com/parleychat/parley"
)

func TestGoldenDevices(t *testing.T) {
	const path = "testdata/devices.golden"
	cursor := NoteCursor{Entry: 7, At: 1767225600000000}
	note := Note{Conversation: goldenRoom, From: goldenAnn, Delivered: 300, Data: []byte("note")}
	erasure := NoteErasure{Conversation: goldenRoom, User: goldenBob, Next: cursor, Entries: []parley.SeqRange{{From: 2, To: 3}}}
	index := NoteIndex{NoteCursor: cursor, Erased: []parley.UserID{goldenBob}}
	now := fmt.Appendf(nil, "command note %x\ncommand erase-notes %x\ncommand set-device-list %x\ncompanion group-log %x\n",
		note.AppendTo(nil), erasure.AppendTo(nil), AppendDeviceList(nil, goldenAnn, 3, []byte("list")), index.encode())
	if *update {
		if err := os.WriteFile(path, now, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if golden, err := os.ReadFile(path); err != nil || !bytes.Equal(golden, now) {
		t.Errorf("the encodings differ from %s (%v):\n%s", path, err, now)
	}
}
