package chat

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

var goldenPublication = rules.Publication{
	DeviceKey: DeviceKey{User: goldenAnn, Device: goldenDevice.ID, Key: [32]byte{0: 0x5e, 31: 7}}, Serial: 3, Incarnation: 9,
	OneTimeExpires: 4102444800000000, LastResortExpires: 4102444801000000,
	Packages: []rules.StoredPackage{
		{Fingerprint: [8]byte{1}, Data: []byte("one-time")},
		{Fingerprint: [8]byte{2}, Data: []byte("last resort")},
	},
}

func goldenKeyCommands() map[uint8][]byte {
	return map[uint8][]byte{
		rules.KindPublishKeys:   goldenPublication.Body(),
		rules.KindClaimKey:      rules.AppendU64(rules.AppendDeviceKey(nil, &goldenPublication.DeviceKey), 9),
		rules.KindEraseKeys:     rules.AppendActor(nil, rules.KeyLogOf(goldenAnn), goldenAnn),
		rules.KindEndRevocation: rules.AppendU64(nil, 1),
	}
}

// openKeyStore returns a store in which the golden device has replaced its signature key.
func openKeyStore(t *testing.T) *world {
	w := open(t, Options{Engine: engine.Options{Partitions: 1}})
	first, device := goldenPublication, goldenDevice
	device.Epoch = 1
	first.Key[0], first.Serial, first.Packages = 0x4e, 1, first.Packages[1:]
	for _, c := range []engine.Command{
		{Kind: rules.KindUser, Body: rules.AppendUser(nil, goldenAnn, "ann")},
		{Kind: rules.KindConnect, Body: rules.AppendConnect(nil, goldenAnn, &device)},
		{Kind: rules.KindPublishKeys, Body: first.Body()},
		{Kind: rules.KindPublishKeys, Body: goldenPublication.Body()},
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
	w.check(w.engine.Look(w.t.Context(), 0, rules.KeyLogOf(goldenAnn), func(v *engine.View, log *engine.Conversation) {
		fmt.Fprintf(&out, "key log %d %x\n", log.Last(), log.Row())
		if err := w.machine.CheckConversation(log.Row()); err != nil {
			w.t.Error(err)
		}
		for _, k := range []engine.Key{rules.KeyRingKey(goldenAnn), rules.RevocationsKey} {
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
	for kind := rules.KindPublishKeys; kind <= rules.KindEndRevocation; kind++ {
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
		f.Add(kind-rules.KindPublishKeys, body)
		f.Add(kind-rules.KindPublishKeys, body[:len(body)-1])
	}
	f.Fuzz(func(t *testing.T, kind uint8, body []byte) {
		w := openKeyStore(t)
		before := w.keyRows()
		r := w.raw(engine.Command{
			Kind: rules.KindPublishKeys + kind%(rules.KindEncrypt-rules.KindPublishKeys),
			Body: body[:min(len(body), 8<<10)],
		})
		if after := w.keyRows(); (r.Code != parley.OK || r.Repeat) && after != before {
			t.Errorf("%+v, but the rows changed from\n%sto\n%s", r, before, after)
		}
	})
}

var update = flag.Bool("update", false, "write testdata anew")

var (
	goldenRoom = parley.ConversationID{0: 0xc0, 15: 1}
	goldenAnn  = parley.UserID{0: 0xa0, 15: 1}

	goldenDevice = rules.AccountDevice{
		ID: parley.DeviceID{0: 0xd0, 15: 3}, Name: "Änn's phone", Platform: "Android",
		Token: [16]byte{0: 0xe0, 15: 4}, Expires: 1767229200000000, Epoch: 1767225600000001,
	}
)
