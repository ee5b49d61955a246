package chat

import (
	"encoding/binary"
	"slices"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/prefetch"
	"github.com/parleychat/parley/internal/chat/rules"
)

// Batch gathers sends and acknowledgements, for instance those of one read of a
// socket, and takes them through the log together. It belongs to its caller, to
// be used by one goroutine at a time, until Append, and again from done on. Warm,
// it allocates nothing.
type Batch struct {
	// Origin names whoever asks, such as a session. What the batch tells bears
	// it, so that nobody need be told what he gets as an answer.
	Origin uint64

	// Asked is when the batch was asked for, see engine.Batch.Asked.
	Asked time.Duration

	// Allows is asked for each send of a member, which is refused with parley.Overloaded
	// where it says no. It must not wait. May be nil.
	Allows func(c parley.ConversationID) bool

	// Backend says that the sends are the backend's, which slow mode and a room's rate do not limit.
	Backend bool

	service *Service
	done    func(*Batch)
	batch   engine.Batch
	items   []item      // of the commands of batch
	calls   []call      // the sends and acknowledgements, in the order in which they were added
	marks   []int32     // hash table of commands that may be marks; nil in a small batch
	bodies  []byte      // of all commands, one behind the other
	now     int64       // seconds since 1970, when the first send was added
	idle    atomic.Bool // no command needed the log, so far; loaders prepare some, beside Append

	replies []parley.ConversationID // of the sends that are replies in threads
}

// call is one send or acknowledgement.
type call struct {
	command int
	asked   parley.Watermarks // of an acknowledgement
	thread  parley.Seq        // likewise
}

// item is one command.
type item struct {
	from, to int               // where its body stands in bodies
	asked    parley.Watermarks // the highest of its acknowledgements
	calls    uint8             // that were combined into it
	facts    bool              // the log must be read for it
	scope    parley.ReadScope  // of its acknowledgements
	thread   bool              // it marks a thread, which is left to Service.Acknowledge
}

// A batch takes no more than this, and keeps no more memory than that.
const (
	batchBytesMax = 1 << 20
	keptBytesMax  = 256 << 10
)

// Outcome is what became of one send or acknowledgement.
type Outcome struct {
	Code parley.Code // OK, or the refusal
	// Repeat says that it was applied before. Seq is that of a send where it is
	// known without reading the conversation, else 0: Service.Repeated reads it.
	Repeat     bool
	Seq        parley.Seq
	Version    parley.Version // of the conversation
	Expected   parley.Number  // with RetryInOrder: the number to go on with; with TooLarge: the channel's MaxLength, or 0
	RetryAfter time.Duration  // with SlowMode
	At         int64          // microseconds since 1970; of a repeat not the first's
	// Facts says that an acknowledgement was not carried out: older messages must
	// be read for it. Service.Acknowledge does that, and may wait for a disk.
	Facts bool
}

// NewBatch makes a batch. done is called when all of it is durable and applied,
// or its outcome unknown: from the engine's applier, so it must not wait, or,
// where nothing of the batch needs the log, by Append before it returns. It may
// Reset the batch and use it again.
func (s *Service) NewBatch(done func(*Batch)) *Batch {
	b := &Batch{service: s, done: done}
	b.batch.Done = func(*engine.Batch) { b.done(b) }
	b.batch.Prepare = b.prepare
	return b
}

// Reset empties a batch.
func (b *Batch) Reset() {
	clear(b.batch.Commands)
	b.batch.Commands, b.batch.Err = b.batch.Commands[:0], nil
	b.items, b.calls, b.bodies, b.now = b.items[:0], b.calls[:0], b.bodies[:0], 0
	b.replies = b.replies[:0]
	if cap(b.bodies) > keptBytesMax {
		b.bodies = nil
	}
}

// Idle reports whether nothing of the batch needed the log. Valid in done.
func (b *Batch) Idle() bool { return b.idle.Load() }

// Len is the number of sends and acknowledgements.
func (b *Batch) Len() int { return len(b.calls) }

// Send adds a message, whose body is copied, and returns where its outcome will
// be. An error refuses it at once, and nothing was added.
//
// For a reply in a thread it reads the root, and may wait for a disk. A reply must be the batch's only
// command for its conversation: otherwise Send returns parley.Overloaded, as for a full batch.
func (b *Batch) Send(from parley.Identity, d *parley.Draft) (at int, err error) {
	if b.now == 0 {
		b.now = b.service.now().Unix()
	}
	if err := b.service.check(d, b.now); err != nil {
		return 0, err
	}
	if len(b.bodies) > 0 && len(b.bodies)+rules.SendHeaderSize+rules.ExtrasMax+len(d.Body) > batchBytesMax {
		return 0, parley.Overloaded
	}
	var rootAuthor parley.UserID
	if d.Thread != 0 || len(b.replies) > 0 {
		rootAuthor, err = b.admitNearReply(from, d)
		if err != nil {
			return 0, err
		}
	}
	start := len(b.bodies)
	b.bodies = rules.AppendSend(b.bodies, from.User, d)
	if d.Thread != 0 {
		rules.SetRoot(b.bodies[start:], rootAuthor)
	}
	return b.add(rules.KindSend, from.Tenant, &d.Conversation, start, parley.Watermarks{}), nil
}

