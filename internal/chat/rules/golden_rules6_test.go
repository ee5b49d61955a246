package rules

import (
	"bytes"
	"fmt"
	"os"
	"testing"

	"github.com/parleychat/parley"
)

func TestGoldenRules6(t *testing.T) {
	const path = "testdata/rules6.golden"
	texts := Info{Metadata: `{"product":42}`, withheld: 2}
	row := newConversation(parley.DefaultTenant, parley.Direct, texts, 1).joined([]parley.UserID{goldenAnn, goldenBob}, 0)
	row.Place(0).sent(1, true)
	row.Place(0).setReplyFailed(true)
	now := fmt.Appendf(nil, "row direct %x\n", []byte(row))
	if *update {
		if err := os.WriteFile(path, now, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if golden, err := os.ReadFile(path); err != nil || !bytes.Equal(golden, now) {
		t.Errorf("the encoding differs from %s (%v):\n%s", path, err, now)
	}
	if err := CheckConversation(row); err != nil || row.Info() != texts || row.Place(0).Role() != parley.RoleMember {
		t.Errorf("the row reads back as %+v with role %v: %v", row.Info(), row.Place(0).Role(), err)
	}
}
