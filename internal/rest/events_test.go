package rest

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/events"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
)

func startWithEvents(t *testing.T, o Options, consumers ...events.Consumer) *server {
	t.Helper()
	s := start(t, o)
	s.consumers = append([]events.Consumer{}, consumers...)
	s.restart()
	return s
}

// newKey creates an API key and waits until the server accepts it.
func (s *server) newKey(tenant parley.TenantID, scopes ...auth.Scope) string {
	s.t.Helper()
	key, err := auth.CreateAPIKey(s.dir, "test", tenant, scopes...)
	s.check(err)
	testenv.Eventually(s.t, "the key", func() bool { return s.ask(key, "GET /admin/users", "").status != http.StatusUnauthorized })
	return key
}

// feedPage has the envelope of the specification, and reply.into allows no other field.
type feedPage struct {
	Events []cloudEvent
	Cursor string
	More   bool
}

// poll starts a long poll, and returns once it waits.
func (s *server) poll(key string) <-chan reply {
	s.t.Helper()
	waiting := func() int {
		s.api.polls.mu.Lock()
		defer s.api.polls.mu.Unlock()
		return s.api.polls.total
	}
	before, replies := waiting(), make(chan reply, 1)
	go func() { replies <- s.ask(key, "GET /admin/events?cursor=now&types=conversation.created&wait=15", "") }()
	testenv.Eventually(s.t, "the request to wait", func() bool { return waiting() > before })
	return replies
}

func TestEventsOff(t *testing.T) {
	s := start(t, Options{})
	for _, what := range []string{"GET /admin/events", "GET /admin/events/consumers", "POST /admin/events/consumers/x/replay"} {
		s.ask(s.operator, what, "").refused(parley.Unsupported)
	}
}

func TestLongPollsAreLimited(t *testing.T) {
	s := startWithEvents(t, Options{RequestsMax: 16}) // one per tenant, two in total
	third, err := auth.CreateAPIKey(s.dir, "third", 2, auth.ScopeRead)
	s.check(err)
	second := s.newKey(1, auth.ScopeRead)

	first := s.poll(s.operator)
	s.ask(s.operator, "GET /admin/events?cursor=now&wait=15", "").refused(parley.Overloaded)
	other := s.poll(second)
	s.ask(third, "GET /admin/events?cursor=now&wait=15", "").refused(parley.Overloaded)
	s.ask(s.operator, "GET /admin/events", "").into(nil)

	group := s.group("ann", "bob")
	var page feedPage
	if (<-first).into(&page); len(page.Events) != 1 || page.Events[0].Subject != group {
		t.Errorf("the waiting request got %+v", page)
	}
	first = s.poll(s.operator)
	s.ask(s.operator, "GET /admin/events?wait=15", "").into(nil) // it has an event, so it needs no place

	s.api.Drain()
	for _, replies := range []<-chan reply{first, other} {
		if (<-replies).into(&page); len(page.Events) != 0 || page.Cursor == "" {
			t.Errorf("at shutdown a waiting request got %+v", page)
		}
	}
	s.ask(s.operator, "GET /admin/events?cursor=now&wait=15", "").refused(parley.Stopping)
}

func TestRevokedKeyGetsNoEventThatItWaitedFor(t *testing.T) {
	strict.Test(t)
	s := startWithEvents(t, Options{})
	waiting := s.poll(s.operator)
	keys, err := auth.ListAPIKeys(s.dir)
	s.check(err)
	s.check(auth.RevokeAPIKey(s.dir, keys[0].ID))
	testenv.Eventually(s.t, "the revocation", func() bool {
		return s.ask(s.operator, "GET /admin/users", "").status == http.StatusUnauthorized
	})
	s.group("ann", "bob")
	(<-waiting).refused(parley.BadToken)
}

// recordingSink keeps the IDs of events. It reports its destination as gone while gone is set.
type recordingSink struct {
	mu   sync.Mutex
	ids  []string
	gone bool
}

func (r *recordingSink) Publish(_ context.Context, b *events.Batch) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.gone {
		r.gone = false
		return events.ErrGone
	}
	for _, e := range b.Events {
		r.ids = append(r.ids, string(e.ID))
	}
	return nil
}

func (r *recordingSink) received() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.ids)
}

