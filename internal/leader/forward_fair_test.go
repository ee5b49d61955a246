package leader

import (
	"context"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/media"
	"github.com/parleychat/parley/wire"
)

// slowCopies holds the copies of one user until the test ends.
type slowCopies struct {
	*media.Folder
	of      parley.UserID
	entered chan struct{}
	ended   <-chan struct{}
}

func (s *slowCopies) Copy(ctx context.Context, from parley.MediaID, to *media.File) (media.Ticket, error) {
	if to.By == s.of {
		s.entered <- struct{}{}
		<-s.ended
	}
	return s.Folder.Copy(ctx, from, to)
}

func TestOneUserCannotTakeAllForwards(t *testing.T) {
	a := openAlbum(t)
	store := &slowCopies{Folder: a.files, entered: make(chan struct{}, 3), ended: t.Context().Done()}
	a.house = open(t, Options{Media: store, Workers: 16}, chat.Options{}, "ann", "bob")
	store.of = a.users[0].User
	room := a.direct(0, "bob")
	file := a.upload(0, room)
	if m := a.ask(0, a.picture(0, room, 1, file)); m.Sent == nil {
		t.Fatal(m)
	}
	forward := func() *wire.Request {
		return &wire.Request{ForwardFile: &wire.ForwardFile{Conversation: room, Source: room, Media: file}}
	}
	for range 2 {
		a.router.Submit(1, a.users[0], []*wire.Request{forward()})
		<-store.entered
	}
	wantError(t, a.ask(0, forward()), parley.Overloaded)
	for range 2 {
		if m := a.ask(1, forward()); m.Ticket == nil {
			t.Fatalf("another user's forward: %v", m)
		}
	}
}
