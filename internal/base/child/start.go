package child

import (
	"os/exec"
	"runtime"
)

// Start starts a server, and closes the channel when it has ended. It ends with a test that was killed,
// or panicked, before it could end it.
func Start(p *exec.Cmd) (<-chan struct{}, error) {
	dieWithParent(p)
	started, ended := make(chan error), make(chan struct{})
	go func() {
		runtime.LockOSThread() // the parent is this thread, and some end before the test
		defer runtime.UnlockOSThread()
		err := p.Start()
		started <- err
		if err == nil {
			_ = p.Wait() // who ended it knows why
		}
		close(ended)
	}()
	return ended, <-started
}
