package e2ee

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/client/internal/layer"
	"github.com/parleychat/parley/internal/mls/mlswire"
	"github.com/parleychat/parley/wire"
)

// upkeepMax is how many conversations catch up or join in the background at once.
const upkeepMax = 4

// session implements layer.Session. It only routes: what concerns an encrypted conversation
// goes to that conversation's worker, and everything else passes untouched.
type session struct {
	e     *Encryption
	host  layer.Host
	login layer.Login
	hash  [16]byte // of the user

	ctx        context.Context // ends with the session
	cancel     context.CancelFunc
	wg         sync.WaitGroup
	slots      chan struct{} // holds a value for each upkeep that runs
	ticks      atomic.Uint64 // orders tasks and catch-ups
	offset     atomic.Int64  // the server's clock when the session began, in microseconds
	clockKnown atomic.Bool   // whether offset is from the server
	began      time.Time

	notes     atomic.Bool // the server allows notes and device lists, unlike for a read-only token; known once bound is closed
	importing atomic.Bool
	listMu    sync.Mutex // held while the user's device list is changed
	linkMu    sync.Mutex // held while a link code is made

	bound     chan struct{} // closed once key is set
	key       []byte        // this device's signature key
	created   bool          // in this session
	published chan struct{} // closed once keysErr is set
	keysErr   error
	returning chan struct{} // closed if welcomes must be read before the keys are published
	synced    chan struct{} // closed after the first complete sync
	topUp     chan struct{} // holds a value when the keys should be checked

	directHint chan struct{} // holds a value when the direct notes should be read
	imported   chan struct{} // holds a value when all of them should be read again, because an archive has brought messages

	mu      sync.Mutex // guards below, and the shared fields of workers
	workers map[parley.ConversationID]*worker
	// plain is true for a conversation that was unencrypted in this session's latest state,
	// and false if the server has refused plaintext since, or was asked to encrypt.
	plain map[parley.ConversationID]bool
	// unchecked is the highest sequence that arrived as plaintext from before encryption.
	unchecked map[parley.ConversationID]uint64
}

func newSession(e *Encryption, host layer.Host, login layer.Login) *session {
	s := &session{
		e: e, host: host, login: login, hash: mlswire.UserHash(login.Welcome.User), began: time.Now(),
		slots: make(chan struct{}, upkeepMax), bound: make(chan struct{}), published: make(chan struct{}), topUp: make(chan struct{}, 1),
		workers: make(map[parley.ConversationID]*worker), plain: make(map[parley.ConversationID]bool),
		unchecked: make(map[parley.ConversationID]uint64), returning: make(chan struct{}), synced: make(chan struct{}),
		directHint: make(chan struct{}, 1), imported: make(chan struct{}, 1),
	}
	s.offset.Store(s.began.UnixMicro())
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s
}

// spawn runs f in a goroutine that Close waits for, unless the session is closed.
func (s *session) spawn(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() == nil {
		s.wg.Go(f)
	}
}

func (s *session) Close() {
	s.mu.Lock()
	s.cancel()
	s.mu.Unlock()
	s.e.setSession(nil)
	s.wg.Wait()
}

// now returns the time by the server's clock.
func (s *session) now() time.Time { return time.UnixMicro(s.offset.Load()).Add(time.Since(s.began)) }

func (s *session) setClock(now int64) {
	// The timer clock comes first, or keepMessage could subtract a jump from a timer twice.
	if s.e.timerClock.heard(now) {
		signal(s.e.timers)
	}
	s.offset.Store(now - time.Since(s.began).Microseconds())
	s.clockKnown.Store(true)
}

// report stops the client if the key store has failed, and logs unexpected errors.
func (s *session) report(what string, id parley.ConversationID, err error) {
	switch {
	case errors.Is(err, errStore):
		s.host.Fail(err)
	case temporary(err) && s.ctx.Err() == nil && !errors.Is(err, client.ErrInterrupted) && !errors.Is(err, errPatience):
		s.login.Logger.Warn("encryption: failed to "+what+"; will retry", "conversation", id, "err", err)
	}
}

// clone copies a borrowed message. proto.Clone would share its strings with the read buffer.
func clone(m *wire.ServerMessage) *wire.ServerMessage {
	copied := &wire.ServerMessage{}
	b, err := m.MarshalVT()
	if err == nil {
		err = copied.UnmarshalVT(b)
	}
	if err != nil {
		return replyOf(err)
	}
	return copied
}

// encryptable returns the ID of a conversation that is not a channel.
func encryptable(b []byte) (id parley.ConversationID, ok bool) {
	ok = len(b) == len(id) && copy(id[:], b) > 0 && !id.IsChannel() && !id.IsZero()
	return id, ok
}

