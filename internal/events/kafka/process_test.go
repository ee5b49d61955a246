package kafka

import (
	"crypto/ecdh"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/parleychat/parley/internal/test/kafkatest"
	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
)

// process is a run of the parley command.
type process struct {
	*server.Process
	t *testing.T
}

func startProcess(t *testing.T, args ...string) *process {
	return &process{server.Start(t, &server.Process{Name: args[0], Args: args}), t}
}

func (p *process) stop() {
	p.t.Helper()
	check(p.t, p.Stop())
}

func (p *process) request(token, route, body string) []byte {
	p.t.Helper()
	method, path, _ := strings.Cut(route, " ")
	r, err := http.NewRequestWithContext(p.t.Context(), method, p.URL()+path, strings.NewReader(body))
	check(p.t, err)
	r.Header = http.Header{"Content-Type": {"application/json"}, "Authorization": {"Bearer " + token}, "Idempotency-Key": {rand.Text()}}
	response, err := http.DefaultClient.Do(r)
	check(p.t, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode >= 300 {
		p.t.Fatalf("%s: %s %s %v", route, response.Status, text, err)
	}
	return text
}

func (p *process) metric(name string) int {
	n, err := p.Metric(name)
	check(p.t, err)
	return int(n)
}

// instance is a development server that reaches the broker with TLS and SASL.
type instance struct {
	*process
	dir string
}

func startServer(t *testing.T, b *kafkatest.Broker, topic string, flags ...string) *instance {
	s := &instance{dir: t.TempDir()}
	check(t, os.WriteFile(s.path("password"), []byte(kafkatest.Password+"\r\n"), 0o600))
	check(t, os.WriteFile(s.path("parley.yaml"), fmt.Appendf(nil, `
dev: true
listen: 127.0.0.1:0
data: %q
partitions: 8
head-size: 1MiB
log-level: warn
notify-after: 100ms
push-contact: ops@example.com
push-allow: 127.0.0.1/32
kafka-brokers: [%s]
kafka-topic: %s
kafka-tls-ca: %q
kafka-sasl: SCRAM-SHA-512
kafka-user: %s
kafka-password-file: %q
`, s.path("data"), b.SASLAddress(), topic, b.CertFile(), kafkatest.User, s.path("password")), 0o600))
	s.process = startProcess(t, append([]string{"serve", "--config", s.path("parley.yaml")}, flags...)...)
	return s
}

func (s *instance) path(name string) string { return filepath.Join(s.dir, name) }

func (s *instance) startNotifier(flags ...string) *process {
	p := startProcess(s.t, append([]string{
		"notifier", "--config", s.path("parley.yaml"), "--vapid-key-file", s.path("data/vapid.key"), "--admin-listen", "127.0.0.1:0",
	}, flags...)...)
	p.Admin = p.URL()
	return p
}

func (s *instance) call(token, route, body string) (answer struct{ ID, Token string }) {
	s.t.Helper()
	check(s.t, json.Unmarshal(s.request(token, route, body), &answer))
	return answer
}

func (s *instance) token(user string) string {
	return s.call("", "POST /v1/dev/token", `{"user":"`+user+`"}`).Token
}

func (s *instance) subscribe(user, endpoint string) {
	key, err := ecdh.P256().GenerateKey(rand.Reader)
	check(s.t, err)
	public := key.PublicKey().Bytes()
	s.request(s.token(user), fmt.Sprintf("PUT /v1/devices/%x/push", public[1:17]),
		fmt.Sprintf(`{"endpoint":%q,"keys":{"p256dh":%q,"auth":%q}}`,
			endpoint, base64.RawURLEncoding.EncodeToString(public), base64.RawURLEncoding.EncodeToString(public[:16])))
}

// notify sends a message to users who are offline.
func (s *instance) notify(token string, users ...string) {
	group := s.call(token, "POST /v1/conversations", `{"kind":"group","title":"g","members":["`+strings.Join(users, `","`)+`"]}`).ID
	s.call(token, "POST /v1/conversations/"+group+"/messages", `{"text":"1"}`)
}

// receiver is a push service that does not know the subscription /gone.
type receiver struct {
	*httptest.Server
	mu     sync.Mutex
	counts map[string]int
}

func newReceiver(t *testing.T) *receiver {
	r := &receiver{counts: map[string]int{}}
	r.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.counts[q.URL.Path]++
		if q.URL.Path == "/gone" {
			w.WriteHeader(http.StatusGone)
		}
	}))
	t.Cleanup(r.Close)
	return r
}

