package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/client/e2ee"
)

// chatSession is what one run of `parley chat` shows. It belongs to the
// goroutine of talk.
type chatSession struct {
	c    *client.Client
	keys *e2ee.Encryption // nil without --store
	wait time.Duration
	ctx  context.Context

	print func(string) // a line
	title func(string) // what is open, for a prompt
	tty   bool         // a person looks on
	open  parley.ConversationID
	shown map[parley.ConversationID]*chatShown

	events <-chan client.Event
	synced bool // at least once, so the groups are known

	searched *chatSearch // set while a search has more pages

	explicit bool // only a command may open a conversation; see openToAnswer

	picture func(string) // shows a text as a QR code
	job     *chatJob
	onYes   func() error // set while a question is pending
	code    *chatCode    // set while a code is incomplete
	failure error        // what a script ends with

	questions chan chatQuestion // from the job
	onNo      func()            // set while the job's question is pending

	revoking  []parley.DeviceID // their /revoke has not succeeded yet
	resetting bool              // nor has /reset-identity

	online    bool
	newKeys   bool // this run creates the device's keys
	unlinked  bool // the user was told that the device is not linked
	renewing  bool // the user was told that the backup needs a new recovery code
	loggedOut bool
}

// chatShown is what was said of a conversation last, so that it is said once.
type chatShown struct {
	newest parley.Seq   // message
	own    []parley.Seq // own messages that not all have read, as far as they were shown
	ticks  parley.Watermarks
	unread uint64

	lacking []parley.Seq // those of own that a member cannot decrypt yet

	lines map[parley.Seq]string // see noteLine

	skipped    bool // unread messages were not printed, so later ones are not marked as read
	onScreen   bool // one of its messages was printed
	encryption chatEncryption
}

// chatOwnMax bounds the own messages that a tick is still shown for.
const chatOwnMax = 1000

// upTo is the newest own message up to a watermark, 0 if there is none.
func (x *chatShown) upTo(mark parley.Seq) parley.Seq {
	newest := parley.Seq(0)
	for _, seq := range x.own {
		if seq <= mark && !slices.Contains(x.lacking, seq) {
			newest = max(newest, seq)
		}
	}
	return newest
}

// except names the messages that a tick for everything up to seq does not cover.
func (x *chatShown) except(seq parley.Seq) string {
	before := slices.DeleteFunc(slices.Sorted(slices.Values(x.lacking)), func(l parley.Seq) bool { return l > seq })
	if len(before) == 0 {
		return ""
	}
	return ", except " + chatSeqs(before)
}

// followLacking updates lacking. A message that has left it gets its tick shown.
func (x *chatShown) followLacking(v client.Conversation) {
	lacks := func(seq parley.Seq) bool {
		return slices.ContainsFunc(v.Lacking, func(r parley.SeqRange) bool { return r.Contains(seq) })
	}
	for _, seq := range x.lacking {
		if !lacks(seq) {
			x.ticks.Read, x.ticks.Delivered = min(x.ticks.Read, seq-1), min(x.ticks.Delivered, seq-1)
		}
	}
	x.lacking = slices.DeleteFunc(slices.Clone(x.own), func(seq parley.Seq) bool { return !lacks(seq) })
}

func newChatSession(c *client.Client, wait time.Duration) *chatSession {
	return &chatSession{
		c: c, wait: wait, title: func(string) {}, shown: make(map[parley.ConversationID]*chatShown), questions: make(chan chatQuestion),
	}
}

// chatCallMax is how long a command may wait for the server.
const chatCallMax = 15 * time.Second

// chatLinger is how long a session goes on when its input has ended and all is
// sent, to show what comes with it.
const chatLinger = 200 * time.Millisecond

// errNothingOpen reports a command for a conversation without one.
var errNothingOpen = errors.New("no conversation is open; open one with /to USER")

// errQuit ends a session as its user wants.
var errQuit = errors.New("quit")

