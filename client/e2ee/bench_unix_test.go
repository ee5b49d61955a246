//go:build unix

package e2ee

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"runtime/metrics"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/node"
)

const benchMessages = 200

var benchText = strings.Repeat("x", 100)

func init() { helpers["server"] = serve }

// serve runs a server and the user bob until its input ends.
func serve() error {
	n, err := node.Open(serverConfig(os.Args[1]))
	if err != nil {
		return err
	}
	key, _, err := auth.LoadOrCreateDevelopmentKey(os.Args[1])
	if err != nil {
		return err
	}
	enc, addr := NewMemory(), strings.TrimPrefix(n.URL(), "http://")
	bob, err := client.Open(client.Options{URL: "ws://" + addr + "/ws", Encryption: enc, Token: func(context.Context) (string, error) {
		return auth.Sign(key, auth.Claims{Subject: "bob", Expires: time.Now().Add(time.Hour)})
	}})
	if err != nil {
		return err
	}
	if err := enc.WaitPublished(context.Background()); err != nil {
		return err
	}
	fmt.Println(addr)
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); { // each names a conversation to send to
		id, err := parley.ParseConversationID(lines.Text())
		if err == nil {
			_, err = bob.SendText(id, benchText)
		}
		if err != nil {
			return err
		}
	}
	return errors.Join(bob.Close(), n.Close())
}

// remoteWorld runs serve in another process, and returns its input.
func remoteWorld(b *testing.B) (*world, io.Writer) {
	dir := b.TempDir()
	server := exec.Command(os.Args[0], dir)
	server.Env, server.Stderr = append(os.Environ(), helperVariable+"=server"), os.Stderr
	in, err := server.StdinPipe()
	check(b, err)
	out, err := server.StdoutPipe()
	check(b, err)
	check(b, server.Start())
	b.Cleanup(func() { check(b, errors.Join(in.Close(), server.Wait())) })
	addr, err := bufio.NewReader(out).ReadString('\n')
	check(b, err)
	w := &world{t: b, ctx: b.Context()}
	w.addr.Store(strings.TrimSpace(addr))
	w.key, _, err = auth.LoadOrCreateDevelopmentKey(dir)
	check(b, err)
	return w, in
}

// fileDevice returns a new device with file stores and a direct connection.
func (w *world) fileDevice(user string) *device {
	dir := w.t.TempDir()
	d := w.offline(user)
	store, err := client.OpenFileStore(filepath.Join(dir, "messages"))
	check(w.t, err)
	d.enc, d.store = openAt(w.t, filepath.Join(dir, "keys")), store
	w.t.Cleanup(d.stop)
	return d.online(func(o *client.Options) { o.URL = fmt.Sprintf("ws://%s/ws", w.addr.Load()) })
}

// cpu returns this process's CPU time for f, in milliseconds.
func cpu(b *testing.B, f func()) float64 {
	used := func() float64 {
		var r syscall.Rusage
		check(b, syscall.Getrusage(syscall.RUSAGE_SELF, &r))
		return float64(r.Utime.Nano()+r.Stime.Nano()) / 1e6
	}
	runtime.GC()
	before := used()
	f()
	return used() - before
}

