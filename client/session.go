package client

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client/internal/layer"
	"github.com/parleychat/parley/wire"
)

// session is the client's side of one connection. Client.mu guards all but what
// is fixed.
type session struct {
	// Fixed at the welcome.
	c         *Client
	conn      *Conn
	welcome   *wire.Welcome
	windowMax int
	wake      chan struct{} // holds a value when there is something to write
	asked     chan struct{} // wakes the watchdog
	done      chan struct{} // closed when the session is over

	out     []*wire.Request // to write; bounded by what may be unanswered
	answers map[uint32]func(*wire.ServerMessage)
	lastID  uint32
	over    bool
	leaving error           // why nothing new begins in this one; nil at first
	hints   []*wire.Request // to write, without an ID: marks, and one typing hint for each conversation at most

	askedBytes int  // of the requests since none was unanswered; not counted beyond largeWrite
	pingDue    bool // the watchdog wants one

	unconfirmed map[*conversation]bool // whose sentMarks no reply has confirmed; marksMax at most
	unanswered  int                    // requests of marks without an ID since the last confirmation
	confirmAt   time.Time              // when unconfirmed is sent with an ID at the latest
	marksAt     time.Time              // no marks before, after a refusal

	layer layer.Session                               // nil without Options.Encryption
	held  map[*wire.Request]func(*wire.ServerMessage) // requests that the layer will answer
	gated map[parley.ConversationID]bool              // with marks that wait for the layer

	token   string
	expires bool           // the server has said so
	renewal sync.WaitGroup // asks for the next token

	sends         int       // drafts and searches on their way
	window        int       // how many of them may be
	sendAt        time.Time // none before
	calls         int       // of the app, on their way
	pulling       int       // History and GetState requests on their way
	acknowledging int       // Acknowledge requests on their way
	pushes        uint64    // counted as the server counts them
	backIn        time.Duration

	syncing     bool
	syncAgain   bool // something was missed while syncing
	synced      bool
	unavailable bool // a page of this sync was not complete
	seen        map[parley.ConversationID]bool
	syncFails   int

	amended map[*conversation]bool // with changes of messages that were pushed, and may have been lost

	watching bool      // what is watched was told, or is on its way
	watchAt  time.Time // no retelling before

	markingThreads bool // marks of threads are in flight
}

// reserve is how many of the requests that the server allows are left for
// others than sends.
const reserve = 64

func (c *Client) newSession(conn *Conn, token string) *session {
	w := conn.Welcome()
	window := c.o.Window
	if most := int(w.RequestsMax); most > 0 {
		window = min(window, max(most-reserve, most/2, 1))
	}
	return &session{
		c: c, conn: conn, welcome: w, window: window, windowMax: window, token: token,
		wake: make(chan struct{}, 1), done: make(chan struct{}), answers: make(map[uint32]func(*wire.ServerMessage)),
		amended: make(map[*conversation]bool), unconfirmed: make(map[*conversation]bool), asked: make(chan struct{}, 1),
	}
}

// ask sends a request. answer is called once, with c.mu held: with the answer,
// borrowed, or with nil when the session ended before, or is being left. c.mu is
// held.
func (s *session) ask(q *wire.Request, answer func(*wire.ServerMessage)) {
	if s.leaving != nil {
		answer(nil)
		return
	}
	if s.layer != nil {
		s.askLayer(q, answer)
		return
	}
	s.queue(q, answer)
}

// queue gives a request its ID and passes it to the writer. c.mu is held.
func (s *session) queue(q *wire.Request, answer func(*wire.ServerMessage)) {
	for s.lastID++; s.lastID == 0 || s.answers[s.lastID] != nil; s.lastID++ {
	}
	q.Id = s.lastID
	s.expectReply(q)
	s.answers[q.Id] = answer
	s.out = append(s.out, q)
	s.signal()
}

// leave has nothing new begin in the session: who has something to ask waits for
// the next. c.mu is held.
func (s *session) leave(why error) {
	if s.leaving == nil {
		s.c.online = make(chan struct{})
	}
	s.leaving = why
}

