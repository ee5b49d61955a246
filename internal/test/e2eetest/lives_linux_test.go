package e2eetest

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// lives is one seed's people, and what the test has done with them.
type lives struct {
	*deployment
	*diary
	random        *rand.Rand
	calendar      calendar
	observer      *observer // of the owner
	group, direct id        // of all; of the first two
	invite        string
	people        []*person
	activities    int  // during which the server could be killed
	shaking       bool // it is being killed
	jsDevices     int
}

type person struct {
	name    string
	devices []*belonging // those that they still have
	inGroup bool
	away    bool

	code     string // for recovery; empty without a backup
	saved    texts  // what the backup must have
	staleKey bool   // the backup may have an earlier account key
}

// belonging is a person's device.
type belonging struct {
	*device
	owner   *person
	offline bool
	has     texts       // what its history has shown
	code    string      // of the backup that it adds to
	muted   atomic.Bool // its notes do not reach the server
}

// TestLives has people log out, reinstall, lose a device, link one, restore, stay away, leave and join, in
// a random order, while others write to them and the server is killed. See diary for what must hold.
func TestLives(t *testing.T) {
	t.Parallel()
	for _, seed := range seeds(t, []uint64{1, 2, 3, 4, 5, 6, 7, 8}) {
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) {
			l := newLives(t, seed)
			stories := slices.Repeat([]func(){
				l.logOut, l.reinstall, l.loseOne, l.goAway, l.leaveOrJoin, l.leaveOrJoin,
				func() { l.link(true) }, func() { l.link(false) }, func() { l.restore(true) }, func() { l.restore(false) },
			}, testenv.Size(1, 1, 3))
			for _, i := range l.random.Perm(len(stories)) {
				stories[i]()
				l.audit()
				if l.random.IntN(5) == 0 {
					l.approve()
				}
			}
			l.reunite()
		})
	}
}

// newLives runs every fourth seed on three nodes. Odd seeds show new members the earlier ciphertexts.
func newLives(t *testing.T, seed uint64) *lives {
	l := &lives{diary: newDiary(), random: rand.New(rand.NewPCG(seed, 1))}
	if seed%4 == 0 {
		l.deployment = deploy(t, 3, "--media-store", t.TempDir())
	} else {
		l.deployment = deploy(t, 1)
	}
	for i, p := range []platform{goSDK, browser(), nodeJS, goSDK} {
		l.people = append(l.people, &person{name: []string{owner, "bob", "cat", "dan"}[i], inGroup: true})
		l.start(l.people[i], p)
	}
	for _, v := range l.online() {
		v.identify()
	}
	l.observer = l.observe(owner)
	l.group = l.people[0].devices[0].create(true, "bob", "cat", "dan")
	l.direct = l.people[1].devices[0].createDirect(owner)
	l.observer.call(&wire.Request{Describe: &wire.Describe{Conversation: l.group[:], Policy: &wire.Policy{OpenHistory: seed%2 == 1}}})
	l.invite = l.observer.call(&wire.Request{Invite: &wire.Invite{Conversation: l.group[:]}}).Invites.Invites[0].Code
	l.speak(l.online())
	l.audit()
	return l
}

// browser is Node.js outside the long form, because the browsers would take a third of the CPU time.
func browser() platform { return testenv.Size(nodeJS, nodeJS, chromium) }

func choose[T any](l *lives, items []T) T { return items[l.random.IntN(len(items))] }

// start gives a person a new device, which lives by the calendar.
func (l *lives) start(p *person, on platform) *belonging {
	v := &belonging{device: l.newDevice(p.name, on), owner: p, has: texts{}}
	l.t.Log("new device", v.name)
	f := editing(l.calendar.shift)
	f.answer = func(q *wire.Request) *wire.ServerMessage {
		if q.SendNote != nil && v.muted.Load() {
			return refusal(parley.Unavailable)
		}
		return nil
	}
	v.network.setFilter(f)
	v.open()
	p.devices = append(p.devices, v)
	return v
}

// buy signs a person in on a new device with one of the SDKs.
func (l *lives) buy(p *person, withGo bool) *belonging {
	on := goSDK
	if !withGo {
		on = []platform{nodeJS, browser(), nodeJS}[l.jsDevices%3]
		l.jsDevices++
	}
	v := l.start(p, on)
	v.identify()
	return v
}

func (l *lives) online() (devices []*belonging) {
	for _, p := range l.people {
		for _, v := range p.devices {
			if !v.offline {
				devices = append(devices, v)
			}
		}
	}
	return devices
}

// somebody returns a person who is not away.
func (l *lives) somebody() *person { return choose(l, l.online()).owner }

func (l *lives) members(c id) (people []*person) {
	if c == l.direct {
		return l.people[:2]
	}
	return slices.DeleteFunc(slices.Clone(l.people), func(p *person) bool { return !p.inGroup })
}

func (l *lives) conversations(p *person) []id {
	return slices.DeleteFunc([]id{l.group, l.direct}, func(c id) bool { return !slices.Contains(l.members(c), p) })
}

