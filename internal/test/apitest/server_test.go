package apitest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/parleychat/parley/internal/test/livekittest"
	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/testenv"
)

// appOrigin is the origin that all servers allow.
const appOrigin = "https://app.example.com"

// devFlags are those of the shared development server, which has user search.
var devFlags = []string{"--dev", "--stream-timeout", "1h", "--shared-presence", "members", "--events", "--push-allow", "127.0.0.1/32"}

// gatewayFlags are those of the shared server whose sockets are in another process.
var gatewayFlags = []string{"--gateways", "1", "--events", "--push-contact", "mailto:ops@example.com", "--push-allow", "127.0.0.1/32"}

var (
	workDir, keyFile string

	sharedMu sync.Mutex
	shared   = map[string]*instance{} // by flags
)

func TestMain(m *testing.M) {
	code, err := run(m)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

func run(m *testing.M) (code int, err error) {
	workDir, err = os.MkdirTemp("", "parley-apitest")
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(workDir)) }()
	binary, err := server.Binary(os.Getenv("PARLEY_TAGS")) // scripts/mutants.sh sets the tag
	if err != nil {
		return 0, err
	}
	if err := os.Setenv("PARLEY_TEST_BINARY", binary); err != nil {
		return 0, err
	}
	keyFile = filepath.Join(workDir, "keys.json")
	if _, err := server.Run(context.Background(), "keygen", keyFile); err != nil {
		return 0, err
	}
	media, err := livekittest.NewFake(workDir) // without it, a development server would start any LiveKit that it finds
	if err != nil {
		return 0, err
	}
	defer media.Close()
	devFlags = slices.Clip(append(devFlags, media.Flags()...))
	code = m.Run()
	for _, s := range shared {
		err = errors.Join(err, s.stop())
	}
	return code, err
}

// instance is a standalone server, or a cluster of one node.
type instance struct {
	*server.Process
	shards  string   // empty for a standalone server
	common  []string // the arguments before the flags of a run
	tenants atomic.Uint32
}

// sharedServer returns the server with these flags, which runs until all tests have ended.
func sharedServer(t *testing.T, flags ...string) *instance {
	t.Helper()
	sharedMu.Lock()
	defer sharedMu.Unlock()
	key := strings.Join(flags, " ")
	if shared[key] == nil {
		shared[key] = newServer(t, flags)
	}
	return shared[key]
}

// ownServer starts a server for a test that restarts it or reads its metrics.
func ownServer(t *testing.T, flags ...string) *instance {
	t.Helper()
	s := newServer(t, flags)
	t.Cleanup(func() { check(t, s.stop()) })
	return s
}

func newServer(t *testing.T, flags []string) *instance {
	t.Helper()
	return newShardedServer(t, shards, flags)
}

func newShardedServer(t *testing.T, shards string, flags []string) *instance {
	t.Helper()
	dir, err := os.MkdirTemp(workDir, "data")
	check(t, err)
	s := &instance{Process: server.Serve(dir), shards: shards}
	if shards != "" {
		c, err := server.NewCluster(dir)
		check(t, err)
		s.Process = c.AddNodes(1, "--shards", shards, "--replicas", "1")[0]
	}
	admin := server.FreeAddress()
	s.Admin = "http://" + admin
	s.common = append(s.Args, "--dev=false", "--listen", "127.0.0.1:0", "--admin-listen", admin, "--origin", appOrigin, "--log-level", "warn",
		"--partitions", "8", "--head-size", "8MiB", "--disk-reserve", "1MiB", "--media-reserve", "2MiB", "--drain-timeout", "1s")
	s.setFlags(flags)
	s.start(t)
	return s
}

// shards is empty for standalone servers.
var shards = os.Getenv("PARLEY_SHARDS")

func (s *instance) setFlags(flags []string) {
	s.Args = slices.Concat(s.common, flags)
	if !slices.Contains(flags, "--dev") {
		s.Args = append(s.Args, "--keys", keyFile)
	}
	if i := slices.Index(s.Args, "--gateways"); i >= 0 && s.shards != "" { // a node always has its own
		s.Args = slices.Delete(s.Args, i, i+2)
	}
}

func (s *instance) start(t *testing.T) {
	t.Helper()
	check(t, s.Start())
	if shards := s.shards; shards != "" {
		testenv.Eventually(t, "the shards", func() bool { return s.Ready() == nil && fmt.Sprint(s.metric(t, "parley_replica_shards")) == shards })
	}
}

// stop shuts the server down, and fails if it has crashed or a request handler has failed.
func (s *instance) stop() error {
	err := s.Stop()
	if log := s.Log.String(); err == nil && (strings.Contains(log, "panic") || strings.Contains(log, "request failed")) {
		return fmt.Errorf("the server with %q has failed; its log:\n%.4000s", s.Args, log)
	}
	return err
}

// crash kills the server and starts it again, on another port.
func (s *instance) crash(t *testing.T) {
	t.Helper()
	check(t, s.Signal(os.Kill))
	<-s.Ended()
	s.start(t)
}

// restart shuts the server down and starts it with other flags, on another port.
func (s *instance) restart(t *testing.T, flags ...string) {
	t.Helper()
	check(t, s.stop())
	s.setFlags(flags)
	s.start(t)
}

func (s *instance) metric(t *testing.T, name string) float64 {
	t.Helper()
	sum, err := s.Metric(name)
	check(t, err)
	return sum
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// equal compares values by how they print, so that JSON numbers and lists need no conversion.
func equal(t *testing.T, what string, got, want any) {
	t.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("%s: got %.300q, want %.300q", what, fmt.Sprint(got), fmt.Sprint(want))
	}
}