// moveOn ends a session that is being left once what matters is answered: drafts
// and calls. The rest is asked for again in the next. c.mu is held.
func (s *session) moveOn() {
	if s.leaving != nil && s.sends == 0 && s.calls == 0 {
		s.end()
	}
}

// end has the session end. The connection is closed by its writer, so that
// nobody waits here for the network. c.mu is held.
func (s *session) end() {
	if s.leaving == nil {
		s.leave(ErrClosed)
	}
	if !s.over {
		s.over = true
		close(s.done)
	}
}

// renew ends the session so that the next login changes something.
func (s *session) renew(why string) {
	if !s.over {
		s.c.log.Info("reconnecting", "why", why)
		s.end()
	}
}

// write sends what gathers, in as few WebSocket messages as it fits.
func (s *session) write() {
	defer s.hangUp()
	for {
		select {
		case <-s.wake:
		case <-s.done:
			return
		}
		s.c.mu.Lock()
		n := s.allowed()
		out := s.out[:n:n]
		s.out = s.out[n:]
		if s.layer == nil {
			out = slices.DeleteFunc(out, s.leaks)
		}
		out, s.hints = append(out, s.hints...), nil
		ping := s.pingDue
		s.pingDue = false
		s.c.mu.Unlock()
		if ping && s.conn.control(wire.OpPing, nil) != nil {
			return
		}
		out = slices.DeleteFunc(out, s.isBad)
		for len(out) > 0 {
			n := s.fitting(out)
			if !s.writeSome(out[:n]) {
				return
			}
			out = out[n:]
		}
	}
}

// hangUp ends the connection: in good order where nothing is unanswered that
// will be sent again, else by a reset.
func (s *session) hangUp() {
	s.c.mu.Lock()
	orderly := s.sends == 0
	s.c.mu.Unlock()
	if orderly {
		_ = s.conn.Close()
	} else {
		s.conn.abort()
	}
}

// allowed is how many requests may be written now: the server closes a session
// that has more unanswered than it said. c.mu is held.
func (s *session) allowed() int {
	most := int(s.welcome.RequestsMax)
	if most == 0 {
		return len(s.out)
	}
	written := len(s.answers) - len(s.out)
	return min(len(s.out), max(most-written, 0))
}

// fitting is how many requests surely fit into one WebSocket message. JSON can
// make six bytes of one.
func (s *session) fitting(out []*wire.Request) int {
	limit := int(s.welcome.FrameMax)
	if limit == 0 {
		limit = wire.FrameMax
	}
	blowUp := 1
	if s.c.o.Subprotocol == wire.JSON {
		blowUp = 6
	}
	size := 0
	for i, q := range out {
		size += (q.SizeVT() + 64) * blowUp
		if i > 0 && (size > limit || i == wire.RequestsPerFrameMax) {
			return i
		}
	}
	return len(out)
}

// slowDown has fewer drafts on their way after one was refused because there were too many: the server ends a
// session that does not heed that. Each that arrives makes room for one more.
func (s *session) slowDown(pause time.Duration) {
	s.window = max(s.window/2, 1)
	if until := time.Now().Add(pause); until.After(s.sendAt) {
		s.sendAt = until
	}
}

// writeSome writes requests as one message. One that is too large alone is
// answered here as the server would.
func (s *session) writeSome(out []*wire.Request) bool {
	err := s.conn.Write(out...)
	if errors.Is(err, parley.TooLarge) && len(out) == 1 {
		s.refuse(out[0], parley.TooLarge, err)
		return true
	}
	return err == nil // else the reader sees the end
}

// isBad answers a request of bad shape, as text is not valid UTF-8: for one the server would end the session,
// with all that is in it.
func (s *session) isBad(q *wire.Request) bool {
	err := q.Check()
	if err != nil {
		// Unlike Check, the server's decoder names the field.
		_, named := new(wire.RequestDecoder).Decode(wire.Binary, wire.AppendRequest(nil, wire.Binary, q))
		s.refuse(q, parley.BadRequest, cmp.Or(named, err))
	}
	return err != nil
}

