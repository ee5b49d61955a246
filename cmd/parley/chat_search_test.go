package main

import (
	"fmt"
	"testing"
)

func TestChatSearches(t *testing.T) {
	s := newChatServer(t)
	ann := startTalker(t, chatFlags{as: "ann", url: s.url()})
	ann.sees("* online")
	ann.types("/find rose")
	ann.sees("* error: " + errNothingOpen.Error())
	ann.types("/group garden")
	ann.sees("[garden] open")
	for i := range 21 {
		ann.types(fmt.Sprint("Rosé ", i))
	}
	ann.says("[garden] 22 ann: Rosé 20")
	ann.types("/group kitchen")
	ann.sees("[kitchen] open")
	ann.types("/find rose")
	ann.sees("* nothing found")
	ann.types("/search rose")
	ann.sees("* found in [garden] 22 ann: Rosé 20")
	ann.sees("* /more continues the search")
	ann.types("/more")
	ann.sees("* found in [garden] 2 ann: Rosé 0")
	ann.types("/search")
	ann.sees("* error: usage: /search TEXT")
	ann.leaves()
}
