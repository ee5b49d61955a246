package node

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/events"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// reminders returns the conversation and the user of each event with a new ID, sorted.
func (r *webhookReceiver) reminders(t *testing.T) (list []string) {
	seen := map[string]bool{}
	for _, q := range r.requests() {
		var batch []struct {
			ID, Subject string
			Data        struct{ Users []struct{ User string } }
		}
		if err := json.Unmarshal([]byte(q.Body), &batch); err != nil {
			t.Fatal(err)
		}
		for _, e := range batch {
			if !seen[e.ID] {
				seen[e.ID], list = true, append(list, e.Subject+" "+e.Data.Users[0].User)
			}
		}
	}
	slices.Sort(list)
	return list
}

func TestOneReminderThroughKillsOnShards(t *testing.T) {
	t.Parallel()
	r, users := newWebhookReceiver(t, http.StatusOK), usersOfHalves()
	w := &registryWorld{trio: startShards(t, 1, 2, func(_ int, c *ReplicaConfig) {
		c.Events.RemindAfter, c.Webhooks = time.Hour, []Webhook{r.endpoint("", "conversation.unread")}
	})}
	for _, u := range users {
		connect(t, w.nodes[0], u, wire.Binary)
	}
	reader := connect(t, w.nodes[0], "reader", wire.Binary)
	w.sender = connect(t, w.nodes[0], "sender", wire.Binary)
	var want []string
	// write sends a message to a new group, which users leave unread unless it is deleted.
	write := func(room *registryRoom, deleted bool) uint64 {
		m := w.sender.persist(w.sender.text(room.id[:], 1, "hello"))
		if wantCode(t, m, parley.OK); deleted {
			wantCode(t, w.sender.persist(streamed{room.id[:], m.Sent.Seq}.delete()), parley.OK)
		} else {
			want = append(want, room.id.String()+" "+users[0], room.id.String()+" "+users[1])
		}
		return m.Sent.Seq
	}
	for _, id := range halfShards {
		write(w.room(id, users), true)
		room := w.room(id, []string{users[0], users[1], "reader"})
		mark := &wire.Mark{Conversation: room.id[:], Read: write(room, false)}
		wantCode(t, reader.persist(&wire.Request{Acknowledge: &wire.Acknowledge{Marks: []*wire.Mark{mark}}}), parley.OK)
	}

	w.configs[0].Events.RemindAfter = time.Millisecond // as if the hour had passed
	for round := range 2 {
		w.kill(0)
		w.start(0)
		w.awaitShards(2)
		if round > 0 { // as if the kill had lost the position
			testenv.Await(t, func() error {
				_, l := w.shardLeader(0)
				return l.consumers.hub.Replay(t.Context(), "reminders", events.Oldest)
			})
		}
		w.sender = connect(t, w.nodes[0], "sender", wire.Binary)
		for _, id := range halfShards { // a wrong reminder would precede these
			write(w.room(id, users), false)
		}
		slices.Sort(want)
		testenv.Await(t, func() error {
			if got := r.reminders(t); !slices.Equal(got, want) {
				return fmt.Errorf("the reminders are %q, want %q", got, want)
			}
			return nil
		})
	}
}
