package link

import (
	"cmp"
	"context"
	cryptorand "crypto/rand"
	"errors"
	"log/slog"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/invariant"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/wire"
)

// Gateway is what an uplink needs of the sockets. A gateway.Server is one.
// ReplyEncoded and PushEncoded take several items in one call.
type Gateway interface {
	Reply(session wire.SessionID, m *wire.ServerMessage)
	ReplyEncoded(session wire.SessionID, item []byte) error
	PushEncoded(to []parley.UserID, but wire.SessionID, item []byte) error
	HintEncoded(sessions []wire.SessionID, item []byte) error
	EndDevice(u parley.UserID, d parley.DeviceID, code wire.CloseCode, reason string)
	EndSession(session wire.SessionID, code wire.CloseCode, reason string)
	PushesLost()
	Flush()
}

// UplinkOptions tune an uplink. The zero value is ready for production.
type UplinkOptions struct {
	// Name is what operators see of the gateway. Default "gateway".
	Name string

	// SessionsMax is that of the gateway, at most 2^24. Default 16,000.
	SessionsMax int

	// Hold is how long requests and logins wait for the next link after one has ended. Set
	// it if, and only if, the other process is the leader of a cluster; see HubOptions.Term.
	Hold time.Duration

	// HoldBytesMax limits the unanswered requests that are kept with Hold. One session may
	// use an eighth of it. Further requests fail with parley.Overloaded. Default 64 MiB.
	HoldBytesMax int

	// Handshake, if set, is called with the partitions of a cluster's leader before anything
	// is sent to it, and may call Take. An error ends the link.
	Handshake func(own shard.Range, partitions int) error

	// Registrant is set if the gateway keeps its users in the connection registry. It requires Hold.
	Registrant Registrant

	// Stats, where set, is what the other process is told of this one, once a
	// second, for its metrics.
	Stats func() []byte

	// Logger receives events a human should see. Default slog.Default().
	Logger *slog.Logger
}

func (o UplinkOptions) withDefaults() UplinkOptions {
	o.Name = cmp.Or(o.Name, "gateway")
	o.SessionsMax = cmp.Or(o.SessionsMax, 16_000)
	o.HoldBytesMax = cmp.Or(o.HoldBytesMax, 64<<20)
	o.Logger = cmp.Or(o.Logger, slog.Default())
	return o
}

// requestBytesMax bounds what waits for the process with the store; past it requests
// are refused with parley.Overloaded.
const requestBytesMax = 16 << 20

// Dial connects to the process that holds the store.
type Dial func(ctx context.Context) (net.Conn, error)

// Uplink is a gateway's way to the store in another process. It is the backend of
// the gateway, and dials again whenever the link ends.
type Uplink struct {
	dial    Dial
	options UplinkOptions
	id      [16]byte // of this process, so that its next link ends the last
	gateway Gateway
	lines   sparse[atomic.Pointer[line]] // by the session's place
	out     atomic.Pointer[outlet]       // nil while there is no link
	loop    sync.WaitGroup
	stop    context.CancelFunc
	joined  chan struct{} // closed with the first link
	tried   chan struct{} // closed when the first try has come to something
	once    sync.Once     // closes tried

	holder     *holder // nil without UplinkOptions.Hold
	admissions *admissions
	changing   sync.Mutex // held while a link begins or ends

	// Owned by the goroutine that reads the link.
	incarnation uint64           // of the store
	users       []parley.UserID  // whom a push is for
	sessions    []wire.SessionID // whom a hint is for
	replies     []byte           // settled, and not yet passed to the gateway

	mu    sync.Mutex // guards below
	calls map[uint32]chan<- authenticated
	call  uint32
	ended error // why there is no link

	links, refused atomic.Uint64
	watchRefused   atomic.Bool // the store had no room for what watchAgain told
}

// authenticated is the answer to a call.
type authenticated struct {
	code    parley.Code
	who     parley.Identity
	expires time.Time
	welcome *wire.Welcome

	// In a cluster.
	rank        rank
	incarnation uint64
	home        parley.PartitionID // with codeRedirect
	partitions  shard.Set          // of kindPartitions
	cursor      []byte             // of kindChecked
}

var errNotConnected = errors.New("link: not connected yet")

