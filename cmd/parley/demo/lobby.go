package demo

import (
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
)

// The lobby is a public room, which anybody can join. The main person moderates it.
const (
	lobbyTitle      = "Launch stream"
	lobbyExternalID = "lobby"
)

// lobbyLines returns the messages, which count towards Options.Messages. The people take turns. A very small world has none.
func lobbyLines(o Options) []string {
	if o.Messages < 100 {
		return nil
	}
	return []string{
		"Welcome! The countdown starts in ten minutes.",
		"Hello from Lisbon 👋",
		"Is the sound working for everyone?",
		"Loud and clear here",
		"How is the wind at the pad?",
		"Calm so far 🤞",
		"My whole class is watching",
		"Here we go 🚀",
	}
}

// lobby creates the room, after the planned history.
func (f *filler) lobby() error {
	lines := lobbyLines(f.o)
	if len(lines) == 0 {
		return nil
	}
	f.clock.Store(max(f.clock.Load(), f.o.Until.Add(-2*time.Minute).UnixMicro()))
	followersMay := map[parley.Permission]parley.Role{parley.MaySend: parley.RoleMember, parley.MayDelete: parley.RoleMember}
	id, err := chat.Create(f.ctx, f.service, f.logins[mainPerson].Identity, chat.Creation{
		Kind: parley.Channel, Title: lobbyTitle, Backend: true, ExternalID: lobbyExternalID,
		Controls: &chat.ControlChange{Public: new(true), Permissions: followersMay},
	})
	if err != nil {
		return err
	}
	room := &filledRoom{id: id, numbers: make(map[int]parley.Number)}
	for i, text := range lines {
		from := (mainPerson + i) % len(f.logins)
		if _, err := f.service.Join(f.ctx, f.logins[from].Identity, chat.PublicCode(id)); err != nil {
			return err
		}
		if err := f.post(room, from, new(f.draft(room, from, text))); err != nil {
			return err
		}
	}
	return f.acknowledge(room, mainPerson, eventRead)
}
