// Package streaming keeps the text of open streamed replies in the leader's memory, passes it to
// the sessions that watch, and ends the replies whose writer has gone.
//
// The log decides which replies are open. Everything here may be lost: the writer then gets
// parley.WrongOffset and sends its text again.
package streaming

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/fair"
	"github.com/parleychat/parley/internal/base/memory"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/leader/hook"
	"github.com/parleychat/parley/internal/leader/watch"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/wire"
)

// The limits on the text in memory, in bytes. One reply is limited like any message.
const (
	userBytesMax    = 1 << 20   // of one author
	backendBytesMax = 32 << 20  // of one author, when the backend writes
	fewBytes        = 256 << 10 // of a user or a backend that may use the reserve of all streamed text
)

// ErrTooMany explains parley.TooLarge in the outcome of a placeholder.
var ErrTooMany = fmt.Errorf("%w: too many streamed replies are open; finish one, or send an ordinary message", parley.TooLarge)

// Sockets is the part of leader.Sockets that carries hints.
type Sockets interface {
	Hint(to []wire.SessionID, m *wire.ServerMessage)
	Flush()
}

// Options are the parts and limits of Replies.
type Options struct {
	Service *chat.Service
	Sockets Sockets
	Pool    *work.Pool
	Watches *watch.Table
	Hook    *hook.Gate     // may be nil
	Hints   *atomic.Uint64 // counts the hints
	Logger  *slog.Logger

	BodyMax int
	Memory  int           // of the server; see memory.StreamedText
	Timeout time.Duration // without an append, after which a reply is ended
}

// Replies holds the open replies of a shard. An identity without a user is the tenant's backend.
type Replies struct {
	opts   Options
	stored chat.Streamed
	sweep  *work.Task // nil before Start
	merger *work.Task // runs hintHeld; nil before Start

	mu       sync.Mutex // guards below, and the fields of each reply
	open     map[chat.OpenReply]*reply
	held     map[chat.OpenReply]*reply // those with a hint that waits
	authors  map[parley.UserID]int     // bytes of text
	backends map[parley.TenantID]int   // of those bytes, the ones that each backend has written
	bytes    int
}

// reply is what the leader knows of an open reply.
type reply struct {
	text      []byte
	byBackend int       // bytes of text that the backend has written
	high      rune      // the high surrogate that follows text, or 0
	hinted    int       // bytes of text that the watchers were sent
	rested    time.Time // when it has a whole hintBurst again
	began     time.Time // when this leader learned of it
	heard     time.Time // from the writer
	stop      bool      // a reader has asked for it
	unchecked bool      // a user has written text that the moderation hook has not seen
	withheld  bool      // a user has written text, and must not be able to show words that their final text then removes
	ending    bool      // it takes no more text
}

// New returns an empty table. Start ends its abandoned replies.
func New(o Options) *Replies {
	return &Replies{
		opts:     o,
		stored:   chat.Streamed{Service: o.Service},
		open:     make(map[chat.OpenReply]*reply),
		held:     make(map[chat.OpenReply]*reply),
		authors:  make(map[parley.UserID]int),
		backends: make(map[parley.TenantID]int),
	}
}

// entry finds or adds a reply. x.mu is held.
func (x *Replies) entry(id chat.OpenReply) *reply {
	r := x.open[id]
	if r == nil {
		now := time.Now()
		r = &reply{began: now, heard: now}
		x.open[id] = r
		x.sweep.Wake()
	}
	return r
}

// forget removes a reply. x.mu is held.
func (x *Replies) forget(id chat.OpenReply) {
	if r := x.open[id]; r != nil {
		delete(x.open, id)
		delete(x.held, id)
		x.bytes -= len(r.text)
		x.authors[id.Author] -= len(r.text)
		if x.authors[id.Author] == 0 {
			delete(x.authors, id.Author)
		}
		x.backends[id.Tenant] -= r.byBackend
		if x.backends[id.Tenant] == 0 {
			delete(x.backends, id.Tenant)
		}
	}
}

// shown reports whether readers may see a reply before it is finished.
func (x *Replies) shown(r *reply) bool {
	return !r.withheld && (!r.unchecked || x.opts.Hook.ShowsUnchecked())
}

// Append adds text at an offset, and passes what is new to the watchers. It returns the size of
// the reply, and whether a reader wants it to stop. Empty text postpones the timeout, and its
// empty hint shows a watcher that it has missed a part, as it does just after a failover.
func (x *Replies) Append(
	ctx context.Context, by parley.Identity, c parley.ConversationID, seq parley.Seq, offset int, text string,
) (size int, stop bool, err error) {
	return x.AppendPart(ctx, by, c, seq, offset, Part{Text: text})
}

