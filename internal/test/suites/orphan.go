package main

import (
	"os"
	"os/exec"
	"sync"
	"syscall"
	"time"
)

// children has the *os.Process of each command that is running.
var children sync.Map

func runChild(cmd *exec.Cmd) error {
	if err := cmd.Start(); err != nil {
		return err
	}
	children.Store(cmd.Process, true)
	defer children.Delete(cmd.Process)
	return cmd.Wait()
}

// exitWithParent ends this process and its commands once the parent has ended. That is `go run`, which ends on SIGTERM
// without passing it on.
func exitWithParent(parent int) {
	for os.Getppid() == parent {
		time.Sleep(200 * time.Millisecond)
	}
	for child := range children.Range {
		_ = child.(*os.Process).Signal(syscall.SIGTERM) // it may just have ended
	}
	os.Exit(1)
}