func (r *receiver) count(path string) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.counts[path]
}

// testNotifiers runs a server and two notifiers from one config file.
func testNotifiers(t *testing.T, b *kafkatest.Broker) {
	s := startServer(t, b, "shared", "--notifier=false", "--kafka-types", "conversation.*")
	first := s.startNotifier()
	second := s.startNotifier("--kafka-brokers", b.TLSAddress(), "--kafka-tls-cert", b.CertFile(), "--kafka-tls-key", b.KeyFile(),
		"--kafka-sasl=", "--kafka-user=", "--kafka-password-file=")
	receiver, users := newReceiver(t), []string{"gone"}
	for i := range 31 {
		users = append(users, fmt.Sprint("user", i))
	}
	for _, user := range users {
		s.subscribe(user, receiver.URL+"/"+user)
	}
	const partitions, records = "parley_notifier_partitions", "parley_notifier_records_total"
	testenv.Eventually(t, "an even assignment", func() bool { return first.metric(partitions) == 6 && second.metric(partitions) == 6 })
	first.request("", "GET /healthz", "")

	ann := s.token("ann")
	s.notify(ann, users...)
	for _, user := range users {
		testenv.Eventually(t, "a push to "+user, func() bool { return receiver.count("/"+user) == 1 })
	}
	testenv.Eventually(t, "both notifiers to count their share", func() bool {
		a, b := first.metric(records), second.metric(records)
		return a > 0 && b > 0 && a+b >= 2*len(users) // a record for each registration, and one for each message
	})
	key, err := server.Run(t.Context(), "key", "create", "test", "--scope", "read", "--data", s.path("data"))
	check(t, err)
	hasAddress := func(user string) bool {
		return strings.Contains(string(s.request(key, "GET /v1/admin/users/"+user+"/export", "")), receiver.URL)
	}
	testenv.Eventually(t, "the removal of the invalid address", func() bool { return hasAddress("user0") && !hasAddress("gone") })

	first.stop() // gracefully, so the second repeats nothing
	users = users[1:]
	s.notify(ann, users...)
	for _, user := range users {
		testenv.Eventually(t, "a second push to "+user, func() bool { return receiver.count("/"+user) >= 2 })
	}
	second.stop()
	s.stop()
	for _, user := range users {
		if n := receiver.count("/" + user); n != 2 {
			t.Errorf("%s got %d pushes, want 2", user, n)
		}
	}
	got := strings.Join(values(t, b, "shared"), "\n")
	if !strings.Contains(got, "conversation.created") || strings.Contains(got, "message.created") {
		t.Errorf("the type filter passed:\n%s", got)
	}
}

// checkOrder reads a topic whose messages have the texts 1, 2, 3 and so on in each
// conversation, and returns the newest number of each.
func checkOrder(t *testing.T, b *kafkatest.Broker, topic string) map[string]int {
	defer strict.Check(t)
	records, err := b.Read(topic)
	check(t, err)
	newest, seen := map[string]int{}, map[string]string{}
	for _, r := range records {
		var e struct {
			ID, Type, Subject string
			Data              struct{ Text string }
		}
		check(t, json.Unmarshal([]byte(r.Value), &e))
		if r.Key != e.Subject || r.Header("ce_id") != e.ID || r.Header("ce_type") != e.Type ||
			r.Header("content-type") != "application/cloudevents+json" {
			t.Fatalf("the key or the headers do not match the event: %+v", r)
		}
		if earlier, duplicate := seen[e.ID]; duplicate && earlier != r.Value {
			t.Fatalf("two events have one ID:\n%s\n%s", earlier, r.Value)
		} else if !duplicate && e.Type == "parley.message.created.v1" {
			newest[r.Key]++
			if e.Data.Text != strconv.Itoa(newest[r.Key]) {
				t.Fatalf("want message %d, got %s", newest[r.Key], r.Value)
			}
		}
		seen[e.ID] = r.Value
	}
	return newest
}