func (s *session) worker(id parley.ConversationID) *worker {
	s.mu.Lock()
	defer s.mu.Unlock()
	w := s.workers[id]
	if w == nil {
		w = &worker{s: s, id: id, gate: layer.Opening}
		s.workers[id] = w
	}
	return w
}

// isPlain reports whether plaintext may be sent to a conversation.
func (s *session) isPlain(id parley.ConversationID) bool {
	s.mu.Lock()
	plain := s.plain[id]
	s.mu.Unlock()
	return plain && s.e.since(id) == 0
}

func (s *session) setPlain(id parley.ConversationID, plain bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.plain[id] = plain
}

func (s *session) Gate(id parley.ConversationID) layer.Gate {
	if _, ok := encryptable(id[:]); !ok || s.isPlain(id) {
		return layer.Open
	}
	return s.worker(id).askGate()
}

// written returns the conversation of a request that carries plaintext.
func written(q *wire.Request) (parley.ConversationID, bool) {
	switch {
	case q.Send != nil:
		return encryptable(q.Send.Conversation)
	case q.Edit != nil:
		return encryptable(q.Edit.Conversation)
	case q.React != nil && q.React.Emoji != "":
		return encryptable(q.React.Conversation)
	case q.Annotate != nil && q.Annotate.Type != wire.AnnotationType_ANNOTATION_PIN:
		return encryptable(q.Annotate.Conversation)
	}
	return parley.ConversationID{}, false
}

func (s *session) Request(q *wire.Request) bool {
	if id, ok := encryptable(q.Describe.GetConversation()); ok && q.Describe.Encrypt {
		s.setPlain(id, false) // the caller may give up before the reply
	}
	if id, ok := encryptable(q.Voters.GetConversation()); ok && !s.isPlain(id) {
		w := s.worker(id)
		w.answer(q, func() (*wire.ServerMessage, error) { return w.voters(q.Voters) })
		return true
	}
	id, ok := written(q)
	if !ok || s.isPlain(id) {
		return false
	}
	w := s.worker(id)
	if q.Send != nil {
		w.post(task{send: q})
	} else {
		w.answer(q, func() (*wire.ServerMessage, error) { return w.amend(q) })
	}
	return true
}

// dropUnasked removes the messages that a request did not ask for. The client would accept
// them, and nothing says which conversation must translate them.
func dropUnasked(q *wire.Request, m *wire.ServerMessage) {
	if q.History == nil {
		m.Page = nil
	}
	if q.Amendments == nil {
		m.Amendments = nil
	}
	if q.Edits == nil {
		m.Edits = nil
	}
	if q.Thread == nil {
		m.ThreadPage = nil
	}
	if q.PinnedMessages == nil && q.Threads == nil {
		m.MessageList = nil
	}
	if q.List == nil {
		m.ListPage = nil
	}
}

// Reply looks at every body of a reply, so that none can hide the one that the client reads.
func (s *session) Reply(q *wire.Request, m *wire.ServerMessage) bool {
	dropUnasked(q, m)
	if m.State != nil {
		s.observe(m.State)
	}
	if m.SyncPage != nil {
		s.observeSync(m.SyncPage)
	}
	if id, ok := encryptable(q.Describe.GetConversation()); ok && q.Describe.Timer != nil && s.e.since(id) > 0 {
		w := s.worker(id) // the next draft may come before the event
		w.post(task{run: func() error {
			w.expire()
			return nil
		}})
	}
	switch id, writes := written(q); {
	case writes && parley.Code(m.Error.GetCode()) == parley.Encrypted:
		s.setPlain(id, false)
		if q.Send == nil {
			return s.Request(q)
		}
		m.Error = resend(q).Error
	case m.ListPage != nil:
		return s.holdList(q, m)
	case m.Page != nil:
		return s.holdReply(q.History.Conversation, q, m)
	case m.Amendments != nil:
		return s.holdReply(q.Amendments.Conversation, q, m)
	case m.Edits != nil:
		return s.holdReply(q.Edits.Conversation, q, m)
	case m.MessageList != nil && q.PinnedMessages != nil:
		return s.holdReply(q.PinnedMessages.Conversation, q, m)
	case m.MessageList != nil:
		return s.holdReply(q.Threads.Conversation, q, m)
	case m.ThreadPage != nil:
		return s.holdReply(q.Thread.Conversation, q, m)
	case m.Error == nil && q.Delete != nil:
		return s.holdReply(q.Delete.Conversation, q, m)
	}
	return false
}