// AppendPart is Append for text that may begin or end within a surrogate pair.
func (x *Replies) AppendPart(
	ctx context.Context, by parley.Identity, c parley.ConversationID, seq parley.Seq, offset int, part Part,
) (size int, stop bool, err error) {
	if !utf8.ValidString(part.Text) {
		return 0, false, fmt.Errorf("%w: text is not valid UTF-8", parley.BadRequest)
	}
	id, err := x.stored.Writable(ctx, by, c, seq)
	if err != nil {
		x.endSoon(id)
		return 0, false, err
	}
	x.mu.Lock()
	r := x.entry(id)
	had := len(r.text)
	text, err := r.join(offset, part)
	if err == nil {
		err = x.add(id, r, by.User.IsZero(), offset, text)
	}
	r.withheld = r.withheld || (len(r.text) > had && x.opts.Service.CheckDeletes(by) != nil)
	size, stop = len(r.text), r.stop
	if err == nil && offset+len(text) == size && part != (Part{}) {
		r.high = part.High
	}
	n, due := news{}, err == nil && x.shown(r) && size > 0 && (size > had || text == "")
	if due {
		n, due = x.takeNews(id, r, time.Now())
	}
	x.mu.Unlock()
	if due {
		x.hint(ctx, id, n.offset, n.text)
	}
	return size, stop, err
}

// add is the part of Append that needs x.mu.
func (x *Replies) add(id chat.OpenReply, r *reply, backend bool, offset int, text string) error {
	had, author := len(r.text), id.Author
	bytesMax := memory.StreamedText.Of(x.opts.Memory)
	grows, quota, own := max(offset+len(text)-had, 0), userBytesMax, x.authors[author]
	if backend {
		quota, own = min(backendBytesMax, bytesMax/2), x.backends[id.Tenant] // it can write as any number of authors
	}
	switch {
	case r.ending:
		return fmt.Errorf("%w: the server has ended the streamed reply", parley.TooLate)
	case offset > had:
		return fmt.Errorf("%w: offset is %d, but the server has %d bytes; send the whole text again from offset 0",
			parley.WrongOffset, offset, had)
	case string(r.text[offset:offset+len(text)-grows]) != text[:len(text)-grows]:
		return fmt.Errorf("%w: the text at offset %d differs from what was appended there before", parley.BadRequest, offset)
	case had+grows > x.opts.BodyMax:
		return fmt.Errorf("%w: the reply would have %d bytes, the limit is %d; finish it with less", parley.TooLarge, had+grows, x.opts.BodyMax)
	}
	r.heard = time.Now()
	if grows == 0 {
		return nil
	}
	room := fair.WithReserve(bytesMax, fewBytes).For(own + grows)
	if x.authors[author]+grows > max(quota, x.opts.BodyMax) || x.bytes+grows > room {
		return fmt.Errorf("%w: too much streamed text is in memory; retry later, or finish the reply", parley.Overloaded)
	}
	r.text = append(r.text, text[len(text)-grows:]...)
	r.unchecked = r.unchecked || (!backend && x.opts.Hook != nil)
	x.authors[author] += grows
	x.bytes += grows
	if backend {
		r.byBackend += grows
		x.backends[id.Tenant] += grows
	}
	return nil
}

// End stores the whole text. It does not ask the moderation hook.
func (x *Replies) End(ctx context.Context, by parley.Identity, c parley.ConversationID, seq parley.Seq, end chat.Ending) error {
	return x.finish(ctx, by, c, seq, func() error { return x.stored.End(ctx, by, c, seq, end) })
}

// EndInTurn is End through the moderation hook. A rejected reply ends without text.
func (x *Replies) EndInTurn(
	ctx context.Context, t *hook.Turn, by parley.Identity, c parley.ConversationID, seq parley.Seq, end chat.Ending,
) error {
	return x.finish(ctx, by, c, seq, func() error { return t.End(ctx, seq, end) })
}

func (x *Replies) finish(ctx context.Context, by parley.Identity, c parley.ConversationID, seq parley.Seq, store func() error) error {
	id, refusal := x.stored.Writable(ctx, by, c, seq)
	if refusal != nil {
		x.endSoon(id)
	}
	err := store() // also after a refusal, because it may be a repeat
	switch {
	case err == nil:
		x.mu.Lock()
		x.forget(id)
		x.mu.Unlock()
	case errors.Is(err, parley.Rejected) && refusal == nil:
		x.endSoon(id)
		x.end(ctx, id)
	}
	return err
}
