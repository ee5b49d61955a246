package demo

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
)

// finish does what is not a line of a script: the main person has his list in order, and
// people react to the newest messages of his conversations.
func (f *filler) finish() error {
	for i, plan := range f.plan.rooms {
		room := &f.rooms[i]
		if room.last == 0 || !slices.Contains(plan.people, mainPerson) {
			continue
		}
		if err := errors.Join(f.arrange(i), f.react(i)); err != nil {
			return fmt.Errorf("%q: %w", plan.title, err)
		}
	}
	return nil
}

func (f *filler) arrange(at int) (err error) {
	about, room := f.plan.rooms[at].about, &f.rooms[at]
	main := f.logins[mainPerson].Identity
	if about.pinned {
		err = f.service.Pin(f.ctx, main, room.id, true)
	}
	if about.archived && err == nil {
		err = f.service.Archive(f.ctx, main, room.id, true)
	}
	return err
}

// reactions are what people answer with, the most usual first.
var reactions = []string{"👍", "❤️", "😂", "🙏", "🎉", "😮"}

// reactedLast is how many of a room's newest messages somebody may react to.
const reactedLast = 60

// react has people answer some of the newest messages with an emoji, and one take back
// what he has said.
func (f *filler) react(at int) error {
	plan, room := f.plan.rooms[at], &f.rooms[at]
	rng := generator(f.o.Seed, forFinish, at)
	main := f.logins[mainPerson].Identity
	last := parley.SeqRange{From: room.last - min(room.last, reactedLast) + 1, To: room.last}
	page, err := f.service.History(f.ctx, main, room.id, last, false)
	if errors.Is(err, parley.NotMember) {
		return nil // he has left
	}
	if err != nil {
		return err
	}
	for _, item := range page.Items {
		m := &item.Message
		if item.Withheld != 0 || m.Kind != parley.KindText {
			continue
		}
		switch n := rng.IntN(100); {
		case n < 14:
			err = f.answer(plan, m, rng)
		case n == 99 && m.Seq+10 < room.last:
			err = f.service.Delete(f.ctx, f.identity(m.From), room.id, m.Seq)
		}
		if err != nil && !errors.Is(err, parley.NotMember) { // its author has left
			return err
		}
	}
	return nil
}

// answer has some of those who were there from the beginning react to a message.
func (f *filler) answer(plan *room, m *parley.Message, rng *rand.Rand) error {
	emoji := reactions[rng.IntN(1+rng.IntN(len(reactions)))]
	many := 1 + rng.IntN(min(len(plan.people), 5))
	for _, i := range rng.Perm(len(plan.people))[:many] {
		by := f.logins[plan.people[i]].Identity
		if by.User == m.From {
			continue
		}
		err := f.service.React(f.ctx, by, m.Conversation, m.Seq, emoji)
		if errors.Is(err, parley.NotMember) || errors.Is(err, parley.BadRequest) {
			continue // he has left, or was away when it was said
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (f *filler) identity(u parley.UserID) parley.Identity {
	i := slices.IndexFunc(f.logins, func(l chat.Login) bool { return l.User == u })
	return f.logins[i].Identity
}
