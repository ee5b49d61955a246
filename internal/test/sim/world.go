package sim

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
)

// world is the clients: what they know outlives every power cut.
type world struct {
	rng     *rand.Rand
	clock   atomic.Int64 // microseconds
	figures Figures
	bodyMax int // of the node that runs
	rules   int // the version that it is started with

	guests     *guests
	guestShare int // percent of the steps

	users  []parley.Identity
	rooms  []*room
	tokens uint32 // given out

	engine atomic.Pointer[engine.Engine] // that runs; nil while it is being opened
	resume func()                        // has a log take proposals again; nil where it always does
	node   stepped                       // the node, where it has no goroutines
	trace  *trace

	mu      sync.Mutex // guards below
	off     bool       // the power is off: nothing that comes now was told
	waiting int        // batches in flight
	quiet   sync.Cond
	err     error
}

// stepped is a node that goes on only when it is told to.
type stepped interface {
	// stepUntil does pieces of its work until come reports true or nothing is left.
	stepUntil(come func() bool)
	// synced reports whether a draft with this token stands on the disk, safe from
	// a power cut.
	synced(token uint32) bool
	// rest is called behind each thing that a client does. It reports whether the
	// node has ended.
	rest() (ended bool, err error)
	// excuses reports whether the disk has met with something that excuses the node
	// for refusing or ending.
	excuses() bool
}

// room is a conversation as its clients know it.
type room struct {
	id      parley.ConversationID
	name    int
	direct  bool
	channel bool
	last    parley.Seq                // of what is acknowledged
	members []int                     // indexes of users who may send
	follow  []int                     // of those who follow the channel
	boxes   map[int]*outbox           // what is in them changes under the lock of world, the map does not
	told    map[int]parley.Watermarks // acknowledged marks
	amended map[parley.Seq]*amended   // messages that somebody changed
	hidden  map[int][]parley.SeqRange // by each user, acknowledged
}

// drawReader draws somebody who can read.
func (w *world) drawReader(r *room) int {
	n := w.rng.IntN(len(r.members) + len(r.follow))
	if n < len(r.members) {
		return r.members[n]
	}
	return r.follow[n-len(r.members)]
}

// outbox is one client's sends to one conversation.
type outbox struct {
	stream parley.StreamID
	drafts []sent // number n at n-1
	flying int    // batches that are on their way
	gap    bool   // some draft was not taken: those behind it are refused
	left   bool   // its user was removed, and his numbers begin anew when he comes again
}

type sent struct {
	body   string
	to     int        // the user whom it mentions, and his index plus one; 0: nobody
	extras bool       // it is a quiet import with metadata
	token  uint32     // in body, and in no other
	seq    parley.Seq // once acknowledged
}

func newWorld(seed uint64) *world {
	w := &world{rng: rand.New(rand.NewPCG(seed, 0)), trace: &trace{}, rules: chat.NewestRules, guestShare: 20}
	w.guests = newGuests(w)
	w.quiet.L = &w.mu
	w.clock.Store(time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC).UnixMicro())
	return w
}

// now is the simulated clock. It runs on with each look, and sometimes jumps.
func (w *world) now() time.Time { return time.UnixMicro(w.clock.Add(137)) }

func (w *world) options() chat.Options {
	w.bodyMax = []int{300, 600, 60 << 10}[w.rng.IntN(3)]
	sealAfter := 30 * 24 * time.Hour
	eraseWithin := time.Duration(0)
	if w.bodyMax == 300 { // not drawn, so that seeds stay what they are
		sealAfter, eraseWithin = time.Millisecond, 100*time.Millisecond
	}
	o := chat.Options{BodyMax: w.bodyMax, Rules: w.rules, ReportRate: -1, Engine: engine.Options{
		SealAfter: sealAfter, SealEvery: 100 * time.Millisecond, EraseWithin: eraseWithin,
		Partitions: partitions, HeadSize: (64 << w.rng.IntN(3)) << 10, HeadsMax: 2 + w.rng.IntN(3),
		HeadRowsMax: 5 + w.rng.IntN(200), RowMemory: []int{0, 3000, 20_000}[w.rng.IntN(3)],
		MergeRaw: w.rng.IntN(2) == 0, ScrubEvery: time.Hour,
		Now: w.now, Logger: slog.New(slog.NewTextHandler(io.Discard, nil)),
	}}
	if e := &o.Engine; e.HeadSize == 64<<10 {
		// Log files stay at their minimum of 64 KiB, but more segments count as large and get a wide merge.
		e.HeadSize, e.HeadGrowth = 4<<10, 2+e.HeadRowsMax%3
	}
	return o
}

