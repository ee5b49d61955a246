package e2eetest

import (
	"testing"

	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// TestDevicesOfAnEarlierRelease has both SDKs of the latest release in a group in which current devices
// confirm, link and resend. Then the current SDKs take over their stores. The fixtures of internal/test/compat
// have the stores of all releases.
func TestDevicesOfAnEarlierRelease(t *testing.T) {
	testenv.LongOnly(t)
	t.Parallel()
	must(t, buildRelease())
	d := deploy(t, 1)
	devices := d.signIn("ann go", "bob node", "cat released-go", "dan released-node")
	current, old, observer := devices[:2], devices[2:], d.observe("ann")
	c := old[0].create(true, "ann", "bob", "dan")
	observer.awaitKeys(c, devices...)
	var sent []message
	talk := func(topic string) {
		first := len(sent)
		for _, v := range devices {
			await(t, func() error { return unless(v.status(c).Member, "%s does not know the group", v.name) })
			text := topic + " from " + v.name
			seq := v.say(c, text+"?")
			v.do(nil, "edit", c, seq, text)
			sent = append(sent, message{Seq: seq, Text: text})
		}
		for _, v := range devices {
			for _, m := range sent[first:] {
				v.awaitText(c, m.Text)
			}
			v.do(nil, "markRead", c, sent[len(sent)-1].Seq)
		}
		for i, v := range current {
			text := sent[first+i].Text
			await(t, func() error {
				return unless(v.readBy(c, text, "cat") && v.readBy(c, text, "dan"), "%s lacks receipts", v.name)
			})
		}
	}
	talk("first")

	laptop, code := d.signIn("ann node")[0], ""
	laptop.do(&code, "encryption.linkCode")
	current[0].do(nil, "encryption.link", code)
	laptop.do(nil, "encryption.awaitLink")
	for _, m := range sent {
		laptop.awaitText(c, m.Text)
	}
	d.observe("eve")
	d.observe("cat").add(c, "eve")
	missed := "for eve"
	current[1].say(c, missed)
	eve := d.signIn("eve go")[0]
	await(t, func() error { return unless(len(current[1].resendRequests(c)) > 0, "eve has not asked") })
	current[1].do(nil, "encryption.approveResend", c, "eve")
	eve.awaitText(c, missed)
	devices = append(devices, laptop, eve)
	talk("second")

	for i, v := range old {
		v.stop()
		v.platform = []platform{goSDK, nodeJS}[i]
		v.launch()
		v.open()
		v.identify()
		for _, m := range sent {
			v.awaitText(c, m.Text)
		}
	}
	talk("third")
	for _, m := range observer.messages(c) {
		must(t, unless(m.Event.GetType() != wire.EventType_EVENT_ENCRYPTION_RESET, "%s has reset the group", m.From))
	}
}
