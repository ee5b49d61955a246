package member

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/memnet"
	"github.com/parleychat/parley/internal/test/testenv"
)

var network memnet.Network

func newClient(peers []string, c *peer.Credentials) *peer.Client {
	return peer.Dialer(network.Dial).NewClient(peers, c)
}

// cluster is a set of nodes with engine.Plain stores on real files, and a network in memory.
type cluster struct {
	t           *testing.T
	nodes       []*testNode // sorted by address, so the first is the founder
	peers       []string
	credentials *peer.Credentials
	client      *peer.Client
	sent        [][]byte // the acknowledged messages
}

type testNode struct {
	*Host   // nil while it is stopped
	opts    Options
	log     logBuffer
	founded atomic.Int32
}

type logBuffer struct {
	mu sync.Mutex
	b  strings.Builder
}

func (l *logBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

func (l *logBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

type plainStore struct{ e *engine.Engine }

func (s plainStore) Engine() *engine.Engine { return s.e }
func (s plainStore) Close() error           { return s.e.Close() }

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newCluster prepares nodes without starting them.
func newCluster(t *testing.T, size int, credentials *peer.Credentials) *cluster {
	c := &cluster{t: t, credentials: credentials}
	for range size {
		c.peers = append(c.peers, network.Address())
	}
	for _, address := range c.peers {
		c.add(address, c.peers)
	}
	c.client = newClient(c.peers, credentials)
	c.client.Logger = slog.New(slog.DiscardHandler)
	t.Cleanup(c.client.Close)
	return c
}

func startCluster(t *testing.T, size int) *cluster {
	c := newCluster(t, size, nil)
	c.start(c.nodes...)
	c.settle(c.nodes...)
	return c
}

func (c *cluster) add(address string, peers []string) *testNode {
	n := &testNode{}
	n.opts = Options{
		Data: c.t.TempDir(), Listen: address, Advertise: address, Peers: peers, Credentials: c.credentials, Release: "test",
		Dialer: network.Dial, Listener: network.Listen, Logger: slog.New(slog.NewTextHandler(&n.log, nil)),
		Open: func(_ shard.ID, dir string) (Store, error) {
			e, err := n.openEngineIn(dir, true)
			return plainStore{e}, err
		},
		Found: func(addresses []string) error {
			n.founded.Add(1)
			e, err := n.openEngine(false)
			if err != nil {
				return err
			}
			return replica.Found(context.Background(), vfs.Default, n.opts.Data, e, addresses, true, rand.Reader, nil)
		},
		Lead: func(s Store, term *replica.Term, serve func(http.Handler)) {
			mux := http.NewServeMux()
			mux.Handle("/", leaderRole(address, s.Engine()))
			mux.HandleFunc(peer.SplitPath, func(w http.ResponseWriter, r *http.Request) {
				if err := term.Split(r.Context(), 1); err != nil {
					http.Error(w, err.Error(), http.StatusServiceUnavailable)
				}
			})
			serve(mux)
			<-term.Done()
		},
	}
	c.nodes = append(c.nodes, n)
	c.t.Cleanup(func() {
		if n.Host != nil {
			c.stop(n)
		}
		if c.t.Failed() {
			c.t.Logf("log of %s:\n%s", address, &n.log)
		}
	})
	return n
}

func (n *testNode) openEngine(replicated bool) (*engine.Engine, error) {
	return n.openEngineIn(n.opts.Data, replicated)
}

func (n *testNode) openEngineIn(dir string, replicated bool) (*engine.Engine, error) {
	o := engine.Options{Replicated: replicated, Partitions: 2, HeadSize: 256 << 10, Logger: n.opts.Logger}
	return engine.Open(vfs.Default, dir, engine.Plain{}, o)
}

var conversation = parley.ConversationID{1}

// leaderRole appends the body of POST /NUMBER, and echoes on a hijacked connection after GET /echo.
func leaderRole(address string, e *engine.Engine) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var number parley.Number
		if _, err := fmt.Sscanf(r.URL.Path, "/%d", &number); err != nil {
			if conn, rw, err := http.NewResponseController(w).Hijack(); err == nil {
				defer conn.Close()
				_, _ = fmt.Fprintln(conn, address)
				_, _ = io.Copy(conn, rw.Reader)
			}
			return
		}
		body, err := io.ReadAll(r.Body)
		var results []engine.Result
		if err == nil {
			results, err = e.AppendWait(r.Context(), engine.PlainAppend(e, conversation, 1, number, body))
		}
		if err != nil || results[0].Code != parley.OK {
			http.Error(w, fmt.Sprint(err, results), http.StatusServiceUnavailable)
		}
	})
}

