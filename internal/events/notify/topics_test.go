package notify

import (
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
)

func TestDevicesWithATopicFromThePreviousRelease(t *testing.T) {
	sent := recipient{
		Devices:      []chat.PushTarget{{PushAddress: parley.PushAddress{Address: "buyer"}}},
		TopicDevices: []chat.PushTarget{{PushAddress: parley.PushAddress{Address: "seller", Topic: "com.example.seller"}}},
	}
	if got := sent.unpacked().Devices; len(got) != 2 || got[1].Topic != "com.example.seller" {
		t.Errorf("the devices are %+v", got)
	}
}
