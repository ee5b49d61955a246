package model

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// play is a world on a server, with the model of it.
type play struct {
	server  *instance
	seed    uint64
	rng     *rand.Rand
	world   *world
	people  []string
	devices []*device
	names   names
	log     []string
	files   [][]byte // that no message has named yet
	codes   []string // of invitations, also those that ended
	keys    uint32   // that were used over HTTP
	texts   int      // how many were written
	secrets secrets
	visible map[[2]string]bool // viewer and user, if the user's presence was ever visible

	aloud bool // the log has all pushes, too
	sum   *figures

	splits bool // the world ends with a split of every shard

	focus *conversation // if set, the one that requests are about
}

func newPlay(s *instance, seed uint64) *play {
	p := &play{server: s, seed: seed, rng: rand.New(rand.NewPCG(seed, 0)), names: names{}, visible: map[[2]string]bool{}}
	for _, n := range []string{"ann", "bob", "cem", "dora", "eve", "finn"} {
		p.people = append(p.people, fmt.Sprintf("%s%d", n, seed))
	}
	p.world = newWorld(s.limits, p.people)
	p.world.now = func() time.Time { return time.Now().Add(s.later) }
	return p
}

// run plays the world to its end.
func (p *play) run() error {
	defer func() {
		for _, d := range p.devices {
			d.cut()
		}
	}()
	for i, user := range p.people[:len(p.people)-1] { // the last one comes later
		for n := range 1 + p.rng.IntN(3) {
			if err := p.arrive(newDevice(user, byte(10*i+n))); err != nil {
				return err
			}
		}
	}
	if err := p.begin(); err != nil {
		return fmt.Errorf("at the beginning: %w", err)
	}
	for n := range steps {
		if err := p.step(); err != nil {
			return fmt.Errorf("step %d: %w", n, err)
		}
	}
	if err := p.check(true); err != nil {
		return err
	}
	if p.splits {
		if err := p.searchAcrossSplits(); err != nil {
			return err
		}
		return p.playAfterSplits()
	}
	if err := p.holdSome(); err != nil {
		return err
	}
	return p.deleteSome()
}

// steps are in a world.
const steps = 90

// arrive has a device connect for the first time.
func (p *play) arrive(d *device) error {
	if p.aloud {
		d.hears = func(m *wire.ServerMessage) {
			p.log = append(p.log, fmt.Sprintf("    %s on %d hears %s", d.user, d.id[0], clip(text(m))))
		}
	}
	d.secrets = &p.secrets
	p.secrets.lift(d.user) // the name of an erased user is in use again
	p.devices = append(p.devices, d)
	return p.comeBack(d)
}

// comeBack has a device connect, and learn what it has missed.
func (p *play) comeBack(d *device) error {
	if err := d.connect(p.server); err != nil {
		return err
	}
	p.world.users[d.user].known = true
	return d.sync()
}

// begin makes some conversations in which something can happen.
func (p *play) begin() error {
	u := p.people
	for _, q := range []*wire.Create{
		{Title: "all", Members: u[1 : len(u)-1]}, {Title: "some", Members: u[2:4]}, {Peer: u[1]}, {Peer: u[2]}, {Title: "news", Channel: true},
	} {
		if err := p.does(p.devices[0], &wire.Request{Create: q}); err != nil {
			return err
		}
	}
	news := p.world.conversations[len(p.world.conversations)-1].id
	return p.does(p.devices[0], &wire.Request{ChangeMembers: &wire.ChangeMembers{Conversation: news, Add: u[1:3]}})
}

// present are the devices that are connected.
func (p *play) present() []*device {
	return slices.DeleteFunc(slices.Clone(p.devices), func(d *device) bool { return d.conn == nil })
}

// step has somebody do something, most of the time.
func (p *play) step() error {
	switch n := p.rng.IntN(1000); {
	case n < 40:
		return p.comeOrGo()
	case n < 50:
		return p.check(false)
	case n < 80:
		return p.together(false)
	case n < 85:
		return p.together(true)
	case n < 100:
		return p.pass()
	case n < 170:
		return p.backendActs()
	case n < 178:
		return p.erase(p.devices[p.rng.IntN(len(p.devices))])
	case n < 195:
		return p.actUnobserved()
	case n < 245:
		return p.playEpisode()
	}
	here := p.present()
	d := here[p.rng.IntN(len(here))]
	if err := d.listen(0); err != nil {
		return err
	}
	return p.does(d, p.choose(d))
}

// pass has an hour pass, and waits until the server has taken away what is over then.
func (p *play) pass() error {
	p.world.pass()
	p.log = append(p.log, "an hour passes")
	if err := p.advanceClock(); err != nil {
		return err
	}
	for end := time.Now().Add(settleMax); ; time.Sleep(5 * time.Millisecond) {
		late, err := p.isLate()
		if late == "" || err != nil {
			return err
		}
		if time.Now().After(end) {
			return errors.New(late)
		}
	}
}

// isLate names somebody for whom what has disappeared still counts.
func (p *play) isLate() (string, error) {
	for _, c := range p.world.conversations {
		for name := range c.members {
			if !c.has(name) {
				continue
			}
			got, err := p.server.overHTTP(name, &wire.Request{State: &wire.GetState{Conversation: c.id}})
			if err != nil {
				return "", err
			}
			if want := p.world.state(c, name); got.State.GetUnread() != want.Unread {
				return fmt.Sprintf("%s has %d unread messages in %s, and should have %d", name, got.State.GetUnread(), c.name, want.Unread), nil
			}
			if !slices.Equal(got.State.GetPins(), c.pinsFor(name)) ||
				difference(&wire.State{Threads: got.State.GetThreads()}, &wire.State{Threads: p.world.state(c, name).Threads}) != "" {
				return fmt.Sprintf("%s has expired pins or replies in %s: %s", name, c.name, text(got)), nil
			}
		}
	}
	return "", nil
}

