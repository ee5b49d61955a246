package rules

import (
	"bytes"
	"fmt"
	"os"
	"testing"

	"github.com/parleychat/parley"
)

func TestGoldenBackend(t *testing.T) {
	const path = "testdata/backend.golden"
	bob, account := []parley.UserID{goldenBob}, &Account{Name: "Ann", Privacy: parley.Nobody, HideReads: true, Metadata: `{"plan":"pro"}`}
	create := append(AppendCreate(nil, goldenRoom, goldenAnn, parley.Group, "ticket", bob), CreateOpenHistory|CreateByBackend)
	now := fmt.Appendf(nil, "command create %x\ncommand add %x\ncommand profile %x\nrow account %x\n",
		AppendText(AppendLongText(create, ""), ""), AppendShared(AppendAdd(nil, goldenRoom, goldenAnn, bob)),
		AppendProfile(nil, goldenAnn, ChangeMetadata, account), account.AppendTo(nil))
	if *update {
		if err := os.WriteFile(path, now, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if golden, err := os.ReadFile(path); err != nil || !bytes.Equal(golden, now) {
		t.Errorf("the encodings differ from %s (%v):\n%s", path, err, now)
	}
	read, err := decodeAccount(account.AppendTo(nil))
	if err != nil || read.Metadata != account.Metadata || read.Privacy != parley.Nobody || !read.HideReads {
		t.Errorf("the account reads back as %+v, %v", read, err)
	}
}