// refuse answers a request in the server's place.
func (s *session) refuse(q *wire.Request, code parley.Code, why error) {
	s.c.mu.Lock()
	defer s.c.mu.Unlock()
	s.reply(&wire.ServerMessage{ReplyTo: q.Id, Error: &wire.Error{Code: uint32(code), Name: code.String(), Message: why.Error()}})
}

// reply passes an answer on. c.mu is held.
func (s *session) reply(m *wire.ServerMessage) {
	answer := s.answers[m.ReplyTo]
	if answer == nil {
		s.c.log.Warn("reply to an unknown request", "id", m.ReplyTo)
		return
	}
	delete(s.answers, m.ReplyTo)
	answer(m)
	s.moveOn()
	if len(s.out) > 0 {
		s.signal()
	}
}

// signal wakes the writer.
func (s *session) signal() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// read takes what the server sends until the connection ends. What came with
// one read is durable before the next: the server gathers meanwhile.
func (c *Client) read(s *session) error {
	for {
		messages, err := s.conn.Read()
		if err != nil {
			return err
		}
		c.mu.Lock()
		generation := c.pending.generation
		for _, m := range messages {
			if s.layer != nil && m.ReplyTo == 0 && s.layer.Push(m) {
				s.pushes++
				continue
			}
			c.handle(s, m)
		}
		p := c.pending
		busy := p.generation != generation || !p.changes.empty() || len(p.conversations)+len(p.drafts)+len(p.lanes) > 0 || p.meta || len(p.notes) > 0
		c.mu.Unlock()
		if busy {
			if err := c.await(p); err != nil {
				return err
			}
		}
	}
}

// handle takes one message of the server. It must not keep any of it. c.mu is
// held.
func (c *Client) handle(s *session, m *wire.ServerMessage) {
	if m.ReplyTo != 0 {
		s.reply(m)
		return
	}
	switch {
	case m.Message != nil:
		s.pushes++
		c.pushedMessage(s, m.Message)
	case m.Marks != nil:
		s.pushes++
		c.pushedMarks(s, m.Marks)
	case m.Amendment != nil:
		s.pushes++
		c.pushedAmendment(s, m.Amendment)
	case m.Deletions != nil:
		s.pushes++
		c.pushedDeletions(s, m.Deletions)
	case m.Expired != nil:
		s.pushes++
		c.pushedExpired(s, m.Expired)
	case m.State != nil:
		s.pushes++
		c.pushedState(s, m.State)
	case m.Check != nil:
		// Pushes are counted whether they reached us or not.
		if s.pushes < m.Check.Pushes {
			c.unsettle()
			c.startSync(s)
		} else {
			c.nothingLost(s)
		}
		s.pushes = m.Check.Pushes
	case m.GoingAway != nil:
		s.backIn = max(time.Duration(m.GoingAway.RetryAfterMs)*time.Millisecond, time.Millisecond)
		s.leave(&CloseError{Code: wire.CloseGoingAway})
		s.moveOn()
	case m.TokenExpiring != nil:
		c.tokenExpires(s, time.Duration(m.TokenExpiring.ExpiresInMs)*time.Millisecond)
	case m.Presences != nil:
		c.hintPresences(m.Presences)
	case m.Typing != nil:
		c.hintTyping(m.Typing)
	case m.TextPart != nil:
		c.hintText(m.TextPart)
	case m.Profiles != nil:
		c.hintProfiles(m.Profiles)
	case m.Error != nil:
		level := slog.LevelWarn
		if parley.Code(m.Error.Code).Retry() {
			level = slog.LevelDebug // routine for marks during a failover or overload
		}
		c.log.Log(context.Background(), level, "server reported an error", "code", m.Error.Code, "message", m.Error.Message)
		c.marksRefused(s, m.Error)
	}
}