// NewUplink makes an uplink that does nothing before Start.
func NewUplink(dial Dial, o UplinkOptions) *Uplink {
	o = o.withDefaults()
	if o.SessionsMax > 1<<portShift {
		invariant.Violated("SessionsMax %d is too large for one gateway", o.SessionsMax)
	}
	l := &Uplink{
		dial: dial, options: o,
		joined: make(chan struct{}), tried: make(chan struct{}), calls: make(map[uint32]chan<- authenticated), ended: errNotConnected,
		admissions: new(admissions),
	}
	l.lines.length = o.SessionsMax
	_, _ = cryptorand.Read(l.id[:]) // it never fails
	if o.Hold > 0 {
		l.holder = newHolder(l)
	}
	return l
}

// Start begins to dial. It is called once, before the gateway is started.
func (l *Uplink) Start(g Gateway) {
	l.gateway = g
	ctx, cancel := context.WithCancel(context.Background())
	l.stop = cancel
	l.loop.Go(func() { l.run(ctx) })
}

// Close ends the link. The gateway must have been closed.
func (l *Uplink) Close() error {
	l.stop()
	if l.holder != nil {
		l.holder.close()
	}
	l.loop.Wait()
	return nil
}

// Err is nil while there is a link, else why there is none.
func (l *Uplink) Err() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.ended
}

// Ready is Err, but also nil while requests are held for the next link after one has ended.
func (l *Uplink) Ready() error {
	if h := l.holder; h != nil && l.links.Load() > 0 && h.now() < h.until(nil) {
		return nil
	}
	return l.Err()
}

// Await returns nil once there is a link. It returns parley.Unavailable once there has been
// none for UplinkOptions.Hold.
func (l *Uplink) Await(ctx context.Context) error {
	if l.holder != nil {
		return l.holder.await(ctx)
	}
	if l.Err() != nil {
		return parley.Unavailable
	}
	return nil
}

// Joined is closed when the first link stands.
func (l *Uplink) Joined() <-chan struct{} { return l.joined }

// Tried is closed when there has been a link, or Err says why there is none.
func (l *Uplink) Tried() <-chan struct{} { return l.tried }

// has notes that there is a link, or why there is none.
func (l *Uplink) has(err error) (news bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	news = err != nil && (l.ended == nil || l.ended.Error() != err.Error())
	l.ended = err
	l.once.Do(func() { close(l.tried) })
	return news
}

// Redials wait so long, at first and at most.
const (
	redialFirst = 20 * time.Millisecond
	redialMost  = 500 * time.Millisecond

	// In a cluster, clients are waiting, and the dial function finds the leader by itself.
	redialLeader = 2 * time.Millisecond
)

func (l *Uplink) run(ctx context.Context) {
	wait := redialFirst
	for {
		began, links := time.Now(), l.links.Load()
		err := l.connect(ctx)
		if ctx.Err() != nil {
			return
		}
		switch news := l.has(err); {
		case news && l.holder != nil:
			l.options.Logger.Warn("no link to the cluster's leader", "err", err)
		case news && l.links.Load() > 0:
			l.options.Logger.Warn("store is unreachable; clients must retry their requests", "err", err)
		case news:
			l.options.Logger.Info("waiting for the store", "err", err)
		}
		if time.Since(began) > silentAfter {
			wait = redialFirst
		}
		if l.holder != nil && l.links.Load() > links {
			wait = redialLeader
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(wait):
		}
		wait = min(2*wait, redialMost)
	}
}

// connect dials, and carries everything until the link ends.
func (l *Uplink) connect(ctx context.Context) error {
	dial, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	conn, err := l.dial(dial)
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	from, named, err := ask(conn, protocolOf(l.holder != nil))
	if err == nil && !named && l.holder == nil {
		err = l.checkUnnamedStore(dial)
	}
	if err != nil {
		return errors.Join(err, conn.Close())
	}
	o, in := newOutlet(conn), newInlet(conn, from)
	o.open()
	o.writers.Go(func() { l.report(o) })
	if b, ok := o.begin(kindGateway, always); ok {
		o.end(appendBytes(append(b, l.id[:]...), l.options.Name))
	}
	l.register(o)
	o.flush()
	err = in.run(func(k kind, f *fields) error { return l.handle(o, k, f) }, l.gateway.Flush)
	o.finish(err)
	o.writers.Wait()
	l.abandon()
	return o.reason()
}

