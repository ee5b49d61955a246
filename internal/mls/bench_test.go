//go:build unix

package mls

import (
	"fmt"
	"syscall"
	"testing"
	"time"
)

// measure reports the CPU time of an operation and its flush. prepare is not counted.
func measure(b *testing.B, name string, d *device, prepare, operation func()) {
	cpu := func() time.Duration {
		var usage syscall.Rusage
		check(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
		return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
	}
	b.Run(name, func(b *testing.B) {
		var used time.Duration
		var flushed int
		for b.Loop() {
			prepare()
			d.save()
			start := cpu()
			operation()
			for _, r := range must(d.Flush()) {
				flushed += len(r.Value)
			}
			used += cpu() - start
		}
		b.ReportMetric(0, "ns/op")
		b.ReportMetric(used.Seconds()*1000/float64(b.N), "cpu-ms/op")
		b.ReportMetric(float64(flushed)/float64(b.N), "flushed-B/op")
	})
}

// BenchmarkGroup has 500 users with two devices each, of which 100 have sent in the epoch.
// Only the creator has committed, which is the worst case for a removal.
func BenchmarkGroup(b *testing.B) {
	alice, factory := newDevice(b, "alice"), newDevice(b, "")
	var senders []*device
	var adds []Add
	for i := range 999 {
		d, user := factory, fmt.Sprint("user", i/2)
		if i%10 == 0 {
			d = newDevice(b, user)
			senders = append(senders, d)
		} else {
			clear(d.stored[DeviceScope])
			d.reload()
			d.user, d.id[0] = user, byte(i)
			d.key = must(d.CreateDevice(user, d.id))
		}
		adds = append(adds, d.offer(false))
	}
	h, _ := alice.commit(room, Proposal{Type: Create, Add: adds})
	bob, text := senders[0], make([]byte, 100)
	for _, d := range senders {
		d.welcome(room, h)
		alice.read(d.encrypt("hello"), d, "hello")
		if d != bob {
			check(d.Close())
		}
	}

	var ciphertext []byte
	measure(b, "encrypt", alice, func() {}, func() { must(alice.Encrypt(room, text)) })
	measure(b, "decrypt", alice, func() { ciphertext = must(bob.Encrypt(room, text)) }, func() { must(alice.Decrypt(room, ciphertext)) })
	measure(b, "load", bob, func() {}, func() { bob.reload(); must(bob.Info(room)) })

	remove := func() {
		h = must(alice.Commit(room, Proposal{Type: Commit, Remove: [][]byte{adds[2].Key, adds[3].Key}}, now))
		must(alice.Flush())
		must(alice.Confirm(room, now))
		adds = adds[2:]
	}
	measure(b, "process", bob, remove, func() {
		if p := must(bob.Process(room, h.Commit, h.Roster, now)); p.Outcome != Applied {
			b.Fatal(p)
		}
	})
	measure(b, "remove", alice, func() {}, remove)
}
