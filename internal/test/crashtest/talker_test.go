package crashtest

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/wire"
)

// talker sends one message after the other, each until it is taken.
type talker struct {
	line *line
	room parley.ConversationID
	size int // of a message

	taken, refused atomic.Uint64
	refusing, stop atomic.Bool
	ended          atomic.Pointer[error]
}

func (k *talker) text(number int) string {
	return fmt.Sprintf("message %d %s", number, strings.Repeat("z", k.size))
}

func (k *talker) talk() (err error) {
	defer func() { k.ended.Store(&err) }()
	c := k.line.conn
	for number := uint32(1); !k.stop.Load(); {
		q := draft(k.room, c.Welcome().Stream, number, k.text(int(number)))
		q.Id = number
		if err := c.Write(q); err != nil {
			return err
		}
		m, err := k.line.read(func(m *wire.ServerMessage) bool { return m.ReplyTo == number })
		switch {
		case err != nil:
			return err
		case m.Sent != nil && m.Sent.Seq != uint64(number):
			return strict.Errorf("message %d has sequence %d", number, m.Sent.Seq)
		case m.Sent != nil:
			k.taken.Store(uint64(number))
			k.refusing.Store(false)
			number++
			time.Sleep(time.Millisecond)
		case m.Error == nil || !parley.Code(m.Error.Code).Retry():
			return fmt.Errorf("message %d: %v", number, m)
		case parley.Code(m.Error.Code) != parley.DiskFull:
			time.Sleep(10 * time.Millisecond)
		default:
			k.refused.Add(1)
			k.refusing.Store(true)
			time.Sleep(10 * time.Millisecond)
		}
	}
	return nil
}

// await waits for a condition while the talker talks and the server lives.
func (k *talker) await(t *testing.T, s *server.Process, what string, is func() bool) {
	t.Helper()
	eventually(t, patience, what, func() bool {
		if end := k.ended.Load(); end != nil {
			t.Fatalf("%s: the talk ended: %v\n%s", what, *end, &s.Log)
		}
		return is()
	})
}

func figure(t *testing.T, s *server.Process, name string) float64 {
	t.Helper()
	v, err := s.Metric(name)
	if err != nil {
		t.Fatalf("%v:\n%s", err, &s.Log)
	}
	return v
}

// health asks one of the two paths.
func health(t *testing.T, s *server.Process, path string) (status int, said string) {
	t.Helper()
	r, err := http.Get("http://" + s.Address + path)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = r.Body.Close() }()
	b, err := io.ReadAll(r.Body)
	if err != nil {
		t.Fatal(err)
	}
	return r.StatusCode, string(b)
}
