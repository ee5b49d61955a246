package route

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/routing/link"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/shard/mux"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// fleet has real gateway routers with their cluster clients, and stand-ins for the nodes. Those
// speak the protocol of the cluster port in memory, and have a real hub for each shard.
type fleet struct {
	addresses []string
	hubs      []*link.Hub // shard i is led by node i % len(addresses)
	running   sync.WaitGroup

	open, frames atomic.Int64 // connections, and what both ends have sent on them
}

// once is a listener with one connection.
type once struct{ net.Conn }

func (o *once) Accept() (conn net.Conn, err error) {
	conn, o.Conn = o.Conn, nil
	if conn == nil {
		return nil, net.ErrClosed
	}
	return conn, nil
}

func (*once) Close() error   { return nil }
func (*once) Addr() net.Addr { return new(net.UnixAddr) }

func serveStream(h http.Handler, s *mux.Stream) { _ = (&http.Server{Handler: h}).Serve(&once{s}) }

// tap counts the frames of a connection with streams in both directions.
type tap struct {
	net.Conn
	frames  *atomic.Int64
	in, out []byte // incomplete frames
}

func (c *tap) count(b []byte) []byte {
	for len(b) >= 7 && len(b) >= 7+int(binary.LittleEndian.Uint16(b[5:])) {
		b = b[7+int(binary.LittleEndian.Uint16(b[5:])):]
		c.frames.Add(1)
	}
	return b
}

func (c *tap) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.in = c.count(append(c.in, b[:n]...))
	return n, err
}

func (c *tap) Write(b []byte) (int, error) {
	c.out = c.count(append(c.out, b...))
	return c.Conn.Write(b)
}

func (f *fleet) dial(_ context.Context, address string) (net.Conn, error) {
	near, far := mux.Pipe()
	f.open.Add(1)
	f.running.Go(func() {
		defer f.open.Add(-1)
		defer far.Close()
		_ = f.serve(slices.Index(f.addresses, address), far) // the client dials again
	})
	return near, nil
}

func (f *fleet) serve(node int, conn net.Conn) error {
	var hello struct{ Purpose string }
	header := make([]byte, 12)
	if _, err := io.ReadFull(conn, header); err != nil {
		return err
	} else if err := json.NewDecoder(io.LimitReader(conn, int64(binary.LittleEndian.Uint32(header[8:])))).Decode(&hello); err != nil {
		return err
	}
	send := func(prefix []byte, v any) error {
		b, err := json.Marshal(v)
		_, failed := conn.Write(append(binary.LittleEndian.AppendUint32(prefix, uint32(len(b))), b...))
		return errors.Join(err, failed)
	}
	type object = map[string]any
	if err := send(header[:8], object{"protocol_min": 1, "protocol_max": 1}); err != nil {
		return err
	}
	if hello.Purpose == "streams" {
		return mux.NewSession(&tap{Conn: conn, frames: &f.frames}, func(id uint16) func(*mux.Stream) {
			return func(s *mux.Stream) { serveStream(f.hubs[id], s) }
		}).Run()
	}
	var shards []object
	for id := node; id < len(f.hubs); id += len(f.addresses) {
		shards = append(shards, object{
			"from": id, "to": id + 1, "term": 1, "leads": true, "serving": true, "members": f.addresses[node : node+1],
		})
	}
	err := send(nil, object{"cluster": "0000000000000001", "partitions": len(f.hubs), "shards": shards, "nodes": f.addresses, "streams": true})
	for ; err == nil; f.frames.Add(1) {
		time.Sleep(500 * time.Millisecond)
		_, err = conn.Write(make([]byte, 4))
	}
	return err
}

func memoryInUse() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc + m.StackInuse)
}

// A gateway's connections and idle frames follow the nodes, however many shards those lead.
func TestFleetCostsFollowProcesses(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		nodes, gateways, shards := testenv.Size(3, 3, 100), testenv.Size(2, 2, 16), testenv.Size(256, 256, 1024)
		if n, err := strconv.Atoi(os.Getenv("PARLEY_GATEWAYS")); err == nil { // each takes 60 MiB in the long form
			gateways = n
		}
		f, empty := new(fleet), memoryInUse()
		defer f.running.Wait()
		for i := range nodes {
			f.addresses = append(f.addresses, fmt.Sprint("127.0.0.1:", i+1)) // only names: nothing is dialled
		}
		for id := range shard.ID(shards) {
			h := link.NewHub(link.HubOptions{Term: 1, Partitions: shards, Shard: shard.Range{From: id, To: id + 1}, Logger: quiet})
			h.Start(new(leader))
			defer h.Close()
			f.hubs = append(f.hubs, h)
		}
		var routers []*Router
		for range gateways {
			client := peer.Dialer(f.dial).NewClient(f.addresses[:3], nil)
			client.Logger = quiet
			defer client.Close()
			testenv.Eventually(t, "the map", func() bool { return len(client.Map()) == shards })
			uplink := link.UplinkOptions{Hold: time.Hour, SessionsMax: 1 << 16, Logger: quiet, Stats: func() []byte { return nil }}
			r := New(Options{Cluster: client, Uplink: uplink})
			r.Start(&world{prompts: map[wire.SessionID]int{}})
			defer r.Close()
			testenv.Eventually(t, "all links", func() bool { return r.Stats().Links >= uint64(shards) })
			routers = append(routers, r)
		}
		pairs := int64(nodes * gateways)
		testenv.Eventually(t, "a watch and a connection with streams for each pair", func() bool { return f.open.Load() == 2*pairs })

		began, before := time.Now(), f.frames.Load()
		time.Sleep(testenv.Size(time.Second, time.Second, 10*time.Second)) // the time that is observed
		testenv.Eventually(t, "a ping", func() bool { return f.frames.Load() > before })
		frames, seconds := f.frames.Load()-before, time.Since(began).Seconds()
		// In a second, a pair has two pings on the watch and one each way on the other connection,
		// and a gateway sends its statistics. Each may be a second early or late.
		if limit := float64(4*pairs+int64(gateways)) * (seconds + 2); float64(frames) > limit {
			t.Errorf("%d idle frames in %.1f s, want at most %.0f", frames, seconds, limit)
		}
		perLink := (memoryInUse() - empty) / int64(gateways*shards)
		if perLink > 128<<10 {
			t.Errorf("both ends of an idle link take %d bytes", perLink)
		}
		t.Logf("%d nodes, %d gateways, %d shards: %d connections and %.1f idle frames/s for each pair; %d KiB for both ends of a link",
			nodes, len(routers), shards, f.open.Load()/pairs, float64(frames)/seconds/float64(pairs), perLink>>10)
	})
}
