package engine

import (
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
)

// Result is what apply decided.
type Result struct {
	Code     parley.Code
	Repeat   bool           // nothing changed: it stands already, or the number of a send was used before
	Seq      parley.Seq     // of the message; of a repeat only where apply knows it
	Version  parley.Version // of the conversation, after the command
	Expected parley.Number  // with RetryInOrder: the number to go on with
	Time     int64          // microseconds: the command's stamp, clamped
}

// Batch is a number of commands that are appended together. Those of one
// conversation, with the same companions if they have any, are applied in their
// order; others may pass one for which rows must be read from the disk first. The engine owns the batch from
// Append until Done; it can then be used again. A command keeps the Time that Append gave it, unless
// that is cleared.
type Batch struct {
	// Commands may have 4 MiB or a quarter of Options.HeadSize, whichever is less, with
	// their headers. Past that they are refused with parley.TooLarge.
	Commands []Command
	// Results has one for each command when Done is called, unless Err is set.
	Results []Result
	// Err says that the outcome is unknown: the log has failed (then the engine
	// has ended) or has lost commands of the batch. Each may or may not be
	// applied.
	Err error
	// Done is called once all are applied: by the engine's applier, or by Append
	// before it returns, where no command needed the log or all were applied by
	// then. It must neither wait nor append.
	Done func(*Batch)

	// Prepare is called once for each command that concerns a conversation,
	// before the log gets it, with the row in memory and the partition locked; c
	// is nil where there is no such conversation. It may complete the command's
	// Body. A Code, or Repeat, ends the command with that result, without the
	// log. It must neither wait nor append. May be nil.
	Prepare func(b *Batch, at int, v *View, c *Conversation) Result

	// Origin names whoever appends, for what a machine tells to the outside: see
	// Tx.Origin. It is not logged.
	Origin uint64

	// Asked is when the commands came to whoever appends them, as time since the process
	// began: where the time of Timing begins. Without it, it begins with Append. That clock
	// is internal/base/timing's: outside this module leave it 0.
	Asked time.Duration

	// Grows says that the commands may make rows: it is refused when
	// Options.RowsMax is reached.
	Grows bool

	conversations []parley.ConversationID // of each command, or nil; see SetConversations
	mayWait       bool                    // the caller of Append may wait for the disk, unlike a poller

	ids     [WideCompanionsMax]parley.ConversationID // for Append
	asked   time.Duration                            // Asked, or when Append was called
	term    uint64                                   // if not 0, the batch is taken only in this term of a replica
	foreign bool                                     // its commands were proposed by another leader
	urgent  bool                                     // it is taken even if memory or the disk is full
	full    bool                                     // the log has refused one: those behind it must not pass. The intake guards it
	left    atomic.Int32                             // commands without a result, and one while Append is at it
}

// standing is how far a command has come.
type standing uint8

const (
	ready   standing = iota // for the log
	waiting                 // for its conversation
	ended                   // it has its result
)

// piece is commands of one batch that were proposed together.
type piece struct {
	batch    *Batch
	from, n  int
	proposed time.Duration // as timing.Now has it
}

// pending is the pieces that were proposed and are not applied yet, oldest
// first. It uses its memory again.
type pending struct {
	pieces []piece
	first  int // those before it were taken
}

func (p *pending) len() int { return len(p.pieces) - p.first }

func (p *pending) add(x piece) {
	if p.first > 0 && len(p.pieces) == cap(p.pieces) && p.first >= len(p.pieces)/2 {
		n := copy(p.pieces, p.pieces[p.first:])
		clear(p.pieces[n:])
		p.pieces, p.first = p.pieces[:n], 0
	}
	p.pieces = append(p.pieces, x)
}

// take moves the oldest, up to n commands, to dst, and returns how many commands
// were missing.
func (p *pending) take(dst []piece, n int) ([]piece, int) {
	for n > 0 && p.len() > 0 {
		x := &p.pieces[p.first]
		k := min(n, x.n)
		dst = append(dst, piece{x.batch, x.from, k, x.proposed})
		n -= k
		if x.from, x.n = x.from+k, x.n-k; x.n == 0 {
			*x = piece{}
			p.first++
		}
	}
	if p.first == len(p.pieces) {
		p.pieces, p.first = p.pieces[:0], 0
	}
	return dst, n
}

// drop takes away the newest n commands, and returns them, newest first.
func (p *pending) drop(n int) (dropped []piece) {
	for n > 0 && p.len() > 0 {
		x := &p.pieces[len(p.pieces)-1]
		k := min(n, x.n)
		dropped = append(dropped, piece{x.batch, x.from + x.n - k, k, x.proposed})
		n -= k
		if x.n -= k; x.n == 0 {
			*x = piece{}
			p.pieces = p.pieces[:len(p.pieces)-1]
		}
	}
	return dropped
}

// takeAll empties it.
func (p *pending) takeAll() []piece {
	all := p.pieces[p.first:]
	*p = pending{}
	return all
}
