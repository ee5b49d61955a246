package clustertest

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"time"
)

// freeze stops a process while users of both SDKs are connected to each of the balancer's servers.
func freeze(choose func(*balanced) *node) func(*balanced) {
	return func(b *balanced) {
		send := b.startJavaScriptUsers()
		victim, before := choose(b), b.attempts.Load()
		b.must(victim.Pause())
		frozen := time.Now()
		js := send()
		took, attempts := b.resumed(frozen), b.attempts.Load()-before
		b.t.Logf("Go: all users send and receive again after %v, and %d connection attempts", took, attempts)
		b.t.Logf("JavaScript: acknowledged after %.1fs, or %.1fs for users who connect at the freeze; %d reconnects",
			js.Connected, js.Connecting, js.Reconnects)
		if slices.Contains(b.fronts, victim) && (attempts == 0 || js.Reconnects == 0) {
			b.t.Errorf("the users of an SDK have not left %s", victim.Name)
		}
	}
}

// javaScriptResult is what testdata/users.mjs prints. The times are those of the slowest user, in seconds.
type javaScriptResult struct {
	Connected, Connecting float64
	Reconnects            int
}

// startJavaScriptUsers connects one user to each server. With send, as many more connect, and all send a message to each shard.
func (b *balanced) startJavaScriptUsers() (send func() javaScriptResult) {
	over := evenShards(len(b.rooms))
	var names []string
	args := []string{"testdata/users.mjs", "ws://" + b.address + "/ws"}
	for i := range 2 * len(b.fronts) {
		names = append(names, nameIn(over[i%len(over)], fmt.Sprint("script", i)))
		args = append(args, b.signIn(b.address, names[i]).token)
	}
	owner := b.signIn(b.address, "owner")
	for _, r := range over {
		owner.createIn(r, names...)
	}
	script := exec.CommandContext(b.t.Context(), "node", args...)
	script.Env, script.Stderr = append(os.Environ(), fmt.Sprint("ROOMS=", len(over))), os.Stderr
	in, err := script.StdinPipe()
	b.must(err)
	out, err := script.StdoutPipe()
	b.must(err)
	b.must(script.Start())
	b.t.Cleanup(func() { _ = script.Wait() }) // a failure shows as missing output
	lines := bufio.NewReader(out)
	_, err = lines.ReadString('\n')
	b.must(err)
	return func() (result javaScriptResult) {
		b.must(in.Close())
		b.must(json.NewDecoder(lines).Decode(&result))
		return result
	}
}
