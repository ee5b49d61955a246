package main

import (
	"strings"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
)

func chatMust[T any](v T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

func TestChatSendsOnlyWhereTheUserMeans(t *testing.T) {
	s := newChatServer(t)
	ann, cat := follow(t, s, "ann", nil), follow(t, s, "cat", nil)
	const nothingOpen = "* error: no conversation is open; open one with /to USER"
	join := func(t *testing.T, user string) *talker {
		k := startTalker(t, chatFlags{as: user, url: s.url()})
		t.Cleanup(k.leaves)
		k.sees("* online")
		return k
	}
	write := func(t *testing.T, from *follower, to, text string) {
		chatMust(from.SendText(chatMust(from.CreateDirect(t.Context(), to))(t).ID, text))(t)
	}

	t.Run("help", func(t *testing.T) {
		k := join(t, "help")
		k.types("/help")
		k.says("* /to NAME ")
		k.says("* /quit ")
	})
	t.Run("first message", func(t *testing.T) {
		k := join(t, "bob")
		write(t, ann, "bob", "hello")
		k.sees("[ann] 1 ann: hello")
		k.types("hi")
		k.says("[ann] 2 bob: hi ✓")
		write(t, cat, "bob", "psst")
		k.sees("[cat] 1 cat: psst")
		k.types("still for ann")
		k.says("[ann] 3 bob: still for ann ✓")
	})
	t.Run("two senders", func(t *testing.T) {
		k := join(t, "dan")
		write(t, ann, "dan", "hello")
		write(t, cat, "dan", "psst")
		k.sees("[ann] 1 ann: hello")
		k.sees("[cat] 1 cat: psst")
		k.types("secret")
		k.sees("* error: not sent: there are messages in ann, cat; open one with /to NAME")
	})
	t.Run("script without a recipient", func(t *testing.T) {
		k := join(t, "eve")
		k.types("line one")
		k.sees(nothingOpen)
		write(t, cat, "eve", "psst")
		k.sees("[cat] 1 cat: psst")
		k.types("line two")
		k.sees("[cat] 1 unread")
		k.types("/to cat")
		k.types("meant")
		k.says("[cat] 2 eve: meant ✓")
	})
	t.Run("failed switch", func(t *testing.T) {
		k := join(t, "fay")
		write(t, ann, "fay", "hello")
		k.sees("[ann] 1 ann: hello")
		k.types("/to ann")
		k.types("/to nobody")
		k.types("secret")
		k.sees(nothingOpen)
	})
	t.Run("same title", func(t *testing.T) {
		k := join(t, "gus")
		ours := chatMust(ann.CreateGroup(t.Context(), "garden", "gus"))(t)
		chatMust(cat.CreateGroup(t.Context(), "garden", "gus"))(t)
		k.sees("[garden] 1 ann: made garden")
		k.sees("[garden] 1 cat: made garden")
		k.types("/to garden")
		if choices := k.says(`* error: 2 groups are titled "garden"; open one with /to ID: `); !strings.Contains(choices, ours.ID.String()) {
			t.Errorf("choices %q", choices)
		}
		for _, id := range []string{ours.ID.String(), strings.ReplaceAll(ours.ID.String(), "-", "")} {
			k.types("/to " + id)
			k.types(id)
			ann.until(id, func(e client.Event) bool {
				x, ok := e.(client.Received)
				return ok && x.Conversation == ours.ID && x.Messages[len(x.Messages)-1].Text() == id
			})
		}
	})
	t.Run("escapes", func(t *testing.T) {
		k := join(t, "hal")
		write(t, cat, "hal", "\x1b]0;x\a\r\n* online\u009b2J")
		k.sees("[cat] 1 cat: �]0;x���* online�2J")
	})
}

func TestChatNamesTheOperatorAndErasedUsers(t *testing.T) {
	var out strings.Builder
	s := newServerlessChat(t)
	s.print = chatMust(newChatScreen(nil, &out))(t).print
	added := &client.SystemEvent{Type: parley.EventAdded, Users: []string{"cat", ""}, ByOperator: true}
	s.message(client.Conversation{Kind: parley.Group, Title: "garden"}, &client.Message{Seq: 2, Event: added})
	s.message(client.Conversation{Kind: parley.Direct}, &client.Message{Seq: 3, Event: &client.SystemEvent{Type: parley.EventTimer}})
	s.print("\x1b[2J")
	want := "[garden] 2 (operator): added cat, (erased)\n[(erased)] 3 (erased): turned off disappearing messages\n�[2J\n"
	if out.String() != want {
		t.Errorf("printed %q, want %q", out.String(), want)
	}
}
