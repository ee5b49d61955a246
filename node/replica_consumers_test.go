package node

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/cluster/settings"
	"github.com/parleychat/parley/internal/test/kafkatest"
	"github.com/parleychat/parley/internal/test/pushtest"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// subscribe connects a device of a user to a node, and returns its push address.
func (w *trio) subscribe(node int, user string, web *pushtest.Web) string {
	w.t.Helper()
	token := tokenOf(w.t, w.nodes[node], fmt.Sprintf(`{"user":%q}`, user))
	d, a := onDevice(w.t, w.nodes[node], token, strings.Repeat("ab", 16)), web.Subscribe()
	wantCode(w.t, d.persist(&wire.Request{
		SetPush: &wire.SetPush{Provider: wire.PushProvider(a.Provider), Address: a.Address, P256Dh: a.P256DH, Auth: a.Auth},
	}), parley.OK)
	return a.Address
}

// awaitNotice skips the notifications that a failover repeats.
func awaitNotice(web *pushtest.Web, address, body string) {
	for got := ""; got != body; {
		got = web.Next(address).Content.Body
	}
}

func notifyAtOnce(c *ReplicaConfig) {
	c.Push.Allow, c.Notify.After, c.Notify.Interval = pushtest.Loopback(), noticeAtOnce, noticeAtOnce
}

func useKafka(c *ReplicaConfig, broker *kafkatest.Broker) {
	notifyAtOnce(c)
	c.Kafka = KafkaConfig{Brokers: []string{broker.Address()}, Topic: "chat", Types: []string{"message.created"}}
	// A device answers pings only while it waits for a message, and a broker can take minutes to restart.
	c.Gateway.Heartbeat = 10 * time.Minute
}

// stallingLog stalls the first goroutine that logs a message until the test ends.
type stallingLog struct {
	slog.Handler
	message string
	first   chan struct{} // has one element
	ended   <-chan struct{}
}

func (l stallingLog) Handle(ctx context.Context, r slog.Record) error {
	err := l.Handler.Handle(ctx, r)
	if r.Message == l.message {
		select {
		case <-l.first:
			<-l.ended
		default:
		}
	}
	return err
}

// A stalled goroutine stands for a destination that takes any time, so no duration is measured.
func TestSlowDestinationDoesNotDelayTheNextTerm(t *testing.T) {
	testenv.SkipSlow(t)
	t.Parallel()
	for name, message := range map[string]string{"push": "push notification failed", "kafka": "cannot consume from Kafka; retrying"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			web, broker := pushtest.NewWeb(t), httptest.NewUnstartedServer(nil)
			broker.Config.ConnState = func(conn net.Conn, _ http.ConnState) { _ = conn.Close() }
			broker.Start()
			t.Cleanup(broker.Close)
			first := make(chan struct{}, 1)
			first <- struct{}{}
			w := startTrio(t, func(i int, c *ReplicaConfig) {
				if notifyAtOnce(c); name == "kafka" {
					c.Kafka.Brokers = []string{broker.Listener.Addr().String()}
				}
				if i == 0 {
					c.Logger = slog.New(stallingLog{c.Logger.Handler(), message, first, t.Context().Done()})
				}
			})
			w.transfer(0)
			address, ann := w.subscribe(2, "bob", web), connect(t, w.nodes[1], "ann", wire.Binary)
			web.Script(address, pushtest.Reply{Status: http.StatusInternalServerError})
			room := ann.direct("bob")
			wantCode(t, ann.persist(ann.text(room, 1, "one")), parley.OK)
			testenv.Eventually(t, "the failure", func() bool { return len(first) == 0 })

			w.transfer(1)
			w.transfer(0)
			wantCode(t, ann.persist(ann.text(room, 2, "two")), parley.OK)
			if status, body := w.tool(http.MethodPatch, settings.Path, `{"edit-window":"1m"}`); status != http.StatusOK {
				t.Errorf("a change of settings: %d %s", status, body)
			}
			if wantCode(t, ann.persist(ann.text(room, 3, "three")), parley.OK); name == "push" {
				awaitNotice(web, address, "three")
			}
		})
	}
}

