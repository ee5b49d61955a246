package bench

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/wire"
)

// user is one user with at most one connection. While he is living, a goroutine reads
// from it, and connects again; whoever holds mu may write.
type user struct {
	run   *run
	index int32
	ours  bool    // played by this process
	rooms []int32 // his conversations, rising; of ours

	// Set by join, before there is any load.
	token       string
	stream      uint64 // of his outbox, on all connections
	inFlightMax int    // of sends; the server allows more, for watermarks are requests too
	frameMax    int
	founds      []int32 // conversations that he makes

	mu      sync.Mutex
	conn    *client.Conn  // nil between connections
	wanted  bool          // he is to be connected
	cameAt  time.Duration // when that began
	living  bool
	dropped bool // his connection was ended by us
	broken  error
	random  rand.PCG
	places  []place      // of rooms
	byID    idTable      // of places
	since   atomic.Int64 // when he connected; 0 while he is not, or leaves. Others read it

	slots    []slot // of requests that wait for their reply
	free     []uint16
	inFlight int // sends
	marking  int // watermarks whose reply is waited for
	due      arrivals

	retries  []uint16 // to be sent again, in the order of numbers
	blocked  int      // sends among them: no new one may pass them
	retryAt  time.Duration
	patience time.Duration // that the last refusal was waited for

	cursor   []byte // of the next sync
	syncDue  bool
	syncing  bool
	auditing bool // this sync lists everything

	files    uint32  // that he has sent
	stored   []*file // by the server, whose messages are to be sent
	fetches  []*file // that he wants to see
	fetching int     // of which he has not all yet
	wonders  bool    // who is online
	thinking int     // messages of a closed loop that he will send later

	dirty   []int32 // places whose watermarks have risen
	pulls   []int32 // places of which something is missing, and is not asked for yet
	pulling int     // that is asked for
	pushes  uint64  // counted as the protocol says

	unconfirmed  []int32       // places whose watermarks the next request with an ID repeats
	markRequests int           // since the last reply to such a request
	firstMarked  time.Duration // when the first of them was sent

	screen screen // only with Scenario.SDK
	tally  tally

	drawn []int32         // places to which he writes next
	near  []*conversation // of ahead

	// Of this wake-up.
	acks, delivers []time.Duration
	heard          int // messages of others in the window, delivers or not
}

// tally is what a user counts. It grows only.
type tally struct {
	acknowledged, delivered uint64 // inside the measured window
	messages                uint64 // acknowledged in the whole run
	refused                 map[parley.Code]uint64
	refusedReadBack         uint64         // those of them that came after the load had drained
	causes                  map[string]int // the same refusals, by request and error
	marks, marksTold        uint64         // watermarks sent, and heard of
	pushesLost              uint64
	caughtUp                uint64 // messages that came by a page
	filesPut, filesGot      uint64
	wondered                uint64 // who is online
	connections             uint64
	reads, read             uint64 // wake-ups, and messages in them
	writes, written         uint64 // and requests in them
	windowWrites            uint64 // writes inside the measured window
}

// counts are all but refused and causes, always in the same order.
func (t *tally) counts() []*uint64 {
	return []*uint64{
		&t.acknowledged, &t.delivered, &t.messages, &t.marks, &t.marksTold, &t.pushesLost, &t.caughtUp, &t.connections,
		&t.reads, &t.read, &t.writes, &t.written, &t.filesPut, &t.filesGot, &t.wondered, &t.windowWrites, &t.refusedReadBack,
	}
}

func (t *tally) add(o tally) {
	more := o.counts()
	for i, n := range t.counts() {
		*n += *more[i]
	}
	for code, n := range o.refused {
		t.refuse(code, n)
	}
	for cause, n := range o.causes {
		t.addCause(cause, n)
	}
}

func (t *tally) addCause(cause string, n int) {
	if t.causes == nil {
		t.causes = make(map[string]int)
	}
	t.causes[cause] += n
}

func (t *tally) refuse(code parley.Code, n uint64) {
	if t.refused == nil {
		t.refused = make(map[parley.Code]uint64)
	}
	t.refused[code] += n
}

// conversation is the one at a place.
func (u *user) conversation(p int32) *conversation { return &u.run.conversations[u.rooms[p]] }

// come has the user connected from now on.
func (u *user) come(ctx context.Context) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if !u.wanted {
		u.wanted, u.cameAt = true, u.run.now()
	}
	if !u.living {
		if u.tally.connections == 0 {
			u.run.came = append(u.run.came, u)
		}
		u.living = true
		u.run.living.Go(func() { u.live(ctx) })
	}
}

// drop ends his connection, whatever is under way on it. Unless he is wanted he comes
// back only if he has messages that were not acknowledged, and goes once they are.
func (u *user) drop(wanted bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.wanted = wanted
	if u.conn != nil {
		u.dropped = true
		u.since.Store(0)
		_ = u.conn.Close()
	}
}

