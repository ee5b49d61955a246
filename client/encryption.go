package client

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client/internal/layer"
	"github.com/parleychat/parley/wire"
)

// Encryption adds end-to-end encryption to a client. Package
// [github.com/parleychat/parley/client/e2ee] has the only implementation.
type Encryption interface {
	// Layer is called by Open.
	Layer() layer.Layer
}

// Unreadable is the reason why this device cannot read a message of an encrypted conversation.
type Unreadable string

// The reasons for an unreadable message.
const (
	UnreadableHistory Unreadable = "history" // it was sent while this device had no keys for the conversation
	UnreadableInvalid Unreadable = "invalid" // it is malformed, replayed, forged or not encrypted
	UnreadableWaiting Unreadable = "waiting" // this device has asked its author to send it again; Amended brings it
)

// EncryptionChanged reports that a conversation's encryption status or device-change notices
// have changed, or with the zero Conversation the user's account. Read them from package e2ee.
type EncryptionChanged struct{ Conversation parley.ConversationID }

func (EncryptionChanged) event() {}

// opaque reports whether m is an encrypted message whose kind and body are unknown.
func (m *Message) opaque() bool {
	return m.Kind == parley.KindCiphertext && (m.Deleted || m.Unreadable != "")
}

var errNoEncryption = fmt.Errorf("client: the conversation is end-to-end encrypted and Options.Encryption is not set: %w", parley.Encrypted)

var errCannotEncrypt = fmt.Errorf("client: set Options.Encryption to encrypt a conversation: %w", parley.Unsupported)

// encrypting has a channel for each call that is turning on encryption, closed when it ends.
// Until then, nothing is written to its conversation.
type encrypting map[chan struct{}]parley.ConversationID

// of returns the channel of a call for a conversation, or nil.
func (e encrypting) of(id parley.ConversationID) chan struct{} {
	for done, other := range e {
		if other == id {
			return done
		}
	}
	return nil
}