// Acknowledge adds an acknowledgement, and returns where its outcome will be. A member's
// acknowledgements of one conversation may be combined, and then have the same outcome.
func (b *Batch) Acknowledge(id parley.Identity, a Acknowledgement) (at int) {
	if i := b.earlierMark(&id, &a.Conversation); i >= 0 && a.Thread == 0 && !b.items[i].thread && b.items[i].scope == a.Scope {
		b.items[i].calls++
		highest := &b.items[i].asked
		highest.Delivered, highest.Read = max(highest.Delivered, a.Delivered), max(highest.Read, a.Read)
		b.calls = append(b.calls, call{command: i, asked: a.Watermarks})
		return len(b.calls) - 1
	}
	start := len(b.bodies)
	b.bodies = append(rules.AppendActor(b.bodies, a.Conversation, id.User), markRoom[:]...) // for Prepare to complete
	at = b.add(rules.KindMark, id.Tenant, &a.Conversation, start, a.Watermarks)
	it := &b.items[len(b.items)-1]
	it.to, it.scope, it.thread = start+rules.MarkSizeMin, a.Scope, a.Thread != 0
	b.calls[at].thread = a.Thread
	return at
}

// combinedMax limits the acknowledgements in one command. If one of them needs a read of the log,
// the caller must retry all of them that way.
const combinedMax = 16

// From indexedMin commands on, a batch finds its marks through a table.
const (
	indexedMin = 16
	indexBits  = 10
)

// earlierMark returns the command with a member's mark for a conversation, or -1 if the next
// command is to be that. It may miss one. Stale table entries do no harm, because it compares.
func (b *Batch) earlierMark(id *parley.Identity, c *parley.ConversationID) int {
	is := func(i int) bool {
		if i < 0 || i >= len(b.items) || b.items[i].calls == combinedMax {
			return false
		}
		command, body := &b.batch.Commands[i], b.bodies[b.items[i].from:]
		return command.Kind == rules.KindMark && command.Tenant == id.Tenant && parley.ConversationID(body) == *c && parley.UserID(body[16:]) == id.User
	}
	if last := len(b.items) - 1; is(last) {
		return last
	}
	if len(b.items) < indexedMin {
		return -1
	}
	if b.marks == nil {
		b.marks = make([]int32, 1<<indexBits)
	}
	hash := (binary.LittleEndian.Uint64(c[8:]) + binary.LittleEndian.Uint64(id.User[8:])) * 0x9e3779b97f4a7c15
	entry := &b.marks[hash>>(64-indexBits)]
	if is(int(*entry)) {
		return int(*entry)
	}
	*entry = int32(len(b.items))
	return -1
}

// markRoom is the space for the numbers of a mark, which are 0 at first.
var markRoom [rules.MarkSizeMax - 32]byte

// writeAhead is how many bytes ahead of its lists a batch prefetches.
const writeAhead = 256

// add adds a command whose body is the newest of bodies. Commands are given their
// bodies by Append: until then bodies may move.
func (b *Batch) add(kind uint8, tenant parley.TenantID, id *parley.ConversationID, from int, asked parley.Watermarks) (at int) {
	n := len(b.items)
	b.calls = append(b.calls, call{command: n, asked: asked})
	b.items = slices.Grow(b.items, 1)[:n+1]
	b.batch.Commands = slices.Grow(b.batch.Commands, 1)[:n+1] // Reset has cleared it
	it, c := &b.items[n], &b.batch.Commands[n]
	if n > 0 { // more commands are likely, and a reused batch has left the CPU cache
		prefetch.Lines(prefetch.Address(&b.bodies[from]) + 4*writeAhead)
		prefetch.Lines(prefetch.Address(c) + writeAhead)
		prefetch.Line(prefetch.Address(it) + writeAhead)
		prefetch.Line(prefetch.Address(&b.calls[len(b.calls)-1]) + writeAhead)
	}
	it.from, it.to, it.asked, it.calls = from, len(b.bodies), asked, 1
	it.scope, it.thread = parley.ReadFlat, false
	c.Kind, c.Version, c.Tenant = kind, rules.CommandVersion, tenant
	if n > 0 && b.batch.Commands[n-1].Tenant == tenant && parley.ConversationID(b.bodies[b.items[n-1].from:]) == *id {
		c.Partition = b.batch.Commands[n-1].Partition
	} else {
		c.Partition = b.service.engine.Partition(tenant, *id)
	}
	return len(b.calls) - 1
}

// Append hands the batch over. It waits for no disk. After an error nothing of
// it was taken, and done is not called.
func (b *Batch) Append() error {
	end := len(b.bodies)
	for i := len(b.items) - 1; i >= 0; i-- {
		it, c := &b.items[i], &b.batch.Commands[i]
		c.Body, c.Time = b.bodies[it.from:it.to:end], 0
		it.facts = false
		end = it.from
	}
	b.batch.Origin, b.batch.Asked = b.Origin, b.Asked
	b.idle.Store(true)
	return b.service.engine.Append(&b.batch)
}

