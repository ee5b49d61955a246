package rules

import (
	"bytes"
	"fmt"
	"os"
	"reflect"
	"testing"

	"github.com/parleychat/parley"
)

func TestGoldenStreamed(t *testing.T) {
	const path = "testdata/streamed.golden"
	placeholder := parley.Draft{
		Conversation: goldenRoom,
		Stream:       7,
		Number:       1,
		Kind:         parley.KindText,
		Extras:       parley.Extras{ReplyTo: 2, Streaming: true},
	}
	reply := OpenReply{Tenant: 9, Conversation: goldenRoom, Seq: 3, Author: goldenAnn, At: 1767225600000000}
	target, row := reply.Target(goldenAnn), &openReplies{[]OpenReply{reply}}
	block := AmendedBlock{
		{Place: 3, Flags: flagStreamed, Kind: parley.KindText, Version: 5, at: 1767225601000000, Edit: 1, hash: bodyHash([]byte("text"))},
	}
	now := fmt.Appendf(nil, "command send %x\ncommand finish %x\nrow open-replies %x\ncompanion amendments %x\n",
		AppendSend(nil, goldenAnn, &placeholder), append(AppendTarget(nil, &target), "text"...), row.AppendTo(nil), block.encode())
	if *update {
		if err := os.WriteFile(path, now, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if golden, err := os.ReadFile(path); err != nil || !bytes.Equal(golden, now) {
		t.Errorf("the encodings differ from %s (%v):\n%s", path, err, now)
	}
	if read, err := decodeOpenReplies(row.AppendTo(nil)); err != nil || !reflect.DeepEqual(read, row) {
		t.Errorf("the row reads as %+v, %v", read, err)
	}
	if _, err := decodeOpenReplies(append(row.AppendTo(nil), 0)); err == nil {
		t.Error("a row with a partial entry was accepted")
	}
	if n := block.Edits(); n != 0 {
		t.Errorf("a finished reply uses %d of the edits that its neighbours share", n)
	}
}
