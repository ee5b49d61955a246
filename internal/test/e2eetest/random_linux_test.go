package e2eetest

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// owner creates the group and never leaves it.
const owner = "ann"

var lostRace = regexp.MustCompile("not_member|too_late")

// scenario is one seed's group, and what the test did to it.
type scenario struct {
	*deployment
	random   *rand.Rand
	c        id
	invite   string
	observer *observer // of the owner
	players  []*player
	members  map[string]*wire.Member // as of the start of the round
	drafts   []*draft
	changes  map[change]*attempt
	pending  []func() // wait for the commands of this round
	term     uint64   // the cluster's, at the start of the round
}

// player is a device in a scenario.
type player struct {
	*device
	offline   bool
	keysAt    uint64 // its keys were published before the message after this one
	revokedAt uint64 // if not 0, it was revoked before the message after this one
	run       int    // how often its outbox was lost
	disturbed bool   // by a fault in this round
	syncs     []span // its first sync after each such loss happened in one of these
}

// span is the time from one message until another.
type span struct{ from, to uint64 }

// attempt is something that a player does. Unless it is done, it may or may not have had an effect.
type attempt struct {
	post // the message to send, or only the text of an edit, a reaction or an invitation
	op   string
	seq  uint64
	by   *player
	done bool
}

type draft struct {
	attempt
	run int
}

// change identifies an edit, reaction or deletion. The scenario makes each at most once.
type change struct {
	op, user string
	seq      uint64
}

// TestRandom has devices of all platforms send, edit, react, leave, join, go offline and crash at
// the same time. Odd seeds run on three nodes and kill the leader. See oracle for what must hold.
func TestRandom(t *testing.T) {
	t.Parallel()
	for _, seed := range seeds(t, testenv.Size(1, 1, testenv.Depth(4, 4, 16))) {
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) {
			s := &scenario{deployment: deploy(t, 1+2*int(seed%2)), random: rand.New(rand.NewPCG(seed, 0)), changes: make(map[change]*attempt)}
			s.begin(seed%4 >= 2)
			rounds := testenv.Depth(16, 16, 40)
			for round := range rounds {
				s.round(s.cluster != nil && round%16 == 8)
				if round%4 == 3 {
					s.drain()
				}
			}
			s.finish()
			newOracle(s).check()
		})
	}
}

func pick[T any](s *scenario, items []T) T { return items[s.random.IntN(len(items))] }

// begin has all devices send at once, so they race to create the MLS group. With late, encryption
// is turned on while they do.
func (s *scenario) begin(late bool) {
	devices := s.signIn("ann go", "ann node", "bob chromium", "bob go", "cat node", "dan go")
	s.observer = s.observe(owner)
	s.c = pick(s, devices[:2]).create(!late, "bob", "cat", "dan")
	s.invite = s.observer.call(&wire.Request{Invite: &wire.Invite{Conversation: s.c[:]}}).Invites.Invites[0].Code
	for _, d := range devices {
		s.players = append(s.players, &player{device: d})
	}
	s.term = s.currentTerm()
	for i := range 12 {
		if late && i == 6 {
			s.observer.call(&wire.Request{Describe: &wire.Describe{Conversation: s.c[:], Encrypt: true}})
		}
		s.send(pick(s, s.players), false)
	}
	for _, p := range s.players {
		s.awaitKeys(p)
	}
}

func (s *scenario) awaitKeys(p *player) {
	s.observer.awaitKeys(s.c, p.device)
	p.keysAt = s.observer.last(s.c)
}

// active returns the devices that are not revoked, in random order.
func (s *scenario) active() []*player {
	players := slices.DeleteFunc(slices.Clone(s.players), func(p *player) bool { return p.revokedAt > 0 })
	s.random.Shuffle(len(players), func(i, j int) { players[i], players[j] = players[j], players[i] })
	return players
}

