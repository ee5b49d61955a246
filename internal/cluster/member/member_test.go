package member

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/test/testenv"
)

func TestFormsInAnyOrder(t *testing.T) {
	t.Parallel()
	for _, order := range [][]int{{0, 1, 2}, {2, 1, 0}} {
		t.Run(fmt.Sprint(order), func(t *testing.T) {
			t.Parallel()
			testenv.Simulate(t, func(t *testing.T) {
				dir := t.TempDir()
				check(t, peer.Create(dir))
				credentials, err := peer.Load(dir)
				check(t, err)
				c := newCluster(t, 3, credentials)
				for _, i := range order[:2] {
					c.start(c.nodes[i])
					c.nodes[i].awaitDetail(t, peer.StateWaiting, c.peers[order[2]])
				}
				s, err := c.client.Status(c.ctx())
				check(t, err)
				if len(s.Nodes) != 3 || s.Cluster != 0 || s.Node(c.peers[order[2]]).Reachable || s.Node(c.peers[1]).State != peer.StateWaiting {
					t.Fatalf("status without the third node: %+v", s)
				}
				c.start(c.nodes[order[2]])
				c.send(3, 100)
				c.settle(c.nodes...)
				founded := [...]int32{c.nodes[0].founded.Load(), c.nodes[1].founded.Load(), c.nodes[2].founded.Load()}
				if founded != [...]int32{1, 0, 0} {
					t.Errorf("calls of Found: %v", founded)
				}
				s, err = c.client.Status(c.ctx())
				check(t, err)
				if len(s.Nodes) != 3 || slices.ContainsFunc(s.Nodes, func(n peer.Node) bool {
					return n.State != peer.StateRunning || n.Release != "test" || n.Applied == 0 || len(n.Digests) == 0 || n.CertificateExpires.IsZero()
				}) {
					t.Errorf("status: %+v", s)
				}
			})
		})
	}
}

func TestDifferentPeersFoundNothing(t *testing.T) {
	t.Parallel()
	testenv.Simulate(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		c.nodes[0].opts.Peers = c.peers[:2]
		c.start(c.nodes...)
		c.nodes[0].awaitDetail(t, peer.StateWaiting, "other --peers")
	})
}

func TestInterruptedFounding(t *testing.T) {
	t.Parallel()
	testenv.Simulate(t, func(t *testing.T) {
		for _, converted := range []bool{false, true} {
			c := newCluster(t, 2, nil)
			founder, crash := c.nodes[0], errors.New("crash")
			found := founder.opts.Found
			founder.opts.Found = func(addresses []string) error {
				if converted {
					return errors.Join(found(addresses), crash)
				}
				e, err := founder.openEngine(false)
				if err != nil {
					return err
				}
				return errors.Join(e.Close(), crash)
			}
			c.start(c.nodes...)
			if err := founder.awaitFailure(t); !errors.Is(err, crash) {
				t.Fatal(err)
			}
			c.stop(founder)
			founder.opts.Found = found
			c.start(founder)
			c.send(1, 10)
			c.settle(c.nodes...)
			if n := founder.founded.Load(); n != 1 {
				t.Errorf("founded %d clusters", n)
			}
		}
	})
}