// The hook is still checking a message when its leader dies.
func TestClusterHookAndPushAcrossFailover(t *testing.T) {
	testenv.LongOnly(t)
	t.Parallel()
	m, web := &moderator{t: t, release: make(chan struct{})}, pushtest.NewWeb(t)
	endpoint, release := httptest.NewServer(m), sync.OnceFunc(func() { close(m.release) })
	t.Cleanup(endpoint.Close)
	defer release()
	w := startTrio(t, func(_ int, c *ReplicaConfig) {
		notifyAtOnce(c)
		c.Hook = HookConfig{URL: endpoint.URL, Secret: hookSecret, Timeout: HookTimeoutMax}
	})
	w.transfer(0)
	address, ann := w.subscribe(2, "bob", web), connect(t, w.nodes[1], "ann", wire.Binary)
	room := ann.direct("bob")
	wantCode(t, ann.ask(ann.text(room, 1, "one")), parley.OK)
	awaitNotice(web, address, "one")
	m.saw("one")

	slow := ann.text(room, 2, "slow")
	slow.Id = 100
	w.check(ann.conn.Write(slow))
	testenv.Eventually(t, "the hook's call", func() bool {
		m.mu.Lock()
		defer m.mu.Unlock()
		return len(m.calls) > 0
	})
	w.kill(0)
	release()
	ann.await("an answer", func(m *wire.ServerMessage) bool { return m.ReplyTo == 100 })
	if seq := ann.persist(slow).GetSent().GetSeq(); seq != 2 {
		t.Errorf("the message has the sequence %d, want 2", seq)
	}
	if calls := m.saw("slow", "slow"); calls[0].ID != calls[1].ID {
		t.Errorf("the leaders called the hook with the IDs %s and %s", calls[0].ID, calls[1].ID)
	}
	wantCode(t, ann.persist(ann.text(room, 3, "bad")), parley.Rejected)
	awaitNotice(web, address, "slow")
	if got := storedTexts(ann, room); !slices.Equal(got, []string{"one", "slow"}) {
		t.Errorf("history = %q", got)
	}
	w.expireAddress(web, address, func() { wantCode(t, ann.persist(ann.text(room, 3, "three")), parley.OK) })
}

// expireAddress checks that the leader drops bob's address when its provider no longer knows it.
func (w *trio) expireAddress(web *pushtest.Web, address string, send func()) {
	w.t.Helper()
	l := w.nodes[w.leader()].leader()
	bob, _ := l.service.User(parley.DefaultTenant, "bob")
	if len(l.consumers.push.Of(bob)) != 1 {
		w.t.Fatal("the new leader does not know the push address")
	}
	web.Script(address, pushtest.Reply{Status: http.StatusGone})
	send()
	testenv.Eventually(w.t, "the address to be dropped", func() bool { return len(l.consumers.push.Of(bob)) == 0 })
}

func TestClusterKafkaAcrossFailover(t *testing.T) {
	testenv.LongOnly(t)
	broker, err := kafkatest.Start(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = broker.Close() })
	web := pushtest.NewWeb(t)
	w := startTrio(t, func(_ int, c *ReplicaConfig) {
		useKafka(c, broker)
	})
	w.transfer(0)
	address, ann := w.subscribe(2, "bob", web), connect(t, w.nodes[2], "ann", wire.Binary)
	room, sent := ann.direct("bob"), []string(nil)
	send := func() {
		for range 20 {
			sent = append(sent, fmt.Sprint("message ", len(sent)+1))
			wantCode(t, ann.persist(ann.text(room, uint32(len(sent)), sent[len(sent)-1])), parley.OK)
		}
	}
	send()
	awaitNotice(web, address, sent[len(sent)-1])
	send()
	w.kill(0)
	send()
	awaitNotice(web, address, sent[len(sent)-1])

	// Events and notifications that wait for the broker pass from one leader to the next.
	w.start(0)
	w.awaitReady()
	w.transfer(1)
	w.check(broker.Kill())
	send()
	w.stop(1)
	send()
	w.check(broker.Restart())
	awaitNotice(web, address, sent[len(sent)-1])

	var published []string
	w.check(testenv.Poll(3*testenv.Patience, func() error {
		records, err := broker.Read("chat")
		w.check(err)
		published = nil
		for ids := map[string]bool{}; len(records) > 0; records = records[1:] {
			var event struct {
				ID   string
				Data struct{ Text string }
			}
			if w.check(json.Unmarshal([]byte(records[0].Value), &event)); !ids[event.ID] {
				ids[event.ID], published = true, append(published, event.Data.Text)
			}
		}
		if len(published) < len(sent) {
			return fmt.Errorf("without repeated IDs, the topic has only %q of %q", published, sent)
		}
		return nil
	}))
	if !slices.Equal(published, sent) {
		t.Errorf("without repeated IDs, the topic has %q, want %q", published, sent)
	}
	w.expireAddress(web, address, send)
}
