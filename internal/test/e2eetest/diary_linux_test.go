package e2eetest

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/parleychat/parley/internal/test/strict"
)

// texts is a set of messages. No text is part of another.
type texts map[string]bool

// letter is a message as the test had it sent.
type letter struct {
	post
	number int // in the diary
	seq    uint64
	by     *belonging
	to     []*person // the members at the time, with the author
}

// diary is the oracle of TestLives. It knows only the test's commands and what the devices' apps were shown.
//
//   - Whatever a device shows was sent like that, while its user was a member.
//   - A device keeps what it has shown. A linked or restored one is signed, and has what its source had.
//   - The last recovery code that a person saw opens everything that they have ever backed up, and their account key.
//   - No author is shown a message as read by a person who could not see it; see noteSeen.
//   - In the end, each member can read each message of their membership on each of their devices; see excuse.
//     Nobody approves a request of a device that is linked or restored.
//   - A thief gets nothing; see thief.
//
// A device that is new while its user is not a member does not show the group. So when a person leaves or rejoins, the second
// rule starts again for the group's messages. No other rule has such an exception.
type diary struct {
	letters []*letter
	byText  map[string]*letter
}

func newDiary() *diary { return &diary{byText: make(map[string]*letter)} }

func (d *diary) newLetter(by *belonging, c id, to []*person, file bool) *letter {
	x := &letter{post: post{Conversation: c, Text: fmt.Sprintf("letter %d.", len(d.letters))}, number: len(d.letters), by: by, to: to}
	if file {
		x.File = "the attachment of " + x.Text
	}
	d.letters, d.byText[x.Text] = append(d.letters, x), x
	return x
}

// The only excuses for a message that a member cannot read.
const (
	authorLacks = "no device of its author has it any more"
	keysGivenUp = "the reader gave up their keys after it was sent"
	tooOld      = "it is older than the limit of resends" // no life is that long; see months
)

// excuse returns why a person need not be able to read a letter, or "".
func (x *letter) excuse(reader *person) string {
	switch {
	case !slices.ContainsFunc(x.by.owner.devices, func(v *belonging) bool { return v.has[x.Text] }):
		return authorLacks
	case x.number < reader.resetAt:
		return keysGivenUp
	}
	return ""
}

// judge returns how many messages the members can read on their devices, how many they cannot for each excuse, and the rest as an error.
func (l *life) judge() (outcomes map[string]int, err error) {
	outcomes = map[string]int{"excused: " + authorLacks: 0, "excused: " + keysGivenUp: 0, "excused: " + tooOld: 0}
	for _, v := range l.online() {
		l.look(v)
	}
	for _, x := range l.letters {
		for _, v := range l.online() {
			switch excuse := x.excuse(v.owner); {
			case !slices.Contains(x.to, v.owner) || !slices.Contains(l.members(x.Conversation), v.owner):
			case v.has[x.Text]:
				outcomes["readable"]++
			case excuse != "":
				outcomes["excused: "+excuse]++
			default:
				err = errors.Join(err, lateError(func() string { return l.describeLoss(v, x) }))
			}
		}
	}
	return outcomes, err
}

func (l *life) describeLoss(v *belonging, x *letter) string {
	state := v.states(x.Conversation, []message{{Seq: x.seq, Text: x.Text, From: x.by.user}})[0]
	text := fmt.Sprintf("%s shows %q of %s as %s", v.name, x.Text, x.by.name, state)
	for _, w := range where(x.by.owner.devices, func(w *belonging) bool { return w.has[x.Text] }) {
		var requests []resendRequest
		_ = w.try(&requests, "encryption.resendRequests", x.Conversation) // a former member may have none
		text += fmt.Sprintf("; %s has it, and %d open requests", w.name, len(requests))
	}
	return text
}

// record checks and notes what a device has shown, and returns the part that it could read.
func (l *life) record(v *belonging, messages []message) texts {
	l.t.Helper()
	defer strict.Check(l.t)
	readable := texts{}
	for _, m := range messages {
		switch x := l.byText[m.Text]; {
		case m.System || m.Unreadable == "history":
		case x == nil || x.by.user != m.From || x.Conversation != m.Conversation || x.seq != m.Seq || (x.File != "") != (len(m.Media) == 1):
			l.t.Errorf("%s shows %+v, which nobody has sent", v.name, m)
		case !slices.Contains(x.to, v.owner):
			l.t.Errorf("%s shows %+v, which was sent while %s was not a member", v.name, m, v.user)
		default:
			readable[m.Text], v.shown[m.Text] = true, true
		}
	}
	return readable
}

func (l *life) synced(v *belonging, c id) error {
	var known conversation
	err := v.try(&known, "conversation", c)
	current := !known.Left && known.Encrypted && known.Last >= l.last[c]
	return errors.Join(err, unless(current, "%s has %+v, want message %d", v.name, known, l.last[c]))
}