// concerned returns the worker that must translate a server message, or nil. The message
// may be the first sign that its conversation is encrypted.
func (s *session) concerned(conversation []byte, m *wire.ServerMessage) *worker {
	id, ok := encryptable(conversation)
	if !ok {
		return nil
	}
	suspect, since := false, s.e.since(id)
	for message := range messagesOf(m) {
		if message.Event.GetType() == wire.EventType_EVENT_ENCRYPTED && since == 0 {
			since = s.e.pin(id, message.Seq)
			s.worker(id).schedule(0)
		}
		if (since == 0 || message.Seq < since) && message.Kind != wire.Kind_KIND_SYSTEM && message.Kind != wire.Kind_KIND_CIPHERTEXT {
			s.mu.Lock()
			s.unchecked[id] = max(s.unchecked[id], message.Seq)
			s.mu.Unlock()
		}
		suspect = suspect || sealed(id, message.Data) || slices.ContainsFunc(message.Reactions, sealedReaction)
	}
	for a := range amendmentsOf(m) {
		suspect = suspect || sealed(id, a.Body.GetData()) || slices.ContainsFunc(a.Reactions, sealedReaction)
	}
	for _, b := range m.Edits.GetBodies() {
		suspect = suspect || sealed(id, b.Data)
	}
	if !suspect && s.e.since(id) == 0 {
		return nil
	}
	return s.worker(id)
}

func (s *session) Unchecked(id parley.ConversationID) parley.Seq {
	s.mu.Lock()
	defer s.mu.Unlock()
	return parley.Seq(s.unchecked[id])
}

func sealedReaction(r *wire.Reaction) bool { return sealedEmoji(r.Emoji) != nil }

func (s *session) holdReply(conversation []byte, q *wire.Request, borrowed *wire.ServerMessage) bool {
	w := s.concerned(conversation, borrowed)
	if w == nil {
		return false
	}
	m := clone(borrowed)
	w.answer(q, func() (*wire.ServerMessage, error) { return m, w.translate(q, m) })
	return true
}

// holdList has each conversation's worker translate its preview.
func (s *session) holdList(q *wire.Request, borrowed *wire.ServerMessage) bool {
	hold := false
	for _, st := range slices.Concat(borrowed.ListPage.Pinned, borrowed.ListPage.States) {
		s.observe(st)
		hold = hold || st.EncryptedSince > 0
	}
	if !hold {
		return false
	}
	m := clone(borrowed)
	s.spawn(func() {
		var previews sync.WaitGroup
		for _, st := range slices.Concat(m.ListPage.Pinned, m.ListPage.States) {
			id, ok := encryptable(st.Conversation)
			if !ok || st.EncryptedSince == 0 || st.Preview == nil {
				continue
			}
			w, preview := s.worker(id), st.Preview
			st.Preview = nil
			previews.Go(func() {
				if w.do(s.ctx, func() error { return w.translatePreview(preview) }) == nil {
					st.Preview = preview
				}
			})
		}
		previews.Wait()
		s.host.Answer(layer.Answer{Request: q, Reply: m})
	})
	return true
}

func (s *session) Push(m *wire.ServerMessage) bool {
	var w *worker
	switch {
	case m.Message != nil:
		w = s.concerned(m.Message.Conversation, m)
	case m.Amendment != nil:
		w = s.concerned(m.Amendment.Conversation, m)
	case m.Expired != nil:
		w = s.concerned(m.Expired.Conversation, m)
	case m.State != nil:
		s.observe(m.State)
	case m.KeyStatus != nil:
		s.checkKeys()
	case m.DirectNotes != nil:
		signal(s.directHint)
	}
	if w != nil {
		w.post(task{push: clone(m)})
	}
	return w != nil
}

// observe learns from a conversation's state, and restores its flag if the server denies it.
func (s *session) observe(st *wire.State) {
	id, ok := encryptable(st.Conversation)
	if !ok {
		return
	}
	since := s.e.pin(id, st.EncryptedSince)
	if since == 0 {
		s.mu.Lock()
		defer s.mu.Unlock()
		if _, known := s.plain[id]; st.Left {
			delete(s.plain, id)
		} else if !known {
			s.plain[id] = true
		}
		return
	}
	st.EncryptedSince = since
	if st.Kind == wire.ConversationKind_CONVERSATION_DIRECT && !id.IsDirect() {
		st.Kind = wire.ConversationKind_CONVERSATION_GROUP // it can have more than two members
	}
	s.worker(id).observe(st)
}

// observeSync also finds the conversations that are gone: those that a full sync omits.
func (s *session) observeSync(page *wire.SyncPage) {
	for _, st := range page.States {
		s.observe(st)
	}
	switch {
	case page.More:
	case !closed(s.synced): // the client's lock is held
		close(s.synced)
	case len(s.e.pinned()) > 0: // an election that has dropped pushes may have dropped a hint too
		signal(s.directHint)
	}
	if page.More || !page.Authoritative {
		return
	}
	for _, id := range s.e.pinned() {
		s.worker(id).omitted()
	}
}