// awaitEncrypt waits until no call is turning on encryption in a conversation.
func (c *Client) awaitEncrypt(ctx context.Context, id parley.ConversationID) error {
	for {
		c.mu.Lock()
		done := c.encrypting.of(id)
		c.mu.Unlock()
		if done == nil {
			return nil
		}
		select {
		case <-done:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// encrypt turns on encryption, along with the other changes in q, and checks the result,
// because the server is not trusted.
func (c *Client) encrypt(ctx context.Context, q *wire.Describe) (Conversation, error) {
	if c.layer == nil {
		return Conversation{}, errCannotEncrypt
	}
	done := make(chan struct{})
	c.mu.Lock()
	c.encrypting[done], _ = conversationOf(q.Conversation)
	c.mu.Unlock()
	defer func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.encrypting, done)
		close(done)
		c.pump()
	}()
	q.Encrypt = true
	if err := c.done(ctx, &wire.Request{Describe: q}, true); err != nil {
		return Conversation{}, err
	}
	v, err := c.create(ctx, &wire.Request{State: &wire.GetState{Conversation: q.Conversation}})
	if err == nil && (v.EncryptedSince == 0 || !bytes.Equal(v.ID[:], q.Conversation)) {
		return Conversation{}, fmt.Errorf("client: the server did not turn on encryption: %w", parley.Unsupported)
	}
	return v, err
}

// sealsUploads reports whether attachments for a conversation must be encrypted. It asks the
// server, because the stored state may be out of date.
func (c *Client) sealsUploads(ctx context.Context, id parley.ConversationID) (bool, error) {
	if c.layer == nil || !encryptable(id) {
		return false, nil
	}
	if err := c.awaitEncrypt(ctx, id); err != nil {
		return false, err
	}
	if v, err := c.Conversation(id); err == nil && v.EncryptedSince > 0 {
		return true, nil
	}
	var left, encrypted bool
	err := c.call(ctx, &wire.Request{State: &wire.GetState{Conversation: id[:]}}, true, func(m *wire.ServerMessage) {
		// The layer restores a denied flag only in a state that names the conversation.
		left, encrypted = !bytes.Equal(m.State.GetConversation(), id[:]) || m.State.Left, m.State.GetEncryptedSince() > 0
	})
	if err == nil && left {
		err = &Refusal{Code: parley.NotMember}
	}
	return encrypted, err
}

// encryptable reports whether the layer handles a conversation. No other may be shown as
// encrypted, whatever the server says.
func encryptable(id parley.ConversationID) bool { return !id.IsZero() && !id.IsChannel() }

// encryptedAt records where the server says that encryption starts. The start never moves
// forward, and never back over plaintext that the device has accepted, which would then pass
// as encrypted. c.mu is held.
func (c *Client) encryptedAt(v *conversation, since parley.Seq) {
	if since == 0 || !encryptable(v.ID) {
		return
	}
	if s := c.session; s != nil && s.layer != nil {
		since = max(since, v.unchecked, s.layer.Unchecked(v.ID))
	}
	if v.EncryptedSince == 0 || since < v.EncryptedSince {
		v.EncryptedSince = since
	}
}

// encrypted reports whether a conversation is known to be encrypted. c.mu is held.
func (c *Client) encrypted(id parley.ConversationID) bool {
	v := c.conversations[id]
	return v != nil && v.EncryptedSince > 0
}

// fitsEncrypted rejects a draft that cannot be sent to an encrypted conversation. c.mu is held.
func (c *Client) fitsEncrypted(id parley.ConversationID, kind parley.Kind, body []byte, extras Extras) error {
	if !c.encrypted(id) {
		return nil
	}
	if c.layer == nil {
		return errNoEncryption
	}
	size := c.layer.Size(sendOf(&Draft{Kind: kind, Body: body, Extras: extras}).Send) + c.layer.TimerSize(c.conversations[id].Timer)
	if c.meta.BodyMax > 0 && size > c.meta.BodyMax {
		return fmt.Errorf("client: encrypted message is up to %d bytes, limit is %d: %w", size, c.meta.BodyMax, parley.TooLarge)
	}
	return nil
}

// leaks rejects a request that would carry plaintext of an encrypted conversation to the
// server, and reports whether it did. It is for clients without a layer. c.mu is held.
func (s *session) leaks(q *wire.Request) bool {
	var conversation []byte
	switch {
	case q.Send != nil:
		conversation = q.Send.Conversation
	case q.Edit != nil:
		conversation = q.Edit.Conversation
	case q.React != nil && q.React.Emoji != "":
		conversation = q.React.Conversation
	case q.Annotate.GetType() == wire.AnnotationType_ANNOTATION_VOTE:
		conversation = q.Annotate.Conversation
	case q.Upload != nil:
		conversation = q.Upload.Conversation
	}
	if id, ok := conversationOf(conversation); !ok || !s.c.encrypted(id) {
		return false
	}
	s.reply(&wire.ServerMessage{ReplyTo: q.Id, Error: &wire.Error{
		Code: uint32(parley.Encrypted), Message: "the conversation is end-to-end encrypted and Options.Encryption is not set",
	}})
	return true
}

// startLayer starts the layer's part of a session. c.mu is held.
func (c *Client) startLayer(s *session, tenant parley.TenantID) (err error) {
	if c.layer == nil {
		return nil
	}
	login := layer.Login{
		Welcome: s.welcome, Tenant: tenant, Device: c.meta.Device, Logger: c.log, Backoff: c.o.backoff,
		Encrypted: make(map[parley.ConversationID]parley.Seq),
	}
	for id, v := range c.conversations {
		v.unchecked = max(ranges(v.Held).top(), ranges(v.Doubt).top())
		if v.EncryptedSince > 0 {
			login.Encrypted[id], v.unchecked = v.EncryptedSince, min(v.unchecked, v.EncryptedSince)
		}
	}
	s.held = make(map[*wire.Request]func(*wire.ServerMessage))
	s.gated = make(map[parley.ConversationID]bool)
	s.layer, err = c.layer.Start(host{s}, login)
	return err
}

// askLayer is ask for a client with a layer. What the layer holds has no request ID, and does
// not count against requests_max. c.mu is held.
func (s *session) askLayer(q *wire.Request, answer func(*wire.ServerMessage)) {
	if s.layer.Request(q) {
		s.held[q] = answer
		return
	}
	s.queue(q, func(m *wire.ServerMessage) {
		if m != nil && s.layer.Reply(q, m) {
			s.held[q] = answer
			return
		}
		answer(m)
	})
}

// gate says whether the drafts of a lane may be sent. c.mu is held.
func (s *session) gate(l *lane) layer.Gate {
	if s.layer == nil {
		return layer.Open
	}
	if s.c.encrypting.of(l.Conversation) != nil {
		return layer.Opening
	}
	return s.layer.Gate(l.Conversation)
}

// owner implements layer.Owner.
type owner struct{ c *Client }

func (o owner) Hide(messages map[parley.ConversationID][]parley.Seq) error {
	c := o.c
	c.mu.Lock()
	for id, seqs := range messages {
		if v := c.conversations[id]; v != nil {
			for _, seq := range seqs {
				c.hide(v, parley.SeqRange{From: seq, To: seq})
			}
			c.save(v)
		}
	}
	p := c.change()
	c.mu.Unlock()
	return c.await(p)
}

func (o owner) Fail(err error) {
	o.c.mu.Lock()
	defer o.c.mu.Unlock()
	if !o.c.isClosed {
		o.c.giveUp(err)
	}
}

// host implements layer.Host.
type host struct{ s *session }

// with calls f with the client's lock held, unless the session is over.
func (h host) with(f func(*Client)) {
	c := h.s.c
	c.mu.Lock()
	defer c.mu.Unlock()
	if !h.s.over {
		f(c)
	}
}

// Ask also works while the session is being left, so that held requests can finish.
func (h host) Ask(requests []*wire.Request, reply func(int, *wire.ServerMessage)) {
	h.s.c.mu.Lock()
	defer h.s.c.mu.Unlock()
	for i, q := range requests {
		if h.s.over {
			reply(i, nil)
			continue
		}
		h.s.queue(q, func(m *wire.ServerMessage) { reply(i, m) })
	}
}

func (h host) Answer(answers ...layer.Answer) {
	h.with(func(*Client) {
		for _, a := range answers {
			if answer := h.s.held[a.Request]; answer != nil {
				delete(h.s.held, a.Request)
				answer(a.Reply)
			}
		}
		h.s.moveOn()
	})
}

func (h host) Deliver(pushes ...*wire.ServerMessage) {
	var p *pending
	h.with(func(c *Client) {
		counted := h.s.pushes // they were counted on arrival
		for _, m := range pushes {
			c.handle(h.s, m)
		}
		h.s.pushes, p = counted, c.change()
	})
	if p != nil {
		<-p.done // backpressure; a failed write stops the client
	}
}

func (h host) Resync() {
	h.with(func(c *Client) {
		c.unsettle()
		c.startSync(h.s)
	})
}

func (h host) Resume(id parley.ConversationID) {
	h.with(func(c *Client) {
		if l := c.lanes[id]; l != nil && l.plan == planResend && !l.slow {
			l.attempts, l.until = 0, time.Time{}
		}
		c.pump()
	})
}

func (h host) Changed(id parley.ConversationID) {
	h.s.c.notes.add(note{kind: noteEncryption, conversation: id})
}

// store lets f change a conversation, if the client has it, and waits until a change is durable.
func (h host) store(id parley.ConversationID, f func(*Client, *conversation) bool) error {
	var p *pending
	err := ErrInterrupted
	h.with(func(c *Client) {
		err = nil
		if c.conversations[id] != nil && f(c, c.conversations[id]) {
			p = c.change()
		}
	})
	if p == nil {
		return err
	}
	return h.s.c.await(p)
}

func (h host) Held(id parley.ConversationID) []parley.SeqRange {
	v, _ := h.s.c.Conversation(id) // it holds nothing of an unknown one
	return v.Held
}

func (h host) Replace(id parley.ConversationID, messages []*wire.Message) error {
	return h.ReplaceUnseen(id, messages, nil)
}

func (h host) ReplaceUnseen(id parley.ConversationID, messages []*wire.Message, unseen []parley.SeqRange) error {
	return h.ReplaceInThreads(id, messages, unseen, nil)
}

func (h host) ReplaceInThreads(
	id parley.ConversationID, messages []*wire.Message, unseen []parley.SeqRange, roots map[parley.Seq]parley.Seq,
) error {
	if len(messages)+len(unseen) == 0 {
		return nil
	}
	stored, err := h.stored(id, messages)
	if err != nil {
		return err
	}
	return h.store(id, func(c *Client, v *conversation) bool {
		c.addUnseen(v, unseen, roots)
		for _, w := range messages {
			m := messageOf(id, w)
			i := slices.IndexFunc(stored, func(old Message) bool { return old.Seq == m.Seq })
			// After the loss of a key store, this may be the only readable copy.
			if i < 0 || ranges(v.Hidden).contains(m.Seq) ||
				(m.Unreadable != "" && (stored[i].Unreadable == "" || stored[i].Unreadable == m.Unreadable)) {
				continue
			}
			p := c.change()
			p.changes.Messages = append(p.changes.Messages, m)
			c.tellAmended(v, parley.SeqRange{From: m.Seq, To: m.Seq})
		}
		return true
	})
}

// stored returns what the client's store has from the first of some messages to the last.
func (h host) stored(id parley.ConversationID, messages []*wire.Message) ([]Message, error) {
	if len(messages) == 0 {
		return nil, nil
	}
	if err := h.s.c.committed(); err != nil {
		return nil, err
	}
	r := parley.SeqRange{From: parley.Seq(messages[0].Seq), To: parley.Seq(messages[len(messages)-1].Seq)}
	return h.s.c.store.Messages(id, r, MessagesMax)
}

func (h host) Fail(err error) {
	h.s.c.mu.Lock()
	defer h.s.c.mu.Unlock()
	h.s.c.giveUp(err)
}

func (h host) Put(ctx context.Context, url string, data []byte) error {
	return h.s.c.putFile(ctx, url, octetStream, int64(len(data)), bytes.NewReader(data), nil)
}

func (h host) Get(ctx context.Context, url string) (io.ReadCloser, error) {
	return h.s.c.getFile(ctx, url, nil)
}
