package main

import (
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
)

func TestChatLeavesSkippedMessagesUnread(t *testing.T) {
	server := newChatServer(t)
	ann, bob := follow(t, server, "ann", nil), follow(t, server, "bob", nil)
	id := chatMust(bob.CreateDirect(t.Context(), "ann"))(t).ID
	for _, text := range []string{"skipped", "shown", "later"} {
		chatMust(bob.SendText(id, text))(t)
	}
	ann.untilText("later")
	all, v := chatMust(ann.History(t.Context(), id, parley.SeqRange{}))(t), chatMust(ann.Conversation(id))(t)
	s := &chatSession{c: ann.Client, ctx: t.Context(), open: id, print: func(string) {}, shown: map[parley.ConversationID]*chatShown{}}
	s.received(v, client.Received{Conversation: id, Hole: parley.SeqRange{From: 1, To: 1}, Messages: all[1:2]})
	s.received(v, client.Received{Conversation: id, Messages: all[2:]})
	if after := chatMust(ann.Conversation(id))(t); after.Unread() != 3 {
		t.Errorf("%d messages are unread, want 3", after.Unread())
	}
}
