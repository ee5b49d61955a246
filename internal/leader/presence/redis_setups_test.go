package presence_test

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/parleychat/parley/internal/leader/presence"
	"github.com/parleychat/parley/internal/test/redistest"
	"github.com/parleychat/parley/internal/test/testenv"
)

// ownRedis starts servers for one test, and returns options that connect to them.
func ownRedis(t *testing.T, start func() (*redistest.Cluster, error)) (*redistest.Cluster, presence.RedisOptions) {
	t.Helper()
	testenv.Require(t, "redis-server", "redis-cli")
	t.Parallel()
	servers, err := start()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := servers.Close(); err != nil {
			t.Error(err)
		}
	})
	return servers, presence.RedisOptions{
		Options:   presence.Options{Logger: slog.New(slog.NewTextHandler(testWriter{t}, nil))},
		Addresses: servers.Addresses(), Gateway: "one", Prefix: "p:", Lease: testLease, Heartbeat: testHeartbeat, Timeout: soon,
	}
}

func mustAsk(t *testing.T, servers *redistest.Cluster, master int, command ...string) string {
	t.Helper()
	out, err := servers.AskMaster(master, command...)
	if err != nil || strings.HasPrefix(out, "ERR") {
		t.Fatalf("%v: %q, %v", command, out, err)
	}
	return strings.TrimSpace(out)
}

// restrict makes options connect as a user with the documented ACL.
func restrict(t *testing.T, servers *redistest.Cluster, options *presence.RedisOptions) {
	t.Helper()
	options.Username, options.Password = "parley", "secret"
	for i := range servers.Addresses() {
		mustAsk(t, servers, i, append([]string{"ACL", "SETUSER", "parley", "on", ">secret", "~p:*"}, documentedCommands(t)...)...)
	}
}

func TestStandaloneServer(t *testing.T) {
	server, options := ownRedis(t, func() (*redistest.Cluster, error) { return redistest.StartStandalone(false) })
	restrict(t, server, &options)
	one := openRedis(t, options)
	var h heard
	options.Gateway, options.Changed = "two", h.changed
	two := openRedis(t, options)
	two.Watch(users(1, 1))
	wantOnline(t, two, user(1), false, soon)
	one.Connect(user(1), device(1))
	h.want(t, user(1), true, soon)

	if err := server.Kill(0); err != nil {
		t.Fatal(err)
	}
	if err := server.Restart(0); err != nil {
		t.Fatal(err)
	}
	restrict(t, server, &options)
	eventually(t, soon, "the entries are written again", func() bool { return one.Stats().Rewrites > 0 })
	wantOnline(t, two, user(1), true, soon)
	one.Disconnect(user(1), device(1))
	wantOnline(t, two, user(1), false, soon)

	var log bytes.Buffer
	options.Gateway, options.Logger = "three", slog.New(slog.NewTextHandler(&log, nil))
	options.Addresses = append(server.Addresses(), server.Addresses()...)
	if err := openRedis(t, options).Close(); err != nil || !strings.Contains(log.String(), "must be the only one") {
		t.Errorf("two addresses: %v, log %q", err, &log)
	}
}

func TestManagedServer(t *testing.T) {
	old, options := ownRedis(t, func() (*redistest.Cluster, error) { return redistest.StartStandalone(false) })
	next, err := redistest.StartStandalone(false)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = next.Close() })
	endpoint, err := redistest.NewEndpoint(old)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(endpoint.Close)
	for _, server := range []*redistest.Cluster{old, next} {
		mustAsk(t, server, 0, "ACL", "SETUSER", "default", "-client|tracking")
	}
	options.Addresses = endpoint.Addresses()
	one := openRedis(t, options)
	var h heard
	options.Gateway, options.Changed = "two", h.changed
	two := openRedis(t, options)
	two.Watch(users(1, 1))
	wantOnline(t, two, user(1), false, soon)
	one.Connect(user(1), device(1))
	h.want(t, user(1), true, soon)

	if err := endpoint.FailOver(next); err != nil {
		t.Fatal(err)
	}
	one.Connect(user(2), device(1))
	wantOnline(t, two, user(2), true, soon)
}

// While a slot migrates, Redis redirects clients, which must then send ASKING.
func TestDocumentedACLDuringSlotMigration(t *testing.T) {
	cluster, options := ownRedis(t, redistest.Start)
	restrict(t, cluster, &options)
	u := user(1)
	key := fmt.Sprintf("p:user:{%x}", u[:])
	source := 0
	for strings.HasPrefix(mustAsk(t, cluster, source, "EXISTS", key), "MOVED") {
		source++
	}
	target, slot := (source+1)%redistest.Masters, mustAsk(t, cluster, source, "CLUSTER", "KEYSLOT", key)
	mustAsk(t, cluster, target, "CLUSTER", "SETSLOT", slot, "IMPORTING", mustAsk(t, cluster, source, "CLUSTER", "MYID"))
	mustAsk(t, cluster, source, "CLUSTER", "SETSLOT", slot, "MIGRATING", mustAsk(t, cluster, target, "CLUSTER", "MYID"))

	one := openRedis(t, options)
	one.Connect(u, device(1))
	eventually(t, soon, "the entry is on the importing master", func() bool {
		return one.Stats().Written > 0 && mustAsk(t, cluster, target, "CLUSTER", "COUNTKEYSINSLOT", slot) == "1"
	})
	options.Gateway = "two"
	wantOnline(t, openRedis(t, options), u, true, soon)
}