// prepare refuses who is no member, and finds the facts of marks. A mark that is no
// news ends here, and so does one for which the log must be read.
func (b *Batch) prepare(_ *engine.Batch, i int, v *engine.View, at *engine.Conversation) engine.Result {
	c, it := &b.batch.Commands[i], &b.items[i]
	user := parley.UserID(c.Body[16:32])
	if c.Kind == rules.KindSend {
		row, ok := rules.RowOf(at, c.Tenant)
		if ok && rules.IsNotice(c.Body) {
			r := screenNotice(row, c.Body)
			if r.Code == parley.OK && !r.Repeat {
				b.busy()
			}
			return r
		}
		if !ok {
			return engine.Result{Code: parley.NotMember}
		}
		sender := row.Member(user)
		if sender.None() && row.Kind() == parley.Channel { // the engine has loaded the follower row
			sender = userRows{row: row, user: user, follower: followerIn(v.Conversation(rules.FollowerOf(at.ID(), user)))}.sender(c.Body)
		}
		if sender.None() && rules.ImportedAuthor(row, c.Body).None() {
			return engine.Result{Code: parley.NotMember}
		}
		if row.Dormant() && b.service.opts.BackendCreates { // it exists only to hold a block
			return engine.Result{Code: parley.NotAllowed}
		}
		if row.Encrypted() {
			if r := rules.ScreenPlaintext(row, c.Body); r.Code != parley.OK || r.Repeat {
				return r
			}
		}
		if row.LimitsContent() && !b.Backend && !sender.None() {
			if r := limitSend(sender, c); r.Code != parley.OK {
				return r
			}
		}
		if (row.SlowMode() != 0 || row.Kind() == parley.Channel) && !b.Backend {
			if limits := b.service.limitsOf(sender); limits.own != 0 {
				if r := b.service.slow.admit(sender, limits, c.Body, b.service.now()); r.Code != parley.OK {
					return r
				}
			}
		}
		if b.Allows != nil && !b.Allows(parley.ConversationID(c.Body)) {
			return engine.Result{Code: parley.Overloaded}
		}
		b.busy()
		return engine.Result{}
	}
	if it.thread {
		it.facts = true
		return engine.Result{Repeat: true}
	}
	var l lookup
	l.Conversation, l.User, l.Scope = parley.ConversationID(c.Body), user, it.scope
	code := l.find(v, at, c.Tenant, it.asked)
	switch {
	case code == parley.Unavailable || code == parley.OK && (l.asks() || l.onlyThreads):
		it.facts = true
		return engine.Result{Repeat: true, Version: l.version}
	case code != parley.OK:
		return engine.Result{Code: code}
	case !l.raises:
		return engine.Result{Repeat: true, Version: l.version}
	}
	c.Body = rules.AppendMark(c.Body[:0], l.Mark) // has room
	b.busy()
	return engine.Result{}
}

// busy notes that a command needs the log.
func (b *Batch) busy() {
	if b.idle.Load() { // to store is dearer
		b.idle.Store(false)
	}
}

// Err says that the outcome of the batch is unknown: the log has failed or has
// lost it. Each command may or may not be applied. Valid in done.
func (b *Batch) Err() error { return b.batch.Err }

// Outcome is what became of the send or acknowledgement at a place. It is valid
// from done to Reset, if Err is nil.
func (b *Batch) Outcome(at int) Outcome {
	at = b.calls[at].command
	prefetch.Line(prefetch.Address(&b.items[at]) + writeAhead) // outcomes are read in order
	if b.items[at].facts {
		return Outcome{Facts: true}
	}
	r := &b.batch.Results[at]
	if r.Code == parley.Unavailable && b.batch.Commands[at].Kind == rules.KindMark {
		return Outcome{Facts: true} // what was found in memory holds no longer
	}
	if r.Code == parley.SlowMode {
		return Outcome{Code: r.Code, RetryAfter: time.Duration(r.Expected) * time.Millisecond}
	}
	return Outcome{Code: r.Code, Repeat: r.Repeat, Seq: r.Seq, Version: r.Version, Expected: r.Expected, At: r.Time}
}

// Acknowledgement is the one at a place as it was added, for Service.Acknowledge.
func (b *Batch) Acknowledgement(at int) Acknowledgement {
	c := &b.batch.Commands[b.calls[at].command]
	if c.Kind != rules.KindMark {
		return Acknowledgement{}
	}
	added := &b.calls[at]
	return Acknowledgement{parley.ConversationID(c.Body), added.asked, added.thread, b.items[added.command].scope}
}

// Draft is the send at a place as it was added, for Service.Repeated. Its body
// is the batch's own, until Reset.
func (b *Batch) Draft(at int) parley.Draft {
	c := &b.batch.Commands[b.calls[at].command]
	if c.Kind != rules.KindSend {
		return parley.Draft{}
	}
	d := parley.Draft{Conversation: parley.ConversationID(c.Body[:16])}
	_, d.Stream, d.Number, d.Kind = rules.SendOf(c.Body)
	d.Extras, d.Body, _ = rules.ContentOf(c.Body)
	return d
}
