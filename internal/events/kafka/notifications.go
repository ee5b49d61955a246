package kafka

import (
	"context"
	"encoding/json"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/events/push"
)

// version is that of the records below. Adding a field does not change it.
const version = 1

// versionWithTopic is that of a notification with an APNs topic. A notifier that ignored the field would send it for another app.
const versionWithTopic = 2

// versionOf returns the version of a notification for an APNs topic, which may be empty.
func versionOf(topic string) int {
	if topic != "" {
		return versionWithTopic
	}
	return version
}

// notificationRecord is the value of a record in the notifications topic. The key is the user's ID.
type notificationRecord struct {
	Version     int                 `json:"v"`
	User        userID              `json:"user_id"`
	Provider    parley.PushProvider `json:"provider"`
	Address     string              `json:"address"`
	P256DH      []byte              `json:"p256dh,omitempty"`
	Auth        []byte              `json:"auth,omitempty"`
	HidePreview bool                `json:"hide_preview,omitempty"`
	DataOnly    bool                `json:"data_only,omitempty"`
	Topic       string              `json:"apns_topic,omitempty"`
	Registered  time.Time           `json:"registered"`
	Expires     time.Time           `json:"expires"`
	Content     push.Content        `json:"content"`
	Transient   bool                `json:"transient,omitempty"`

	// Retain is set, with only the version and the user, in a record of Queue.Retain.
	Retain *[]string `json:"retain,omitempty"`
}

// feedbackRecord is the value of a record in the feedback topic. The key is the user's ID.
type feedbackRecord struct {
	Version int       `json:"v"`
	User    userID    `json:"user_id"`
	Address string    `json:"address"`
	Since   time.Time `json:"since"`
}

// userID is a UUID in JSON.
type userID parley.UserID

func (u userID) MarshalText() ([]byte, error) { return []byte(parley.UserID(u).String()), nil }

func (u *userID) UnmarshalText(text []byte) error {
	id, err := parley.ParseConversationID(string(text)) // all IDs have the same form
	*u = userID(id)
	return err
}

func newRecord(user parley.UserID, value any) (kgo.Record, error) {
	text, err := json.Marshal(value)
	return kgo.Record{Key: []byte(user.String()), Value: text}, err
}

// Queue writes notifications to the notifications topic.
type Queue struct{ *producer }

// NewQueue returns a push.Queue that ConsumeNotifications reads.
func (k *Cluster) NewQueue() *Queue { return &Queue{k.newProducer(k.notificationsTopic())} }

// Enqueue implements push.Queue. It returns when Kafka has stored the batch.
func (q *Queue) Enqueue(ctx context.Context, batch []push.Notification) (err error) {
	if len(batch) == 0 {
		return nil
	}
	records := make([]kgo.Record, len(batch))
	for i := range batch {
		records[i], err = notificationRecordOf(&batch[i])
		if err != nil {
			return err
		}
	}
	return q.write(ctx, records)
}

func notificationRecordOf(n *push.Notification) (kgo.Record, error) {
	a := &n.Address
	return newRecord(n.User, notificationRecord{
		versionOf(a.Topic), userID(n.User), a.Provider, a.Address, a.P256DH, a.Auth, a.HidePreview, a.DataOnly, a.Topic,
		n.Registered, n.Expires, n.Content, n.Transient, nil,
	})
}

// Retain implements push.Queue. The records follow the users' notifications in their partitions.
func (q *Queue) Retain(ctx context.Context, users []push.Registered) (err error) {
	records := make([]kgo.Record, len(users))
	for i, u := range users {
		records[i], err = retainRecord(u)
		if err != nil {
			return err
		}
	}
	return q.write(ctx, records)
}

func retainRecord(u push.Registered) (kgo.Record, error) {
	addresses := append([]string{}, u.Addresses...) // not null
	return newRecord(u.User, notificationRecord{Version: version, User: userID(u.User), Retain: &addresses})
}

// Feedback writes invalid addresses to the feedback topic.
type Feedback struct{ *producer }

// NewFeedback returns the writer whose reports ConsumeFeedback reads.
func (k *Cluster) NewFeedback() *Feedback { return &Feedback{k.newProducer(k.feedbackTopic())} }

// Report returns when Kafka has stored the report.
func (f *Feedback) Report(ctx context.Context, v push.Invalid) error {
	record, err := newRecord(v.User, feedbackRecord{version, userID(v.User), v.Address, v.Since})
	if err != nil {
		return err
	}
	return f.write(ctx, []kgo.Record{record})
}

// ConsumeFeedback calls invalid, at least once, for each address that a notifier reports.
func (k *Cluster) ConsumeFeedback(invalid func(context.Context, push.Invalid) error) *Consumer {
	handle := func(ctx context.Context, records []*kgo.Record) (skipped dropped, err error) {
		for _, record := range records {
			var r feedbackRecord
			if json.Unmarshal(record.Value, &r) != nil || r.Version != version || r.Address == "" {
				skipped.malformed++
			} else if err := invalid(ctx, push.Invalid{User: parley.UserID(r.User), Address: r.Address, Since: r.Since}); ctx.Err() != nil {
				return skipped, ctx.Err()
			} else if err != nil { // not retried, so that one report cannot block the rest
				k.logger.Warn("cannot remove an invalid push address; its next notification reports it again", "err", err)
			}
		}
		return skipped, nil
	}
	c := &Consumer{
		cluster:  k,
		topic:    k.feedbackTopic(),
		group:    k.name + "-feedback",
		handle:   handle,
		finished: func() bool { return true },
	}
	return c.start()
}
