package e2eetest

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"

	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/wire"
)

// oracle derives what each device must show from the server's records and the test's commands.
//
// A message, edit or reaction is meant for the devices in the roster of the last handshake before
// it. The server publishes only a digest of that roster, so the oracle tries every set of devices.
// The rosters are checked too. They have no device of a former member and no revoked device. They
// have every member's device that was in an earlier roster, or had keys when the members last changed.
//
// A device must show all that is meant for it and nothing else, with the sender's content. No draft
// is stored twice, none that was accepted is lost, and each device's texts keep their order.
//
// There is one exception. A device that syncs from nothing while its user is not a member finds the
// conversation gone and deletes its plaintext, so it need not show what came before the user's return.
// Authors may resend those messages. They then have their latest text, may lack reactions, and may count as unread.
type oracle struct {
	*scenario
	messages []*wire.Message
	rosters  map[uint64]roster // by sequence
	amended  map[change]roster // of the stored edits and reactions
	after    map[change]uint64 // the last message before each of them
	visible  map[uint64]map[string]bool
	erased   map[*player]uint64 // the exception applies before this sequence
	stored   map[uint64]*draft  // what the devices agree that a message is
}

type roster map[*player]bool

func newOracle(s *scenario) *oracle {
	defer strict.Check(s.t)
	o := &oracle{
		scenario: s, messages: s.observer.messages(s.c), rosters: make(map[uint64]roster), amended: make(map[change]roster),
		visible: make(map[uint64]map[string]bool), stored: make(map[uint64]*draft), erased: make(map[*player]uint64),
		after: make(map[change]uint64),
	}
	rosters, entries := o.allRosters(), s.observer.entries(s.c)
	members, due := map[string]bool{"ann": true, "bob": true, "cat": true, "dan": true}, roster{}
	current, encrypted := roster{}, false // every device can read plaintext
	for _, p := range s.players {
		current[p] = true
	}
	handshakes, left := 0, make(map[string]uint64)
	readEntries := func(before uint64) {
		for ; len(entries) > 0 && entries[0].After < before; entries = entries[1:] {
			if e := entries[0]; e.Handshake != nil {
				current = rosters[string(e.Handshake.Roster)]
				must(s.t, unless(current != nil, "entry %d has a roster of unknown devices", e.Number))
				handshakes++
				s.t.Logf("entry %d after %d: %v by %s, epoch %d: %v", e.Number, e.After, e.Handshake.Type, e.From, e.Handshake.Epoch, current)
			} else if !e.Note {
				c := o.changeOf(e)
				o.amended[c], o.after[c] = current, e.After
			}
		}
	}
	for _, m := range o.messages {
		readEntries(m.Seq)
		if m.Event != nil {
			before := maps.Clone(members)
			o.applyEvent(m, members, due)
			for user := range members {
				if before[user] && !members[user] {
					left[user] = m.Seq
				} else if !before[user] && members[user] {
					o.noteAbsence(user, span{left[user], m.Seq})
				}
			}
			encrypted = encrypted || m.Event.Type == wire.EventType_EVENT_ENCRYPTED
			continue
		}
		o.rosters[m.Seq], o.visible[m.Seq] = current, maps.Clone(members)
		if !encrypted {
			continue
		}
		if handshakes == 0 || m.Kind != wire.Kind_KIND_CIPHERTEXT || m.Text+m.Metadata != "" {
			s.t.Errorf("message %d is not encrypted: %v", m.Seq, m)
		}
		for _, p := range s.players {
			allowed := members[p.user] && (p.revokedAt == 0 || m.Seq <= p.revokedAt)
			if (current[p] && !allowed) || (!current[p] && allowed && due[p] && p.revokedAt == 0) {
				s.t.Errorf("message %d is encrypted to %v, which is wrong about %s", m.Seq, current, p.name)
			}
			due[p] = due[p] || current[p]
		}
	}
	readEntries(^uint64(0))
	s.t.Logf("%d messages, %d edits and reactions, %d handshakes, %d devices", len(o.rosters), len(o.amended), handshakes, len(s.players))
	return o
}

func (o *oracle) noteAbsence(user string, absence span) {
	for _, p := range o.players {
		if p.user == user && slices.ContainsFunc(p.syncs, func(s span) bool { return s.from < absence.to && absence.from <= s.to }) {
			o.erased[p] = absence.to
		}
	}
}

func (r roster) String() string {
	var names []string
	for p := range r {
		names = append(names, p.name)
	}
	slices.Sort(names)
	return fmt.Sprint(names)
}

