package rules

import (
	"encoding/hex"
	"testing"
)

func TestGoldenRewind(t *testing.T) {
	const golden = "01" + "0807060504030201" + "1817161514131211" + "2100000000000000"
	want := Rewind{From: 0x0102030405060708, To: 0x1112131415161718, Index: 33}
	b := want.AppendTo(nil)
	if got := hex.EncodeToString(b); got != golden {
		t.Errorf("the row is %s, want %s", got, golden)
	}
	if row, err := decodeRewind(b); err != nil || *row.(*Rewind) != want {
		t.Errorf("it decodes to %+v, %v", row, err)
	}
	if _, err := decodeRewind(b[:len(b)-1]); err == nil {
		t.Error("a short row is accepted")
	}
}
