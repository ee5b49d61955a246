package e2eetest

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

const (
	livesAtOnce  = 12 // they mostly wait
	stepsPerLife = 14
)

// TestLives has three people write to each other while they sign in, restore, link, revoke, back up, log out, lose devices,
// leave and rejoin in a random order, and cancels or kills some of those steps halfway. See diary for what must hold.
//
// All lives share one server, one Go process and one Node.js process. PARLEY_LIVES=N runs N seeds.
// The steps of a seed depend on timing, so the short form runs only the scripted lives.
func TestLives(t *testing.T) {
	t.Parallel()
	d := deploy(t, 1)
	d.startHosts()
	var (
		total   tally
		running sync.WaitGroup
	)
	slots := make(chan struct{}, livesAtOnce)
	start := func(name string, run func(*deployment)) {
		slots <- struct{}{}
		running.Go(func() { // t.Parallel would run only one for each CPU
			defer func() { <-slots }()
			t.Run(name, func(t *testing.T) { run(d.lend(t)) })
		})
	}
	seeds := seedsOfLives(t)
	if os.Getenv("PARLEY_SEEDS") == "" {
		start("go", func(d *deployment) { followScript(d, goSDK, nodeJS, &total) })
		start("node", func(d *deployment) { followScript(d, nodeJS, goSDK, &total) })
	}
	for _, seed := range seeds {
		start(fmt.Sprint("seed", seed), func(d *deployment) { live(d, seed, &total) })
	}
	running.Wait()
	if !t.Failed() { // it would hide the failure
		t.Log(&total)
	}
}

// TestLivesInProcesses gives each life its own server or cluster, which is killed too, and each device its own process or browser.
func TestLivesInProcesses(t *testing.T) {
	testenv.LongOnly(t)
	t.Parallel()
	var total tally
	for _, seed := range seeds(t, testenv.Depth(2, 2, 4)) {
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) {
			if seed%2 == 0 {
				live(deploy(t, 3, "--media-store", t.TempDir()), seed, &total)
			} else {
				live(deploy(t, 1), seed, &total)
			}
		})
	}
	t.Log(&total)
}

func seedsOfLives(t *testing.T) []uint64 {
	count := testenv.Size(0, 0, testenv.Depth(3, 3, 60))
	if text := os.Getenv("PARLEY_LIVES"); text != "" {
		var err error
		count, err = strconv.Atoi(text)
		must(t, err)
	}
	return seeds(t, count)
}

// tally counts what has happened in all lives.
type tally struct {
	mu     sync.Mutex // guards below
	counts map[string]int
}

func (c *tally) add(what string, n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.counts == nil {
		c.counts = make(map[string]int)
	}
	c.counts[what] += n
}

func (c *tally) String() (text string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, what := range slices.Sorted(maps.Keys(c.counts)) {
		text += fmt.Sprintf("\n%7d  %s", c.counts[what], what)
	}
	return text
}

// life is one seed's people, and what the test has done with them.
type life struct {
	*deployment
	*diary
	random   *rand.Rand
	tally    *tally
	began    time.Time
	calendar *calendar // nil if no months pass
	calm     bool      // no step is interrupted

	platforms []platform // of the next devices; later ones are random

	people        []*person // the first owns the group, and never leaves it
	hero          *person   // takes most of the steps
	thief         *thief    // nil unless one of the hero's devices was stolen
	observer      *observer // of the owner
	group, direct id        // of all; of the first two
	last          map[id]uint64
	invite        string
}

type person struct {
	name     string
	devices  []*belonging // those that they still have
	lost     []*belonging // until they are revoked
	inGroup  bool
	returned int       // how many letters there were when they last rejoined the group
	files    *observer // reads their backup

	code     string // the last recovery code that they saw
	saved    texts  // what that must restore
	keyless  bool   // they have parted with their last linked device, and have no recovery code
	resetAt  int    // how many letters there were when they then reset their identity
	prompted bool   // they have parted with a device that asked for a new backup
	revoking bool   // they have begun to revoke a device, so their account key may have changed
	indirect bool   // they have revoked a device in a way that others notice only when they connect

	seen texts
	read map[id]uint64 // their read marks
}

// belonging is a person's device.
type belonging struct {
	*device
	*tripwire
	owner   *person
	offline bool
	trusted bool  // it is the person's first, or they have linked or restored it, or have reset their identity on it
	has     texts // what its history shows
	shown   texts // that, and all that it has ever shown in its history or in an event
	awaited texts // what it could not show when the person last read on it
	offered texts // what an unfinished link will bring; nil without one
}

