package client

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"runtime"
	"time"

	"github.com/parleychat/parley/wire"
)

// Options tune a client. URL and Token must be set; the other zero values are
// right for an app.
type Options struct {
	// URL is where the server is: ws://host:port/ws or wss://….
	URL string

	// Token returns the token to log in with. It is called before each
	// connection, and shortly before the token of one expires, and by PreviewLink; it may go and fetch
	// one. An error is tried again later, and so is a token that the server refused
	// and that is given again. Another one that is refused too stops the client.
	// It must return when ctx is done. It has 10 seconds for a connection, and twice
	// as long after each timeout, up to 320 seconds.
	Token func(ctx context.Context) (string, error)

	// Store keeps the outbox and what the device holds. The client closes it.
	// Default a new MemoryStore.
	Store Store

	// Encryption lets the client read and write end-to-end encrypted conversations; see
	// package e2ee. The client closes it. Default none.
	Encryption Encryption

	// Device is what the user's list of devices calls this one. Default "Go client"
	// on runtime.GOOS. Which device it is, the store knows: an id is made with it,
	// and stays.
	Device Device

	// NewDevice gives the store another id from now on. It is for a user who has
	// logged in again after ErrRevoked: what waits in the outbox is sent, and the
	// device that was shut out stays out.
	NewDevice bool

	// Subprotocol is how messages are written. Default wire.Binary.
	Subprotocol wire.Subprotocol

	// TLS configures wss connections; see DialOptions.
	TLS *tls.Config

	// Logger receives events a human should see. Default slog.Default().
	Logger *slog.Logger

	// Window is how many drafts are on their way at once. A larger one is faster
	// over long lines. Default 64; the server's limit holds too.
	Window int

	// OutboxMax and OutboxBytesMax bound what waits to be sent, failed drafts
	// among it. Past them Send refuses with parley.Overloaded. Default 10,000 and
	// 64 MiB.
	OutboxMax      int
	OutboxBytesMax int

	// CatchUpMax is how many messages of a conversation are read after an absence
	// so that events go on without a hole. After more, the newest page comes, and
	// a hole before it. Default 1,000.
	CatchUpMax int

	// HeldMax limits the messages in the store. Above it, the client evicts old messages of the conversations
	// that were read or marked least recently, and History fetches them again. Encrypted conversations neither
	// count nor are evicted, and messages stay until Events has returned them. Edits, deletions and reactions of
	// an evicted message cause no event. Default no limit.
	HeldMax int

	// BackoffMin and BackoffMax bound the pauses between attempts: the nth is a
	// random part of BackoffMin·2ⁿ, at most of BackoffMax, so that many clients do
	// not come back at once. Default 500 ms and 30 s.
	BackoffMin, BackoffMax time.Duration

	// lateWait is how long bytes of a connection that was reset may take to be
	// handled at the server. Tests shorten it.
	lateWait time.Duration

	// typingEvery is how often it is told that the user writes, and typingEnds how
	// long it holds that somebody does. Tests shorten them.
	typingEvery, typingEnds time.Duration

	// typingStopWait is how long a stop waits for a message that replaces it. typingRestartWait is the least
	// time between two starts: the server drops one within 2 seconds of the last. Tests change them.
	typingStopWait, typingRestartWait time.Duration

	// readWait is how long the delivered mark of a watched conversation waits for the read mark. Tests change it.
	readWait time.Duration

	// confirmWait is how long marks that were sent stay unconfirmed. Tests change it.
	confirmWait time.Duration

	// dial opens the TCP connections. Tests simulate the network with it.
	dial dialFunc

	// CloseWait is how long Close waits for answers to what is on its way. The
	// rest stays in the store. Default 3 s.
	CloseWait time.Duration
}

func (o Options) withDefaults() Options {
	if o.Store == nil {
		o.Store = NewMemoryStore()
	}
	if o.Subprotocol == 0 {
		o.Subprotocol = wire.Binary
	}
	if o.Device.Name == "" {
		o.Device.Name = "Go client"
	}
	if o.Device.Platform == "" {
		o.Device.Platform = runtime.GOOS
	}
	if o.dial == nil {
		o.dial = new(net.Dialer).DialContext
	}
	if o.Logger == nil {
		o.Logger = slog.Default()
	}
	setDefault(&o.Window, 64)
	setDefault(&o.OutboxMax, 10_000)
	setDefault(&o.OutboxBytesMax, 64<<20)
	setDefault(&o.CatchUpMax, 1_000)
	setDefault(&o.BackoffMin, 500*time.Millisecond)
	setDefault(&o.BackoffMax, 30*time.Second)
	setDefault(&o.lateWait, time.Second)
	setDefault(&o.typingEvery, 4*time.Second)
	setDefault(&o.typingEnds, 6*time.Second)
	setDefault(&o.typingStopWait, 500*time.Millisecond)
	setDefault(&o.typingRestartWait, 2200*time.Millisecond)
	setDefault(&o.readWait, 250*time.Millisecond)
	setDefault(&o.confirmWait, 10*time.Second)
	setDefault(&o.CloseWait, 3*time.Second)
	return o
}

func setDefault[T int | time.Duration](v *T, to T) {
	if *v <= 0 {
		*v = to
	}
}
