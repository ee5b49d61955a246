package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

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

// do does what was typed.
func (s *chatSession) do(line string) error {
	line = strings.TrimSpace(line)
	words := strings.Fields(line)
	if len(words) == 0 {
		return nil
	}
	if taken, err := s.answer(line); taken {
		return err
	}
	if !strings.HasPrefix(line, "/") || strings.HasPrefix(line, "//") {
		if chatIsSecret(line) {
			return s.refuseSecret(line)
		}
		return s.send(strings.TrimPrefix(line, "/"))
	}
	ctx, cancel := context.WithTimeout(s.ctx, chatCallMax)
	defer cancel()
	rest := words[1:]
	switch words[0] {
	case "/to", "/group", "/join":
		s.closeOpen()
	case "/add", "/leave", "/history", "/retry", "/rename", "/encrypt", "/safety", "/verify", "/resend", "/pins", "/poll", "/preview", "/threads":
		if s.open.IsZero() {
			return errNothingOpen
		}
	}
	switch words[0] {
	case "/help":
		for line := range strings.SplitSeq(chatCommands, "\n") {
			s.print("* " + strings.TrimSpace(line))
		}
		return nil
	case "/quit":
		return errQuit
	case "/to":
		return s.toOnceKnown(strings.Join(rest, " "))
	case "/group":
		if len(rest) == 0 {
			return errors.New("usage: /group TITLE USER...")
		}
		v, err := s.c.CreateGroup(ctx, rest[0], rest[1:]...)
		if err != nil {
			return err
		}
		return s.enter(v)
	case "/add":
		return s.c.AddMembers(ctx, s.open, rest...)
	case "/leave":
		return s.c.Leave(ctx, s.open)
	case "/list":
		s.list()
		return nil
	case "/history":
		return s.history(ctx, rest)
	case "/search", "/find":
		return s.search(ctx, words[0], strings.Join(rest, " "))
	case "/more":
		return s.showHits(ctx)
	case "/retry":
		return s.retry()
	case "/rename":
		return s.c.Rename(ctx, s.open, strings.Join(rest, " "))
	case "/who":
		return s.who(ctx)
	case "/devices":
		return s.devices(ctx)
	case "/revoke":
		return s.revoke(ctx, strings.Join(rest, ""))
	case "/edit", "/delete", "/react", "/reply", "/pin", "/unpin", "/vote", "/close-poll", "/thread", "/follow", "/unfollow":
		return s.amend(ctx, words[0], rest)
	case "/pins":
		return s.showPins(ctx)
	case "/poll":
		return s.sendPoll(strings.Join(rest, " "))
	case "/preview":
		return s.sendWithPreview(ctx, rest)
	case "/threads":
		return s.showThreads(ctx)
	case "/encrypt":
		return s.encrypt(ctx, strings.Join(rest, " "))
	case "/safety", "/verify":
		return s.safety(ctx, words[0], strings.Join(rest, " "))
	case "/resend":
		return s.resend(ctx, strings.Join(rest, " "))
	case "/account", "/link", "/backup", "/restore", "/reset-identity", "/logout":
		return s.accountError(s.account(ctx, words[0], strings.Join(rest, " ")))
	case "/yes", "/no":
		return errors.New("there is no question to answer")
	case "/cancel":
		return s.cancelJob()
	case "/invite":
		return s.invite(ctx)
	case "/join":
		return s.join(ctx, strings.Join(rest, ""))
	}
	return fmt.Errorf("unknown command %s; /help lists the commands", words[0])
}

func (s *chatSession) send(text string) error {
	if err := s.openToAnswer(); err != nil {
		return err
	}
	s.of(s.open)
	_, err := s.c.SendText(s.open, text)
	s.showAbsent(s.open, false)
	return err
}

// enter shows a conversation, and takes what is typed to it.
func (s *chatSession) enter(v client.Conversation) error {
	s.open = v.ID
	s.watchOpen()
	s.of(v.ID).unread = 0
	s.title(chatPrompt(v))
	s.print("[" + chatName(v) + "] open")
	s.showLock(v)
	if v.Unread() > 0 {
		ctx, cancel := context.WithTimeout(s.ctx, chatCallMax)
		defer cancel()
		if err := s.showUnseen(ctx, v); err != nil {
			return err
		}
		if n := v.Counts.Unread(); n > 0 {
			if v.HasThreads { // thread-only replies are among them, and do not count
				n = max(n, uint64(v.Last-v.Marks.Read))
			}
			s.say(s.history(ctx, []string{strconv.FormatUint(min(n, client.MessagesMax), 10)}))
		}
	}
	if err := s.showUnreadThreads(v); err != nil {
		return err
	}
	return s.c.MarkRead(v.ID, 0)
}

func (s *chatSession) list() {
	for _, v := range s.c.Conversations() {
		if !v.Left {
			s.print(fmt.Sprintf("[%s] %d unread%s", chatName(v), v.Unread(), chatUnreadThreads(v)))
		}
	}
}

