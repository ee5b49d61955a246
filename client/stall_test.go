package client

import (
	"net"
	"sync"
	"testing"
	"time"
)

// deadlineConn records its last deadline. SetDeadline first runs the function queued in beforeSet, if any.
type deadlineConn struct {
	net.Conn
	beforeSet chan func()

	mu       sync.Mutex
	deadline time.Time
}

func (c *deadlineConn) Read(b []byte) (int, error)  { return len(b), nil }
func (c *deadlineConn) Write(b []byte) (int, error) { return len(b), nil }

func (c *deadlineConn) SetDeadline(deadline time.Time) error {
	select {
	case do := <-c.beforeSet:
		do()
	default:
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.deadline = deadline
	return nil
}

// A transport reads and writes on two goroutines, and both move the connection's deadline.
func TestReadKeepsTheDeadlineOfAConcurrentWrite(t *testing.T) {
	socket := &deadlineConn{beforeSet: make(chan func(), 1)}
	conn := &guardedConn{Conn: socket, guard: new(stallGuard)}
	written := make(chan struct{})
	socket.beforeSet <- func() {
		go func() {
			defer close(written)
			_, _ = conn.Write(make([]byte, bufferedMax))
		}()
		select {
		case <-written:
		case <-time.After(50 * time.Millisecond): // the write waits for the read
		}
	}
	start := time.Now()
	_, _ = conn.Read(make([]byte, 1))
	<-written
	if got, want := socket.deadline.Sub(start), stallMin+bufferedMax*slowByteTime; got < want {
		t.Errorf("the deadline is in %v, want at least %v", got, want)
	}
}
