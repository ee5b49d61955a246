package leader

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/wire"
)

// heldLog is a file system on which writes to the log wait while hold is locked.
type heldLog struct {
	vfs.FS
	hold *sync.RWMutex
}

func (h heldLog) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := h.FS.Create(name, c)
	return h.wrap(name, f), err
}

func (h heldLog) OpenReadWrite(name string, c vfs.DiskWriteCategory, opts ...vfs.OpenOption) (vfs.File, error) {
	f, err := h.FS.OpenReadWrite(name, c, opts...)
	return h.wrap(name, f), err
}

func (h heldLog) wrap(name string, f vfs.File) vfs.File {
	if f == nil || !strings.Contains(name, "/wal/") {
		return f
	}
	return heldFile{f, h.hold}
}

type heldFile struct {
	vfs.File
	hold *sync.RWMutex
}

func (f heldFile) WriteAt(b []byte, at int64) (int, error) {
	f.hold.RLock()
	defer f.hold.RUnlock()
	return f.File.WriteAt(b, at)
}

// eagerSender is a session that sends its messages in order, some with each read of its socket.
type eagerSender struct {
	*house
	user, perRead, size int
	room                []byte

	sent, acknowledged int // the highest numbers
	asked, answered    int // requests
}

func (s *eagerSender) body(number int) string { return fmt.Sprint(number, strings.Repeat("x", s.size)) }

// write submits one read, which begins after a number and ends at last or before.
func (s *eagerSender) write(after, last int) {
	var read []*wire.Request
	for n := after + 1; n <= min(after+s.perRead, last); n++ {
		q := s.text(s.user, s.room, uint32(n), s.body(n)) //nolint:gosec // small
		q.Id = q.Send.Number
		read, s.sent = append(read, q), max(s.sent, n)
	}
	s.asked += len(read)
	s.router.Submit(wire.SessionID(s.user+1), s.users[s.user], read) //nolint:gosec // small
}

// collect takes the session's replies, and returns how many were overloaded.
func (s *eagerSender) collect() (overloaded int) {
	defer strict.Check(s.t)
	session := wire.SessionID(s.user + 1) //nolint:gosec // small
	s.sockets.mu.Lock()
	told := s.sockets.told[session]
	delete(s.sockets.told, session)
	s.sockets.mu.Unlock()
	for _, m := range told {
		switch code := parley.Code(m.Error.GetCode()); { //nolint:gosec // a code has 16 bits
		case m.ReplyTo == 0:
			continue
		case m.Sent != nil && int(m.ReplyTo) == s.acknowledged+1:
			s.acknowledged++
		case code == parley.Overloaded && m.Error.RetryAfterMs > 0:
			overloaded++
		case code != parley.RetryInOrder:
			s.t.Fatalf("after message %d: %v", s.acknowledged, m)
		}
		s.answered++
	}
	return overloaded
}

// drain waits for the replies to all that the session has sent.
func (s *eagerSender) drain() {
	for s.collect(); s.answered < s.asked; s.collect() {
		s.sockets.await(s.t, wire.SessionID(s.user+1), func(told []*wire.ServerMessage) bool { return len(told) > 0 }) //nolint:gosec // small
	}
}

// finish resends what was refused, and checks that every message is stored once, in order.
func (s *eagerSender) finish() {
	defer strict.Check(s.t)
	for s.drain(); s.acknowledged < s.sent; s.drain() {
		s.write(s.acknowledged, s.sent)
	}
	id, e, n := parley.ConversationID(s.room), s.service.Engine(), 0
	for m, err := range e.Read(s.t.Context(), e.Partition(parley.DefaultTenant, id), id, parley.SeqRange{From: 1, To: 1 << 20}) {
		n++
		if err != nil || !strings.HasSuffix(string(m.Body), s.body(n)) {
			s.t.Fatalf("message %d is %.120q: %v", n, m.Body, err)
		}
	}
	if n != s.sent {
		s.t.Fatalf("%d messages are stored of %d", n, s.sent)
	}
}

// The log's writes hang while sessions offer more than the limits hold. The gateway passes single sends on whatever the load,
// so these limits are all that bounds them.
func TestQueuesStayBoundedWhileTheLogIsHeld(t *testing.T) {
	const submissionsMax, backlogMin, headsMax = 16384, 8192, 4
	for _, c := range []struct {
		name                           string
		singles, bulks, reads, size    int
		headSize, commandsMax, heldMin int
	}{
		{name: "single sends", singles: 3000, reads: 7, size: 10, headSize: 16 << 20, commandsMax: submissionsMax, heldMin: backlogMin},
		{name: "bulk senders too", singles: 1000, bulks: 20, reads: 8, size: 10, headSize: 16 << 20, commandsMax: 1 << 20, heldMin: backlogMin},
		{name: "large messages", singles: 500, bulks: 4, reads: 8, size: 3000, headSize: 1 << 20, commandsMax: backlogMin, heldMin: 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			var hold sync.RWMutex
			fs := heldLog{vfs.NewMem(), &hold}
			h := openOnDisk(t, fs, Options{}, chat.Options{Engine: engine.Options{Partitions: 4, HeadSize: c.headSize, HeadsMax: headsMax}}, "bob")
			senders := make([]*eagerSender, c.singles+c.bulks)
			for i := range senders {
				s := &eagerSender{house: h, user: h.connect(fmt.Sprint("u", i), parley.DeviceID{}), perRead: 1, size: c.size}
				s.room, senders[i] = h.direct(s.user, "bob"), s
				if i >= c.singles {
					s.perRead = 64
				}
				h.sockets.mu.Lock()
				h.sockets.online = nil // pushes to thousands of recorded sessions would be slow
				clear(h.sockets.told)
				h.sockets.mu.Unlock()
			}
			round := func() (held, overloaded int) {
				for _, s := range senders {
					s.write(s.sent, s.sent+s.perRead)
					overloaded += s.collect()
					held += s.asked - s.answered
					if s.acknowledged > 0 {
						t.Fatal(strict.Marker + "a message was acknowledged before it was written")
					}
				}
				return held, overloaded
			}

			hold.Lock()
			release := sync.OnceFunc(hold.Unlock)
			defer release()
			var held int
			for range c.reads {
				held, _ = round()
			}
			t.Logf("%d commands with %d bytes are queued", held, held*c.size)
			if held < c.heldMin || held > c.commandsMax || held*c.size > (headsMax+2)*c.headSize {
				t.Error("that is outside the limits")
			}
			time.Sleep(600 * time.Millisecond) // at least the delay from which the log's backlog refuses all sends
			if now, overloaded := round(); now != held || overloaded != c.singles+64*c.bulks {
				t.Errorf("a further round: %d commands are queued, and %d were refused", now, overloaded)
			}

			release()
			for _, s := range senders {
				s.finish()
			}
		})
	}
}