// shake kills and restarts the server, or its leader, during every fifth activity.
func (l *lives) shake(activity func()) {
	l.activities++
	if l.activities%5 != 2 {
		activity()
		return
	}
	victim, delay, restarted := l.nodes[0], time.Duration(l.random.IntN(150))*time.Millisecond, make(chan error, 1)
	if l.cluster != nil {
		victim = l.leader()
	}
	l.t.Log("kill the server in", delay)
	time.AfterFunc(delay, func() {
		victim.Kill()
		restarted <- victim.Start()
	})
	l.shaking = true
	defer func() {
		l.shaking = false
		must(l.t, <-restarted)
		must(l.t, l.nodes.AwaitReady())
		for _, v := range l.online() {
			v.identify()
		}
	}()
	activity()
}

var usedCode = regexp.MustCompile("already (been )?used")

// insist repeats an action as a person would if the server has failed.
func (l *lives) insist(action func() error) {
	l.t.Helper()
	if !l.shaking && l.cluster == nil { // a busy machine can cause an election
		must(l.t, action())
		return
	}
	await(l.t, action)
}

// do insists on a call.
func (l *lives) do(v *belonging, result any, method string, args ...any) {
	l.t.Helper()
	l.t.Logf("%s: %s", v.name, method)
	repeated := false
	l.insist(func() error {
		err := v.try(result, method, args...)
		if err != nil && repeated && method == "encryption.link" && usedCode.MatchString(err.Error()) {
			return nil
		}
		repeated = true
		return err
	})
}

// speak has each device write to its conversations. A draft would stay queued if no other member had a device.
func (l *lives) speak(devices []*belonging) {
	l.shake(func() {
		var stored []func() error
		for _, v := range devices {
			for _, c := range l.conversations(v.owner) {
				if !slices.ContainsFunc(l.members(c), func(p *person) bool { return p != v.owner && len(p.devices) > 0 }) {
					continue
				}
				await(l.t, func() error { return l.synced(v, c) })
				letter := l.write(v.owner, c, l.members(c), l.random.IntN(4) == 0)
				l.t.Logf("%s: send %s", v.name, letter.Text)
				l.insist(func() error { return v.trySend(letter) })
				stored = append(stored, func() error {
					s := v.progress(c)
					return unless(s.Queued+len(s.Failed) == 0, "%s does not send its draft: %+v", v.name, s)
				})
			}
		}
		for _, check := range stored {
			await(l.t, check)
		}
	})
}

func (l *lives) synced(v *belonging, c id) error {
	last, s := l.observer.last(c), v.progress(c)
	return unless(s.Member && s.Encrypted && s.Last >= last, "%s has %+v, want message %d", v.name, s, last)
}

// writeTo has two devices of other people speak.
func (l *lives) writeTo(p *person) {
	others := slices.DeleteFunc(l.online(), func(v *belonging) bool { return v.owner == p })
	l.random.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
	l.speak(others[:min(2, len(others))])
}

// disconnect looks at a device for the last time. It must not confirm what it decrypts after that.
func (l *lives) disconnect(v *belonging) {
	l.t.Log("disconnect", v.name)
	v.muted.Store(true)
	l.look(v)
	v.offline = true
	v.network.setOffline(true)
}

func (l *lives) discard(v *belonging) {
	v.stop()
	l.record(v, v.takeEvents())
	v.owner.devices = slices.DeleteFunc(v.owner.devices, func(other *belonging) bool { return other == v })
}

// lose has others write to some of a person's devices, which never come back.
func (l *lives) lose(p *person, devices ...*belonging) {
	for _, v := range devices {
		l.disconnect(v)
	}
	l.writeTo(p)
	for _, v := range slices.Clone(devices) {
		l.discard(v)
	}
}

func (l *lives) logOut() {
	p := l.somebody()
	for _, v := range slices.Clone(p.devices) {
		l.look(v)
		if v.code != "" && v.code == p.code {
			maps.Copy(p.saved, v.has)
		}
		v.muted.Store(true)
		v.mayStop()
		v.offline = true
		l.shake(func() { l.do(v, nil, "logOut") })
		l.discard(v)
	}
	l.writeTo(p)
	if v := l.buy(p, l.random.IntN(2) == 0); p.code != "" {
		l.recover(v)
	}
}

// reinstall leaves a person with one device that knows nothing. They may give up their identity.
func (l *lives) reinstall() {
	p := l.somebody()
	l.lose(p, p.devices...)
	if v := l.buy(p, l.random.IntN(2) == 0); l.random.IntN(2) == 0 {
		l.resetIdentity(v)
	}
}

func (l *lives) resetIdentity(v *belonging) {
	l.do(v, nil, "encryption.resetIdentity")
	v.owner.staleKey = true
}

// loseOne has a person revoke a lost device from another.
func (l *lives) loseOne() {
	p := choose(l, l.online()).owner
	if len(p.devices) == 1 {
		l.linkFrom(l.holderOf(p))
	}
	lost := choose(l, p.devices)
	l.lose(p, lost)
	v, code := choose(l, p.devices), ""
	l.look(v)
	l.do(v, &code, "encryption.revokeDevice", lost.id)
	if code != "" {
		p.code, v.code, p.saved, p.staleKey = code, code, maps.Clone(v.has), false
	}
	l.writeTo(p)
}

