package verify_test

import (
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
)

func TestPushTopics(t *testing.T) {
	v := &versioned{T: t, disk: vfs.NewCrashableMem()}
	v.Service = openWithRules(t, v.disk, 9)
	ann, addresses := v.user("ann"), chat.OpenPushAddresses(v.Service)
	for i, topic := range []string{"com.example.seller", "", strings.Repeat("x", 255)} {
		a := parley.PushAddress{Provider: parley.APNs, Address: strings.Repeat("ab", i+1), Topic: topic}
		v.want(addresses.Set(t.Context(), ann, chat.Device{ID: parley.DeviceID{byte(i + 1)}}, a), nil)
	}
	v.verify()
}
