package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/clock"
	"github.com/parleychat/parley/internal/chat"
)

const (
	day       = 24 * time.Hour
	year      = 365 * day
	retention = 90 * day

	// clockSlack covers the steps that are too small to count as jumps, and the agenda's minutes.
	clockSlack = 4 * time.Minute
)

var clockEpoch = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// clockRun is a standalone server with timers and retention, on a machine whose clock jumps.
type clockRun struct {
	*simulation
	service *chat.Service
	monitor *clock.Monitor
	counts  map[string]int

	elapsed, booted time.Duration // in true time
	skew, wrongFor  time.Duration

	ann, bob parley.Identity
	timed    []*timedRoom
	devices  [3]syncedDevice // of bob
}

type syncedDevice struct {
	cursor chat.Cursor
	last   map[parley.ConversationID]parley.Seq
}

type timedRoom struct {
	id     parley.ConversationID
	life   time.Duration
	stream parley.StreamID
	sent   []timedMessage
}

// timedMessage must be readable until keep, and deleted after due. Both are true times.
type timedMessage struct {
	seq       parley.Seq
	keep, due time.Duration
	stampDue  time.Duration // by its timestamp alone
}

// TestClocks checks that no jump of the clock deletes a message early, and that expiry and sync work after a repair.
func TestClocks(t *testing.T) {
	var mu sync.Mutex
	sum := make(map[string]int)
	seeds := eachSeed(t, defaultSeeds()/2, func(seed uint64) {
		s, err := newSimulation(Options{Seed: seed}, &trace{})
		r := &clockRun{simulation: s, counts: make(map[string]int)}
		if err == nil {
			err = r.run()
		}
		if err != nil {
			t.Errorf("seed %d: %v\nrepeat with: PARLEY_SEED=%d go test ./internal/test/sim -run TestClocks", seed, err, seed)
		}
		mu.Lock()
		defer mu.Unlock()
		for what, n := range r.counts {
			sum[what] += n
		}
	})
	t.Log(sum)
	for _, what := range []string{"expiry during a jump", "restarts during a jump", "reboots", "messages found deleted", "repairs"} {
		if sum[what] == 0 && seeds >= 10 && !t.Failed() {
			t.Errorf("no %s in any seed", what)
		}
	}
}

func (r *clockRun) run() error {
	r.monitor = clock.New(clock.Options{Read: r.read})
	if err := r.open(); err != nil {
		return err
	}
	defer func() { _ = r.kill(r.service) }()
	err := r.populate()
	for i := 0; i < 150 && err == nil; i++ {
		err = r.act()
		if err != nil {
			err = fmt.Errorf("step %d, with the clock wrong by %v: %w", i, r.skew, err)
		}
	}
	if err != nil {
		return err
	}
	r.setClock(0)
	if err := r.repair(); err != nil {
		return err
	}
	r.elapsed += retention + day
	return errors.Join(r.expire(), r.checkTiers(), r.restart())
}

func (r *clockRun) read() (wall time.Time, uptime time.Duration) {
	r.elapsed += time.Microsecond
	return clockEpoch.Add(r.elapsed + r.skew), r.elapsed - r.booted
}

func (r *clockRun) open() error {
	o := r.byHand()
	o.Retention, o.Engine.Now, o.Engine.Clock = retention, r.monitor.Now, r.monitor
	o.Engine.SealAfter, o.Engine.SealEvery, o.Engine.EraseWithin = day, day, day
	r.mount, r.off = newMount(r.disk, r.catalogue), false
	service, err := chat.Open(r.mount, dir, o)
	if err == nil {
		r.service = service
	}
	return err
}

func (r *clockRun) populate() (err error) {
	ctx := context.Background()
	for i, who := range []*parley.Identity{&r.ann, &r.bob} {
		*who, err = r.service.Enter(ctx, parley.DefaultTenant, fmt.Sprint("user", i), [16]byte{})
		if err != nil {
			return err
		}
	}
	for _, life := range []time.Duration{time.Hour, time.Hour, day, retention, retention} {
		room := &timedRoom{life: life, stream: r.service.NewStream()}
		room.id, err = r.service.CreateGroup(ctx, r.ann, "timed", []parley.UserID{r.bob.User})
		if err == nil && life != retention {
			err = r.service.SetTimer(ctx, r.ann, room.id, life)
		}
		if err != nil {
			return err
		}
		r.timed = append(r.timed, room)
	}
	return nil
}