// allRosters returns every set of the scenario's devices by its digest.
func (o *oracle) allRosters() map[string]roster {
	players := slices.SortedFunc(slices.Values(o.players), func(a, b *player) int { return bytes.Compare(a.key, b.key) })
	all := make(map[string]roster)
	for set := range 1 << len(players) {
		r, leaves := roster{}, []byte(nil)
		for i, p := range players {
			if set>>i&1 == 1 {
				r[p], leaves = true, slices.Concat(leaves, p.key, identity(p.user, p.id))
			}
		}
		digest := sha256.Sum256(leaves)
		all[string(digest[:])] = r
	}
	return all
}

// identity returns the content of a device's MLS credential.
func identity(user string, device id) []byte {
	hash := sha256.Sum256([]byte("parley user\x00" + user))
	return slices.Concat(hash[:16], device[:])
}

// changeOf identifies an entry. The message lists the digests of its reactions.
func (o *oracle) changeOf(e *wire.Entry) change {
	digest := sha256.Sum256(e.Data)
	for _, r := range o.messages[e.Seq-1].Reactions {
		if r.Emoji == fmt.Sprintf("🔒%x", digest[:16]) {
			return change{"react", e.From, e.Seq}
		}
	}
	return change{"edit", e.From, e.Seq}
}

func (o *oracle) applyEvent(m *wire.Message, members map[string]bool, due roster) {
	o.t.Logf("message %d from %s: %v", m.Seq, m.From, m.Event)
	switch m.Event.Type {
	case wire.EventType_EVENT_ADDED, wire.EventType_EVENT_REMOVED:
		for _, user := range m.Event.Users {
			members[user] = m.Event.Type == wire.EventType_EVENT_ADDED
		}
	case wire.EventType_EVENT_JOINED, wire.EventType_EVENT_LEFT:
		members[m.From] = m.Event.Type == wire.EventType_EVENT_JOINED
	case wire.EventType_EVENT_ENCRYPTION_RESET:
		o.t.Errorf("%s replaced the group at message %d, although no device misbehaves", m.From, m.Seq)
		return
	default:
		return
	}
	for _, p := range o.players {
		due[p] = due[p] || p.keysAt < m.Seq
	}
}

func (o *oracle) check() {
	defer strict.Check(o.t)
	for _, p := range o.active() {
		await(o.t, func() error { return errors.Join(o.checkHistory(p), o.checkUnread(p)) }) // amendments may be in flight
	}
	for _, p := range o.players {
		o.checkEvents(p)
	}
	o.checkDrafts()
	for c, a := range o.changes {
		if !a.done || c.op == "read" || o.messages[c.seq-1].Deleted {
			continue
		}
		if o.amended[c] == nil && !refusedLater(a) {
			o.t.Errorf("the server has lost %+v", c)
		}
	}
}

// refusedLater reports whether a device queued an edit or reaction, and told the app that it lost a race.
func refusedLater(a *attempt) bool {
	a.by.mu.Lock()
	defer a.by.mu.Unlock()
	report := regexp.MustCompile(fmt.Sprintf(`the %s.* message %d in \S+ was not sent`, a.op, a.seq))
	return slices.ContainsFunc(a.by.troubles, func(f failure) bool { return lostRace.MatchString(f.Code) && report.MatchString(f.Message) })
}

func (o *oracle) checkHistory(p *player) error {
	history, err := p.tryHistory(o.c)
	if err != nil {
		return err
	}
	history = slices.DeleteFunc(history, func(m message) bool { return m.System })
	var errs []error
	for _, m := range o.messages {
		if !o.visible[m.Seq][p.user] {
			continue
		}
		if len(history) == 0 || history[0].Seq != m.Seq {
			return fmt.Errorf("%s shows %+v in place of message %d", p.name, history[:min(len(history), 1)], m.Seq)
		}
		if err := o.checkMessage(p, m, history[0]); err != nil {
			errs = append(errs, fmt.Errorf("%s shows %+v: %w", p.name, history[0], err))
		}
		history = history[1:]
	}
	return errors.Join(append(errs, unless(len(history) == 0, "%s also shows %+v", p.name, history))...)
}

