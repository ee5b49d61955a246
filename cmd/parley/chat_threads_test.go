package main

import "testing"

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

	ann.types("/preview see https://news.example/a")
	ann.says("* no preview: ")
	bob.sees("[ann] 4 ann: see https://news.example/a")
	ann.leaves()
	bob.leaves()
}
