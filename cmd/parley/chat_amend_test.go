package main

import (
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/test/testenv"
)

// What is changed about a message shows on both sides; a stranger comes by a code.
func TestChatChangesMessages(t *testing.T) {
	s := newChatServer(t)
	ann := startTalker(t, chatFlags{as: "ann", url: s.url()})
	bob := startTalker(t, chatFlags{as: "bob", url: s.url()})
	ann.sees("* online")
	bob.sees("* online")
	ann.types("/group garden")
	ann.sees("[garden] open")
	ann.types("/invite")
	bob.types("/join " + ann.says("[garden] join by "))
	bob.sees("[garden] open")
	ann.sees("[garden] 2 bob: joined")
	ann.types("helo")
	ann.says("[garden] 3 ann: helo ") // with a tick; a reaction that came before would stand there, too
	bob.sees("[garden] 3 ann: helo")
	bob.types("/react 3 👍")
	ann.sees("[garden] 3 ann: helo 👍 1")
	ann.types("/edit 3 hello")
	bob.sees("[garden] 3 ann: hello (edited) 👍 1")
	bob.types("/reply 3 hi")
	ann.sees("[garden] 4 bob: hi (answers 3)")
	ann.types("/delete 3")
	bob.sees("[garden] 3 ann: (deleted)")
	ann.types("/delete 4")
	bob.says("[garden] 4 bob: (removed by a moderator)")
	bob.types("/edit three")
	bob.sees("* error: three is not a message number")
	ann.leaves()
	bob.leaves()
}

// says waits for a line that begins so, and returns its rest.
func (k *talker) says(before string) string {
	k.t.Helper()
	for end := time.Now().Add(testenv.Patience); time.Now().Before(end); time.Sleep(2 * time.Millisecond) {
		if _, after, ok := strings.Cut("\n"+k.text(), "\n"+before); ok {
			if rest, _, whole := strings.Cut(after, "\n"); whole {
				return rest
			}
		}
	}
	k.t.Fatalf("no line began with %q; this was shown:\n%s", before, k.text())
	return ""
}