// holderOf returns a device that has a person's account key, or makes a new key.
func (l *lives) holderOf(p *person) *belonging {
	for _, v := range slices.Backward(p.devices) {
		if v.code == p.code && v.account().CanLink {
			return v
		}
	}
	v := choose(l, p.devices)
	l.resetIdentity(v)
	return v
}

// holder returns a device of one SDK that has an account key.
func (l *lives) holder(withGo bool) *belonging {
	p := l.somebody()
	if able := slices.DeleteFunc(l.online(), func(v *belonging) bool { return (v.platform == goSDK) != withGo }); len(able) > 0 {
		p = choose(l, able).owner
	}
	v := l.holderOf(p)
	if (v.platform == goSDK) != withGo {
		return l.linkFrom(v)
	}
	return v
}

func (l *lives) link(fromGo bool) {
	v := l.linkFrom(l.holder(fromGo))
	l.speak([]*belonging{v})
}

// linkFrom links a new device of the other SDK.
func (l *lives) linkFrom(old *belonging) *belonging {
	v, code := l.buy(old.owner, old.platform != goSDK), ""
	l.do(v, &code, "encryption.linkCode")
	l.look(old)
	l.shake(func() {
		l.do(old, nil, "encryption.link", code)
		l.do(v, nil, "encryption.awaitLink")
	})
	v.code = old.code
	l.expect(v, old.has, true)
	return v
}

// restore has a person add to a backup, lose all devices, and restore it with the other SDK.
func (l *lives) restore(fromGo bool) {
	old := l.holder(fromGo)
	p := old.owner
	if old.code == "" || old.code != p.code {
		l.do(old, &p.code, "encryption.enableBackup")
		old.code, p.saved, p.staleKey = p.code, texts{}, false
	}
	l.speak([]*belonging{old})
	l.look(old)
	l.shake(func() { l.do(old, nil, "encryption.backUp") })
	maps.Copy(p.saved, old.has)
	l.lose(p, p.devices...)
	l.recover(l.buy(p, !fromGo))
}

func (l *lives) recover(v *belonging) {
	p := v.owner
	l.shake(func() { l.do(v, nil, "encryption.restore", p.code) })
	v.code = p.code
	l.expect(v, p.saved, !p.staleKey)
}

// goAway takes a person offline until the next one goes. The first stays away for months.
func (l *lives) goAway() {
	p := l.somebody()
	l.comeBack()
	p.away = true
	for _, v := range p.devices {
		l.disconnect(v)
	}
	l.writeTo(p)
	if l.calendar.advance() {
		l.t.Log("months pass")
		for _, v := range l.online() { // a session reads the time when it begins
			v.network.setOffline(false)
			v.identify()
		}
		l.writeTo(p)
	}
}

func (l *lives) comeBack() {
	for _, p := range l.people {
		for _, v := range p.devices {
			if v.offline {
				l.t.Log("reconnect", v.name)
				v.muted.Store(false)
				v.offline = false
				v.network.setOffline(false)
				v.identify()
			}
		}
		p.away = false
	}
}

// leaveOrJoin keeps at most one person outside the group.
func (l *lives) leaveOrJoin() {
	p := choose(l, l.people[1:])
	if i := slices.IndexFunc(l.people, func(p *person) bool { return !p.inGroup }); i >= 0 {
		p = l.people[i]
	}
	l.t.Logf("%s is in the group: %v", p.name, !p.inGroup)
	switch themselves := !p.away && l.random.IntN(2) == 0; {
	case p.inGroup && themselves:
		l.do(choose(l, p.devices), nil, "leave", l.group)
	case p.inGroup:
		l.observer.remove(l.group, p.name)
	case themselves:
		l.do(choose(l, p.devices), nil, "join", l.invite)
	default:
		l.observer.add(l.group, p.name)
	}
	p.inGroup = !p.inGroup
	l.writeTo(p)
}

// approve has every author approve the resends that their devices ask about.
func (l *lives) approve() {
	for _, v := range l.online() {
		for _, c := range l.conversations(v.owner) {
			for _, r := range v.resendRequests(c) {
				l.do(v, nil, "encryption.approveResend", c, r.User)
			}
		}
	}
}

// reunite has everybody online together, and in the group.
func (l *lives) reunite() {
	l.t.Log("reunite")
	l.comeBack()
	if len(l.members(l.group)) < len(l.people) {
		l.leaveOrJoin()
	}
	l.audit()
	await(l.t, func() error {
		l.approve()
		for _, v := range l.online() {
			l.look(v)
		}
		return l.complete(l.online())
	})
	first := len(l.letters)
	l.speak(l.online())
	l.audit()
	l.awaitTicks(l.letters[first:])
	l.t.Logf("%d messages, %d devices", len(l.letters), l.devices-1)
}
