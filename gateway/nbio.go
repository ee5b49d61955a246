package gateway

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/lesismal/nbio"
	"github.com/lesismal/nbio/logging"
	"github.com/lesismal/nbio/mempool"
	"golang.org/x/sys/unix"

	"github.com/parleychat/parley/internal/base/timing"
)

// poller is nbio's epoll loop: one goroutine that reads the sockets of a lane and calls
// their sessions.
//
// nbio names a connection by its file descriptor, in its table and in the events
// of one epoll_wait. A descriptor that is closed while an event for it waits in
// that batch, and given to a newcomer at once, would have the newcomer closed
// by an event of its predecessor. And nbio closes on any goroutine, for
// instance on that of a failed write. So a newcomer enters the table only when
// the batch is over in which its descriptor may have been closed: adopt takes
// the descriptor first, then waits for one wake-up of the poller, and joins in
// the next.
//
// Wake-ups come by one end of a pair of sockets that is itself a connection of
// the poller; nbio has no hook for them. Everything else that is to happen on
// the poller, and nowhere else, comes the same way: shutdown and close, since
// what nbio lends of a descriptor may be another's by the time it is used, and
// the end of a session, which must not overtake its last bytes.
//
// It keeps its thread: it is in the kernel so often that it would else be passed from one to the next.
//
// It writes too, when the bell says that a batch has ended, and nobody else does.
// Never with Writev, which drops what the kernel does not take.
type poller struct {
	server *Server
	lane   *lane
	engine *nbio.Engine
	bell   *nbio.Conn // this end of the pair
	ring   net.Conn   // the other
	room   tlsRoom    // owned by the poller
	reads  readBatch

	mu      sync.Mutex // guards below
	tasks   []task
	spare   []task
	rung    atomic.Bool // a byte is on its way
	stopped bool        // no more adoptions
}

// task is something for the poller to do.
type task struct {
	kind     taskKind
	conn     *nbioConn
	buffered []byte        // taskAdopt: what the client sent behind the handshake
	rested   bool          // taskAdopt: a wake-up has passed
	done     chan struct{} // taskBarrier
}

type taskKind uint8

const (
	taskAdopt taskKind = iota
	taskShutdown
	taskClose
	taskEnded
	taskFlush
	taskBarrier
)

// readBufferSize is the most that one read takes. Three reads are made in a
// row, so it also bounds what a client may send just before it closes.
const readBufferSize = 64 << 10

// errStopped reports an adoption after stop.
var errStopped = errors.New("gateway: the poller has stopped")

func init() { logging.SetLogger(nbioLogger{}) }

// openPoller starts the loop and waits until it runs: an engine that is stopped
// before that never ends.
func openPoller(s *Server, l *lane) (*poller, error) {
	p := &poller{server: s, lane: l}
	if err := p.makeBell(); err != nil {
		return nil, err
	}
	p.engine = nbio.NewEngine(nbio.Config{
		Name: "parley", NPoller: 1, LockPoller: true, EpollMod: nbio.EPOLLLT,
		BodyAllocator: mempool.NewSTD(), // the default pool would hold a few unwritten bytes in a buffer of any size
	})
	p.engine.OnRead(p.onReadable)
	p.engine.OnWrittenSize(onWritten)
	p.engine.OnClose(p.onClose)
	err := p.engine.Start()
	if err == nil {
		_, err = p.engine.AddConn(p.bell)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("gateway: start the poller: %w", err), p.bell.Close(), p.ring.Close())
	}
	p.barrier()
	return p, nil
}

// makeBell makes the pair of sockets.
func (p *poller) makeBell() error {
	ends, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	if err != nil {
		return fmt.Errorf("gateway: create the poller's wakeup socket pair: %w", err)
	}
	near, err := connOf(ends[0], "bell")
	if err != nil {
		return errors.Join(err, syscall.Close(ends[1]))
	}
	if p.ring, err = connOf(ends[1], "ring"); err != nil {
		return errors.Join(err, near.Close())
	}
	if p.bell, err = p.take(near); err != nil {
		return errors.Join(err, near.Close(), p.ring.Close())
	}
	return nil
}

// connOf makes a connection of a descriptor.
func connOf(fd int, name string) (net.Conn, error) {
	f := os.NewFile(uintptr(fd), name)
	defer f.Close() // FileConn has its own
	conn, err := net.FileConn(f)
	if err != nil {
		return nil, fmt.Errorf("gateway: create the poller's %s: %w", name, err)
	}
	return conn, nil
}

// take makes an nbio connection, with a descriptor of its own that no child
// process inherits, and closes the original.
func (p *poller) take(conn net.Conn) (*nbio.Conn, error) {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	c, err := nbio.NBConn(conn)
	if err != nil {
		return nil, fmt.Errorf("gateway: add connection to the poller: %w", err)
	}
	raw, err := c.SyscallConn()
	if err == nil {
		err = raw.Control(func(fd uintptr) { prepare(int(fd)) })
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("gateway: add connection to the poller: %w", err), c.Close())
	}
	return c, nil
}