// round changes the members, has several devices act at once, and injects a fault while they do.
func (s *scenario) round(killLeader bool) {
	var leader *server.Process
	if killLeader {
		leader = s.leader()
	}
	s.members, s.term = s.observer.members(s.c), s.currentTerm()
	if s.random.IntN(3) > 0 {
		s.changeMembers()
	}
	players := s.active()
	for _, p := range players[:min(3+s.random.IntN(3), len(players))] {
		if s.members[p.user] != nil {
			s.act(p)
		}
	}
	time.Sleep(time.Duration(s.random.IntN(80)) * time.Millisecond)
	if leader != nil {
		s.t.Log("kill the leader")
		leader.Kill()
		for _, p := range s.players {
			p.disturbed = true
		}
		s.observer.last(s.c) // another node has taken over
		must(s.t, leader.Start())
		must(s.t, s.nodes.AwaitReady())
	}
	s.fault(players[0])
	s.wait()
	for _, p := range players {
		if p.offline && s.random.IntN(4) == 0 {
			s.setOffline(p, false)
		} else if !p.offline && s.random.IntN(16) == 0 {
			s.setOffline(p, true)
		}
	}
}

func (s *scenario) wait() {
	for _, wait := range s.pending {
		wait()
	}
	s.pending = nil
	for _, p := range s.players {
		p.disturbed = false
		for i := range p.syncs {
			if p.syncs[i].to == math.MaxUint64 && p.revokedAt == 0 && p.progress(s.c).Member {
				p.syncs[i].to = s.observer.last(s.c)
			}
		}
	}
}

// currentTerm returns 0 for a standalone server.
func (s *scenario) currentTerm() (term uint64) {
	if s.cluster == nil {
		return 0
	}
	await(s.t, func() error {
		status, err := s.cluster.Client.Status(s.t.Context())
		if err != nil {
			return err
		}
		term = status.Term
		return unless(status.Leader == status.Self, "the cluster has no leader")
	})
	return term
}

// start begins the attempt, and returns a function that waits for its end.
func (a *attempt) start() (wait func() error) {
	var reply func(any) error
	switch a.op {
	case "send":
		return a.by.startSend(a.post)
	case "edit", "react":
		reply = a.by.start(a.op, a.Conversation, a.seq, a.Text)
	case "delete":
		reply = a.by.start("deleteForEveryone", a.Conversation, []uint64{a.seq})
	case "read":
		reply = a.by.start("markRead", a.Conversation, a.seq)
	case "leave":
		reply = a.by.start("leave", a.Conversation)
	case "join":
		reply = a.by.start("join", a.Text)
	}
	return func() error { return reply(nil) }
}

// attempt starts an attempt. It may fail only by a fault, by an election that a busy machine has
// caused, or by losing a race with a removal or deletion.
func (s *scenario) attempt(a *attempt) {
	a.Conversation = s.c
	s.t.Logf("%s: %s %d %.20s", a.by.name, a.op, a.seq, a.Text)
	result := a.start()
	s.pending = append(s.pending, func() {
		err := result()
		a.done = err == nil
		if err != nil {
			if a.by.disturbed || lostRace.MatchString(err.Error()) || s.currentTerm() != s.term {
				s.t.Logf("failed: %v", err)
			} else {
				s.t.Errorf("failed without a fault: %v", err)
			}
		}
	})
}

func (s *scenario) changeMembers() {
	players := s.active()
	p := players[0]
	if i := slices.IndexFunc(players[:3], func(p *player) bool { return s.members[p.user] == nil }); i >= 0 {
		p = players[i] // keep most users in the group
	}
	sameUser := func(q *player) bool { return q != p && q.user == p.user }
	switch n := s.random.IntN(6); {
	case s.members[p.user] == nil && n < 3 && !p.offline:
		s.attempt(&attempt{by: p, op: "join", post: post{Text: s.invite}})
	case s.members[p.user] == nil:
		s.t.Log("add", p.user)
		s.observer.add(s.c, p.user)
	case n == 0 && len(s.players) < 9:
		p = &player{device: s.signIn(p.user + " " + string(pick(s, []platform{goSDK, nodeJS})))[0]}
		s.t.Log("new device", p.name)
		s.players = append(s.players, p)
		s.awaitKeys(p)
	case n == 1 && p.platform != chromium && p != s.players[0] && slices.ContainsFunc(s.active(), sameUser):
		s.t.Log("revoke", p.name)
		p.mayStop()
		s.observe(p.user).revoke(p.id)
		p.revokedAt = s.observer.last(s.c)
		p.stop()
	case p.user == owner:
	case n < 4 && !p.offline:
		s.attempt(&attempt{by: p, op: "leave"})
	default:
		s.t.Log("remove", p.user)
		s.observer.remove(s.c, p.user)
	}
}