func TestRefusesToStart(t *testing.T) {
	t.Parallel()
	testenv.Simulate(t, func(t *testing.T) {
		c := newCluster(t, 1, nil)
		n := c.nodes[0]
		for want, change := range map[string]func(*Options){
			"must have 1 to 9":      func(o *Options) { o.Peers = nil },
			"twice":                 func(o *Options) { o.Peers = []string{o.Listen, o.Listen} },
			"expected HOST:PORT":    func(o *Options) { o.Peers = []string{o.Listen, "b"} },
			"--cluster-credentials": func(o *Options) { o.Peers = []string{o.Listen, "192.0.2.1:7000"} },
			"needs TLS":             func(o *Options) { o.Listen = strings.TrimPrefix(o.Listen, "127.0.0.1") },
			"--snapshot-rate":       func(o *Options) { o.SnapshotRate = -1 },
		} {
			o := n.opts
			change(&o)
			if _, err := Start(o); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %q", err, want)
			}
		}

		e, err := n.openEngine(false)
		check(t, err)
		_, err = e.AppendWait(t.Context(), engine.PlainAppend(e, conversation, 1, 1, []byte("kept")))
		check(t, err)
		if _, err := Start(n.opts); !errors.Is(err, engine.ErrLocked) {
			t.Errorf("beside a standalone server: %v", err)
		}
		check(t, e.Close())
		if _, err := Start(n.opts); !errors.Is(err, engine.ErrNotReplicated) {
			t.Errorf("with a standalone store: %v", err)
		}
		catalogue := filepath.Join(n.opts.Data, catalogueDir)
		check(t, os.Rename(catalogue, catalogue+".away"))
		if _, err := Start(n.opts); !errors.Is(err, engine.ErrCorrupt) {
			t.Errorf("with a damaged standalone store: %v", err)
		}
		check(t, os.Rename(catalogue+".away", catalogue))

		// Converted as by `parley cluster init`, it still has its message.
		check(t, n.opts.Found(c.peers))
		c.sent = [][]byte{[]byte("kept")}
		c.start(n)
		c.settle(n)
		if _, err := Start(n.opts); !errors.Is(err, engine.ErrLocked) {
			t.Errorf("a second time: %v", err)
		}
	})
}

// echo returns a hijacked connection to the leader role, and the address of its node.
func (c *cluster) echo(client *peer.Client) (net.Conn, string) {
	c.t.Helper()
	conn, err := client.DialLeader(c.ctx(), 0)
	check(c.t, err)
	c.t.Cleanup(func() { conn.Close() })
	_, err = io.WriteString(conn, "GET /echo HTTP/1.1\r\nHost: leader\r\n\r\n")
	check(c.t, err)
	address, err := bufio.NewReader(conn).ReadString('\n')
	check(c.t, err)
	return conn, strings.TrimSpace(address)
}

func TestFailoverAndCatchUpFromLog(t *testing.T) {
	t.Parallel()
	testenv.Simulate(t, func(t *testing.T) {
		c := startCluster(t, 3)
		c.send(3, 100)
		old := c.leader()
		lone := newClient([]string{old.Address()}, nil) // it must learn the others
		defer lone.Close()
		c.echo(lone)
		c.stop(old)
		if _, address := c.echo(lone); address == old.opts.Listen {
			t.Fatal("reached the stopped leader")
		}
		c.send(3, 100)
		c.start(old)
		c.settle(c.nodes...)
		if p := old.self().Snapshot; p != nil {
			t.Errorf("fetched a snapshot: %+v", p)
		}
		c.stop(c.nodes...)
		c.start(c.nodes...)
		c.send(1, 100)
		c.settle(c.nodes...)
	})
}

// behindProxy makes a node reachable through a proxy, which drops everything while silent is set.
func behindProxy(t *testing.T, n *testNode, silent *atomic.Bool) {
	l, err := network.Listen(n.opts.Advertise)
	check(t, err)
	t.Cleanup(func() { l.Close() })
	target := network.Address()
	n.opts.Listen = target
	pass := func(to, from net.Conn) {
		_, _ = io.Copy(writerFunc(func(p []byte) (int, error) {
			if silent.Load() {
				return len(p), nil
			}
			return to.Write(p)
		}), from)
		if silent.Load() {
			<-t.Context().Done()
		}
		to.Close()
	}
	go func() {
		for {
			in, err := l.Accept()
			if err != nil {
				return
			}
			out, err := network.Dial(t.Context(), target)
			if err != nil {
				in.Close()
				continue
			}
			go pass(in, out)
			go pass(out, in)
		}
	}()
}

func TestSilentLeader(t *testing.T) {
	t.Parallel()
	testenv.Simulate(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		var silent atomic.Bool
		behindProxy(t, c.nodes[0], &silent)
		c.start(c.nodes...)
		c.settle(c.nodes...)
		check(t, c.client.Transfer(c.ctx(), c.peers[0]))
		conn, _ := c.echo(c.client)
		silent.Store(true)
		if _, err := conn.Read(make([]byte, 1)); !errors.Is(err, net.ErrClosed) {
			t.Fatalf("read from the silent leader: %v", err)
		}
		c.send(2, 100)
		silent.Store(false) // the connections that lost bytes must be replaced
		c.settle(c.nodes...)
	})
}

