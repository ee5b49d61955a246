package rules

import (
	"encoding/hex"
	"strings"
	"testing"

	"github.com/parleychat/parley"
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

func TestImportedHide(t *testing.T) {
	for version, want := range map[uint32]parley.Code{Version8: parley.BadRequest, Version9: parley.OK} {
		r := newRigAt(t, parley.Channel, version)
		hideFirst := func(u parley.UserID) []byte { return append(AppendActor(nil, r.id, u), 1, 1) }
		r.expect(parley.NotMember, r.try(KindHide, hideFirst(bob)))
		r.expect(want, r.try(KindHide, MarkImported(hideFirst(bob))))
		r.crash()
		f, err := DecodeFollower(r.look(FollowerOf(r.id, bob)))
		same(t, err, nil)
		same(t, f.hides, want == parley.OK)
	}
	r := newRig(t, parley.Group)
	r.expect(parley.BadRequest, r.try(KindHide, MarkImported(append(AppendActor(nil, r.id, ann), 1, 1))))
}
