package kafka

import (
	"encoding/json"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/events/push"
)

// A notifier of 0.6.0 skips records of another version than 1, and ignores unknown fields.
func TestAnOlderNotifierSkipsAnAddressWithATopic(t *testing.T) {
	for topic, want := range map[string]int{"": 1, "com.example.seller": 2} {
		record, err := notificationRecordOf(&push.Notification{Address: parley.PushAddress{Provider: parley.APNs, Address: "ab", Topic: topic}})
		check(t, err)
		var read struct {
			V     int    `json:"v"`
			Topic string `json:"apns_topic"`
		}
		check(t, json.Unmarshal(record.Value, &read))
		if read.V != want || read.Topic != topic {
			t.Errorf("the record for the topic %q is %s", topic, record.Value)
		}
	}
}