func (c *cluster) start(nodes ...*testNode) {
	c.t.Helper()
	for _, n := range nodes {
		m, err := Start(n.opts)
		check(c.t, err)
		n.Host = m
	}
}

func (c *cluster) stop(nodes ...*testNode) {
	c.t.Helper()
	for _, n := range nodes {
		if err := n.Close(); err != nil {
			c.t.Errorf("close %s: %v", n.opts.Listen, err)
		}
		n.Host = nil
	}
}

func (c *cluster) ctx() context.Context {
	ctx, cancel := context.WithTimeout(c.t.Context(), testenv.Patience)
	c.t.Cleanup(cancel)
	return ctx
}

// send has messages of a size acknowledged, and repeats each as a client would.
func (c *cluster) send(count, size int) {
	c.t.Helper()
	ctx := c.ctx()
	dial := func(context.Context, string, string) (net.Conn, error) { return c.client.DialLeader(ctx, 0) }
	web := &http.Client{Timeout: testenv.Patience, Transport: &http.Transport{DialContext: dial}}
	defer web.CloseIdleConnections()
	for range count {
		body := make([]byte, size)
		_, _ = rand.Read(body)
		testenv.Eventually(c.t, "a message is acknowledged", func() bool {
			r, err := web.Post(fmt.Sprintf("http://leader/%d", len(c.sent)+1), "", bytes.NewReader(body))
			if ctx.Err() != nil {
				c.t.Fatal(err)
			}
			return err == nil && r.Body.Close() == nil && r.StatusCode == http.StatusOK
		})
		c.sent = append(c.sent, body)
	}
}

func (n *testNode) Status() *peer.Status { return n.Host.Status(shard.Meta) }

func (n *testNode) Store() Store { return n.Member(shard.Meta).Store() }

func (n *testNode) self() *peer.Node { return n.Status().Node(n.Address()) }

func (c *cluster) leader() (leader *testNode) {
	c.t.Helper()
	testenv.Eventually(c.t, "there is a leader", func() bool {
		for _, n := range c.nodes {
			if n.Host != nil && n.self().Role == peer.RoleLeader {
				leader = n
			}
		}
		return leader != nil
	})
	return leader
}

func (c *cluster) except(n *testNode) []*testNode {
	return slices.DeleteFunc(slices.Clone(c.nodes), func(x *testNode) bool { return x == n })
}

// settle waits until the given nodes are the voters, and each has exactly the acknowledged messages.
func (c *cluster) settle(nodes ...*testNode) {
	c.t.Helper()
	for _, n := range nodes {
		testenv.Eventually(c.t, n.Address()+" is in step", func() bool {
			select {
			case err := <-n.Failed():
				c.t.Fatalf("%s failed: %v", n.Address(), err)
			default:
			}
			s := n.Status()
			return s.Leader != "" && len(s.Nodes) == len(nodes) && !slices.ContainsFunc(nodes, func(x *testNode) bool {
				seen := s.Node(x.Address())
				return seen == nil || !seen.Reachable || seen.Role == peer.RoleLearner || seen.ID != x.self().ID
			}) && slices.EqualFunc(n.messages(), c.sent, bytes.Equal)
		})
	}
}

func (n *testNode) messages() (bodies [][]byte) {
	s := n.Store()
	if s == nil {
		return nil
	}
	e := s.Engine()
	partition := e.Partition(parley.DefaultTenant, conversation)
	for m, err := range e.Read(context.Background(), partition, conversation, parley.SeqRange{From: 1, To: 1 << 20}) {
		if err != nil {
			return nil
		}
		bodies = append(bodies, slices.Clone(engine.PlainBody(m)))
	}
	return bodies
}

func (n *testNode) awaitDetail(t *testing.T, state, detail string) {
	t.Helper()
	testenv.Eventually(t, fmt.Sprintf("%s is %s with %q", n.Address(), state, detail), func() bool {
		self := n.self()
		return self.State == state && strings.Contains(self.Detail, detail)
	})
}

func (n *testNode) awaitLog(t *testing.T, text string) {
	t.Helper()
	testenv.Eventually(t, fmt.Sprintf("%s logs %q", n.opts.Listen, text), func() bool { return strings.Contains(n.log.String(), text) })
}

func (n *testNode) awaitFailure(t *testing.T) error {
	t.Helper()
	select {
	case err := <-n.Failed():
		return err
	case <-time.After(testenv.Patience):
		t.Fatalf("%s has not failed", n.Address())
		return nil
	}
}