func (o *oracle) checkMessage(p *player, m *wire.Message, got message) error {
	if got.From != m.From || got.Deleted != m.Deleted {
		return fmt.Errorf("want the sender %s, and deleted: %v", m.From, m.Deleted)
	}
	if m.Deleted {
		deleted := o.changes[change{"delete", m.From, m.Seq}] != nil
		return unless(got.Text+got.Metadata+got.File == "" && deleted, "want no content, and a deletion")
	}
	if !o.rosters[m.Seq][p] || (m.Seq < o.erased[p] && got.Unreadable != "") {
		return unless(missing(got) && got.Text+got.Metadata == "", "it is not meant for the device")
	}
	resent := m.Seq < o.erased[p]
	reactions := make(map[string]string)
	for c, r := range o.amended {
		if c.op == "react" && c.seq == m.Seq && r[p] && (o.after[c] >= o.erased[p] || got.Reactions[c.user] != "") {
			reactions[c.user] = o.changes[c].Text
		}
	}
	i := slices.IndexFunc(o.drafts, func(d *draft) bool { return d.Metadata == got.Metadata })
	if i < 0 {
		return errors.New("it is meant for the device")
	}
	d := o.drafts[i]
	if o.stored[m.Seq] == nil {
		o.stored[m.Seq] = d
	}
	text := d.Text
	if edit := (change{"edit", m.From, m.Seq}); o.amended[edit][p] || (resent && got.Edited && o.amended[edit] != nil) {
		text = o.changes[edit].Text
	}
	same := got.Unreadable == "" && got.Text == text && got.File == d.File && maps.Equal(got.Reactions, reactions)
	return unless(o.stored[m.Seq] == d && d.by.user == m.From && same,
		"want %q from %s with the file %q and the reactions %v; others show %q", text, d.by.user, d.File, reactions, o.stored[m.Seq].Text)
}

// missing reports whether a device had no key for a message. Nobody approves a resend, so it may stay waiting.
func missing(m message) bool { return m.Unreadable == "history" || m.Unreadable == "waiting" }

func (o *oracle) checkUnread(p *player) error {
	read, unread := o.observer.members(o.c)[p.user].Read, uint64(0)
	resent := uint64(0) // at most
	for _, m := range o.messages {
		switch {
		case !o.visible[m.Seq][p.user] || m.From == p.user || m.Deleted:
		case m.Seq > read:
			unread++
		case m.Seq < o.erased[p] && o.rosters[m.Seq][p]:
			resent++
		}
	}
	s := p.status(o.c)
	return unless(s.Read == read && unread <= s.Unread && s.Unread <= unread+resent,
		"%s has %d unread after %d; want %d to %d after %d", p.name, s.Unread, s.Read, unread, unread+resent, read)
}

// checkEvents checks that the app got no message twice, and none as unreadable that is meant for it.
func (o *oracle) checkEvents(p *player) {
	p.mu.Lock()
	defer p.mu.Unlock()
	last := uint64(0)
	for _, m := range p.received {
		if m.Seq != 0 && m.Seq <= last { // 0 marks the restart of a device without a store
			o.t.Errorf("%s received message %d after %d", p.name, m.Seq, last)
		}
		last = m.Seq
		if m.System || m.Deleted {
			continue
		}
		meant := o.rosters[m.Seq][p]
		erased := missing(m) && (m.Seq < o.erased[p] || o.messages[m.Seq-1].Deleted) // a deletion can overtake it
		if !erased && meant != (m.Unreadable == "") {
			o.t.Errorf("%s received %+v, which is meant for %v", p.name, m, o.rosters[m.Seq])
		}
	}
}

func (o *oracle) checkDrafts() {
	for _, p := range o.players { // deleted messages are known only from events
		p.mu.Lock()
		for _, m := range p.received {
			if i := slices.IndexFunc(o.drafts, func(d *draft) bool { return d.Metadata == m.Metadata }); i >= 0 && o.stored[m.Seq] == nil {
				o.stored[m.Seq] = o.drafts[i]
			}
		}
		p.mu.Unlock()
	}
	seqs := make(map[*draft]uint64)
	for seq, d := range o.stored {
		if other := seqs[d]; other != 0 {
			o.t.Errorf("%s of %s is stored as messages %d and %d", d.Text, d.by.name, other, seq)
		}
		seqs[d] = seq
	}
	for _, p := range o.active() {
		failed, last := p.status(o.c).Failed, make(map[int]uint64)
		for _, d := range o.drafts {
			switch seq, code := seqs[d], failed[d.Text].Code; {
			case d.by != p:
			case code != "":
				if seq != 0 || code != "not_member" || p.user == owner {
					o.t.Errorf("%s of %s failed with %s; its sequence is %d", d.Text, p.name, code, seq)
				}
			case seq == 0:
				if d.done && d.run == p.run {
					o.t.Errorf("%s of %s is lost", d.Text, p.name)
				}
			case d.File == "":
				if seq < last[d.run] {
					o.t.Errorf("%s of %s is message %d, but an earlier draft is message %d", d.Text, p.name, seq, last[d.run])
				}
				last[d.run] = seq
			}
		}
	}
}
