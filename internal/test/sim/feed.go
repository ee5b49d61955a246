package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/test/simdisk"
)

// feed uses the outbox as a server does: it switches it, reads it for two consumers, saves
// their positions and trims it. What it reads is checked after the life has ended, against
// the log that survived.
type feed struct {
	s       *simulation
	service *chat.Service
	history history
	pushes  pushes

	wanted, switched bool // whether the outbox is to be on, and whether that was acknowledged
	consumers        [2]consumer
	trimAsked        chat.Position
	trimLogged       chat.Position
	trimUnlogged     chat.Position // a full disk lets files be deleted without a command

	readings  []reading // of this life
	snapshot  *engine.Snapshot
	delivered map[slot]delivery

	ephemeral parley.ConversationID // a group whose messages expire
	sends     uint64
}

type consumer struct {
	position chat.Position   // in memory
	saved    []chat.Position // the acknowledged one, and those tried since
}

func consumerName(i int) string { return fmt.Sprint("consumer-", i) }

// reading is one call of Outbox.Read.
type reading struct {
	after      chat.Position
	deliveries []delivery
	gap        chat.Position // from a MissingEventsError

	// If Read came to the end, it must have shown the log up to applied, and the acknowledged messages.
	ended        bool
	applied      chat.Position
	acknowledged map[parley.ConversationID]parley.Seq

	contents []chat.Content // nil if they could not be read
	from, to int64          // the clock before and after that
}

type delivery struct {
	incarnation parley.Incarnation
	chat.Change
}

// slot is where a change is in one log.
type slot struct {
	position chat.Position
	number   uint8
}

func (f *feed) outbox() chat.Outbox { return chat.Outbox{Service: f.service} }

func (f *feed) count(what string, n int) { f.s.figures.count(what, n) }

func (f *feed) heard(err error) bool { return err == nil && !f.s.off }

// aim moves some power cuts and failures to the events directory, which random ones seldom hit.
func (f *feed) aim(p *plan) {
	switch at := (change{at: 1 + f.s.rng.IntN(16), ofEvents: true}); f.s.rng.IntN(8) {
	case 0, 1:
		p.cut = at
	case 2:
		p.cut = change{at: 1, op: simdisk.Remove, ofEvents: true}
	case 3:
		p.fail, p.failures = at, 1
	}
}

// beforeChange sees each change to the disk, and copies the log before a file of it is recycled.
func (f *feed) beforeChange(op simdisk.Op, path string) {
	if (op == simdisk.Rename || op == simdisk.Remove) && strings.HasSuffix(path, ".wal") {
		_ = f.history.capture(f.s.disk) // a file may be half prepared; newOracle reports missing records
	}
}

// start reads the whole outbox of a node that has just been opened.
func (f *feed) start(node *chat.Service) error {
	f.service, f.wanted, f.switched = node, f.s.rng.IntN(6) > 0, false
	state := f.outbox().State()
	if n := len(f.s.model.Outbox.Epochs); n > 0 && len(state.Epochs) == n+1 && state.Epochs[n].Incarnation == node.Engine().Incarnation() {
		state.Epochs = state.Epochs[:n] // Open has begun the epoch of a new incarnation
	}
	want := f.s.model.Outbox
	if fmt.Sprint(state.Trimmed, state.Epochs, len(state.Consumers)) != fmt.Sprint(want.Trimmed, want.Epochs, len(want.Consumers)) {
		return fmt.Errorf("the node's outbox has %+v, the model's %+v", state, want)
	}
	for i := range f.consumers {
		c := &f.consumers[i]
		c.position, _ = state.PositionOf(consumerName(i))
		if c.saved != nil && !slices.Contains(c.saved, c.position) {
			return fmt.Errorf("%s is at position %d, expected one of %v", consumerName(i), c.position, c.saved)
		}
	}
	if err := f.pushes.start(node); err != nil {
		return err
	}
	var at chat.Position
	for range 3 { // the logged trim and the deleted files can each give a gap
		if err := f.read(&at, -1, chat.Position(len(f.history))); err != nil {
			return ignoreOff(f.s.world, err)
		}
	}
	return nil
}

// read reads about limit changes after a position, and advances it. A negative limit is none.
func (f *feed) read(at *chat.Position, limit int, applied chat.Position) error {
	if f.s.off {
		return simdisk.ErrOff
	}
	r, err := f.s.readOutbox(f.service, *at, limit, applied)
	if err != nil {
		f.s.fail("read the outbox after position %d: %w", *at, err) // reads never fail on this disk
		return nil
	}
	*at = max(*at, r.gap)
	changes := make([]chat.Change, len(r.deliveries))
	for i, d := range r.deliveries {
		changes[i], *at = d.Change, max(*at, d.Position)
	}
	f.s.trace.add("outbox: %d changes after position %d, gap to %d", len(changes), r.after, r.gap)
	r.from = f.s.clock.Load()
	r.contents, err = (&chat.Resolver{Service: f.service}).Resolve(context.Background(), changes)
	r.to = f.s.clock.Load()
	if !f.heard(err) {
		r.contents = nil
	}
	f.readings = append(f.readings, r)
	return err
}

