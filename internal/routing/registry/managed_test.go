package registry

import (
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/test/redistest"
	"github.com/parleychat/parley/internal/test/testenv"
)

func startServer(t *testing.T) *redistest.Cluster {
	testenv.Require(t, "redis-server", "redis-cli")
	server, err := standalone()
	check(t, err)
	t.Cleanup(func() { check(t, server.Close()) })
	return server
}

func TestWithoutClientTracking(t *testing.T) {
	t.Parallel()
	server := startServer(t)
	_, err := server.AskMaster(0, "ACL", "SETUSER", "default", "-client|tracking")
	check(t, err)
	w := connectWorld(t, server, server.Addresses(), time.Hour)
	w.reaches("[]", user(1))
	entry := w.writer.Add(user(1))
	w.reaches("[{0 1}]", user(1))
	w.writer.Remove(entry)
	w.reaches("[]", user(1))
}

func TestDemotedPrimary(t *testing.T) {
	t.Parallel()
	old, next := startServer(t), startServer(t)
	endpoint, err := redistest.NewEndpoint(old)
	check(t, err)
	t.Cleanup(endpoint.Close)
	w := connectWorld(t, next, endpoint.Addresses(), time.Hour)
	w.writer.Add(user(1))
	w.reaches("[{0 1}]", user(1))

	check(t, endpoint.FailOver(next))
	w.writer.Add(user(2))
	w.reaches("[{0 1} {1 1}]", user(1), user(2))
	// The reader gets no error from a replica, but its results would be late.
	testenv.Eventually(t, "the reader to leave the replica", func() bool {
		clients, err := old.AskMaster(0, "CLIENT", "LIST")
		return err == nil && !strings.Contains(clients, "flags=t")
	})
}
