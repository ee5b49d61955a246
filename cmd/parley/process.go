package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"syscall"
	"time"
)

// binary is an opened file of this program. It stays what it is when another one
// takes its place on the disk.
type binary struct{ *os.File }

// running is the binary of this process.
func running() (binary, error) {
	if runtime.GOOS != "linux" {
		return binary{}, fmt.Errorf("%w: --gateways is only supported on Linux", errUsage)
	}
	f, err := os.Open("/proc/self/exe")
	return binary{f}, err
}

// childBinary is where a child finds its binary: the second of its extra files. It cannot
// use the supervisor's /proc/PID/fd, which only root may read after setcap or setuid.
const childBinary = "/proc/self/fd/4"

// binaryPath is where this program was started from, links and all: they may lead
// elsewhere by the next upgrade.
func binaryPath() (string, error) {
	path, err := exec.LookPath(os.Args[0])
	if err != nil {
		return os.Executable()
	}
	return filepath.Abs(path)
}

// process is one run of a binary.
type process struct {
	cmd   *exec.Cmd
	alive io.Closer     // the process ends when this does, and so when we do
	ready chan struct{} // closed when it says that it is
	ended chan struct{} // closed when it is gone
}

func startProcess(b binary, args []string, socket *os.File) (*process, error) {
	cmd := exec.Command(childBinary, args...)
	cmd.Args[0] = os.Args[0]
	cmd.Stderr = os.Stderr
	cmd.ExtraFiles = []*os.File{socket, b.File} // a nil socket leaves descriptor 3 closed
	alive, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	said, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	p := &process{cmd: cmd, alive: alive, ready: make(chan struct{}), ended: make(chan struct{})}
	go p.follow(said)
	return p, nil
}

// follow hears what the process says until it is gone.
func (p *process) follow(said io.Reader) {
	defer close(p.ended)
	r := bufio.NewReader(said)
	if _, err := r.ReadString('\n'); err == nil {
		close(p.ready)
	}
	_, _ = io.Copy(os.Stdout, r)
	_ = p.cmd.Wait() // the status tells
}

// wasReady reports whether the process has said that it is ready.
func (p *process) wasReady() bool {
	select {
	case <-p.ready:
		return true
	default:
		return false
	}
}

// awaitReady waits until the process is ready, and ends it if it is not to be.
func (p *process) awaitReady(ctx context.Context, patience time.Duration) error {
	select {
	case <-p.ready:
		return nil
	case <-p.ended:
		return fmt.Errorf("%w: %s", errNotReady, p.status())
	case <-ctx.Done():
		p.replaced(patience)
		return ctx.Err()
	}
}

// replaced ends the process in good order. The next one has its socket.
func (p *process) replaced(patience time.Duration) {
	_ = p.cmd.Process.Signal(syscall.SIGTERM) // it may have ended
	p.gone(patience)
}

// last ends the process in good order, when there is to be no other.
func (p *process) last(patience time.Duration) {
	_ = p.alive.Close()
	p.gone(patience)
}

// gone waits for the end of a process that was told to. One that hangs is killed.
func (p *process) gone(patience time.Duration) {
	select {
	case <-p.ended:
		return
	case <-time.After(patience):
	}
	slog.Error("process did not exit in time; killing it", "pid", p.cmd.Process.Pid, "after", patience)
	p.kill()
	<-p.ended
}

func (p *process) kill() { _ = p.cmd.Process.Kill() } // it may have ended

func (p *process) hasEnded() bool {
	select {
	case <-p.ended:
		return true
	default:
		return false
	}
}

// status says how it ended.
func (p *process) status() string { return p.cmd.ProcessState.String() }
