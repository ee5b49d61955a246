// Package layer defines how package client and the encryption layer in package e2ee call each
// other, so that a program without encryption links none of it.
//
// The layer stands between the client and its connection. It holds back the requests, replies
// and pushes of encrypted conversations and passes them on translated, so the client sees
// only plaintext.
package layer

import (
	"context"
	"io"
	"log/slog"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// Layer is the encryption of one device.
type Layer interface {
	// Attach reserves the layer for one client until Close. It returns the device that the
	// keys belong to, or zero if there are none.
	Attach() (parley.DeviceID, error)
	// Expire deletes the messages whose timer has ended, and goes on doing so until Close.
	Expire(Owner)
	// Start begins a session without blocking. The previous session must be closed.
	Start(Host, Login) (Session, error)
	// Size returns an upper limit for the size of a message's ciphertext.
	Size(*wire.Send) int
	// TimerSize returns what a timer adds to Size.
	TimerSize(time.Duration) int
	// Upload encrypts an attachment, passes the result to put, and stores the key.
	Upload(id parley.ConversationID, mediaType string, file io.Reader, put func([]byte) (parley.MediaID, error)) (parley.MediaID, error)
	// Download returns the plaintext of a message's attachment. It takes over closing the file.
	Download(id parley.ConversationID, seq parley.Seq, media parley.MediaID, file io.ReadCloser) (io.ReadCloser, error)
	// Since returns the lowest sequence at which a conversation was seen to start encryption, or 0.
	Since(parley.ConversationID) parley.Seq
	// Coverage returns the sequences that the key store may have a message for, and those that it lacks.
	Coverage(parley.ConversationID) (stored parley.SeqRange, lacking []parley.SeqRange, err error)
	// Decrypted returns the readable messages of a range, without reactions. Names are candidates for their authors.
	Decrypted(id parley.ConversationID, r parley.SeqRange, names []string) ([]*wire.Message, error)
	// Marked reports that the application has marked messages as read, whether or not that moves the watermark. It does not block.
	Marked(parley.ConversationID, parley.Seq)
	// Erase removes an erased user's name from the layer's records about people.
	Erase(user string) error
	// Leave begins to log out: it stops confirming messages, and updates the backup.
	Leave(context.Context) error
	// Unlist removes the device from the user's signed list.
	Unlist(context.Context) error
	// Stay undoes Leave and Unlist.
	Stay()
	// Destroy closes the layer, and deletes its keys and messages.
	Destroy() error
	// Close releases the layer.
	Close() error
}

// Owner is the client, whether or not it is connected.
type Owner interface {
	// Hide deletes messages from the client's store, and waits until that is durable.
	Hide(map[parley.ConversationID][]parley.Seq) error
	// Fail stops the client, unless it is closed.
	Fail(error)
}

// Login describes a session.
type Login struct {
	Welcome   *wire.Welcome
	Tenant    parley.TenantID
	Device    parley.DeviceID
	Encrypted map[parley.ConversationID]parley.Seq // Conversation.EncryptedSince, where it is set
	Logger    *slog.Logger
	Backoff   func(attempt int) time.Duration
}

// Gate says whether a conversation's drafts may be sent.
type Gate uint8

// The states of a Gate. Host.Resume follows when it opens.
const (
	Open    Gate = iota
	Opening      // the layer is preparing the conversation
	Closed       // no recipient has a device yet
)

// Session is the layer's part of one connection. Except for Close, its methods are called with
// the client's lock held, and do not block. Server messages are borrowed, and may be changed.
type Session interface {
	// Gate is asked before each draft, so that one that must wait occupies no send window.
	Gate(parley.ConversationID) Gate
	// Unchecked returns the highest sequence that the session has let pass as plaintext from
	// before encryption, or 0.
	Unchecked(parley.ConversationID) parley.Seq
	// Marks returns how much of a sequence the client may acknowledge now. Host.Mark follows when that rises.
	Marks(parley.ConversationID, parley.Seq) parley.Seq
	// Ticks reports the watermarks that all other members of an encrypted conversation have reached.
	// Host.Ticks follows.
	Ticks(parley.ConversationID, parley.Watermarks)
	// Seen reports that the client has stopped counting unseen messages. Host.Unseen follows.
	Seen(parley.ConversationID)
	// Request reports whether the layer takes over a request, which it then passes to Host.Answer.
	Request(*wire.Request) bool
	// Reply is like Request, for the reply to a request that was not taken over.
	Reply(*wire.Request, *wire.ServerMessage) bool
	// Push reports whether the layer takes over a push, which it then passes to Host.Deliver.
	Push(*wire.ServerMessage) bool
	// Close stops the session's work and waits for it.
	Close()
}

// Answer is the reply to a request that the layer took over.
type Answer struct {
	Request *wire.Request
	Reply   *wire.ServerMessage
}

// Host is the client's part of one connection. Its methods take the client's lock.
type Host interface {
	// Ask sends requests in order. It calls reply once for each, with its index and the client's
	// lock held. The message is borrowed, or nil if the connection has ended.
	Ask(requests []*wire.Request, reply func(int, *wire.ServerMessage))
	// Answer completes requests that were taken over.
	Answer(...Answer)
	// Deliver passes on pushes that were taken over.
	Deliver(...*wire.ServerMessage)
	// Resync reports that pushes were dropped.
	Resync()
	// Resume reports that a conversation's Gate has opened.
	Resume(parley.ConversationID)
	// Changed reports that a conversation's encryption status or notices have changed.
	Changed(parley.ConversationID)
	// Mark reports that Session.Marks allows more.
	Mark(parley.ConversationID)
	// Ticks raises a conversation's ticks, sets the own messages that they do not cover, and waits
	// until that is durable.
	Ticks(id parley.ConversationID, reached parley.Watermarks, lacking []parley.SeqRange) error
	// Held returns the sequences that the client's store has.
	Held(parley.ConversationID) []parley.SeqRange
	// Replace stores newer translations of at most a page of held messages, in order, and waits
	// until that is durable.
	Replace(parley.ConversationID, []*wire.Message) error
	// ReplaceUnseen is Replace, and counts the unseen messages as unread if the read mark has passed them.
	ReplaceUnseen(id parley.ConversationID, messages []*wire.Message, unseen []parley.SeqRange) error
	// ReplaceInThreads is ReplaceUnseen with roots, which has the thread of each unseen message that is a thread-only reply.
	ReplaceInThreads(id parley.ConversationID, messages []*wire.Message, unseen []parley.SeqRange, roots map[parley.Seq]parley.Seq) error
	// Unseen stops counting the unseen messages outside keep, and returns those that still count.
	Unseen(id parley.ConversationID, keep []parley.SeqRange) ([]parley.SeqRange, error)
	// Fail stops the client.
	Fail(error)
	// Put uploads a file to a ticket's URL.
	Put(ctx context.Context, url string, data []byte) error
	// Get downloads a file from a ticket's URL. A missing file is parley.NoMedia.
	Get(ctx context.Context, url string) (io.ReadCloser, error)
}

// Piece is how many bytes of a file one request carries, which is below nginx's default limit. Only the upload of a
// larger file is continued by a later call.
const Piece = 1_000_000