// history shows the last messages of what is open.
func (s *chatSession) history(ctx context.Context, words []string) error {
	n := uint64(20)
	if len(words) > 0 {
		var err error
		if n, err = strconv.ParseUint(words[0], 10, 16); err != nil || n == 0 {
			return errors.New("usage: /history [N]")
		}
	}
	v, err := s.c.Conversation(s.open)
	if err != nil || v.Last == 0 {
		return err
	}
	from := v.Last - min(v.Last-1, parley.Seq(min(n, client.MessagesMax))-1)
	messages, err := s.c.History(ctx, s.open, parley.SeqRange{From: from, To: v.Last})
	if err != nil {
		return err
	}
	notices := s.notices(v)
	for i := range messages {
		s.message(v, &messages[i])
		for _, n := range notices {
			if n.After == messages[i].Seq {
				s.showNotice(v, n)
			}
		}
	}
	return nil
}

// retry sends the failed drafts of what is open again.
func (s *chatSession) retry() error {
	for _, d := range s.c.Drafts(s.open) {
		if d.Status == client.Failed {
			if _, err := s.c.Resend(d.ID); err != nil {
				return err
			}
		}
	}
	return nil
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
	for i := range e.Messages {
		if e.Messages[i].Seq > x.newest { // else it was shown as history
			s.message(v, &e.Messages[i])
		}
	}
	if n := len(e.Messages); n > 0 && v.ID == s.open && (v.Unread() > 0 || v.HasThreads) {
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
	if n := v.Unread(); n != x.unread && v.ID != s.open {
		x.unread = n
		s.print(fmt.Sprintf("[%s] %d unread", chatName(v), n))
	}
}

func (s *chatSession) name(id parley.ConversationID) string {
	if v, err := s.c.Conversation(id); err == nil {
		return chatName(v)
	}
	return id.String()
}

// chatName is how a conversation is called.
func chatName(v client.Conversation) string {
	switch {
	case v.Title != "":
		return chatClean(v.Title)
	case v.Peer() != "":
		return chatClean(v.Peer())
	case v.Kind == parley.Direct:
		return chatErased
	}
	return v.ID.String()
}

// chatErased is shown for a user who was erased.
const chatErased = "(erased)"

func chatFrom(m *client.Message) string {
	if m.Event != nil && m.Event.ByOperator {
		return "(operator)"
	}
	if m.Notice {
		return strings.TrimSpace("(notice) " + chatClean(m.From))
	}
	return chatClean(cmp.Or(m.From, chatErased))
}

// chatText is what a message says.
func chatText(m *client.Message) string {
	if e := m.Event; e != nil {
		var names []string
		for _, user := range e.Users {
			names = append(names, cmp.Or(user, chatErased))
		}
		users := strings.Join(names, ", ")
		switch e.Type {
		case parley.EventCreated:
			return strings.TrimSpace("made " + e.Title)
		case parley.EventAdded:
			return "added " + users
		case parley.EventRemoved:
			return "removed " + users
		case parley.EventLeft:
			return "left"
		case parley.EventRole:
			return "made " + users + " " + e.Role.String()
		case parley.EventRenamed:
			return "named it " + e.Title
		case parley.EventDescribed:
			return "changed the description, picture or metadata"
		case parley.EventPolicy:
			return "changed the member permissions"
		case parley.EventJoined:
			return "joined"
		case parley.EventEncrypted:
			return "turned on end-to-end encryption"
		case parley.EventEncryptionReset:
			return "reset the encryption keys"
		case parley.EventFrozen:
			return "made the conversation read-only"
		case parley.EventUnfrozen:
			return "reopened the conversation"
		case parley.EventPinned:
			return fmt.Sprint("pinned message ", e.Seq)
		case parley.EventUnpinned:
			return fmt.Sprint("unpinned message ", e.Seq)
		case parley.EventTimer:
			if e.Timer == 0 {
				return "turned off disappearing messages"
			}
			return fmt.Sprint("set messages to disappear after ", e.Timer)
		}
		return "(unknown event)"
	}
	if m.Deleted {
		return "(deleted)" + chatThread(m)
	}
	if p := m.Poll(); p != nil {
		return chatPoll(p) + chatMore(m)
	}
	if m.Kind != parley.KindText {
		return fmt.Sprintf("(%v of %d bytes)", m.Kind, len(m.Body)) + chatMore(m)
	}
	return m.Text() + chatMore(m)
}

// chatClean makes text of strangers harmless on a terminal: no control
// character passes, so a line is a line and nothing moves the cursor.
func chatClean(s string) string {
	return strings.Map(func(r rune) rune {
		if chatBad(r) {
			return '�'
		}
		return r
	}, s)
}

// chatBad reports what a terminal would obey, and what turns the direction of
// writing around.
func chatBad(r rune) bool {
	return unicode.IsControl(r) || r == '\u2028' || r == '\u2029' || unicode.Is(unicode.Bidi_Control, r)
}