// look notes what a device that is online shows. It is no step of the person, who does not see it.
func (l *life) look(v *belonging) {
	l.t.Helper()
	l.record(v, v.takeEvents())
	for _, c := range l.conversations(v.owner) {
		l.await(func() error {
			if err := l.synced(v, c); err != nil {
				return err
			}
			history, err := v.tryMessages(c)
			readable := l.record(v, history)
			for text := range v.has {
				err = errors.Join(err, unless(l.byText[text].Conversation != c || readable[text], "%s no longer shows %q", v.name, text))
			}
			maps.Copy(v.has, readable)
			return err
		})
	}
	if v.owner.inGroup {
		return
	}
	l.await(func() error {
		var known *conversation
		maps.DeleteFunc(v.has, l.isOfGroup)
		if err := v.try(&known, "conversation", l.group); err != nil || known == nil {
			return err
		}
		history, err := v.tryMessages(l.group)
		maps.Copy(v.has, l.record(v, history))
		return err
	})
}

func (l *life) isOfGroup(text string, _ bool) bool { return l.byText[text].Conversation == l.group }

// forgetGroup is for a person who has left or rejoined.
func (l *life) forgetGroup(p *person) {
	for _, v := range p.devices {
		maps.DeleteFunc(v.has, l.isOfGroup)
		maps.DeleteFunc(v.offered, l.isOfGroup)
	}
	p.returned = len(l.letters)
}

// ofMembership returns the texts of the conversations that a person is in.
func (l *life) ofMembership(p *person, all texts) texts {
	kept := maps.Clone(all)
	if !p.inGroup {
		maps.DeleteFunc(kept, l.isOfGroup)
	}
	return kept
}

// noteSaved notes that a device has said that it has backed up what it had.
func (l *life) noteSaved(v *belonging) { maps.Copy(v.owner.saved, l.ofMembership(v.owner, v.has)) }

// checkBackup opens a person's backup with their recovery code. A restore would prove less, because authors fill its gaps.
func (l *life) checkBackup(p *person) {
	l.t.Helper()
	if p.code == "" {
		return
	}
	l.await(func() error {
		files, _ := l.userFiles(p)
		b, err := openBackup(files, p.code)
		for text := range p.saved {
			err = errors.Join(err, unless(b.texts[text], "the recovery code of %s does not restore %q", p.name, text))
		}
		return err
	})
	l.tally.add("checks: of a backup", 1)
}

// awaitSavedKey waits until a person's recovery code restores their current account key. A device publishes a new key before it
// backs it up, and after a kill in between it needs to run again for a moment. If it cannot add to the backup, it must ask
// for a new one, which the person then makes at once. A device whose link is unfinished refuses that, so they restore on it.
func (l *life) awaitSavedKey(p *person) {
	l.t.Helper()
	if p.code == "" || !p.revoking {
		return
	}
	l.await(func() error {
		files, list := l.userFiles(p)
		b, err := openBackup(files, p.code)
		if slices.ContainsFunc(b.accountKeys, func(key []byte) bool { return bytes.Equal(key, accountKeyIn(list)) }) {
			return nil
		}
		for _, v := range p.devices {
			if v.offline {
				l.reconnect(v)
			}
			a := v.account()
			err = errors.Join(err, fmt.Errorf("%s has %+v", v.name, a))
			if a.RenewBackup {
				l.tally.add("renewals of a backup that lacked the account key", 1)
				if l.enableBackup(v) == "unfinished_import" {
					l.logf("%s restores, because its link is unfinished", v.name)
					l.await(func() error { return v.try(nil, "encryption.restore", p.code) })
					l.expect(v, p.saved, nil)
				}
			}
		}
		return errors.Join(fmt.Errorf("the recovery code of %s does not restore their account key", p.name), err)
	})
}

// replaceableKey returns a person's account key, or nil if they have revoked no device, so that none replaces it by itself.
func (l *life) replaceableKey(p *person) []byte {
	if !p.revoking {
		return nil
	}
	_, list := l.userFiles(p)
	return accountKeyIn(list)
}

// replacedByOther reports whether another device has replaced an account key.
// That can unlink a device which was signed meanwhile, and its owner then has the duty to link it again.
func (l *life) replacedByOther(v *belonging, key []byte) bool {
	isHolder := func(other *belonging) bool { return other != v && other.account().CanLink }
	return key != nil && !bytes.Equal(key, l.replaceableKey(v.owner)) && slices.ContainsFunc(v.owner.devices, isHolder)
}

// expect waits until a device that was linked or restored is signed, and has some history. key is replaceableKey from before.
func (l *life) expect(v *belonging, history texts, key []byte) {
	l.t.Helper()
	v.trusted = true
	l.await(func() error {
		l.look(v)
		a := v.account()
		err := unless(a.State == "linked" || l.replacedByOther(v, key), "%s has the account %+v", v.name, a)
		for text := range l.ofMembership(v.owner, history) {
			err = errors.Join(err, unless(v.has[text], "%s did not get %q with the history", v.name, text))
		}
		return err
	})
}

// checkAttachments downloads all that a device shows.
func (l *life) checkAttachments(v *belonging) {
	for _, c := range l.conversations(v.owner) {
		l.await(func() error {
			history, err := v.tryHistory(c)
			for _, m := range where(history, message.readable) {
				err = errors.Join(err, unless(m.File == l.byText[m.Text].File, "%s has a wrong attachment: %+v", v.name, m))
			}
			return err
		})
	}
}