func (r *clockRun) act() error {
	switch k := r.rng.IntN(100); {
	case k < 5:
		return r.repair()
	case k < 14:
		return r.sync(&r.devices[r.rng.IntN(len(r.devices))])
	case k < 40:
		return r.sendTimed(r.timed[r.rng.IntN(len(r.timed))])
	case k < 58:
		r.pass(30 * day)
	case k < 68:
		r.jump()
	case k < 84:
		return r.expire()
	case k < 88:
		return r.restart()
	default:
		return r.settle()
	}
	return nil
}

// settle flushes the head, and does all background work that is due.
func (r *clockRun) settle() error {
	e := r.service.Engine()
	err := e.Checkpoint(context.Background())
	for worked := true; worked; {
		worked = false
		for p := range engine.Piece(engine.Pieces) {
			worked = e.Step(p) || worked
		}
	}
	return err
}

func (r *clockRun) setClock(skew time.Duration) {
	r.skew = skew
	if skew == 0 {
		r.wrongFor = 0
	}
	r.monitor.Check()
}

func (r *clockRun) jump() {
	by := []time.Duration{0, 0, 0, 20 * time.Second, 10 * time.Minute, 3 * time.Hour, 3 * time.Hour, year, 20 * year}[r.rng.IntN(9)]
	if r.rng.IntN(3) == 0 {
		by = -by
	}
	r.setClock(by)
}

// pass lets time pass. A wrong clock is corrected before the jump has lasted.
func (r *clockRun) pass(most time.Duration) {
	if r.skew != 0 || r.rng.IntN(4) > 0 {
		most = 40 * time.Minute
	}
	d := time.Duration(r.rng.Int64N(int64(most)))
	if r.skew != 0 {
		r.wrongFor += d
	}
	if r.wrongFor > clock.JumpLasts/2 {
		r.setClock(0)
	}
	r.elapsed += d
}

// restart kills the server, verifies its store, and starts it again after some downtime.
func (r *clockRun) restart() error {
	record, boot := r.monitor.Record(r.booted.String()), r.rng.IntN(2) == 0
	if record.Jump != 0 {
		r.counts["restarts during a jump"]++
	}
	_ = r.kill(r.service)
	if _, err := inspect(newMount(r.disk, r.catalogue)); err != nil {
		return err
	}
	if boot && r.skew != 0 { // the clock stays wrong: across a reboot, a change could pass for downtime
		r.elapsed += time.Minute
	} else {
		r.pass(clock.DowntimeMax - time.Hour)
	}
	if boot {
		r.booted = r.elapsed
		r.counts["reboots"]++
	} else {
		r.jump()
	}
	r.monitor = clock.New(clock.Options{Read: r.read})
	r.monitor.Resume(record, r.booted.String())
	if s := r.monitor.Check(); s.Held() != (r.skew.Abs() > clock.JumpMin) {
		return fmt.Errorf("after a restart the monitor has %+v", s)
	}
	return r.open()
}

func (r *clockRun) sendTimed(room *timedRoom) error {
	receipt, err := r.service.Send(context.Background(), r.ann, parley.Draft{
		Conversation: room.id, Stream: room.stream, Number: parley.Number(len(room.sent) + 1), Kind: parley.KindText, Body: []byte("text"),
	})
	keep, due := r.elapsed+room.life-clockSlack, receipt.At.Sub(clockEpoch)+room.life+clockSlack
	room.sent = append(room.sent, timedMessage{receipt.Seq, keep, due, due})
	return err
}

// expire deletes what the server believes to be due, and checks every message.
func (r *clockRun) expire() error {
	if r.monitor.Check().Held() {
		r.counts["expiry during a jump"]++
	}
	for range 2 { // a conversation that gets planned again is due two minutes later
		r.elapsed += 2 * time.Minute
		for range 2 * len(r.timed) {
			if _, err := r.service.Expire(context.Background(), 1, nil); err != nil { // of several it would start concurrent reads
				return err
			}
		}
	}
	for _, room := range r.timed {
		if err := r.checkTimed(room); err != nil {
			return fmt.Errorf("the conversation whose messages last %v: %w", room.life, err)
		}
	}
	return nil
}