func TestMembership(t *testing.T) {
	t.Parallel()
	testenv.Simulate(t, func(t *testing.T) {
		c := startCluster(t, 3)
		c.send(3, 100)
		address := network.Address()
		added := c.add(address, append([]string{address}, c.peers...))
		c.start(added)
		added.awaitDetail(t, peer.StateJoining, "parley cluster add "+address)
		for _, err := range []error{c.client.Transfer(c.ctx(), address), c.client.Invite(c.ctx(), "nonsense")} {
			if !errors.Is(err, parley.NotAllowed) {
				t.Errorf("got %v, want a refusal", err)
			}
		}
		check(t, c.client.Invite(c.ctx(), address))
		c.settle(c.nodes...)
		check(t, c.client.Transfer(c.ctx(), address))
		if _, leader := c.echo(c.client); leader != address {
			t.Fatalf("%s leads after the transfer", leader)
		}

		check(t, c.client.Remove(c.ctx(), address))
		if err := added.awaitFailure(t); !errors.Is(err, replica.ErrNotMember) {
			t.Fatalf("the removed leader: %v", err)
		}
		c.send(3, 100)
		c.settle(c.except(added)...)

		old := c.leader()
		check(t, old.Leave(c.ctx()))
		if leader := old.Status().Leader; leader == "" || leader == old.Address() {
			t.Fatalf("the leader after Leave is %q", leader)
		}
		c.stop(old)
		c.send(1, 100)
	})
}

func TestWipedFounder(t *testing.T) {
	t.Parallel()
	testenv.Simulate(t, func(t *testing.T) {
		c := startCluster(t, 3)
		c.send(3, 100)
		founder := c.nodes[0]
		id := founder.self().ID
		c.stop(c.nodes...)
		check(t, os.RemoveAll(founder.opts.Data))
		c.start(founder)
		founder.awaitDetail(t, peer.StateWaiting, c.peers[1])
		c.start(c.nodes[1])
		founder.awaitDetail(t, peer.StateJoining, "")
		c.start(c.nodes[2])
		c.settle(c.nodes...)
		if founder.self().ID == id || founder.founded.Load() != 1 {
			t.Errorf("ID %v after %v, founded %d clusters", founder.self().ID, id, founder.founded.Load())
		}
	})
}

func TestLostStateFile(t *testing.T) {
	t.Parallel()
	testenv.Simulate(t, func(t *testing.T) {
		c := startCluster(t, 3)
		c.send(3, 100)
		n := c.except(c.leader())[0]
		id := n.self().ID
		c.stop(n)
		check(t, os.RemoveAll(filepath.Join(n.opts.Data, replica.Dir)))
		c.start(n)
		c.settle(c.nodes...)
		if n.self().ID == id {
			t.Error("it has kept its ID")
		}
	})
}

func TestCopiedDirectory(t *testing.T) {
	t.Parallel()
	testenv.Simulate(t, func(t *testing.T) {
		c := startCluster(t, 3)
		c.stop(c.nodes[1:]...)
		check(t, os.RemoveAll(c.nodes[2].opts.Data))
		check(t, os.CopyFS(c.nodes[2].opts.Data, os.DirFS(c.nodes[1].opts.Data)))
		c.start(c.nodes[1:]...)
		if err := c.nodes[2].awaitFailure(t); !errors.Is(err, peer.ErrDuplicateID) {
			t.Fatal(err)
		}
		c.nodes[0].awaitLog(t, "duplicate member ID")
		c.send(1, 100)
	})
}

func TestOtherCluster(t *testing.T) {
	t.Parallel()
	testenv.Simulate(t, func(t *testing.T) {
		c, other := startCluster(t, 3), newCluster(t, 1, nil)
		lost, stranger := c.except(c.leader())[0], other.nodes[0]
		c.stop(lost)
		stranger.opts.Listen, stranger.opts.Advertise, stranger.opts.Peers = lost.opts.Listen, "", []string{lost.opts.Listen}
		other.start(stranger)
		stranger.awaitLog(t, "other cluster")
		c.leader().awaitLog(t, "other cluster")
		s, err := c.client.Status(c.ctx())
		check(t, err)
		if n := s.Node(stranger.Address()); s.Cluster != c.leader().Status().Cluster || !strings.Contains(n.Detail, "other cluster") {
			text, _ := json.Marshal(s)
			t.Errorf("status: %s", text)
		}
	})
}
