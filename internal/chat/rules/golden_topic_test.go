package rules

import (
	"bytes"
	"fmt"
	"os"
	"testing"

	"github.com/parleychat/parley"
)

func TestGoldenPushTopic(t *testing.T) {
	const path = "testdata/push_topic.golden"
	address := parley.PushAddress{Provider: parley.APNs, Address: "ab12", HidePreview: true, Topic: "com.example.seller"}
	command := AppendPushAddress(append(AppendDevice(nil, goldenAnn, parley.DeviceID{1}), make([]byte, 16+8)...), &address)
	account := Account{Devices: []AccountDevice{
		{ID: parley.DeviceID{1}, Push: &DevicePush{address, 7}},
		{ID: parley.DeviceID{2}, Push: &DevicePush{parley.PushAddress{Provider: parley.APNs, Address: "cd34"}, 8}},
	}}
	row := account.AppendTo(nil)
	now := fmt.Appendf(nil, "set-push %x\nrow account %x\n", command, row)
	if *update {
		if err := os.WriteFile(path, now, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if golden, err := os.ReadFile(path); err != nil || !bytes.Equal(golden, now) {
		t.Errorf("the encodings differ from %s (%v):\n%s", path, err, now)
	}
	if back, err := decodeAccount(row); err != nil || back.Devices[0].Push.Topic != address.Topic || back.Devices[1].Push.Topic != "" {
		t.Errorf("the row reads back as %+v: %v", back, err)
	}
	whole := AppendPushAddress(nil, &address)
	without := whole[:len(whole)-len(address.Topic)-1]
	for name, b := range map[string][]byte{
		"a missing topic":   without,
		"an empty topic":    AppendText(bytes.Clone(without), ""),
		"a long topic":      AppendText(bytes.Clone(without), string(make([]byte, PushTopicMax+1))),
		"an unknown option": append([]byte{whole[0], whole[1] | 8}, whole[2:]...),
	} {
		d := Decoder{Rest: b}
		if d.PushAddress(); d.Whole() {
			t.Errorf("%s was accepted", name)
		}
	}
}