func (r *clockRun) checkTimed(room *timedRoom) error {
	ctx, all := context.Background(), parley.SeqRange{From: 1, To: 1 << 40}
	page, err := r.service.History(ctx, r.bob, room.id, all, false)
	if err != nil {
		return err
	}
	shown := make(map[parley.Seq]bool)
	for _, item := range page.Items {
		shown[item.Message.Seq] = string(item.Message.Body) == "text"
	}
	var most uint64 // of the messages may be left
	for _, m := range room.sent {
		if most > 0 || r.elapsed < m.due || r.skew < -clock.JumpMin { // they are deleted in order
			most++
		}
		switch {
		case r.elapsed < m.keep && !shown[m.seq]:
			return fmt.Errorf("message %d is gone %v early", m.seq, m.keep-r.elapsed)
		case r.elapsed < m.due || r.skew < -clock.JumpMin:
		case shown[m.seq]:
			return fmt.Errorf("message %d is shown %v late", m.seq, r.elapsed-m.due)
		default:
			r.counts["messages found deleted"]++
		}
	}
	state, err := r.service.State(ctx, r.bob, room.id) // only the log changes its counts
	if err == nil && state.Unread() > most {
		return fmt.Errorf("%d messages are left, at most %d should be", state.Unread(), most)
	}
	return err
}

// repair sets the log's time back. It must be refused while the clock is in doubt.
func (r *clockRun) repair() error {
	ctx := context.Background()
	for i := range r.devices[1:] { // they get cursors from the future
		if err := r.sync(&r.devices[1+i]); err != nil {
			return err
		}
	}
	by, err := chat.RepairTime(ctx, r.service)
	switch {
	case r.monitor.Check().Held() && errors.Is(err, parley.NotAllowed):
		return nil
	case r.monitor.Check().Held(), err != nil:
		return fmt.Errorf("with %+v, the repair returns: %w", r.monitor.Check(), err)
	case by == 0:
		return nil
	}
	r.counts["repairs"]++
	for _, room := range r.timed {
		for i := range room.sent { // only the last repair counts
			room.sent[i].due = min(room.sent[i].stampDue, r.elapsed+room.life+clockSlack)
		}
		state, err := r.service.State(ctx, r.bob, room.id)
		if err != nil {
			return err
		}
		if limit := clockEpoch.Add(r.elapsed + clockSlack); state.Active.After(limit) || state.Changed.After(limit) {
			return fmt.Errorf("after the repair, a conversation was active at %v and changed at %v", state.Active, state.Changed)
		}
	}
	room := r.timed[0]
	if err := r.sendTimed(room); err != nil {
		return err
	}
	if m := room.sent[len(room.sent)-1]; m.due-m.keep > 3*clockSlack {
		return fmt.Errorf("after the repair, a timestamp is ahead by %v", m.due-m.keep)
	}
	return nil
}

// sync checks that a device learns of every message, whatever happened since its cursor.
func (r *clockRun) sync(d *syncedDevice) error {
	if d.last == nil {
		d.last = make(map[parley.ConversationID]parley.Seq)
	}
	for more := true; more; {
		page, err := r.service.Sync(context.Background(), r.bob, d.cursor, 1+r.rng.IntN(6))
		if err != nil {
			return err
		}
		for i := range page.Conversations {
			d.last[page.Conversations[i].Conversation] = page.Conversations[i].Last
		}
		d.cursor, more = page.Cursor, page.More
	}
	for _, room := range r.timed {
		if n := len(room.sent); n > 0 && d.last[room.id] != room.sent[n-1].seq {
			return fmt.Errorf("a sync ends at message %d of %d", d.last[room.id], room.sent[n-1].seq)
		}
	}
	return nil
}

// checkTiers requires that no timestamp from the future keeps old segments from being sealed, or deleted text on the disk.
func (r *clockRun) checkTiers() error {
	for range 12 { // a flush, the rewrites and the renewal of the log each need their own look
		if err := r.settle(); err != nil {
			return err
		}
		r.elapsed += 3 * day
	}
	if err := r.settle(); err != nil {
		return err
	}
	e := r.service.Engine()
	now := clockEpoch.Add(r.elapsed)
	stuck := func(s engine.Tiered) bool {
		return !s.Next.IsZero() && (s.Next.Before(now) || s.Next.After(now.Add(3*day)))
	}
	if tiers := e.Tiers(); slices.ContainsFunc(tiers, stuck) {
		return fmt.Errorf("segments wait to be sealed: %+v", tiers)
	}
	if oldest := e.Stats().EraseOldest; !oldest.IsZero() {
		return fmt.Errorf("an erasure of %v is still pending", oldest)
	}
	return nil
}
