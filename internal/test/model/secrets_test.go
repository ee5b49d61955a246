package model

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"

	"github.com/parleychat/parley/wire"
)

// secret is a text that must not occur anywhere in an answer or push.
type secret struct {
	text  string
	from  string // the user who must not receive it; empty for everybody
	until string // the event that lifts it; empty for none
	what  string // for the error message
}

type secrets []secret

// check searches the encoded message, so it also covers fields that the model ignores. An
// answer may repeat what its request q contained.
func (s *secrets) check(user string, q *wire.Request, m *wire.ServerMessage) error {
	if len(*s) == 0 {
		return nil
	}
	b, err := m.MarshalVT()
	if err != nil {
		return err
	}
	for _, x := range *s {
		if (x.from == "" || x.from == user) && bytes.Contains(b, []byte(x.text)) && !bytes.Contains([]byte(q.String()), []byte(x.text)) {
			return fmt.Errorf("%s received %q, %s, in %s", user, x.text, x.what, text(m))
		}
	}
	return nil
}

func (s *secrets) lift(event string) {
	*s = slices.DeleteFunc(*s, func(x secret) bool { return x.until == event })
}

// blockOf names the end of a block as an event.
func blockOf(blocker, peer string) string { return blocker + " unblocks " + peer }

// nameMark is part of a user's display name, and textMark of everything that they write.
func (u *user) nameMark() string { return fmt.Sprintf("(name %d)", u.serial) }
func (u *user) textMark() string { return fmt.Sprintf("(by %d:", u.serial) }

// signature makes a text unique, and shows who wrote it.
func (p *play) signature(name string) string {
	p.texts++
	return fmt.Sprintf("%s%d)", p.world.users[name].textMark(), p.texts)
}

var signatures = regexp.MustCompile(`\(by \d+:\d+\)`)

// keepFromBlocker makes a secret of what a blocked user has just written. Edits and reactions
// appear when the block ends; messages never do. It precedes the model's own step.
func (p *play) keepFromBlocker(by string, q *wire.Request, got *wire.ServerMessage) {
	id := slices.Concat(q.Send.GetConversation(), q.Edit.GetConversation(), q.FinishText.GetConversation(), q.React.GetConversation())
	c := p.world.find(id)
	if c == nil || got.Error != nil || !c.isDirect() || !p.world.users[c.peer(by)].blocks[by] {
		return
	}
	until := blockOf(c.peer(by), by)
	if q.Send != nil {
		until = ""
		if got.Sent.Seq <= c.last() {
			return // a repeat
		}
	}
	for _, s := range signatures.FindAllString(q.String(), -1) {
		p.secrets = append(p.secrets, secret{text: s, from: c.peer(by), until: until, what: "which " + by + " wrote while blocked"})
	}
}
