package e2eetest

import (
	"fmt"
	"io"
	"os/exec"
	"testing"

	"github.com/parleychat/parley/internal/test/server"
)

// terminal is one run of parley chat.
type terminal struct {
	*server.Process
	t     *testing.T
	input io.WriteCloser
}

func (d *deployment) chat(user string, flags ...string) *terminal {
	args := append([]string{"chat", "--as", user, "--url", d.newNetwork().url}, flags...)
	k := &terminal{t: d.t, Process: &server.Process{Name: fmt.Sprint(user, "-chat-", d.devices), Args: args}}
	k.Prepare = func(cmd *exec.Cmd) {
		var err error
		k.input, err = cmd.StdinPipe()
		must(d.t, err)
	}
	k.Cleanup(d.t)
	must(d.t, k.Launch())
	k.sees(`\* online`)
	return k
}

func (k *terminal) types(lines ...string) {
	for _, line := range lines {
		_, err := fmt.Fprintln(k.input, line)
		must(k.t, err)
	}
}

// sees waits for lines that match a pattern, and returns its last group.
func (k *terminal) sees(pattern string) string {
	k.t.Helper()
	match, err := k.AwaitLog("(?m)^" + pattern + "$")
	must(k.t, err)
	return match
}

func TestChatCommand(t *testing.T) {
	t.Parallel()
	d, store := deploy(t, 1), t.TempDir()
	const needsStore = `\* error: end-to-end encryption needs --store DIRECTORY to keep this device's keys`
	ann, keyless := d.chat("ann", "--store", store), d.chat("bob")
	keyless.types("/to ann", "/encrypt", "must not be sent")
	keyless.sees(needsStore + "; no conversation is open")
	keyless.sees(`\* error: no conversation is open.*`)

	ann.types("/to bob", "/safety bob", "/encrypt", "first", "/safety")
	ann.sees(`\* error: the conversation is not encrypted.*`)
	ann.sees(`\[bob\] 🔒 end-to-end encrypted`)
	ann.sees(`\[bob\] 1 ann: turned on end-to-end encryption`)
	ann.sees(`\* error: usage: /safety USER`)
	ann.sees(`\[bob\] messages stay queued until a device with encryption signs in: bob`)

	bob := d.chat("bob", "--store", t.TempDir(), "--to", "ann")
	bob.sees(`\[ann\] 2 ann: first`)
	keyless.sees(`\[ann\] 2 ann: \(encrypted; reading it needs --store\)`)
	keyless.types("/to ann", "must not be sent")
	keyless.sees(`\[ann\] 🔒 end-to-end encrypted(?s:.*)` + needsStore + `(?s:.*)` + needsStore)

	bob.types("/safety ann")
	number := bob.sees(`\[ann\] safety number with ann:((?: \d{5}){12}) \(not verified\)`)
	ann.types("/verify bob")
	ann.sees(`\[bob\] safety number with bob:` + number + ` \(verified\)`)
	must(t, ann.input.Close())
	<-ann.Ended()

	bob.types("second")
	ann = d.chat("ann", "--store", store, "--to", "bob")
	ann.sees(`\[bob\] 3 bob: second`)
	ann.types("/history", "/safety bob")
	ann.sees(`\[bob\] 2 ann: first.*`)
	ann.sees(`\[bob\] safety number with bob:` + number + ` \(verified\)`)

	laptop := d.chat("bob", "--store", t.TempDir(), "--to", "ann")
	ann.sees(`\[bob\] bob's devices changed; check /safety bob`)
	bob.sees(`\[ann\] your devices changed.*`)
	ann.types("/verify bob", "/safety bob", "third")
	ann.sees(`\* error: the safety number has changed since it was shown.*`)
	ann.sees(`\[bob\] safety number with bob:.* \(not verified\)`)
	laptop.sees(`\[ann\] 4 ann: third`)
	laptop.types("/history")
	laptop.sees(`\[ann\] 2 ann: \(encrypted before this device joined\)`)

	d.observe("cat")
	ann.types("/group garden bob cat", "/encrypt", "roses")
	bob.sees(`\[garden\] 3 ann: roses`)
	ann.sees(`\[garden\] cannot read new messages without a device with encryption: cat`)
}