// statsEvery is how often the other process is told the figures of this one.
const statsEvery = time.Second

func (l *Uplink) report(o *outlet) {
	if l.options.Stats == nil {
		return
	}
	every := time.NewTicker(statsEvery)
	defer every.Stop()
	for {
		select {
		case <-o.done:
			return
		case <-every.C:
		}
		stats := l.options.Stats()
		if b, ok := o.begin(kindStats, requestBytesMax); ok {
			o.end(append(b, stats...))
		}
	}
}

// join begins the traffic of a link: what sessions there are, and that they may
// have missed something since the last one ended.
func (l *Uplink) join(o *outlet, incarnation uint64) {
	again := l.links.Add(1) > 1
	l.each(func(s *line) {
		// Another history: what the clients hold may never have been.
		switch {
		case l.holder != nil && s.incarnation != incarnation:
			s.end() // its held requests belong to the old history
			fallthrough
		case l.holder == nil && again && l.incarnation != incarnation:
			l.gateway.EndSession(s.session, wire.CloseGoingAway, "the store was restored")
		}
	})
	l.incarnation = incarnation
	l.out.Store(o)
	sessions := false // they logged in at another shard
	l.each(func(s *line) {
		s.announce(o)
		sessions = l.holder != nil
	})
	if l.holder != nil {
		l.holder.linkBegan()
		l.options.Logger.Info("linked to the cluster's leader")
	}
	if again || sessions {
		l.gateway.PushesLost()
		l.loop.Go(func() { l.watchAgain(o) })
	}
	l.has(nil)
	if !again {
		close(l.joined)
	}
	o.flush()
}

// watchAfter is how long a new link waits before it tells what sessions watch. By
// then the other gateways have told who is there: before that all of their users
// would seem to have gone.
const watchAfter = 2 * redialMost

// The store carries out some of those requests at a time, and has others: so many
// are sent at once, and so often. What is refused all the same is sent again, and all
// less often: it may be that too much is watched, for as long as it may be.
const (
	watchesAtOnce = 64
	watchEvery    = 20 * time.Millisecond
)

func (l *Uplink) watchAgain(o *outlet) {
	for wait, left := watchAfter, true; left; {
		select {
		case <-o.done:
			return
		case <-time.After(wait):
		}
		if l.watchRefused.Swap(false) {
			wait = min(2*wait, watchAfter)
		} else {
			wait = watchEvery
		}
		sent := 0
		left = false
		l.each(func(s *line) {
			asked, more := s.watchAgain(o, sent < watchesAtOnce)
			if asked {
				sent++
			}
			left = left || more
		})
		o.flush()
	}
}

// each is called with every session. One that comes meanwhile sees the link.
func (l *Uplink) each(f func(*line)) {
	for place := range l.lines.all {
		if s := place.Load(); s != nil {
			f(s)
		}
	}
}

// abandon answers everything that went through a link which has ended.
func (l *Uplink) abandon() {
	l.changing.Lock()
	defer l.changing.Unlock()
	if l.holder != nil {
		l.holder.linkEnded()
	}
	l.out.Store(nil)
	l.mu.Lock()
	calls := l.calls
	l.calls = make(map[uint32]chan<- authenticated)
	l.mu.Unlock()
	for _, answer := range calls {
		close(answer)
	}
	l.each(func(s *line) { l.refuse(s.session, s.abandon(), parley.Unavailable) })
	l.gateway.Flush()
}

// refuse has a client send its requests again.
func (l *Uplink) refuse(session wire.SessionID, ids []uint32, code parley.Code) {
	if len(ids) == 0 {
		return
	}
	l.refused.Add(uint64(len(ids)))
	m := wire.ServerMessage{Error: &wire.Error{
		Code: uint32(code), Name: code.String(), RetryAfterMs: retryAfter + rand.Uint32N(retryAfter),
	}}
	for _, id := range ids {
		m.ReplyTo = id
		l.gateway.Reply(session, &m)
	}
}

// retryAfter is the least that a client is told to wait, in milliseconds.
const retryAfter = 200