// talk shows what happens and does what is typed, until the input ends.
func (s *chatSession) talk(ctx context.Context, to string, in io.Reader, out io.Writer) (err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	s.ctx = ctx
	screen, err := newChatScreen(in, out)
	if err != nil {
		return err
	}
	defer screen.close()
	s.print, s.title, s.tty = screen.print, screen.title, screen.tty != nil
	s.picture = screen.picture

	events := make(chan client.Event)
	s.events = events
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		online := false
		for e := range s.c.Events(ctx) {
			if now, ok := e.(client.Connection); ok {
				online = online || now.Online
				if !online && chatRefused(now.Err) {
					cancel(now.Err) // also of a command that waits for the server
					return
				}
			}
			select {
			case events <- e:
			case <-ctx.Done():
				return
			}
		}
	}()
	defer func() { cancel(nil); <-ended }()
	defer func() {
		s.dropJob()
		if !errors.Is(err, client.ErrRevoked) {
			s.saveAccountKey()
		}
	}()
	lines := screen.lines(ctx)
	if s.tty {
		s.print("* type /help for the commands")
	}
	if to != "" {
		s.closeOpen()
		err := s.toOnceKnown(to)
		if errors.Is(err, errQuit) {
			return s.failure
		}
		if err != nil && !s.tty {
			return err // a script would write to nobody
		}
		s.say(err)
	}
	var patience <-chan time.Time // after the end of the input
	finish := func() bool {
		if s.unsent() > 0 {
			return false
		}
		patience = time.After(chatLinger)
		return true
	}
	for {
		input := lines
		if s.job != nil && !s.tty {
			input = nil
		}
		var err error
		select {
		case <-ctx.Done():
			if err := context.Cause(ctx); chatRefused(err) {
				return err
			}
			return nil
		case <-patience:
			if n := s.unsent(); n > 0 {
				return fmt.Errorf("timed out with unsent messages: %d", n)
			}
			return s.failure
		case line, more := <-input:
			if !more {
				lines, patience = nil, time.After(s.wait)
				s.say(s.unanswered())
				s.awaitKeys()
				finish()
				continue
			}
			err = s.failWithoutKeys(s.do(line))
		case result := <-s.job.ended():
			err = s.endJob(result)
		case q := <-s.questions:
			err = s.askForJob(q)
		case e := <-events:
			if err := s.show(e); err != nil {
				return err
			}
			if _, ok := e.(client.DraftChanged); ok && lines == nil {
				finish()
			}
		}
		if errors.Is(err, errQuit) {
			return s.failure
		}
		s.say(err)
	}
}

// fail returns err, and makes it the exit status of a script unless an earlier error is.
func (s *chatSession) fail(err error) error {
	if !s.tty && s.failure == nil {
		s.failure = chatShownError{err}
	}
	return err
}

// chatRefused reports a login that the server refused for its token.
func chatRefused(err error) bool {
	e, ok := errors.AsType[*client.HandshakeError](err)
	return ok && (e.Status == http.StatusUnauthorized || e.Status == http.StatusForbidden)
}

// toOnceKnown is to for a name that may be the title of a group, which only the first sync brings.
func (s *chatSession) toOnceKnown(name string) error {
	err := s.to(name)
	if s.synced || !errors.Is(err, parley.UnknownUser) && !errors.Is(err, parley.NotAllowed) {
		return err
	}
	if err := s.awaitSync(s.events); err != nil { // the client has stopped
		s.failure = err
		return errQuit
	}
	return s.to(name)
}

// awaitSync shows what happens until it is known what the server has.
func (s *chatSession) awaitSync(events <-chan client.Event) error {
	late := time.After(chatCallMax)
	for {
		select {
		case e := <-events:
			if err := s.show(e); err != nil {
				return err
			}
			if c, ok := e.(client.Connection); ok && c.Synced {
				return nil
			}
		case <-late:
			return nil
		case <-s.ctx.Done():
			return nil
		}
	}
}

// say tells what went wrong.
func (s *chatSession) say(err error) {
	if err != nil {
		s.print("* error: " + chatClean(strings.TrimPrefix(s.explain(err).Error(), "client: ")))
	}
}

// unsent is how many drafts still wait.
func (s *chatSession) unsent() int {
	n := 0
	for id := range s.shown {
		for _, d := range s.c.Drafts(id) {
			if d.Status == client.Queued {
				n++
			}
		}
	}
	return n
}

// of is what was shown of a conversation.
func (s *chatSession) of(id parley.ConversationID) *chatShown {
	x := s.shown[id]
	if x == nil {
		x = &chatShown{}
		s.shown[id] = x
	}
	return x
}

