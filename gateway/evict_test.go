package gateway

import (
	"crypto/tls"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/wire"
)

// answerWithPages answers a send with a receipt, and any other request with 100 kB.
func answerWithPages(s *Server, b *backend) {
	page := &wire.Error{Message: strings.Repeat("x", 100_000)}
	b.submit = func(session wire.SessionID, _ parley.Identity, requests []*wire.Request) {
		for _, r := range requests {
			if r.Send != nil {
				s.Reply(session, &wire.ServerMessage{ReplyTo: r.Id, Sent: &wire.Sent{Seq: 1}})
			} else {
				s.Reply(session, &wire.ServerMessage{ReplyTo: r.Id, Error: page})
			}
		}
		s.Flush()
	}
}

func TestSessionsThatHoldTheMostAreClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limit = 4 << 20
		s, b := newFakeServer(t, Options{OutboxBytesMax: limit, Heartbeat: time.Hour})
		answerWithPages(s, b)
		quiet, slow := connect(t, s, "quiet", wire.Binary, time.Time{}), connect(t, s, "slow", wire.Binary, time.Time{})
		slow.stall()
		slow.request(getState(1))
		fakes := []*fake{quiet, slow}
		for i := range uint32(40) {
			f := connect(t, s, fmt.Sprint("user", i), wire.Binary, time.Time{})
			fakes = append(fakes, f)
			f.stall()
			f.request(getState(1))
			synctest.Wait()
			f.request(getState(2), getState(3), getState(4), getState(5))
			synctest.Wait()
			quiet.request(getState(i + 1))
			synctest.Wait()
			if refused, done := refusals(quiet); refused > 0 || done != 1 || s.Stats().OutboxBytes > limit {
				t.Fatalf("after %d slow consumers: %d refused, %d done, %d bytes held", i+1, refused, done, s.Stats().OutboxBytes)
			}
		}
		told := 0
		for _, f := range fakes {
			f.unstall()
			synctest.Wait()
			if f.closeCode() == wire.CloseSlow {
				told++
			}
		}
		if evicted := s.Stats().Refused.Evicted; told == 0 || evicted == 0 || slow.session.ending.Load() {
			t.Errorf("%d were closed, %d read the close code; the one with a single page was closed: %v",
				evicted, told, slow.session.ending.Load())
		}
		closeFake(t, s, b, fakes...)
	})
}

// The poller does not run here, so it cannot find out who reads.
func TestRepliesStopAboveTheLimitAndAQuietUserSends(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limit = 1 << 20
		s, b := newFakeServer(t, Options{OutboxBytesMax: limit, Heartbeat: time.Hour, Pollers: 1})
		answerWithPages(s, b)
		var fakes []*fake
		for i := range 30 {
			fakes = append(fakes, connect(t, s, fmt.Sprint("user", i), wire.Binary, time.Time{}))
		}
		synctest.Wait()
		flusher, quiet := &s.lanes[0].flusher, fakes[0]
		wake := flusher.wake.Swap(nil)
		for _, f := range fakes[1:] {
			f.session.answer(messageOfSize(1, 100_000))
		}
		if held := s.Stats().OutboxBytes; held <= limit || held > limit/4*5 {
			t.Errorf("%d bytes are held", held)
		}
		quiet.request(send(1, 3))
		quiet.request(getState(2))
		flusher.start(*wake)
		synctest.Wait()
		if refused, done := refusals(quiet); refused != 1 || done != 1 || fakes[29].closeCode() != wire.CloseOverloaded {
			t.Errorf("%d refused and %d done; the last session was closed with %v", refused, done, fakes[29].closeCode())
		}
		closeFake(t, s, b, fakes...)
	})
}

func TestKernelBuffersCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, b := newFakeServer(t, Options{Heartbeat: time.Hour})
		answerWithPages(s, b)
		f := connect(t, s, "ann", wire.Binary, time.Time{})
		for i, unsent := range []int{90_000, 40_000, 0} {
			f.mu.Lock()
			f.inKernel = unsent
			f.mu.Unlock()
			if i == 0 {
				f.request(getState(1))
			} else {
				time.Sleep(tick)
			}
			synctest.Wait()
			if held := s.Stats().OutboxBytes; held != int64(unsent) {
				t.Errorf("%d bytes are counted while the kernel holds %d", held, unsent)
			}
		}
		closeFake(t, s, b, f)
	})
}