// unsentMax is what the kernel takes of a connection beyond what the client has
// room for. Without a bound that is 4 MiB for one that does not read; and what
// waits with us instead is counted. The longest page leaves in one write.
const unsentMax = 128 << 10

// prepare sets what holds for every socket. The kernel knows both settings, so
// there is no error but for what is no TCP.
func prepare(fd int) {
	syscall.CloseOnExec(fd)
	_ = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, unsentMax)
}

// adopt takes a connection over for a session, with what was read of it before.
// If it fails, the session is still the caller's, and the connection is to be
// closed.
func (p *poller) adopt(conn net.Conn, session *session, buffered []byte) error {
	c := &nbioConn{poller: p, session: session, accepted: acceptedIn(conn)}
	tcp, err := socketOf(conn)
	if err != nil {
		return err
	}
	if c.conn, err = p.take(tcp); err != nil {
		return err
	}
	c.conn.SetSession(c)
	c.settle(conn)
	if !p.post(task{kind: taskAdopt, conn: c, buffered: buffered}) {
		return errors.Join(errStopped, c.conn.Close())
	}
	return nil
}

// post has the poller do a task at its next wake-up. It refuses adoptions once
// the poller is being stopped.
func (p *poller) post(t task) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.stopped && t.kind == taskAdopt {
		return false
	}
	p.tasks = append(p.tasks, t)
	if !p.rung.Swap(true) {
		p.lane.input.Waking(timing.Now())
		// A byte always fits: one is on its way at most. It fails only when the
		// poller has been stopped, and then stop does what is left.
		_, _ = p.ring.Write([]byte{1})
	}
	return true
}

// barrier waits until the poller has done what was posted before.
func (p *poller) barrier() {
	done := make(chan struct{})
	p.post(task{kind: taskBarrier, done: done})
	<-done
}

// work does the tasks.
func (p *poller) work() {
	p.reads.handle() // first, because a task may end their sessions
	p.mu.Lock()
	tasks := p.tasks
	p.tasks, p.spare = p.spare[:0], nil
	p.rung.Store(false)
	p.lane.input.Woken()
	p.mu.Unlock()
	for _, t := range tasks {
		p.do(t)
	}
	clear(tasks)
	p.mu.Lock()
	p.spare = tasks
	p.mu.Unlock()
}

func (p *poller) do(t task) {
	if t.conn != nil {
		defer t.conn.session.guard()
	}
	switch t.kind {
	case taskAdopt:
		p.join(t)
	case taskShutdown:
		t.conn.finish()
	case taskClose:
		t.conn.hangUp()
	case taskEnded:
		t.conn.ended()
	case taskFlush:
		p.lane.flusher.flush()
	case taskBarrier:
		p.lane.thread.CompareAndSwap(0, thisThread()) // the first task; the poller keeps its thread
		close(t.done)
	}
}

// join puts a newcomer into nbio's table, one wake-up after its first.
func (p *poller) join(t task) {
	if !t.rested {
		t.rested = true
		if !p.post(t) {
			_ = t.conn.conn.Close() // it has not been in the table, so nbio says nothing
			t.conn.ended()
		}
		return
	}
	if _, err := p.engine.AddConn(t.conn.conn); err != nil {
		// nbio has closed it, and calls onClose only if it was in the table.
		p.server.options.Logger.Warn("cannot add connection to the poller", "err", err)
		t.conn.ended()
		return
	}
	t.conn.session.open(t.conn)
	p.lane.passages.reading = timing.Now()
	t.conn.begin(t.buffered)
	p.lane.flusher.ask()
}

func onWritten(c *nbio.Conn, _ []byte, n int) {
	if conn, ok := c.Session().(*nbioConn); ok {
		conn.written(n)
	}
}

// onClose is called on a goroutine of nbio's that serves all connections.
func (p *poller) onClose(c *nbio.Conn, _ error) {
	if conn, ok := c.Session().(*nbioConn); ok {
		p.post(task{kind: taskEnded, conn: conn})
	}
}

// stop closes every connection and ends the loop.
func (p *poller) stop() {
	p.mu.Lock()
	p.stopped = true
	p.mu.Unlock()
	p.barrier() // no adoption is under way
	p.engine.Stop()
	_ = p.ring.Close()
	p.work() // the ends that came after the last wake-up
}

// nbioLogger passes nbio's warnings on to the default logger. Without it nbio
// writes to standard output.
type nbioLogger struct{}

func (nbioLogger) Debug(string, ...any) {}
func (nbioLogger) Info(string, ...any)  {}

func (nbioLogger) Warn(format string, v ...any)  { slog.Warn(fmt.Sprintf(format, v...)) }
func (nbioLogger) Error(format string, v ...any) { slog.Error(fmt.Sprintf(format, v...)) }