// show says what an event says.
func (s *chatSession) show(e client.Event) error {
	switch e := e.(type) {
	case client.Received:
		v, err := s.c.Conversation(e.Conversation)
		if err != nil {
			return nil // gone since
		}
		s.received(v, e)
	case client.Amended:
		if v, err := s.c.Conversation(e.Conversation); err == nil {
			s.amended(v, e)
		}
	case client.Changed:
		s.changed(e.Conversation)
	case client.TypingChanged:
		s.typing(e)
	case client.Gone:
		s.print("[" + e.Conversation.String() + "] gone")
	case client.Restored:
		if v, err := s.c.Conversation(e.Conversation); err == nil {
			s.of(v.ID).newest = min(s.of(v.ID).newest, e.From-1)
			s.print(fmt.Sprintf("[%s] the server was restored: messages from %d onward have changed", chatName(v), e.From))
		}
	case client.DraftChanged:
		if e.Draft.Status == client.Failed {
			s.print(fmt.Sprintf("[%s] not sent: %s: %s", s.name(e.Draft.Conversation), chatClean(s.explain(e.Draft.Err()).Error()), chatClean(string(e.Draft.Body))))
			_ = s.failWithoutKeys(e.Draft.Err())
		} else {
			s.showAbsent(e.Draft.Conversation, true)
		}
	case client.EncryptionChanged:
		if e.Conversation.IsZero() {
			s.showAccountChange()
		} else if v, err := s.c.Conversation(e.Conversation); err == nil {
			s.showNewNotices(v)
			s.showAbsent(v.ID, false)
			s.showUnverified(v)
			s.showRequests(v)
		}
	case client.Connection:
		s.online = e.Online
		switch {
		case e.Synced:
			s.synced = true
			s.print("* online")
			s.showAccountChange()
			for _, v := range s.c.Conversations() {
				s.showRequests(v)
			}
		case e.Err != nil:
			s.print("* offline: " + chatClean(strings.TrimPrefix(e.Err.Error(), "client: ")))
		}
	case client.Stopped:
		return e.Err
	}
	return nil
}

func (s *chatSession) received(v client.Conversation, e client.Received) {
	if !e.Hole.Empty() {
		s.print(fmt.Sprintf("[%s] %d-%d not held", chatName(v), e.Hole.From, e.Hole.To))
	}
	s.showNewNotices(v)
	x := s.of(v.ID)
	if !e.Hole.Empty() && e.Hole.To > v.Marks.Read {
		x.skipped = true
	}
	for i := range e.Messages {
		if e.Messages[i].Seq > x.newest { // else it was shown as history
			s.message(v, &e.Messages[i])
		}
	}
	if n := len(e.Messages); n > 0 && v.ID == s.open && !x.skipped && (v.Unread() > 0 || v.HasThreads) {
		s.say(s.c.MarkRead(v.ID, e.Messages[n-1].Seq))
	}
}

// message shows one message.
func (s *chatSession) message(v client.Conversation, m *client.Message) {
	tick := ""
	if m.From == s.c.User() && m.Event == nil && !m.Notice {
		tick = " ✓"
		if v.Tick(m.Seq) != client.Sent {
			tick = " ✓✓ " + v.TickOf(*m).String()
		}
		if !m.ThreadOnly {
			s.noteOwn(v, m.Seq)
		}
	}
	x := s.of(v.ID)
	x.newest, x.onScreen = max(x.newest, m.Seq), true
	line, _ := s.noteLine(v, m)
	s.print(line + tick)
}

// noteOwn remembers an own message, and what its line says of it already.
func (s *chatSession) noteOwn(v client.Conversation, seq parley.Seq) {
	x := s.of(v.ID)
	switch v.Tick(seq) {
	case client.Read:
		x.ticks.Read = max(x.ticks.Read, seq)
	case client.Delivered:
		x.ticks.Delivered = max(x.ticks.Delivered, seq)
	}
	if v.Tick(seq) != client.Read && !slices.Contains(x.own, seq) {
		x.own = append(x.own, seq)
		if len(x.own) > chatOwnMax {
			x.own = slices.Delete(x.own, 0, 1)
		}
	}
	x.followLacking(v)
}

// changed shows ticks that rose, and what is unread elsewhere.
func (s *chatSession) changed(v client.Conversation) {
	x := s.of(v.ID)
	if v.ID == s.open {
		s.title(chatPrompt(v))
	}
	x.followLacking(v)
	read, delivered := x.upTo(v.Ticks.Read), x.upTo(v.Ticks.Delivered)
	if read > x.ticks.Read {
		s.print(fmt.Sprintf("[%s] %d ✓✓ read%s", chatName(v), read, x.except(read)))
	} else if delivered > x.ticks.Delivered && delivered > x.ticks.Read {
		s.print(fmt.Sprintf("[%s] %d ✓✓ delivered%s", chatName(v), delivered, x.except(delivered)))
	}
	x.ticks.Read, x.ticks.Delivered = max(x.ticks.Read, read), max(x.ticks.Delivered, delivered)
	x.own = slices.DeleteFunc(x.own, func(seq parley.Seq) bool { return v.Tick(seq) == client.Read })
	if n := v.TotalUnread(); n != x.unread && v.ID != s.open {
		x.unread = n
		s.print(fmt.Sprintf("[%s] %d unread%s", chatName(v), v.Unread(), chatUnreadThreads(v)))
	}
}

func (s *chatSession) name(id parley.ConversationID) string {
	if v, err := s.c.Conversation(id); err == nil {
		return chatName(v)
	}
	return id.String()
}