// BenchmarkLargeGroup reports the CPU time of one client with file stores, in a group of 500
// members with two devices each. Messages go one at a time, so each pays for its own disk
// writes. The server and the other active member are in another process. The plain results are
// for the same group without encryption.
//
//	go test ./client/e2ee -run '^$' -bench LargeGroup -benchtime 1x
func BenchmarkLargeGroup(b *testing.B) {
	w, in := remoteWorld(b)
	members := []string{"bob"}
	w.silentDevice("ann")
	w.silentDevice("bob")
	for i := range 498 {
		members = append(members, fmt.Sprint("user", i))
		w.silentDevice(members[i+1])
		w.silentDevice(members[i+1])
	}
	ann := w.fileDevice("ann")
	plain, err := ann.CreateGroup(w.ctx, "Plain", members...)
	check(b, err)
	id := plain.ID
	send := func() {
		draft := ann.queue(id, benchText)
		for e := range ann.Events(w.ctx) {
			if changed, ok := e.(client.DraftChanged); ok && changed.Draft.ID == draft.ID {
				check(b, changed.Draft.Err())
				return
			}
		}
		b.Fatal("the client stopped")
	}
	read := func() {
		_, err := fmt.Fprintln(in, id)
		check(b, err)
		for e := range ann.Events(w.ctx) {
			if r, ok := e.(client.Received); ok && len(r.Messages) > 0 && r.Messages[len(r.Messages)-1].From == "bob" {
				if m := r.Messages[len(r.Messages)-1]; m.Text() != benchText {
					b.Fatalf("read %+v", m)
				}
				return
			}
		}
		b.Fatal("the client stopped")
	}
	repeat := func(f func()) float64 {
		f() // the first one catches up
		return cpu(b, func() {
			for range benchMessages {
				f()
			}
		}) / benchMessages
	}
	plainSend, plainRead := repeat(send), repeat(read)
	id = ann.group(members...)
	create := cpu(b, send)
	for b.Loop() {
		b.ReportMetric(repeat(send), "send-cpu-ms")
		b.ReportMetric(repeat(read), "read-cpu-ms")
		b.ReportMetric(cpu(b, func() {
			check(b, ann.RemoveMember(w.ctx, id, members[len(members)-1]))
			send() // which renews the keys first
		}), "remove-cpu-ms")
		members = members[:len(members)-1]
	}
	b.ReportMetric(create, "create-cpu-ms")
	b.ReportMetric(plainRead, "plain-read-cpu-ms")
	b.ReportMetric(plainSend, "plain-send-cpu-ms")
}

// peakHeap returns the most that the heap held during f, in MiB, including garbage.
func peakHeap(f func()) float64 {
	runtime.GC()
	stop, result := make(chan struct{}), make(chan uint64, 1)
	go func() {
		var peak uint64
		for sample := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}; !closed(stop); time.Sleep(2 * time.Millisecond) {
			metrics.Read(sample)
			peak = max(peak, sample[0].Value.Uint64())
		}
		result <- peak
	}()
	func() {
		defer close(stop)
		f()
	}()
	return float64(<-result) / (1 << 20)
}

// BenchmarkLink reports the time and the peak heap of linking a new device, for a direct conversation
// in which each side wrote half of the messages. Both devices have file stores and share this
// process's heap. The server and the peer are in another process.
//
//	go test ./client/e2ee -run '^$' -bench Link -benchtime 1x -timeout 30m
func BenchmarkLink(b *testing.B) {
	for _, messages := range []int{1000, 10_000, 100_000} {
		b.Run(fmt.Sprint("messages=", messages), func(b *testing.B) { benchmarkLink(b, messages) })
	}
}

func benchmarkLink(b *testing.B, messages int) {
	const turn = 250 // messages of one side in a row
	w, bob := remoteWorld(b)
	ann := w.fileDevice("ann")
	id := ann.direct("bob")
	var last parley.Seq
	for range messages / (2 * turn) {
		for range turn - 1 {
			ann.queue(id, benchText)
		}
		last = ann.say(id, benchText) + turn
		_, err := io.WriteString(bob, strings.Repeat(id.String()+"\n", turn))
		check(b, err)
		eventually(b, func() string {
			v, err := ann.Conversation(id)
			return unless(v.Last == last, "the last message is %d, want %d: %v", v.Last, last, err)
		})
	}
	check(b, ann.enc.Wait(w.ctx, id))
	var heap, used float64
	for b.Loop() {
		b.StopTimer()
		laptop := w.fileDevice("ann")
		heap = max(heap, peakHeap(func() {
			b.StartTimer()
			used += cpu(b, func() { ann.link(laptop) })
			b.StopTimer()
		}))
		stored := 0
		check(b, laptop.enc.vault.view(id, func(t *txn) error {
			for range t.messages(everything) {
				stored++
			}
			return nil
		}))
		if stored != messages {
			b.Fatalf("the new device has %d messages", stored)
		}
		check(b, laptop.LogOut(w.ctx, client.LogOutOptions{}))
		b.StartTimer()
	}
	b.ReportMetric(float64(b.Elapsed().Microseconds())/float64(b.N*messages), "µs/message")
	b.ReportMetric(1000*used/float64(b.N*messages), "cpu-µs/message")
	b.ReportMetric(heap, "peak-heap-MiB")
}
