package e2eetest

import (
	"errors"
	"fmt"
	"slices"
)

// texts is a set of messages. No two have the same text.
type texts map[string]bool

// letter is a message as the test had it sent.
type letter struct {
	post
	from *person
	to   []*person // the members at the time, with the author
}

// diary is the oracle of TestLives. It knows only the test's commands and what the devices' apps were shown.
//
//   - Whatever a device shows was sent like that, while its user was a member.
//   - A device keeps what it has shown. A linked or restored one has what its source had.
//   - A message is shown as read only by people to whom one of their devices has shown it.
//   - In the end, each member has been shown each message that a device of its author still has.
//
// No message reaches the age limit of resends, so that excuses nothing.
type diary struct {
	letters []*letter
	byText  map[string]*letter
	shown   map[string]texts // by user, on any device that they ever had
}

func newDiary() *diary {
	return &diary{byText: make(map[string]*letter), shown: make(map[string]texts)}
}

// write returns a new message to send.
func (d *diary) write(from *person, c id, to []*person, file bool) post {
	q := post{Conversation: c, Text: fmt.Sprint("letter", len(d.letters))}
	if file {
		q.File = "the attachment of " + q.Text
	}
	x := &letter{q, from, to}
	d.letters, d.byText[q.Text] = append(d.letters, x), x
	return q
}

// complete reports the messages that are lost to a member although their author has them.
func (d *diary) complete(devices []*belonging) (err error) {
	for _, x := range d.letters {
		i := slices.IndexFunc(devices, func(v *belonging) bool { return v.owner == x.from && v.has[x.Text] })
		for _, p := range x.to {
			if i >= 0 && !d.shown[p.name][x.Text] {
				err = errors.Join(err, fmt.Errorf("%s could never read %s, which %s has", p.name, x.Text, devices[i].name))
			}
		}
	}
	return err
}

// record checks and notes what a device has shown, and returns the part that it could read.
func (l *lives) record(v *belonging, messages []message) texts {
	readable := texts{}
	if l.shown[v.user] == nil {
		l.shown[v.user] = texts{}
	}
	for _, m := range messages {
		switch x := l.byText[m.Text]; {
		case m.System || m.Unreadable == "history":
		case x == nil || x.from.name != m.From || x.Conversation != m.Conversation || (x.File != "") != (len(m.Media) == 1):
			l.t.Errorf("%s shows %+v, which nobody has sent", v.name, m)
		case !slices.Contains(x.to, v.owner):
			l.t.Errorf("%s shows %+v, which was sent while %s was not a member", v.name, m, v.user)
		default:
			readable[m.Text], l.shown[v.user][m.Text] = true, true
		}
	}
	return readable
}

// look reads a device's conversations with their attachments.
func (l *lives) look(v *belonging) {
	l.t.Helper()
	for _, c := range l.conversations(v.owner) {
		await(l.t, func() error {
			if err := l.synced(v, c); err != nil {
				return err
			}
			history, err := v.tryHistory(c)
			readable := l.record(v, history)
			for _, m := range history {
				if readable[m.Text] {
					v.has[m.Text] = true
					err = errors.Join(err, unless(m.File == l.byText[m.Text].File, "%s has a wrong attachment: %+v", v.name, m))
				}
			}
			for text := range v.has {
				err = errors.Join(err, unless(l.byText[text].Conversation != c || readable[text], "%s no longer shows %s", v.name, text))
			}
			return err
		})
	}
	l.record(v, v.takeEvents())
}

// expect waits until a new device has the history of its user's conversations, and their identity.
func (l *lives) expect(v *belonging, history texts, linked bool) {
	l.t.Helper()
	await(l.t, func() error {
		l.look(v)
		a := v.account()
		err := unless(!linked || a.State == "linked" && a.CanLink, "%s has the account %+v", v.name, a)
		for text := range history {
			if !v.has[text] && slices.Contains(l.conversations(v.owner), l.byText[text].Conversation) {
				err = errors.Join(err, fmt.Errorf("%s did not get %s with the history", v.name, text))
			}
		}
		return err
	})
}

// audit has everybody who is online open their conversations, and checks what the authors then see.
func (l *lives) audit() {
	l.t.Helper()
	each := func(f func(v *belonging, c id, last uint64)) {
		for _, v := range l.online() {
			for _, c := range l.conversations(v.owner) {
				f(v, c, l.observer.last(c))
			}
		}
	}
	each(func(v *belonging, c id, last uint64) {
		await(l.t, func() error { return l.synced(v, c) })
		v.do(nil, "markRead", c, last)
	})
	each(func(v *belonging, c id, last uint64) {
		await(l.t, func() error {
			read := l.observer.members(c)[v.user].GetRead()
			return unless(read >= last, "the read mark of %s stays at %d of %d", v.name, read, last)
		})
	})
	claims := make(map[*belonging][]receipt)
	each(func(v *belonging, c id, _ uint64) { claims[v] = append(claims[v], l.receipts(v, c)...) })
	await(l.t, func() (err error) { // an app can get a message a moment after its device has confirmed it
		for _, v := range l.online() {
			l.look(v)
		}
		for v, receipts := range claims {
			for _, r := range receipts {
				err = errors.Join(err, l.checkReceipt(v, r))
			}
		}
		return err
	})
}

func (l *lives) receipts(v *belonging, c id) (receipts []receipt) {
	await(l.t, func() (err error) {
		receipts, err = v.tryReceipts(c)
		return err
	})
	return receipts
}

func (l *lives) checkReceipt(v *belonging, r receipt) error {
	x := l.byText[r.Text]
	for _, p := range l.people {
		claimed := r.Read && slices.Contains(x.to, p) && slices.Contains(l.members(x.Conversation), p) || slices.Contains(r.ReadBy, p.name)
		if claimed && p != x.from && !l.shown[p.name][x.Text] {
			return fmt.Errorf("%s shows %+v, but %s could not read it", v.name, r, p.name)
		}
	}
	return nil
}

// awaitTicks waits until messages are shown as read by all, which proves that the devices do show ticks.
func (l *lives) awaitTicks(letters []*letter) {
	await(l.t, func() (err error) {
		read := texts{}
		for _, v := range l.online() {
			for _, c := range l.conversations(v.owner) {
				for _, r := range l.receipts(v, c) {
					read[r.Text] = read[r.Text] || r.Read && len(r.ReadBy) == len(l.members(c))-1
				}
			}
		}
		for _, x := range letters {
			err = errors.Join(err, unless(read[x.Text], "%s of %s is not shown as read by all", x.Text, x.from.name))
		}
		return err
	})
}
