package chat

import (
	"bytes"
	"fmt"
	"os"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

var goldenPublication = publication{
	DeviceKey: DeviceKey{goldenAnn, goldenDevice.ID, [32]byte{0: 0x5e, 31: 7}}, serial: 3, incarnation: 9,
	oneTimeExpires: 4102444800000000, lastResortExpires: 4102444801000000,
	packages: []storedPackage{{[8]byte{1}, []byte("one-time")}, {[8]byte{2}, []byte("last resort")}},
}

func goldenKeyCommands() map[uint8][]byte {
	return map[uint8][]byte{
		kindPublishKeys:   goldenPublication.body(),
		kindClaimKey:      appendU64(appendDeviceKey(nil, &goldenPublication.DeviceKey), 9),
		kindEraseKeys:     appendActor(nil, keyLogOf(goldenAnn), goldenAnn),
		kindEndRevocation: appendU64(nil, 1),
	}
}

// openKeyStore returns a store in which the golden device has replaced its signature key.
func openKeyStore(t *testing.T) *world {
	w := open(t, Options{Engine: engine.Options{Partitions: 1}})
	first := goldenPublication
	first.Key[0], first.serial, first.packages = 0x4e, 1, first.packages[1:]
	for _, c := range []engine.Command{
		{Kind: kindUser, Body: appendUser(nil, goldenAnn, "ann")},
		{Kind: kindConnect, Body: appendConnect(nil, goldenAnn, &goldenDevice, 1)},
		{Kind: kindPublishKeys, Body: first.body()},
		{Kind: kindPublishKeys, Body: goldenPublication.body()},
	} {
		if r := w.raw(c); r.Code != parley.OK || r.Repeat {
			t.Fatalf("command %d: %+v", c.Kind, r)
		}
	}
	return w
}

// keyRows prints the rows of the key directory, and checks that each can be decoded.
func (w *world) keyRows() string {
	var out bytes.Buffer
	w.check(w.engine.Look(w.t.Context(), 0, keyLogOf(goldenAnn), func(v *engine.View, log *engine.Conversation) {
		fmt.Fprintf(&out, "key log %d %x\n", log.Last(), log.Row())
		if err := w.machine.CheckConversation(log.Row()); err != nil {
			w.t.Error(err)
		}
		for _, k := range []engine.Key{keyRingKey(goldenAnn), revocationsKey} {
			if slot := v.Find(k); slot != nil {
				b := slot.Row().AppendTo(nil)
				fmt.Fprintf(&out, "table %d %x\n", k.Table, b)
				if row, err := w.machine.DecodeRow(k, b); err != nil || !bytes.Equal(row.AppendTo(nil), b) {
					w.t.Errorf("table %d: %x is decoded as %+v, %v", k.Table, b, row, err)
				}
			}
		}
	}))
	return out.String()
}

func TestKeysGolden(t *testing.T) {
	const path = "testdata/keys.golden"
	w := openKeyStore(t)
	got := w.keyRows()
	for kind := kindPublishKeys; kind <= kindEndRevocation; kind++ {
		got += fmt.Sprintf("command %d %x\n", kind, goldenKeyCommands()[kind])
	}
	if *update {
		w.check(os.WriteFile(path, []byte(got), 0o600))
	}
	want, err := os.ReadFile(path)
	if w.check(err); got != string(want) {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

// Any command of the key directory is applied or rejected, and a rejection changes nothing.
func FuzzApplyKeys(f *testing.F) {
	for kind, body := range goldenKeyCommands() {
		f.Add(kind-kindPublishKeys, body)
		f.Add(kind-kindPublishKeys, body[:len(body)-1])
	}
	f.Fuzz(func(t *testing.T, kind uint8, body []byte) {
		w := openKeyStore(t)
		before := w.keyRows()
		r := w.raw(engine.Command{Kind: kindPublishKeys + kind%(kindEncrypt-kindPublishKeys), Body: body[:min(len(body), 8<<10)]})
		if after := w.keyRows(); (r.Code != parley.OK || r.Repeat) && after != before {
			t.Errorf("%+v, but the rows changed from\n%sto\n%s", r, before, after)
		}
	})
}
