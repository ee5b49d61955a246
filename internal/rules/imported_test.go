package rules

import (
	"encoding/hex"
	"strings"
	"testing"

	"github.com/parleychat/parley/engine"
)

func TestImportedEditBytes(t *testing.T) {
	r := Revision{After: 3, Imported: 0x0102, Body: []byte("a")}
	same(t, hex.EncodeToString(r.AppendTo(nil)), "0300000000"+"02"+"0201000000000000"+"0000"+"61")
	got, ok := RevisionOf(&engine.Command{Kind: KindRevise, Body: r.AppendTo(make([]byte, TargetSize))})
	same(t, ok, true)
	same(t, got, r)

	r.Imported = -1
	_, ok = RevisionOf(&engine.Command{Kind: KindRevise, Body: r.AppendTo(make([]byte, TargetSize))})
	same(t, ok, false)
}

func TestImportedReactionBytes(t *testing.T) {
	reactions := []Reaction{{emoji: "a", imported: true}}
	row := AmendedBlock{{Reactions: reactions}}.encode()
	same(t, hex.EncodeToString(row), "61"+strings.Repeat("00", 25)+"0100"+strings.Repeat("00", 16)+"8161"+"00")
	list, err := DecodeAmendments(row)
	same(t, err, nil)
	same(t, list[0].Reactions, reactions)
}
