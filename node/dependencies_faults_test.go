package node

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/kafkatest"
	"github.com/parleychat/parley/internal/test/redistest"
	"github.com/parleychat/parley/internal/test/s3test"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/tiering/object"
	"github.com/parleychat/parley/wire"
)

// serviceFault is how all outside services fail. The zero value is no fault.
type serviceFault struct {
	name   string
	status int // of S3 and LiveKit
	s3     string
	kafka  int16
	redis  []string // commands; without any, Redis is killed
}

var serviceFaults = []serviceFault{
	{"the key is refused", 401, "InvalidAccessKeyId", kafkatest.NotAuthorized, []string{"acl setuser p off", "client kill user p"}},
	{"the service is missing", 404, "NoSuchBucket", kafkatest.UnknownTopic, nil},
	{"the error is unknown", 507, "Surprise", kafkatest.UnknownError, []string{"config set min-replicas-to-write 1"}},
}

type faultyServices struct {
	t     *testing.T
	fault atomic.Pointer[serviceFault]
}

// proxy returns the URL of a proxy for an HTTP service.
func (s *faultyServices) proxy(address string) string {
	next := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: address})
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if f := s.fault.Load(); f.status != 0 {
			http.Error(w, "<Error><Code>"+f.s3+"</Code></Error>", f.status)
		} else {
			next.ServeHTTP(w, r)
		}
	}))
	s.t.Cleanup(front.Close)
	return front.URL
}

// kafka returns the address of a fake broker.
func (s *faultyServices) kafka() string {
	l := httptest.NewUnstartedServer(nil).Listener
	s.t.Cleanup(func() { _ = l.Close() })
	go kafkatest.ServeFake(l, DefaultKafkaTopic, func() int16 { return s.fault.Load().kafka })
	return l.Addr().String()
}