func newLife(d *deployment, seed uint64, total *tally) *life {
	return &life{
		deployment: d, diary: newDiary(), random: rand.New(rand.NewPCG(seed, 2)), tally: total, began: time.Now(), last: make(map[id]uint64),
	}
}

// live runs one life. The hero loses a device in its first half, which in odd seeds is stolen.
func live(d *deployment, seed uint64, total *tally) {
	l := newLife(d, seed, total)
	if seed%4 == 0 {
		l.calendar = &calendar{}
	}
	l.begin(fmt.Sprint(seed))
	for _, p := range l.people {
		if l.chance(5, 6) {
			l.enableBackup(p.devices[0])
		}
	}
	accident, holiday := l.random.IntN(stepsPerLife/2), l.random.IntN(stepsPerLife)
	for step := range stepsPerLife {
		if step == holiday && l.calendar != nil {
			l.passMonths()
		}
		if step >= accident && l.haveAccident(seed%2 == 1) {
			accident = stepsPerLife
		} else if l.chance(3, 5) {
			l.step(l.hero)
		} else {
			l.step(choose(l, l.people))
		}
		l.chat()
	}
	l.end()
	total.add("lives that reached their end", 1)
}

// begin gives everybody one device. Half of the groups show new members the earlier ciphertexts.
func (l *life) begin(suffix string) {
	for _, name := range []string{"ann", "bob", "cat"} {
		p := &person{name: name + suffix, inGroup: true, saved: texts{}, seen: texts{}, read: make(map[id]uint64)}
		l.people = append(l.people, p)
		l.signIn(p).trusted = true
	}
	ann, bob, cat := l.people[0], l.people[1], l.people[2]
	l.hero, l.observer = choose(l, l.people), l.observe(ann.name)
	l.group, l.direct = ann.devices[0].create(true, bob.name, cat.name), bob.devices[0].createDirect(ann.name)
	l.observer.call(&wire.Request{Describe: &wire.Describe{Conversation: l.group[:], Policy: &wire.Policy{OpenHistory: l.chance(1, 2)}}})
	l.invite = l.observer.call(&wire.Request{Invite: &wire.Invite{Conversation: l.group[:]}}).Invites.Invites[0].Code
	l.last[l.group], l.last[l.direct] = l.observer.last(l.group), l.observer.last(l.direct)
	for _, p := range l.people {
		l.write(p.devices[0], l.group)
	}
}

// chat happens between any two steps.
func (l *life) chat() {
	if devices := l.online(); len(devices) > 0 {
		if v := choose(l, devices); l.chance(2, 3) && len(l.conversations(v.owner)) > 0 {
			l.write(v, choose(l, l.conversations(v.owner)))
		}
		if l.chance(1, 2) {
			l.read(choose(l, devices))
		}
	}
	l.checkTicks()
}

func choose[T any](l *life, items []T) T { return items[l.random.IntN(len(items))] }

func (l *life) chance(n, in int) bool { return l.random.IntN(in) < n }

// where returns the items that meet a condition.
func where[T any](items []T, keep func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(items), func(item T) bool { return !keep(item) })
}

func (l *life) logf(format string, args ...any) {
	l.t.Helper()
	l.t.Logf("%5.1f s: %s", time.Since(l.began).Seconds(), fmt.Sprintf(format, args...))
}

// await pauses longer than the function of that name, so that lives which wait for a timer leave the CPU to the others.
func (l *life) await(check func() error) {
	l.t.Helper()
	for start := time.Now(); ; {
		waited := time.Since(start)
		err := check()
		if err == nil {
			return
		} else if waited > testenv.Patience || l.t.Failed() {
			l.t.Fatalf("gave up after %v: %v", waited, err)
		}
		time.Sleep(min(15*time.Millisecond+waited/2, 2*time.Second))
	}
}

func (p *person) online() []*belonging {
	return where(p.devices, func(v *belonging) bool { return !v.offline })
}

func (l *life) online() (devices []*belonging) {
	for _, p := range l.people {
		devices = append(devices, p.online()...)
	}
	return devices
}

func (l *life) members(c id) []*person {
	if c == l.direct {
		return l.people[:2]
	}
	return where(l.people, func(p *person) bool { return p.inGroup })
}

func (l *life) conversations(p *person) []id {
	return where([]id{l.group, l.direct}, func(c id) bool { return slices.Contains(l.members(c), p) })
}