func TestSecuredSessionKeepsNoBuffer(t *testing.T) {
	s, l := newSecured(t, Options{})
	ann := dialSecured(t, l.Addr().String(), "ann", tls.VersionTLS13)
	ann.request(&wire.Request{Id: 7, Create: &wire.Create{Title: strings.Repeat("t", 40_000)}})
	ann.answer(7)
	c := s.registry.of(user("ann"))[0]
	c.lane.poller.barrier()
	if !reachesTLSBuffers {
		t.Fatal("review the buffers of this release's crypto/tls, and update secured_buffers.go")
	}
	conn := c.conn.(*nbioConn).secured.conn
	if kept := recordsField.of(conn).Cap() + handshakeField.of(conn).Cap() + int(s.Stats().PartialBytes); kept > 0 {
		t.Errorf("%d bytes are kept", kept)
	}
}

func TestIncompleteTLSRecordsCount(t *testing.T) {
	s, l := newSecured(t, Options{PartialBytesMax: 40 << 10})
	for i := range 3 {
		c := dialSecured(t, l.Addr().String(), fmt.Sprint("user", i), tls.VersionTLS13)
		start := append([]byte{23, 3, 3, 0x40, 0}, make([]byte, 15<<10)...) // of 16 KiB of application data
		if _, err := c.conn.(*tls.Conn).NetConn().(torn).Conn.Write(start); err != nil {
			t.Fatal(err)
		}
	}
	eventually(t, "a closed session", func() bool {
		stats := s.Stats()
		return stats.Refused.Partials > 0 && stats.PartialBytes <= 40<<10
	})
}

// crypto/tls can fail with plain text unread, as when a TLS 1.2 client puts application data inside a handshake message.
func TestFailedTLSSessionCannotReadThePollersMemory(t *testing.T) {
	strict.Test(t)
	var room tlsRoom
	s, to := &secured{conn: tls.Server(nil, nil)}, new(session)
	lent := s.lend(&room, to)
	plainField.of(s.conn).Reset(room.records[:100])
	s.reclaim(lent, to)
	if n := plainField.of(s.conn).Len(); n > 0 {
		t.Errorf("the connection still refers to %d bytes that the next one will use", n)
	}
	s.failed = true
	if err := s.open([]byte("more"), &room, to); err != nil { // it would panic without a socket
		t.Error(err)
	}
}

func TestClientThatMakesProgressIsSpared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, b := newFakeServer(t, Options{Heartbeat: time.Hour, OutboxBytesMax: 1 << 20})
		answerWithPages(s, b)
		f := connect(t, s, "ann", wire.Binary, time.Time{})
		for i := range 10 {
			f.mu.Lock()
			f.inKernel = 800<<10 - i
			f.mu.Unlock()
			if i == 0 {
				f.request(getState(1))
			}
			time.Sleep(tick)
			synctest.Wait()
		}
		if s.Stats().Refused.Evicted > 0 {
			t.Fatal("a client that reads was closed below the limit")
		}
		time.Sleep((stalledTicks + 1) * tick)
		if s.Stats().Refused.Evicted != 1 {
			t.Error("a client that has stopped reading was not closed")
		}
		closeFake(t, s, b, f)
	})
}

func TestGracefulCloseKeepsUnsentBytes(t *testing.T) {
	strict.Test(t)
	synctest.Test(t, func(t *testing.T) {
		s, b := newFakeServer(t, Options{Heartbeat: time.Hour})
		answerWithPages(s, b)
		f := connect(t, s, "ann", wire.Binary, time.Time{})
		f.mu.Lock()
		f.inKernel, f.deaf = 90_000, true
		f.mu.Unlock()
		f.request(getState(1))
		synctest.Wait()
		f.session.end(wire.CloseReplaced, "")
		time.Sleep(2 * tick)
		f.mu.Lock()
		if f.discards {
			t.Error("the close frame would be discarded")
		}
		f.mu.Unlock()
		closeFake(t, s, b, f)
	})
}
