package lastseen

import (
	"testing"
	"time"

	"github.com/parleychat/parley"
)

var now = time.Unix(1_800_000_000, 0)

// A device that reconnects before its update is logged must not be logged as gone. After a crash
// its user would count as last seen then, although they stayed.
func TestReconnectCancelsUpdate(t *testing.T) {
	tracker, u, phone, laptop := NewTracker(nil, 8), parley.UserID{1}, parley.DeviceID{1}, parley.DeviceID{2}
	for _, d := range []parley.DeviceID{phone, laptop} {
		tracker.Connect(u, d)
		tracker.Disconnect(u, d, now)
	}
	tracker.Connect(u, phone)
	if got := tracker.take(); len(got) != 1 || got[0].Device != laptop {
		t.Errorf("logged %v", got)
	}
	tracker.Disconnect(u, phone, now.Add(time.Second))
	if got := tracker.take(); len(got) != 1 || got[0].Device != phone || !got[0].At.Equal(now.Add(time.Second)) {
		t.Errorf("logged %v", got)
	}
}

// A rejected update is retried unless the device has reconnected, and its time is known meanwhile.
func TestRejectedUpdatesAreRetried(t *testing.T) {
	tracker, back, gone, d := NewTracker(nil, 2), parley.UserID{1}, parley.UserID{2}, parley.DeviceID{1}
	for _, u := range []parley.UserID{back, gone} {
		tracker.Connect(u, d)
		tracker.Disconnect(u, d, now)
	}
	rejected := tracker.take()
	tracker.Connect(back, d)
	for range 3 {
		tracker.retry(rejected)
		rejected = tracker.take()
		if len(rejected) != 1 || rejected[0].User != gone {
			t.Fatalf("retried %v", rejected)
		}
		if at := tracker.leftAt(gone); !at.Equal(now) {
			t.Errorf("last seen at %v", at)
		}
	}
	tracker.retry(append(rejected, rejected[0], rejected[0]))
	if tracker.Len() != 2 || tracker.Dropped.Load() != 1 {
		t.Errorf("%d are pending, %d were dropped", tracker.Len(), tracker.Dropped.Load())
	}
}
