package rules

import (
	"bytes"
	"fmt"
	"os"
	"testing"

	"github.com/parleychat/parley"
)

func TestGoldenDeletion(t *testing.T) {
	const path, at = "testdata/deletion.golden", 1767225600000000
	direct := newConversation(7, parley.Direct, Info{Metadata: "{}"}, at).joined([]parley.UserID{goldenAnn, goldenBob}, 0).withGroupState(1)
	direct.Member(goldenBob).SetFlag(FlagBlocks, true)
	now := fmt.Appendf(nil, "command delete-conversation %x\ncommand purge-messages %x\nrow user-suspended %x\nrow purges %x\n",
		AppendDeletion(nil, goldenRoom, at), AppendPurge(nil, goldenRoom, 64, 127),
		(&User{Tenant: 7, Created: at, Subject: "ann", Suspended: true}).AppendTo(nil), (&purges{[]Purge{{goldenRoom, 7, 128}}}).AppendTo(nil))
	for i, row := range []Conversation{goldenConversation().emptied(300, at), direct.emptied(300, at)} {
		if err := CheckConversation(row); err != nil || row.Floor() != 300 || row.Info() != (Info{}) || row.Deleted() != (i == 0) {
			t.Errorf("row %d has floor %d, texts %+v and deleted=%v: %v", i, row.Floor(), row.Info(), row.Deleted(), err)
		}
		now = fmt.Appendf(now, "conversation deleted-%v %x\n", row.Kind(), []byte(row))
	}
	if *update {
		if err := os.WriteFile(path, now, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if golden, err := os.ReadFile(path); err != nil || !bytes.Equal(golden, now) {
		t.Errorf("the encodings differ from %s (%v):\n%s", path, err, now)
	}
}