// comeOrGo has a device vanish, or come back. A new or erased user may sign in, too.
func (p *play) comeOrGo() error {
	d := p.devices[p.rng.IntN(len(p.devices))]
	absent := slices.DeleteFunc(slices.Clone(p.people), p.world.known)
	switch {
	case len(absent) > 0 && p.oneIn(2):
		return p.arrive(newDevice(absent[p.rng.IntN(len(absent))], 90))
	case d.conn == nil:
		return p.comeBack(d)
	case len(p.present()) > 3:
		d.cut()
	}
	return nil
}

// does has a device ask for something, and judges the answer.
func (p *play) does(d *device, q *wire.Request) error {
	if q.Block.GetOff() {
		p.secrets.lift(blockOf(d.user, q.Block.User))
	}
	if p.oneIn(6) {
		if q.Send != nil && callOf(q) != nil && p.oneIn(2) { // by a key, in place of an outbox, and now and then by one that was used
			p.keys += uint32(min(1, p.rng.IntN(5)))
			q.Send.Stream, q.Send.Number = 0, p.keys
		}
		if got, err := p.server.overHTTP(d.user, q); got != nil || err != nil {
			return p.judge(d, q, got, err, true)
		}
	}
	all, err := d.ask(q)
	for end := time.Now().Add(patience); err == nil && p.mustResend(q, all[0]) && time.Now().Before(end); {
		time.Sleep(100 * time.Millisecond)
		all, err = d.ask(q)
	}
	if err != nil {
		return err
	}
	if err := d.takeIn(len(d.waiting)); err != nil {
		return err
	}
	return p.judge(d, q, all[0], nil, false)
}

// judge has the model do the same, and the device take in what it was answered.
func (p *play) judge(d *device, q *wire.Request, got *wire.ServerMessage, err error, http bool) error {
	if err != nil {
		return err
	}
	if err := p.secrets.check(d.user, q, got); err != nil {
		return err
	}
	p.keepFromBlocker(d.user, q, got)
	want, by := p.world.do(d.user, q, got), fmt.Sprint("on ", d.id[0])
	if http {
		want, by = fromHTTP(want), "over HTTP"
		p.sum.overHTTP.Add(1)
	}
	if got.Error == nil {
		p.sum.done.Add(1)
	} else {
		p.sum.refused.Add(1)
	}
	p.names = p.world.names()
	p.notePresence()
	if err := p.findHeirs(); err != nil {
		return err
	}
	p.log = append(p.log, fmt.Sprintf("%s %s: %s → %s", cmp.Or(d.user, "the backend"), by, p.names.request(q), clip(text(p.names.plain(got)))))
	if got.Ticket != nil && q.Upload != nil {
		if err := p.server.put(got.Ticket.Url, p.aFileFor(d)); err != nil {
			return err
		}
		p.files = append(p.files, got.Ticket.Media)
	}
	for _, i := range got.GetInvites().GetInvites() {
		if !slices.Contains(p.codes, i.Code) {
			p.codes = append(p.codes, i.Code)
		}
	}
	if got.Sent != nil && q.Send.Stream != 0 {
		to := string(q.Send.Conversation)
		d.numbers[to], d.last = max(d.numbers[to], q.Send.Number), q.Send
	}
	if got.Edits != nil && want.Edits != nil && p.world.blocks(d.user, p.world.find(q.Edits.Conversation)) {
		return nil // see plainFor
	}
	if got.Error != nil && want.Error != nil && slices.Contains(p.world.against, parley.Code(got.Error.Code)) {
		return nil
	}
	if diff := difference(p.plainFor(d.user, got), p.plainFor(d.user, want)); diff != "" {
		return errors.New("another answer than the model's:\n" + diff)
	}
	return nil
}

// findHeirs asks who has become the owner, where the model can not know.
func (p *play) findHeirs() error {
	for _, c := range p.world.conversations {
		if len(c.heirs) < 2 {
			continue
		}
		m, err := p.server.overHTTP(c.heirs[0], &wire.Request{Members: &wire.ListMembers{Conversation: c.id}})
		if err != nil {
			return err
		}
		for _, x := range m.Members.Members {
			if x.Role == wire.Role_ROLE_OWNER && slices.Contains(c.heirs, x.User) {
				c.members[x.User].role = x.Role
			}
		}
		c.heirs = nil
	}
	return nil
}

// check compares what devices show with what they must, and what new ones are told. With all
// the absent ones come back before.
func (p *play) check(all bool) error {
	for _, d := range p.devices {
		if d.conn == nil && all {
			if err := p.comeBack(d); err != nil {
				return err
			}
		}
		if d.conn != nil {
			if err := p.comesToShow(d); err != nil {
				return err
			}
		}
		if err := p.checkPresence(d); err != nil {
			return err
		}
	}
	for _, c := range p.world.conversations {
		if _, err := p.inspect(c); err != nil {
			return err
		}
	}
	for _, user := range p.people {
		if p.world.known(user) && (all || p.oneIn(2)) {
			if err := p.isShownTo(user); err != nil {
				return err
			}
		}
	}
	return nil
}
