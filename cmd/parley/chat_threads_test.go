package main

import (
	"strings"
	"testing"

	"github.com/parleychat/parley/client"
)

func TestChatPinsPollsAndThreads(t *testing.T) {
	s := newChatServer(t)
	ann := startTalker(t, chatFlags{as: "ann", url: s.url()})
	bob := startTalker(t, chatFlags{as: "bob", url: s.url()})
	ann.sees("* online")
	bob.sees("* online")
	ann.types("/to bob")
	ann.types("/poll Lunch? | Soup | Rice")
	bob.sees("[ann] 1 ann: Lunch? | 1. Soup: 0 | 2. Rice: 0 (poll)")
	bob.types("/to ann")
	bob.types("/vote 1 0")
	bob.sees("* error: 0 is not an option number")
	bob.types("/vote 1 3")
	bob.sees("* error: the poll has no option 3; choose from 1 to 2")
	bob.types("/vote 1 2")
	bob.sees("[ann] 1 ann: Lunch? | 1. Soup: 0 | 2. Rice: 1 (yours) (poll)")
	ann.types("/close-poll 1")
	ann.types("/pin 1")
	ann.types("/pins")
	const poll = "* [bob] 1 ann: Lunch? | 1. Soup: 0 | 2. Rice: 1 (poll, closed)"
	ann.sees(poll + " (pinned)")
	bob.sees("[ann] 2 ann: pinned message 1")

	bob.types("/thread 1 At noon")
	ann.sees("[bob] 3 bob: At noon (in thread 1)")
	ann.types("/threads")
	ann.sees(poll + " (replies: 1) (pinned)")
	ann.types("/thread 1")
	ann.sees("* [bob] 3 bob: At noon (in thread 1)")
	bob.says("[ann] 3 bob: At noon") // ann can receive the reply before bob has its receipt
	bob.types("/thread 3")
	bob.says("* [ann] 1 ann: Lunch?")
	bob.types("/unfollow 3")
	bob.sees("* not following thread 1")

	ann.types("/preview see https://news.example/a")
	ann.says("* no preview: ")
	bob.sees("[ann] 4 ann: see https://news.example/a")
	ann.leaves()
	bob.leaves()

	previous := ""
	for line := range strings.Lines(ann.text() + bob.text()) {
		if !strings.HasPrefix(line, "[") || !strings.Contains(line, "Rice: 1") { // before the vote, /to repeats it as unread
			continue
		}
		if line == previous {
			t.Errorf("printed again without a change: %s", line)
		}
		previous = line
	}
}

func TestChatReportsAReplyInAnotherConversation(t *testing.T) {
	s := newChatServer(t)
	ann := startTalker(t, chatFlags{as: "ann", url: s.url()})
	bob := startTalker(t, chatFlags{as: "bob", url: s.url()})
	ann.sees("* online")
	bob.sees("* online")
	ann.types("/to bob")
	ann.types("Lunch?")
	bob.sees("[ann] 1 unread")
	ann.types("/thread 1 At noon")
	bob.sees("[ann] 1 unread (unread threads: 1)")
	ann.leaves()
	bob.leaves()
}

func TestChatShowsPollBeforeEncryptionAsClosed(t *testing.T) {
	m := client.Message{Seq: 2, Extras: client.Extras{Card: `{"type":"poll","question":"?","options":["a","b"]}`}}
	for want, v := range map[string]client.Conversation{"(poll)": {EncryptedSince: 1}, "(poll, closed)": {EncryptedSince: 3}} {
		if got := new(chatSession).text(v, &m); !strings.HasSuffix(got, want) {
			t.Errorf("got %q, want it to end with %q", got, want)
		}
	}
}
