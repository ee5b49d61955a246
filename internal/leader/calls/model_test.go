package calls

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/actions"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/test/livekittest"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// TestModel has users with two open apps and a closed one call each other, while members, slow mode and servers change.
// Every ring must end on every device, and no sooner than its cause. Every call must end, but not while two people are in it.
func TestModel(t *testing.T) {
	t.Setenv("PARLEY_TEST_LIVEKIT", "") // the real one counts by its own clock
	first, last := testenv.Seeds(t, testenv.Depth[uint64](3, 6, 500))
	for seed := first; seed <= last; seed++ {
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) {
			m := newModel(t, seed)
			for range 60 {
				m.act(m.apps[m.random.IntN(len(m.apps))])
				m.tick()
			}
			for _, a := range m.apps {
				m.disconnect(a)
			}
			m.wait(emptyTime + pollEvery)
			rooms, err := m.client.Rooms(m.ctx)
			m.ok(err)
			equal(t, "rooms at the end", len(rooms), 0)
			equal(t, "the open call at the end", m.openCall(), 0)
		})
	}
}

// app is an open app, which behaves as the SDK does.
type app struct {
	name   string
	who    parley.Identity
	device parley.DeviceID
	seq    uint64 // of the call that it is in, or 0
	media  *livekittest.Participant
}

type model struct {
	*world
	random  *rand.Rand
	apps    []*app
	phones  *phones
	removed map[parley.Identity]bool
	company time.Time // when the call last had two users, or a reason to wait again
	steps   []string
}

func newModel(t *testing.T, seed uint64) *model {
	kind, names := parley.Group, []string{"ann", "bob", "cem", "dan"}
	if seed%3 == 0 {
		kind, names = parley.Direct, names[:2]
	}
	m := &model{world: newWorld(t, kind), random: rand.New(rand.NewPCG(seed, 0))}
	m.phones, m.removed = newPhones(m.world, names), map[parley.Identity]bool{m.user("dan"): true}
	for _, name := range names {
		for i := range byte(2) {
			m.apps = append(m.apps, &app{name: fmt.Sprint(name, i), who: m.user(name), device: parley.DeviceID{i + 1}})
		}
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(strings.Join(m.steps, "\n"))
		}
	})
	return m
}

func (m *model) act(a *app) {
	step := func(what string) { m.steps = append(m.steps, a.name+": "+what) }
	m.device = a.device
	switch n, group := m.random.IntN(100), !m.c.IsDirect(); {
	case m.removed[a.who]:
		step("is added")
		m.ok(m.Add(m.ctx, m.ann, m.c, a.who.User))
		delete(m.removed, a.who)
	case n < 35 && a.seq == 0:
		step("calls")
		m.press(a)
	case n < 45 && a.seq != 0:
		step("hangs up")
		m.do(a.who, leave, a.seq)
		m.disconnect(a)
	case n < 52 && m.phones.shouldRing(a.who):
		step("declines")
		m.do(a.who, decline, m.openCall())
	case n < 58:
		step("is closed")
		m.disconnect(a)
	case n < 72:
		step("writes")
		if _, err := m.send(a.who, "Hello", ""); !errors.Is(err, parley.SlowMode) {
			m.ok(err)
		}
	case n < 80 && group && a.who != m.ann:
		step("is removed")
		m.ok(m.Remove(m.ctx, m.ann, m.c, a.who.User))
		m.removed[a.who] = true
	case n < 86 && group:
		step("slow mode changes")
		m.ok(m.Control(m.ctx, m.ann, m.c, chat.ControlChange{SlowMode: new(time.Duration(m.random.IntN(3)) * time.Minute)}))
	case n < 94:
		step("waits")
		m.wait(time.Duration(m.random.IntN(50)) * time.Second)
	case n < 98:
		step("Parley restarts")
		m.ok(m.Close())
		m.openStore()
		m.failOver()
		m.phones.restart()
		m.company = m.now()
	default:
		step("LiveKit restarts")
		m.media.Restart(m.t)
		for _, b := range m.apps {
			m.disconnect(b) // the app says that the call server has failed
		}
	}
}

// press must start or join a call, or fail before it has sent a message.
func (m *model) press(a *app) {
	status, err := m.try(a.who, &wire.Call{Action: check})
	for waited := time.Duration(0); status.GetMoving(); waited += pollEvery {
		equal(m.t, "the move takes too long", waited > emptyTime, false)
		m.tick()
		m.device = a.device
		status, err = m.try(a.who, &wire.Call{Action: check})
	}
	switch {
	case errors.Is(err, parley.SlowMode):
	case err != nil:
		m.t.Fatal(err)
	case status.Seq != 0:
		m.enter(a, m.do(a.who, join, status.Seq))
	default:
		m.enter(a, m.do(a.who, start, m.card(a.who)))
	}
}

func (m *model) enter(a *app, ticket *wire.CallStatus) {
	a.seq, a.media, m.company = ticket.Seq, m.connect(ticket).Participant, m.now()
}

func (m *model) disconnect(a *app) {
	if a.seq == 0 {
		return
	}
	a.media.Leave()
	testenv.Eventually(m.t, "the disconnection", func() bool {
		present, err := m.client.Participants(m.ctx, m.x.roomName(m.id(a.seq)))
		return err == nil && !slices.Contains(present, participant{a.who.User, a.device}.identity())
	})
	a.seq = 0
}

func (w *world) openCall() uint64 {
	row, err := w.x.row(w.ctx, w.id(0))
	w.ok(err)
	return uint64(row.OpenCall())
}

func (m *model) talkers() int {
	users := map[parley.Identity]bool{}
	for _, a := range m.apps {
		if a.seq != 0 && !m.removed[a.who] {
			users[a.who] = true
		}
	}
	return len(users)
}

func (m *model) wait(d time.Duration) {
	for range d / pollEvery {
		m.tick()
	}
}

// tick runs a round, lets the apps react in any order, and checks the result.
func (m *model) tick() {
	before := m.talkers()
	m.pollAfter(pollEvery)
	for _, i := range m.random.Perm(len(m.apps)) {
		m.react(m.apps[i])
	}
	if before > 1 {
		equal(m.t, "users in the call", m.talkers(), before)
		m.company = m.now()
	}
	if seq := m.openCall(); seq != 0 {
		c, err := m.x.load(m.ctx, parley.Identity{}, m.id(seq))
		m.ok(err)
		limit := emptyTime
		if c.Phase == rules.PhaseRinging {
			limit = actions.RingTime
		}
		equal(m.t, "a call of fewer than two goes on", m.now().Sub(m.company) > limit, false)
	}
	m.phones.verify()
}

func (m *model) react(a *app) {
	seq := a.seq
	if seq == 0 {
		return
	}
	if seq == m.openCall() {
		equal(m.t, "a removed member is in the call", m.removed[a.who], false)
		return
	}
	m.disconnect(a)
	m.device = a.device
	switch {
	case m.removed[a.who] || !rules.CallOf(m.do(a.who, check, seq).Value).Moved:
	case m.openCall() != 0:
		m.enter(a, m.do(a.who, join, m.openCall()))
	default:
		m.enter(a, m.follow(a.who, seq))
	}
}
