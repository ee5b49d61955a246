package rules

import (
	"bytes"
	"fmt"
	"os"
	"testing"
)

func TestGoldenNameIssuedAndNoticeList(t *testing.T) {
	const path = "testdata/names.golden"
	account, list := Account{Name: "Ann", Metadata: `{"a":1}`, NameIssued: 1_800_000_000_000_000}, NoticeListOf(goldenAnn)
	command, row := AppendProfile(nil, goldenAnn, ChangeName|ChangeMetadata|ChangeNameIssued, &account), account.AppendTo(nil)
	now := fmt.Appendf(nil, "profile %x\nrow account %x\nnotice list %x\n", command, row, list[:])
	if *update {
		if err := os.WriteFile(path, now, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if golden, err := os.ReadFile(path); err != nil || !bytes.Equal(golden, now) {
		t.Errorf("the encodings differ from %s (%v):\n%s", path, err, now)
	}
	if back, err := decodeAccount(row); err != nil || back.NameIssued != account.NameIssued || back.Privacy != account.Privacy {
		t.Errorf("the row reads back as %+v: %v", back, err)
	}
}