func (s *simulation) readOutbox(node *chat.Service, after chat.Position, limit int, applied chat.Position) (reading, error) {
	outbox := chat.Outbox{Service: node}
	state := outbox.State()
	r := reading{after: after, ended: true, applied: max(applied, chat.Position(engine.OutboxOf(node.Engine()).Last()))}
	r.acknowledged = make(map[parley.ConversationID]parley.Seq)
	for _, room := range s.rooms {
		r.acknowledged[room.id] = room.last
	}
	err := outbox.Read(after, func(c *chat.Change) bool {
		r.deliveries = append(r.deliveries, delivery{state.IncarnationAt(c.Position), *c})
		r.ended = r.ended && len(r.deliveries) != limit
		return r.ended
	})
	if missing, ok := errors.AsType[*engine.MissingEventsError](err); ok && missing.Damage == nil {
		r.gap, r.ended, err = chat.Position(missing.Through), false, nil
	}
	return r, err
}

// step does one thing, or nothing.
func (f *feed) step() error {
	ctx := &patient{Context: context.Background()}
	i := f.s.rng.IntN(len(f.consumers))
	var err error
	switch k := f.s.rng.IntN(200); {
	case !f.switched:
		err = f.turn(ctx)
	case k < 1, k < 8 && !f.wanted:
		f.wanted, f.switched = !f.wanted, false
	case k < 30:
		err = f.consume(ctx, i)
	case k < 38:
		err = f.trim(ctx)
	case k < 44:
		err = f.pushes.step(ctx)
	case k < 56:
		err = f.expire(ctx)
	case k < 57 && f.snapshot == nil:
		err = f.takeSnapshot(ctx)
	}
	return ignoreOff(f.s.world, err)
}

// turn switches the outbox on or off.
func (f *feed) turn(ctx context.Context) error {
	err := f.outbox().SetEnabled(ctx, f.wanted)
	f.s.trace.add("outbox: on=%v: %v", f.wanted, err)
	f.switched = f.heard(err)
	if !f.switched {
		return err
	}
	if state := f.outbox().State(); f.wanted && state.IncarnationAt(^chat.Position(0)) != f.service.Engine().Incarnation() {
		f.s.fail("the outbox is on with epochs %v under incarnation %v", state.Epochs, f.service.Engine().Incarnation())
	}
	return nil
}

// consume reads for a consumer, and usually saves its position. The second consumer is slow.
func (f *feed) consume(ctx context.Context, i int) error {
	c := &f.consumers[i]
	err := f.read(&c.position, 1+f.s.rng.IntN([]int{200, 20}[i]), 0)
	if !f.heard(err) || len(f.outbox().State().Epochs) == 0 || f.s.rng.IntN(3) == 0 {
		return err
	}
	if c.saved != nil {
		c.saved = append(c.saved, c.position)
	}
	err = f.outbox().SavePosition(ctx, consumerName(i), c.position)
	if f.heard(err) {
		c.saved = []chat.Position{c.position}
		f.count("positions saved", 1)
	}
	return err
}

// trim drops what both consumers have read, or what only the fast one has.
func (f *feed) trim(ctx context.Context) error {
	through := f.consumers[0].position
	if f.s.rng.IntN(2) == 0 {
		through = min(through, f.consumers[1].position)
	}
	f.trimAsked = max(f.trimAsked, through)
	err := f.outbox().Trim(ctx, through)
	f.s.trace.add("outbox: trim to %d: %v", through, err)
	switch {
	case f.s.plan.full > 0:
		f.trimUnlogged = max(f.trimUnlogged, through)
	case f.heard(err):
		f.trimLogged = max(f.trimLogged, through)
	}
	return err
}

// expire sends and edits messages with a timer, or lets their time pass.
func (f *feed) expire(ctx context.Context) error {
	by := f.s.users[usersMost-1]
	if f.ephemeral == (parley.ConversationID{}) {
		id, err := f.service.CreateGroup(ctx, by, "ephemeral", nil)
		if err == nil {
			err = f.service.SetTimer(ctx, by, id, time.Hour)
		}
		if f.heard(err) {
			f.ephemeral = id
		}
		return err
	}
	if f.s.rng.IntN(3) == 0 {
		f.s.clock.Add(f.s.rng.Int64N(2 * time.Hour.Microseconds()))
		_, err := f.service.Expire(ctx, 1, nil) // of several it would start concurrent reads
		return err
	}
	f.sends++
	r, err := f.service.Send(ctx, by, parley.Draft{
		Conversation: f.ephemeral,
		Stream:       parley.StreamID(f.sends << 32),
		Number:       1,
		Kind:         parley.KindText,
		Body:         fmt.Append(nil, "ephemeral ", f.sends),
	})
	if f.heard(err) && f.s.rng.IntN(2) == 0 {
		err = f.service.Edit(ctx, by, f.ephemeral, r.Seq, fmt.Append(nil, "edited ", f.sends))
	}
	if errors.Is(err, parley.TooLate) {
		return nil
	}
	return err
}