func (s *scenario) act(p *player) {
	p.mu.Lock()
	recent := slices.Clone(p.received[max(len(p.received)-12, 0):])
	p.mu.Unlock()
	if slices.ContainsFunc(recent, func(m message) bool { return m.Seq == 0 }) {
		recent = nil // it has just restarted without a store, and may not have synced
	}
	op := pick(s, []string{"send", "send", "send", "file", "edit", "edit", "react", "react", "delete", "read"})
	recent = slices.DeleteFunc(recent, func(m message) bool {
		return m.System || s.changes[change{op, p.user, m.Seq}] != nil ||
			((op == "edit" || op == "delete") && m.From != p.user) || (op == "edit" && (m.Text == "" || m.Text[0] == 'f'))
	})
	if op == "send" || op == "file" || len(recent) == 0 || p.offline {
		for range 1 + s.random.IntN(2) {
			s.send(p, op == "file" && !p.offline)
		}
		return
	}
	seq := pick(s, recent).Seq
	a := &attempt{by: p, op: op, seq: seq, post: post{Text: fmt.Sprint(op, len(s.changes))}}
	s.changes[change{op, p.user, seq}] = a
	s.attempt(a)
}

func (s *scenario) send(p *player, file bool) {
	n := len(s.drafts)
	q := post{Text: fmt.Sprint("text", n), Metadata: fmt.Sprintf(`{"n":%d}`, n)}
	if file {
		q.Text, q.File = fmt.Sprint("file", n), fmt.Sprint("the content of file ", n)
	}
	d := &draft{attempt{post: q, op: "send", by: p}, p.run}
	s.drafts = append(s.drafts, d)
	s.attempt(&d.attempt)
	if !file { // it needs no connection; waiting gives the drafts of a device an order
		s.pending[len(s.pending)-1]()
		s.pending = s.pending[:len(s.pending)-1]
	}
}

func (s *scenario) fault(p *player) {
	switch s.random.IntN(4) {
	case 0:
		s.t.Log("crash", p.name)
		p.disturbed = true
		p.crash()
		if p.platform == nodeJS { // only its keys are in a file, so it loses its outbox and repeats events
			p.run++
			p.syncs = append(p.syncs, span{s.observer.last(s.c), math.MaxUint64})
			p.mu.Lock()
			p.received = append(p.received, message{System: true})
			p.mu.Unlock()
		}
		p.open()
	case 1:
		p.disturbed = true
		s.setOffline(p, p.offline)
	}
}

func (s *scenario) setOffline(p *player, offline bool) {
	s.t.Logf("cut the connection of %s; offline: %v", p.name, offline)
	p.offline = offline
	p.network.setOffline(offline)
}

// drain waits until the connected devices have sent their drafts, unless they have nobody to send to.
func (s *scenario) drain() {
	s.wait()
	if len(s.observer.members(s.c)) == 1 {
		return
	}
	for _, p := range s.active() {
		await(s.t, func() error {
			status := p.progress(s.c)
			return unless(p.offline || status.Queued == 0, "%s does not send its drafts: %+v", p.name, status)
		})
	}
}

// finish brings everybody back, and waits until all devices agree.
func (s *scenario) finish() {
	s.t.Log("finish")
	users := make(map[string]bool)
	var devices []*device
	for _, p := range s.active() {
		users[p.user], devices = true, append(devices, p.device)
		if p.offline {
			s.setOffline(p, false)
		}
	}
	for _, user := range slices.Sorted(maps.Keys(users)) {
		if s.observer.members(s.c)[user] == nil {
			s.observer.add(s.c, user)
		}
	}
	s.drain()
	s.send(s.active()[0], false)
	s.drain()
	s.observer.awaitEpoch(s.c, devices...)
}
