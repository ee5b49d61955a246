package e2eetest

import (
	"slices"

	"github.com/parleychat/parley/internal/test/strict"
)

// dutiesMax is far more steps than a person needs at the end.
const dutiesMax = 40

// end has everybody do what they have left undone, in any order, and then stay online together. One may be outside the group.
func (l *life) end() {
	l.logf("the end begins")
	for _, p := range l.people {
		if !p.inGroup && l.chance(1, 3) {
			l.leaveOrJoin(p)
		}
		l.doDuties(p)
	}
	l.calm = true
	for _, p := range l.people {
		if p.indirect {
			for _, v := range p.devices {
				l.reconnect(v)
			}
		}
	}
	if l.thief != nil {
		l.awaitNewKey()
	}
	for _, p := range l.people {
		l.doDuties(p)
	}
	l.awaitAll()
	l.checkTicks()

	// The backup must work after all that, and so must ticks.
	first := len(l.letters)
	for _, p := range l.people {
		if conversations := l.conversations(p); len(conversations) > 0 {
			l.write(choose(l, p.devices), choose(l, conversations))
		}
	}
	if l.hero.code != "" {
		for _, v := range l.hero.devices {
			l.backUp(v)
		}
		l.restore(l.signIn(l.hero))
		l.doDuties(l.hero)
	}
	for outcome, count := range l.awaitAll() {
		l.tally.add("messages on devices at the end: "+outcome, count)
	}
	l.checkTicks()
	for _, v := range l.online() {
		l.read(v)
	}
	l.awaitTicks(l.letters[first:])
	l.checkAttachments(l.hero.devices[len(l.hero.devices)-1])
	if slices.ContainsFunc(l.people, func(p *person) bool { return !p.inGroup }) {
		l.tally.add("lives that ended with an author outside the group", 1)
	}
	if l.thief != nil {
		l.checkLoot(l.letters[first:])
		l.checkFreshToken()
	}
}

func (l *life) doDuties(p *person) {
	l.t.Helper()
	for range dutiesMax {
		duties := l.duties(p)
		if len(duties) == 0 {
			return
		}
		l.pick(duties)
		if !l.calm && l.chance(1, 3) {
			l.chat()
		}
	}
	for _, v := range p.online() {
		l.logf("%s has %+v", v.name, v.account())
	}
	l.t.Fatalf("%s still has something to do after %d steps", p.name, dutiesMax)
}

// awaitAll waits until everybody can read everything that has no excuse.
func (l *life) awaitAll() (outcomes map[string]int) {
	l.t.Helper()
	defer strict.Check(l.t)
	l.logf("everybody is online")
	l.await(func() (err error) {
		outcomes, err = l.judge()
		return err
	})
	return outcomes
}