func TestConsumersBelongToTheOperator(t *testing.T) {
	consumer := func(name string, tenants ...parley.TenantID) events.Consumer {
		return events.Consumer{Name: name, Sink: &recordingSink{}, Filter: events.Filter{Tenants: tenants}}
	}
	s := startWithEvents(t, Options{}, consumer("all"), consumer("seven", 7), consumer("both", 7, 8), consumer("eight", 8))
	reader, err := auth.CreateAPIKey(s.dir, "reader", 0, auth.ScopeRead)
	s.check(err)
	writer, err := auth.CreateAPIKey(s.dir, "writer", 0, auth.ScopeMessages)
	s.check(err)
	seven := s.newKey(7, auth.Scopes...)
	for key, want := range map[string][]string{s.operator: {"all", "seven", "both", "eight"}, seven: {"seven"}} {
		var list consumerList
		s.ask(key, "GET /admin/events/consumers", "").into(&list)
		if !slices.EqualFunc(list.Consumers, want, func(c eventConsumer, name string) bool { return c.Name == name }) {
			t.Errorf("got %+v, want %v", list, want)
		}
		for _, name := range []string{"all", "seven", "both", "eight", "none"} {
			status := http.StatusNotFound
			if slices.Contains(want, name) {
				status = http.StatusNoContent
			}
			if r := s.ask(key, "POST /admin/events/consumers/"+name+"/replay", `{"cursor":"now"}`); r.status != status {
				t.Errorf("replay of %s by a key that sees %v: %d %s", name, want, r.status, r.body)
			}
		}
	}
	s.ask(reader, "POST /admin/events/consumers/all/replay", `{}`).refused(parley.NotAllowed)
	s.ask(writer, "POST /admin/events/consumers/all/replay", `{}`).into(nil)
	s.ask(writer, "GET /admin/events/consumers", "").refused(parley.NotAllowed)
	s.ask(writer, "GET /admin/events", "").refused(parley.NotAllowed)
}

func TestReplay(t *testing.T) {
	const replay = "POST /admin/events/consumers/sink/replay"
	sink := &recordingSink{gone: true}
	s := startWithEvents(t, Options{}, events.Consumer{Name: "sink", Sink: sink})
	group := s.group("ann", "bob")
	for range 2 {
		s.ask(s.as("ann"), "POST /conversations/"+group+"/messages", `{"text":"hi"}`).into(nil)
	}
	var page feedPage
	s.ask(s.operator, "GET /admin/events", "").into(&page)
	var ids, want []string
	for _, e := range page.Events {
		ids = append(ids, e.ID)
	}
	if len(ids) != 5 { // two users, the group and two messages
		t.Fatalf("the feed has %+v", page)
	}
	state := func() eventConsumer {
		var list consumerList
		s.ask(s.operator, "GET /admin/events/consumers", "").into(&list)
		return list.Consumers[0]
	}
	testenv.Eventually(s.t, "the suspension", func() bool { c := state(); return c.Suspended && c.Error != "" })
	s.ask(s.operator, replay, `{"cursor":"yesterday"}`).refused(parley.BadRequest)
	for _, step := range []struct {
		body string
		ids  []string
	}{{"", ids}, {fmt.Sprintf(`{"cursor":%q}`, ids[1]), ids[2:]}, {`{"cursor":"oldest"}`, ids}} {
		s.ask(s.operator, replay, step.body).into(nil)
		want = append(want, step.ids...)
		testenv.Eventually(s.t, "the events", func() bool { return len(sink.received()) >= len(want) && state().Cursor == page.Cursor })
		if got := sink.received(); !slices.Equal(got, want) {
			t.Fatalf("after %q the sink has %v, want %v", step.body, got, want)
		}
	}
	if c := state(); c.Suspended || c.Error != "" {
		t.Errorf("the consumer is %+v", c)
	}
}

func TestPushWithoutARegistry(t *testing.T) {
	const address = "/devices/00000000-0000-4000-8000-000000000001/push"
	s := start(t, Options{})
	var settings json.RawMessage
	if s.ask(s.as("ann"), "GET /push", "").into(&settings); string(settings) != `{"providers":[]}` {
		t.Errorf("the settings are %s", settings)
	}
	s.ask(s.as("ann"), "PUT "+address, `{"provider":"fcm","address":"x"}`).refused(parley.Unsupported)
	s.ask(s.as("ann"), "DELETE "+address, "").into(nil)
}
