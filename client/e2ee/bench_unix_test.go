//go:build unix

package e2ee

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/auth"
	"github.com/parleychat/parley/client"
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
	dir := b.TempDir()
	server := exec.Command(os.Args[0], filepath.Join(dir, "data"))
	server.Env, server.Stderr = append(os.Environ(), helperVariable+"=server"), os.Stderr
	in, err := server.StdinPipe()
	check(b, err)
	out, err := server.StdoutPipe()
	check(b, err)
	check(b, server.Start())
	defer func() { check(b, errors.Join(in.Close(), server.Wait())) }()
	addr, err := bufio.NewReader(out).ReadString('\n')
	check(b, err)
	addr = strings.TrimSpace(addr)
	w := &world{t: b, ctx: b.Context()}
	w.addr.Store(addr)
	w.key, _, err = auth.LoadOrCreateDevelopmentKey(filepath.Join(dir, "data"))
	check(b, err)

	members := []string{"bob"}
	w.silentDevice("ann")
	w.silentDevice("bob")
	for i := range 498 {
		members = append(members, fmt.Sprint("user", i))
		w.silentDevice(members[i+1])
		w.silentDevice(members[i+1])
	}
	ann := w.offline("ann")
	ann.enc = openAt(b, filepath.Join(dir, "keys"))
	ann.store, err = client.OpenFileStore(filepath.Join(dir, "messages"))
	check(b, err)
	ann.online(func(o *client.Options) { o.URL = "ws://" + addr + "/ws" })
	defer ann.stop()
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