func TestEveryOutsideServiceFails(t *testing.T) {
	testenv.LongOnly(t)
	testenv.Require(t, "redis-server", "versitygw")
	t.Setenv("AWS_ACCESS_KEY_ID", s3test.AccessKey)
	t.Setenv("AWS_SECRET_ACCESS_KEY", s3test.SecretKey)
	s, check := &faultyServices{t: t}, (&trio{t: t}).check
	s3, err := s3test.Start(t.TempDir(), s3test.Versity)
	check(err)
	redis, err := redistest.StartStandalone(false)
	check(err)
	t.Cleanup(func() { check(errors.Join(s3.Close(), redis.Close())) })
	set := func(f serviceFault) {
		s.fault.Store(&f)
		for _, command := range f.redis {
			_, err := redis.AskMaster(0, strings.Fields(command)...)
			check(err)
		}
	}
	working := serviceFault{redis: []string{"acl setuser p on >secret ~* &* +@all", "config set min-replicas-to-write 0"}}
	set(working)
	endpoint, broker, calls := s.proxy(s3.Address()), s.kafka(), testCalls(t)
	calls.APIURL = s.proxy(strings.TrimPrefix(calls.URL, "ws://"))
	configure := func(c *Config, name string) {
		at := func(use string) string {
			return fmt.Sprintf("s3://%s/%s-%s?style=path&endpoint=%s", s3test.Bucket, name, use, endpoint)
		}
		for use, to := range map[string]*object.Store{"media": &c.Media.Store, "archive": &c.Chat.Engine.Archive} {
			store, err := object.Open(at(use))
			check(err)
			t.Cleanup(func() { _ = store.Close() })
			*to = store
		}
		c.Backup, c.Calls, c.Kafka.Brokers = BackupConfig{Location: at("backups"), Every: time.Hour}, calls, []string{broker}
		c.Presence.Addresses, c.Presence.Username, c.Presence.Password, c.Presence.Prefix = redis.Addresses(), "p", "secret", name
	}
	n := start(t, t.TempDir(), func(c *Config) {
		configure(c, "standalone")
		split(c)
	})
	front := startGateway(t, n.config.Data, "front", "127.0.0.1:0")
	r := startNodes(t, 1, func(_ int, c *ReplicaConfig) { configure(&c.Config, "cluster") }).nodes[0]
	g, err := OpenGateway(GatewayConfig{
		Peers: r.config.Peers, Listen: "127.0.0.1:0", Logger: quiet(), DrainTimeout: 1, Redis: r.config.Presence,
	})
	check(err)
	t.Cleanup(func() { check(g.Close()) })
	defer s.fault.Store(&working) // so that the servers can stop

	common := []string{"backup_failing", "archive_failing", "media_store_failing", "kafka_unreachable", "livekit_unreachable"}
	processes := map[server][]string{
		front: append([]string{"redis_unreachable"}, common...),
		r:     append([]string{"registry_unreachable"}, common...),
		g:     {"registry_unreachable"},
	}
	await := func(when string, failing bool) {
		testenv.Await(t, func() (err error) {
			for p, expected := range processes {
				status, body := get(t, p.URL()+"/readyz")
				_, codes := told(t, body)
				if status != http.StatusOK || slices.ContainsFunc(expected, func(c string) bool { return slices.Contains(codes, c) != failing }) {
					err = errors.Join(err, fmt.Errorf("%s: %T answers %d with %q", when, p, status, codes))
				}
			}
			return err
		})
		t.Log(when)
	}
	chat := func() {
		for p := range processes {
			bob, ann := connect(t, p, "bob", wire.Binary), connect(t, p, "ann", wire.Binary)
			wantCode(t, ann.persist(ann.text(ann.direct("bob"), 1, "hello")), parley.OK)
			check(errors.Join(ann.conn.Close(), bob.conn.Close()))
		}
	}
	await("at the start", false)
	testenv.Eventually(t, "the first backups", func() bool {
		return !n.Stats().Backups.Newest.IsZero() && !r.Stats().Backups.Newest.IsZero()
	})
	for _, f := range serviceFaults {
		if set(f); f.redis == nil {
			check(redis.Kill(0))
		}
		chat()
		for _, c := range []*Config{&n.config, &r.config.Config} { // what a download, old history and a call would do
			_ = object.ReadAt(t.Context(), c.Media.Store, "file", make([]byte, 1), 0)
			_ = object.ReadAt(t.Context(), c.Chat.Engine.Archive, "page", make([]byte, 1), 0)
			_ = c.liveKit.Ready(t.Context())
		}
		await("while "+f.name, true)
		chat()
		if f.redis == nil {
			check(redis.Restart(0))
		}
		set(working)
		await("after "+f.name, false)
	}
}

func TestServersWithDataStartWhateverTheBucketDoes(t *testing.T) {
	testenv.LongOnly(t)
	t.Setenv("AWS_ACCESS_KEY_ID", s3test.AccessKey)
	t.Setenv("AWS_SECRET_ACCESS_KEY", s3test.SecretKey)
	var c Config
	w := startNodes(t, 1, nil)
	w.stop(0)
	w.check(start(t, t.TempDir(), func(own *Config) { c = *own }).Close())
	silent := httptest.NewUnstartedServer(nil)
	defer silent.Close()
	endpoints := []string{"http://" + silent.Listener.Addr().String(), "http://" + brokenService(t)}
	for _, f := range serviceFaults {
		s := &faultyServices{t: t}
		s.fault.Store(&f)
		endpoints = append(endpoints, s.proxy(""))
	}
	for _, endpoint := range endpoints {
		location, replica := "s3://backups?style=path&endpoint="+endpoint, w.configs[0]
		c.Backup, c.endWithin = BackupConfig{Location: location, RestoreFrom: location, Every: time.Hour}, time.Millisecond
		replica.Backup, replica.endWithin = c.Backup, c.endWithin
		w.check(errors.Join(c.Prepare(t.Context()), replica.Prepare(t.Context())))
		n, err := Open(c)
		w.check(err)
		r, err := OpenReplica(replica)
		w.check(err)
		testenv.Eventually(t, "both to be ready", func() bool { return n.health().Status != "unready" && r.health().Status != "unready" })
		_, _ = n.Close(), r.Close() // they cannot ship the end of the log
	}
}