// oldRules is the lowest rules version that accepts the clients' commands as package chat encodes them.
const oldRules = 7

// chooseRules sets the rules version of a life, counted from 0. Every third seed begins
// with oldRules or the next version, and is upgraded in a later life.
func (w *world) chooseRules(o Options, life int) {
	w.rules = chat.NewestRules
	first := oldRules + int(o.Seed/12%2)
	switch upgrade := 1 + int(o.Seed/3%2); {
	case o.Seed%3 != 0:
	case life < upgrade:
		w.rules = first
	case life == upgrade:
		w.figures.Upgrades++
		if o.Seed%2 == 0 && w.node != nil {
			w.figures.count(fmt.Sprint("upgrades from version ", first), 1)
		}
	}
}

// work makes the clients busy until the power is off or all is done.
func (w *world) work(s *chat.Service, steps int) error {
	if err := w.settle(s); err != nil {
		return ignoreOff(w, err)
	}
	for range steps {
		if w.isOff() || len(w.rooms) < roomsMost {
			break
		}
		if w.resume != nil {
			w.resume()
		}
		if err := w.step(s); err != nil {
			return err
		}
		if w.node != nil {
			if ended, err := w.node.rest(); ended {
				return err
			}
		}
	}
	w.wait()
	return nil
}

func (w *world) isOff() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.off
}