// live is the goroutine of a user who is connected.
func (u *user) live(ctx context.Context) {
	for {
		conn, err := u.dial(ctx)
		if err != nil {
			u.run.giveUp(fmt.Errorf("%s cannot connect: %w%s", u.name(), err, u.run.flaws.words()))
			return
		}
		stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
		u.open(conn)
		err = u.read(conn)
		stop()
		if !u.ended(ctx, err) {
			return
		}
	}
}

// A user who cannot connect waits so long, and twice as long after each further try.
const (
	redialMin = 20 * time.Millisecond
	redialMax = time.Second
)

// dial connects, as often as it takes. Not all do so at once.
func (u *user) dial(ctx context.Context) (*client.Conn, error) {
	for start, wait := time.Now(), redialMin; ; wait = min(2*wait, redialMax) {
		u.run.dialers <- struct{}{}
		conn, err := client.Dial(ctx, u.run.URL, u.dialOptions())
		<-u.run.dialers
		if err == nil {
			return conn, nil
		}
		if time.Since(start) > startMax {
			return nil, err
		}
		select {
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		case <-time.After(time.Duration((0.5 + rand.Float64()/2) * float64(wait))):
		}
	}
}

// open goes on, on a new connection: first with what was not answered, then with a sync.
func (u *user) open(conn *client.Conn) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.conn, u.pushes, u.marking, u.retries = conn, 0, 0, u.retries[:0]
	u.tally.connections++
	u.screen.watched = false
	u.forgetMarks()
	for i := range u.slots {
		switch u.slots[i].kind {
		case slotFree:
		case slotSend, slotUpload, slotDownload:
			u.retries = append(u.retries, uint16(i))
		default:
			u.release(uint16(i))
		}
	}
	if u.blocked = len(u.retries); u.blocked > 0 {
		u.run.backingOff.Add(1)
	}
	u.pulls, u.pulling = u.pulls[:0], 0
	for i := range u.places {
		if u.places[i].pushed = 0; u.places[i].pulling { // the cursor has passed what he asked for
			u.pulls = append(u.pulls, int32(i))
		}
	}
	u.retryAt, u.patience = 0, 0
	u.syncDue, u.syncing = true, false
	now := u.run.now()
	u.since.Store(int64(now))
	u.proceed(now)
}

// read takes in what comes, until the connection ends: what one read brought is taken
// in, and what follows from it is written at once.
func (u *user) read(conn *client.Conn) error {
	for {
		messages, err := conn.Read()
		if err != nil {
			return err
		}
		now := u.run.now()
		u.mu.Lock()
		u.tally.reads++
		u.tally.read += uint64(len(messages))
		u.acks, u.delivers, u.heard = u.acks[:0], u.delivers[:0], 0
		u.ahead(messages)
		for _, m := range messages {
			u.take(m, now)
		}
		u.proceed(now)
		if len(u.acks)+u.heard > 0 {
			u.run.latencies.record(u.index, u.acks, u.delivers)
			u.run.ledger.hear(now, u.acks, u.heard)
		}
		u.mu.Unlock()
	}
}

// ended takes the end of a connection in, and reports whether he connects again.
func (u *user) ended(ctx context.Context, err error) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	ours := u.dropped || !u.wanted && u.idle()
	u.conn, u.dropped = nil, false
	if len(u.retries) > 0 { // open says anew what is to be sent again
		u.run.backingOff.Add(-1)
		u.retries = u.retries[:0]
	}
	u.since.Store(0)
	if ctx.Err() != nil || !u.wanted && u.idle() {
		u.living = false
		return false
	}
	if !ours {
		u.run.lost.Add(1)
		if len(u.run.Scenario.Troubles) == 0 {
			u.run.flaws.add(newFlaw(disconnected, "user %d: %v", u.index, errors.Join(u.broken, err)))
		}
	}
	u.broken = nil
	return true
}

// idle reports whether nothing keeps him from leaving.
func (u *user) idle() bool {
	return u.inFlight+u.fetching+u.screen.drafts+u.due.len()+len(u.dirty) == 0
}

// underWay counts what he waits for, and the messages that he lacks.
func (u *user) underWay() (n uint64) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if !u.living {
		return 0
	}
	n = uint64(u.inFlight + u.fetching + u.screen.drafts + u.due.len() + len(u.dirty) + u.marking)
	if u.conn == nil || u.dropped || u.syncing || u.syncDue {
		n++
	}
	for i := range u.places {
		if top, prefix := u.conversation(int32(i)).top(), u.places[i].held.prefix; top > prefix {
			n += top - prefix
		}
	}
	return n
}

// take takes in one message of the server.
func (u *user) take(m *wire.ServerMessage, now time.Duration) {
	switch {
	case m.ReplyTo != 0:
		u.answered(m, now)
	case m.Message != nil:
		u.pushes++
		u.message(m.Message, now)
	case m.Marks != nil:
		u.pushes++
		u.peerMarks(m.Marks)
	case m.State != nil:
		u.pushes++
		p, f := u.shown(m.State.Conversation)
		if f == nil {
			f = u.counted(p, m.State)
		}
		u.run.flaws.add(f)
	case m.Amendment != nil:
		u.pushes++
	case m.Check != nil:
		u.check(m.Check.Pushes)
	case m.Error != nil:
		u.marksRefused(m.Error)
	}
}
