package kafka

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/events/push"
	"github.com/parleychat/parley/internal/test/kafkatest"
	"github.com/parleychat/parley/internal/test/testenv"
)

func TestNotifierCancelsEndedRegistrations(t *testing.T) {
	bob, cat := parley.UserID{1}, parley.UserID{2}
	var records []*kgo.Record
	add := func(r kgo.Record, err error) {
		check(t, err)
		records = append(records, &r)
	}
	add(newRecord(bob, notificationRecord{Version: version, User: userID(bob), Address: "phone"}))
	add(newRecord(cat, notificationRecord{Version: version, User: userID(cat), Address: "phone"}))
	add(retainRecord(push.Registered{User: bob}))
	local := &localQueue{received: make(chan push.Notification, len(records))}
	skipped, err := (&notifier{local: local, stats: local.Stats}).handle(t.Context(), records)
	if check(t, err); skipped.malformed != 0 || len(local.received) != 1 || (<-local.received).User != cat {
		t.Errorf("skipped %+v, want only cat's notification to be queued", skipped)
	}
	if len(local.retained) != 1 || local.retained[0].User != bob || len(local.retained[0].Addresses) != 0 {
		t.Errorf("retained %v, want none of bob's addresses", local.retained)
	}
}

// testLateNotifier has a notifier start on a backlog, in which bob loses his phone some batches later.
func testLateNotifier(t *testing.T, b *kafkatest.Broker) {
	k, bob := open(t, plainConfig(b, "late")), parley.UserID{1}
	q := k.NewQueue()
	defer q.Close()
	var records []kgo.Record
	add := func(r kgo.Record, err error) {
		check(t, err)
		records = append(records, r)
	}
	for range 2 * pollMax {
		add(newRecord(bob, notificationRecord{Version: version, User: userID(bob), Address: "phone"}))
	}
	add(newRecord(bob, notificationRecord{Version: version, User: userID(bob), Address: "tablet"}))
	add(retainRecord(push.Registered{User: bob, Addresses: []string{"tablet"}}))
	add(newRecord(bob, notificationRecord{Version: version, User: userID(bob), Address: "new phone"}))
	check(t, q.write(t.Context(), records))
	time.Sleep(behindAfter)
	local := &localQueue{received: make(chan push.Notification, len(records))}
	c := k.ConsumeNotifications(local)
	defer c.Close()
	testenv.Eventually(t, "the backlog is read", func() bool { return c.Stats().Records == uint64(len(records)) })
	if n := len(local.received); n != 2 || (<-local.received).Address.Address != "tablet" {
		t.Errorf("queued %d notifications, want those for the tablet and the new phone", n)
	}
}

// testLookaheadAfterLostRecords prepares late batches whose records Kafka no longer has. No further record arrives, so a
// lookahead that waits for one would stop the notifier.
func testLookaheadAfterLostRecords(t *testing.T, b *kafkatest.Broker) {
	k, bob := open(t, plainConfig(b, "lost")), parley.UserID{1}
	topic := k.notificationsTopic()
	c, err := k.newClient(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	check(t, err)
	defer c.close()
	_, err = topic.ensure(t.Context(), c)
	check(t, err)
	for partition, want := range []struct {
		name             string
		start, end, late int64
		read             int64 // by an earlier lookahead
		cancelled        bool
	}{
		{name: "empty", late: 5},
		{name: "ends at the batch", end: 5, late: 5},
		{name: "ends before the batch", end: 3, late: 5},
		{name: "all expired", start: 5, end: 5, late: 1},
		{name: "some expired", start: 4, end: 5, late: 1, cancelled: true},
		{name: "written again", end: 5, late: 1, read: 9, cancelled: true},
		{name: "written again up to the last read", end: 5, late: 1, read: 5, cancelled: true},
	} {
		late := &kgo.Record{Partition: int32(partition), Offset: want.late, Timestamp: time.Now().Add(-time.Hour)}
		for range want.end {
			r, err := retainRecord(push.Registered{User: bob})
			check(t, err)
			r.Topic = topic.name
			r.Partition = late.Partition
			check(t, c.ProduceSync(t.Context(), &r).FirstErr())
		}
		deleteRecords(t, c, topic.name, late.Partition, want.start)
		ahead := &lookahead{k, map[int32]*partitionAhead{
			late.Partition: {handled: late.Offset - 1, read: want.read, used: time.Now(), retained: map[userID]retention{}},
		}}
		if err := ahead.prepare(t.Context(), []*kgo.Record{late}); err != nil {
			t.Errorf("%s: %v", want.name, err)
		} else if got := ahead.cancels(late, &notificationRecord{User: userID(bob), Address: "phone"}); got != want.cancelled {
			t.Errorf("%s: cancelled is %v, want %v", want.name, got, want.cancelled)
		}
	}
}

// deleteRecords deletes the records before an offset, as retention does.
func deleteRecords(t *testing.T, c *client, topic string, partition int32, before int64) {
	if before == 0 {
		return
	}
	request := kmsg.NewPtrDeleteRecordsRequest()
	request.Topics = []kmsg.DeleteRecordsRequestTopic{
		{Topic: topic, Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Partition: partition, Offset: before}}},
	}
	response, err := request.RequestWith(t.Context(), c)
	check(t, err)
	check(t, kerr.ErrorForCode(response.Topics[0].Partitions[0].ErrorCode))
}