// wait lets everything in flight come back.
func (w *world) wait() {
	if w.node != nil {
		w.node.stepUntil(func() bool { return w.waiting == 0 })
		if w.waiting > 0 && !w.off && !w.node.excuses() {
			w.fail("%d batches wait, and nothing is left to do", w.waiting)
		}
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for w.waiting > 0 {
		w.quiet.Wait()
	}
}

func (w *world) fail(format string, args ...any) {
	if w.err == nil {
		w.err = fmt.Errorf(format, args...)
	}
}

// How many of them there are.
const (
	usersMost  = 6
	roomsMost  = 8
	partitions = 8
)

// settle makes what the clients need: users, conversations, and everything
// they do not know to have arrived sent again.
func (w *world) settle(s *chat.Service) error {
	ctx := context.Background()
	for len(w.users) < usersMost {
		var l chat.Login
		if err := w.insist(func() (err error) {
			l, err = s.Login(ctx, parley.DefaultTenant, fmt.Sprintf("user-%d", len(w.users)), chat.Device{})
			return err
		}); err != nil {
			return fmt.Errorf("login: %w", err)
		}
		if w.isOff() {
			return nil
		}
		w.users = append(w.users, l.Identity)
	}
	for len(w.rooms) < roomsMost {
		r, err := w.makeRoom(ctx, s)
		if err != nil {
			return err
		}
		if w.isOff() {
			return nil
		}
		w.rooms = append(w.rooms, r)
	}
	for _, r := range w.rooms {
		for u := range w.users {
			if box := r.boxes[u]; box != nil {
				w.lock(func() { box.flying = 0 }) // of those on their way when the node ended nobody hears
			}
			w.resend(s, r, u)
		}
	}
	w.wait()
	return nil
}

func (w *world) makeRoom(ctx context.Context, s *chat.Service) (*room, error) {
	r := &room{
		name: len(w.rooms), boxes: make(map[int]*outbox), told: make(map[int]parley.Watermarks),
		amended: make(map[parley.Seq]*amended), hidden: make(map[int][]parley.SeqRange),
	}
	n := len(w.rooms)
	r.direct, r.channel = n < 4, n == roomsMost-1
	r.members = []int{0, 1, 2}
	if r.direct {
		r.members = []int{n, n + 1}
	}
	if r.channel {
		r.members = []int{0}
	}
	err := w.insist(func() (err error) {
		if r.direct {
			r.id, err = s.CreateDirect(ctx, w.users[n], w.users[n+1].User)
			return err
		}
		if r.channel {
			r.id, err = s.CreateChannel(ctx, w.users[0], "channel")
			return err
		}
		r.id, err = s.CreateGroup(ctx, w.users[0], fmt.Sprintf("group %d", n), []parley.UserID{w.users[1].User, w.users[2].User})
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("create: %w", err)
	}
	return r, nil
}

// resend sends again what was not acknowledged, in order, and a tenth of what
// was.
func (w *world) resend(s *chat.Service, r *room, u int) {
	box := r.boxes[u]
	if box == nil {
		return
	}
	w.mu.Lock()
	var again []int
	for i, d := range box.drafts {
		if d.seq == 0 || w.rng.IntN(10) == 0 {
			again = append(again, i)
		}
	}
	if box.flying == 0 {
		box.gap = false
	}
	w.mu.Unlock()
	w.append(s, r, u, box, again)
}

// step does one thing that a client might.
func (w *world) step(s *chat.Service) error {
	if w.rng.IntN(100) < w.guestShare {
		return w.guests.step(s)
	}
	ctx := context.Background()
	r := w.rooms[w.rng.IntN(len(w.rooms))]
	u := r.members[w.rng.IntN(len(r.members))]
	switch k := w.rng.IntN(100); {
	case k < 46:
		w.send(s, r, u)
	case k < 48:
		for range 15 { // more than a frame of the log holds
			w.send(s, r, u)
		}
	case k < 53:
		w.resend(s, r, u)
	case k < 58:
		return w.acknowledge(ctx, s, r, w.drawReader(r))
	case k < 70:
		return w.mark(ctx, s, r, w.drawReader(r))
	case k < 74 && !r.direct:
		return w.regroup(ctx, s, r)
	case k < 82:
		return w.amend(ctx, s, r)
	case k < 83:
		return w.hide(ctx, s, r, u)
	case k < 86:
		return w.prefer(ctx, s, r, w.drawReader(r))
	case k < 88:
		return ignoreOff(w, s.Engine().Checkpoint(ctx))
	case k < 90:
		w.clock.Add(-int64(w.rng.IntN(60_000_000)))
	case k < 92:
		w.clock.Add(int64(w.rng.IntN(4_000_000_000)))
	case k < 96:
		w.wait()
	default:
		_, err := s.History(ctx, w.users[u], r.id, parley.SeqRange{From: 1, To: 1 << 40}, w.rng.IntN(2) == 0)
		return ignoreOff(w, err)
	}
	return nil
}

// ignoreOff forgives what a client would never have heard, a refusal that asks
// to try again, for here nobody does, and one that a removal explains whose
// acknowledgement the power cut took.
func ignoreOff(w *world, err error) error {
	if err != nil {
		w.trace.add("a caller that waits is told: %v", err)
	}
	if w.isOff() || passes(err) || errors.Is(err, parley.NotMember) || w.node != nil && w.node.excuses() {
		return nil
	}
	return err
}

// passes reports whether the same may be tried again.
func passes(err error) bool {
	return errors.Is(err, parley.Overloaded) || errors.Is(err, parley.Unavailable) || errors.Is(err, engine.ErrLost)
}

// insist tries until it is done or refused for good.
func (w *world) insist(try func() error) error {
	for {
		err := try()
		if !passes(err) || w.node != nil && w.node.excuses() {
			return err
		}
		if w.resume != nil {
			w.resume()
		}
		if w.node == nil {
			time.Sleep(time.Millisecond)
			continue
		}
		looks := 0
		if w.node.stepUntil(func() bool { looks++; return looks > 20 }); looks <= 20 {
			return fmt.Errorf("refused, and nothing is left to do: %w", err)
		}
	}
}

func (w *world) send(s *chat.Service, r *room, u int) {
	box := r.boxes[u]
	if box == nil {
		box = &outbox{stream: parley.StreamID(uint64(w.now().Unix())<<32 | uint64(w.rng.Uint32()))}
		r.boxes[u] = box
	}
	var fresh []int
	w.mu.Lock()
	for range 1 + w.rng.IntN(8) {
		body := make([]byte, w.rng.IntN(min(600, w.bodyMax-20)))
		for i := range body {
			body[i] = byte('a' + w.rng.IntN(26))
		}
		fresh = append(fresh, len(box.drafts))
		w.tokens++
		to := max(0, w.rng.IntN(40)-33) // now and then one of the users
		box.drafts = append(box.drafts, sent{body: fmt.Sprintf("%s%08x:%s", tokenMark, w.tokens, body), to: to, token: w.tokens, extras: w.tokens%16 == 0})
	}
	w.mu.Unlock()
	w.append(s, r, u, box, fresh)
}

// append hands drafts over as one batch and notes what is told.
func (w *world) append(s *chat.Service, r *room, u int, box *outbox, which []int) {
	b := s.NewBatch(func(b *chat.Batch) { w.told(r, u, box, which, b) })
	for _, i := range which {
		d := &parley.Draft{
			Conversation: r.id, Stream: box.stream, Number: parley.Number(i + 1), Kind: parley.KindText,
			Body: []byte(box.drafts[i].body),
		}
		if to := box.drafts[i].to; to > 0 {
			d.Mentions = []parley.UserID{w.users[to-1].User}
		}
		if box.drafts[i].extras {
			d.Imported, d.Quiet, d.Metadata = time.Unix(-1, 0), true, `{"source":"import"}`
		}
		if _, err := b.Send(w.users[u], d); err != nil {
			w.lock(func() { box.gap = true })
			return // no member just now; the outbox keeps it
		}
	}
	if b.Len() == 0 {
		return
	}
	w.lock(func() { box.flying++ })
	err := w.hand(b)
	if err != nil {
		w.lock(func() { box.flying, box.gap = box.flying-1, true })
	}
	w.trace.add("room %d: user %d sends %d drafts, from number %d on: %v", r.name, u, b.Len(), which[0]+1, err)
}

// lock calls f while nobody tells anything.
func (w *world) lock(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

// hand hands a batch over.
func (w *world) hand(b *chat.Batch) error {
	w.mu.Lock()
	w.waiting++
	w.mu.Unlock()
	err := b.Append()
	if err != nil {
		w.mu.Lock()
		w.waiting--
		w.figures.Refused++
		w.mu.Unlock()
	}
	return err
}

// told is what the network brings back. Once the power is off it brings
// nothing.
func (w *world) told(r *room, u int, box *outbox, which []int, b *chat.Batch) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.waiting--
	w.quiet.Broadcast()
	box.flying--
	if w.off || b.Err() != nil {
		box.gap = true
		w.trace.add("room %d: user %d is told nothing of number %d", r.name, u, which[0]+1)
		return
	}
	for k := range b.Len() {
		i, res := which[k], b.Outcome(k)
		w.trace.add("room %d: user %d is told number %d: %v, sequence %d, repeat %v", r.name, u, i+1, res.Code, res.Seq, res.Repeat)
		switch d := &box.drafts[i]; {
		case res.Code == parley.RetryInOrder && !box.gap && !box.left:
			w.fail("room %d: number %d of user %d is refused as out of order, and all before it were taken", r.name, i+1, u)
		case res.Code != parley.OK:
			box.gap = true
			w.figures.Refused++
		case res.Repeat && res.Seq == 0:
			w.figures.Repeated++ // whose sequence a reader would look up
		case d.seq != 0 && d.seq != res.Seq:
			w.fail("room %d: number %d of user %d was acknowledged as %d and then as %d", r.name, i+1, u, d.seq, res.Seq)
		case d.seq != 0 && !res.Repeat:
			w.fail("room %d: number %d of user %d was acknowledged twice as new", r.name, i+1, u)
		default:
			d.seq = res.Seq
			w.figures.Acknowledged++
			w.judgeNew(r, d, res.Repeat)
		}
	}
}

// judgeNew judges what is acknowledged for the first time. Clients of a room hear in
// the order of its sequences, and of a direct one each of them: the notes of a group
// have some too. Where goroutines run freely they may not: Append can tell of the newest
// batch before the applier has told of those before it.
func (w *world) judgeNew(r *room, d *sent, repeat bool) {
	if repeat {
		return // of one that a power cut kept its sender from hearing of
	}
	if w.node != nil && (d.seq <= r.last || r.direct && d.seq != r.last+1) {
		w.fail("room %d: sequence %d was acknowledged where %d was the last", r.name, d.seq, r.last)
	}
	r.last = d.seq
	if w.node != nil && !w.node.synced(d.token) {
		w.fail("room %d: sequence %d was acknowledged, and its record is on no disk", r.name, d.seq)
	}
}

// acknowledge raises a member's marks to somewhere in the conversation.
func (w *world) acknowledge(ctx context.Context, s *chat.Service, r *room, u int) error {
	marks, ok := w.drawMarks(ctx, s, r, u)
	if !ok {
		return nil
	}
	err := s.Acknowledge(ctx, w.users[u], chat.Acknowledgement{Conversation: r.id, Watermarks: marks})
	if err != nil {
		return ignoreOff(w, err)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.off {
		w.raised(r, u, marks)
	}
	return nil
}

// mark is acknowledge in a batch, whose outcome comes later.
func (w *world) mark(ctx context.Context, s *chat.Service, r *room, u int) error {
	marks, ok := w.drawMarks(ctx, s, r, u)
	if !ok {
		return nil
	}
	b := s.NewBatch(func(b *chat.Batch) {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.waiting--
		w.quiet.Broadcast()
		if !w.off && b.Err() == nil && b.Outcome(0).Code == parley.OK && !b.Outcome(0).Facts {
			w.raised(r, u, marks)
		}
	})
	b.Acknowledge(w.users[u], chat.Acknowledgement{Conversation: r.id, Watermarks: marks})
	err := w.hand(b)
	w.trace.add("room %d: user %d marks %d/%d: %v", r.name, u, marks.Delivered, marks.Read, err)
	return nil
}

// drawMarks draws marks that a member may set.
func (w *world) drawMarks(ctx context.Context, s *chat.Service, r *room, u int) (m parley.Watermarks, ok bool) {
	st, err := s.State(ctx, w.users[u], r.id)
	if err != nil || st.Last == 0 || st.Blocked {
		return m, false
	}
	last := uint64(st.Last)
	return parley.Watermarks{Delivered: parley.Seq(w.rng.Uint64N(last + 1)), Read: parley.Seq(w.rng.Uint64N(last + 1))}, true
}

// raised notes marks that were acknowledged.
func (w *world) raised(r *room, u int, to parley.Watermarks) {
	old := r.told[u]
	r.told[u] = parley.Watermarks{Delivered: max(old.Delivered, to.Delivered), Read: max(old.Read, to.Read)}
}

// regroup adds a member to a group or a follower to a channel, or removes one who has
// nothing in flight.
func (w *world) regroup(ctx context.Context, s *chat.Service, r *room) error {
	u := 3 + w.rng.IntN(3)
	w.wait()
	list := &r.members
	if r.channel {
		list = &r.follow
	}
	if w.rng.IntN(2) == 0 {
		if err := w.add(ctx, s, r, u); err != nil {
			return ignoreOff(w, err)
		}
		if w.isOff() || slices.Contains(*list, u) {
			return nil
		}
		*list = append(*list, u)
		return nil
	}
	delete(r.told, u) // also where it stays unknown whether he is gone
	if box := r.boxes[u]; box != nil {
		box.left = true
	}
	if err := s.Remove(ctx, w.users[0], r.id, w.users[u].User); err != nil && !errors.Is(err, parley.NotMember) {
		return ignoreOff(w, err)
	}
	*list = slices.DeleteFunc(*list, func(m int) bool { return m == u })
	return nil
}
