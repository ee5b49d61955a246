package rest

import (
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
)

// The author counts once, whether or not he still has a place in the conversation.
func TestMembersOfWay(t *testing.T) {
	ann, bob := parley.UserID{1}, parley.UserID{2}
	has := parley.Watermarks{Delivered: 7, Read: 5}
	for _, members := range [][]chat.Member{{{User: ann}, {User: bob, Watermarks: has}}, {{User: bob, Watermarks: has}}} {
		var out Way
		new(API).countMembers(&out, &chat.Way{From: ann, Members: members}, 6)
		if out.Members != 2 || out.Delivered != 1 || out.Read != 0 || len(out.Missing) != 0 {
			t.Errorf("%+v", out)
		}
	}
}
