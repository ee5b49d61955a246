package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/base/child"
	"github.com/parleychat/parley/internal/test/s3test"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
)

// Patience limits every wait. Only a failing test reaches it.
var Patience = testenv.Timeout(3 * time.Minute)

// ErrEnded reports a process that ended while it was awaited.
var ErrEnded = errors.New("the process ended")

// Process is a command that can be started repeatedly. Its settings may change between runs.
type Process struct {
	Name    string          // for messages and the log file
	Binary  string          // default: the result of Binary()
	Args    []string        // of a repeated flag, the last one counts
	Under   []string        // a command that runs the binary, such as strace
	Env     []string        // added to the environment of the test
	Prepare func(*exec.Cmd) // may change the command before each run

	Data    string // the data directory of a server
	Peer    string // the cluster address of a node
	Address string // HOST:PORT for clients; Start sets it
	Admin   string // the URL of the admin port; default: the one in the log

	Log Log // standard error and output of all runs

	cmd    *exec.Cmd
	ended  <-chan struct{}
	stdout *Log // of the last run
	offset int  // of the last run in Log
}

// Serve returns a small development server that is not started yet. Each run gets new ports.
func Serve(data string, flags ...string) *Process {
	return &Process{Name: "server", Data: data, Args: append([]string{
		"serve", "--dev", "--data", data, "--listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0",
		"--head-size", "1MiB", "--partitions", "16", "--disk-reserve", "16MiB",
	}, flags...)}
}

// Start starts a process for the duration of a test, and waits until it listens.
func Start(t testing.TB, p *Process) *Process {
	t.Helper()
	p.Cleanup(t)
	if err := p.Start(); err != nil {
		t.Fatal(err)
	}
	return p
}

// Cleanup kills the process when the test ends, and shows the end of its log if the test failed.
// go test -artifacts keeps the whole log.
func (p *Process) Cleanup(t testing.TB) {
	t.Cleanup(func() {
		p.Kill()
		log := p.Log.String()
		if err := os.WriteFile(filepath.Join(t.ArtifactDir(), p.Name+".log"), []byte(log), 0o600); err != nil {
			t.Error(err)
		}
		if t.Failed() {
			t.Logf("end of the log of %s %s:\n%s", p.Name, p.Peer, excerpt(log))
		}
	})
}

// crash also matches the stack that a server logs when it recovers from a panic.
var crash = regexp.MustCompile(`(?m)^(panic: |fatal error: |WARNING: DATA RACE|.*goroutine \d+ \[running)`)

// excerpt returns the end of a log, and the first panic or data race before that, which may be of an earlier run.
func excerpt(log string) string {
	const size = 3000
	end := max(len(log)-size, 0)
	if at := crash.FindStringIndex(log); at != nil && at[0] < end {
		return log[at[0]:min(at[0]+size, end)] + "\n[...]\n" + log[end:]
	}
	return log[end:]
}

// Command returns the command of one run, for a caller that runs it itself.
func (p *Process) Command(ctx context.Context) *exec.Cmd {
	binary, err := p.Binary, error(nil)
	if binary == "" {
		binary, err = Binary()
	}
	line := slices.Concat(p.Under, []string{binary}, p.Args)
	cmd := exec.CommandContext(ctx, line[0], line[1:]...)
	cmd.Err = errors.Join(err, cmd.Err)
	// With static keys, the S3 client never looks for credentials elsewhere.
	keys := []string{"AWS_ACCESS_KEY_ID=" + s3test.AccessKey, "AWS_SECRET_ACCESS_KEY=" + s3test.SecretKey, "AWS_REGION=us-east-1"}
	cmd.Env = slices.Concat(os.Environ(), keys, p.Env)
	cmd.SysProcAttr = &syscall.SysProcAttr{}
	if p.Prepare != nil {
		p.Prepare(cmd)
	}
	cmd.SysProcAttr.Setpgid = !cmd.SysProcAttr.Setsid // either makes a process group
	return cmd
}

// Run runs the command to its end, and returns its standard output.
func (p *Process) Run(ctx context.Context) (string, error) {
	out, err := Output(p.Command(ctx))
	if err != nil && slices.Contains(p.Args, "verify") {
		err = strict.Errorf("%w\n%s", err, out)
	}
	return out, err
}

// Launch starts the process without waiting for it.
func (p *Process) Launch() (err error) {
	if p.Running() {
		return fmt.Errorf("%s is already running", p.Name)
	}
	p.cmd, p.stdout, p.offset = p.Command(context.Background()), new(Log), len(p.Log.String())
	p.cmd.Stdout, p.cmd.Stderr = io.MultiWriter(&p.Log, p.stdout), &p.Log
	p.ended, err = child.Start(p.cmd)
	if err != nil {
		<-p.ended
	}
	return err
}

// Start starts the process and waits until it listens. A standalone server is then ready; for a
// node see AwaitReady.
func (p *Process) Start() error {
	if err := p.Launch(); err != nil {
		return err
	}
	line, err := p.FirstLine()
	address, ok := strings.CutPrefix(line, "listening on http://")
	if !ok {
		p.Kill()
		return errors.Join(err, fmt.Errorf(`%s printed %q, want "listening on URL"`, p.Name, line))
	}
	if address != p.Address { // other goroutines may read a fixed address
		p.Address = address
	}
	return nil
}

// Restart stops the process gracefully and starts it again, with any changed Binary or Args.
func (p *Process) Restart() error {
	if err := p.Stop(); err != nil {
		return err
	}
	return p.Start()
}

// FirstLine waits for the first line of the last run's standard output.
func (p *Process) FirstLine() (string, error) {
	return p.awaitText(regexp.MustCompile(`^(.*)\n`), p.stdout.String)
}

// AwaitLog waits until the last run's log matches a pattern, and returns the pattern's last group.
func (p *Process) AwaitLog(pattern string) (string, error) {
	return p.awaitText(regexp.MustCompile(pattern), func() string { return p.Log.String()[p.offset:] })
}

func (p *Process) awaitText(pattern *regexp.Regexp, text func() string) (found string, err error) {
	err = p.await(func() error {
		match := pattern.FindStringSubmatch(text())
		if match == nil {
			return fmt.Errorf("no output matches %v", pattern)
		}
		found = match[len(match)-1]
		return nil
	})
	return found, err
}

// await is Await that gives up when the process ends.
func (p *Process) await(check func() error) error {
	err := Await(func() error {
		running := p.Running()
		err := check()
		if err != nil && !running {
			return fmt.Errorf("%w with status %d: %w", ErrEnded, p.Status(), err)
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("%s: %w\n%s", p.Name, err, &p.Log)
	}
	return nil
}

// Await polls until check returns nil or ErrEnded. After Patience it returns the last error.
func Await(check func() error) error {
	// It asks less often the longer it waits, because asking takes CPU from the servers.
	for began := time.Now(); ; time.Sleep(min(time.Millisecond+time.Since(began)/10, 200*time.Millisecond)) {
		err := check()
		if err == nil || errors.Is(err, ErrEnded) {
			return err
		}
		if time.Since(began) > Patience {
			return fmt.Errorf("gave up after %v: %w", Patience, err)
		}
	}
}

// Ended is closed when the last run, and every child that shares its output, has ended.
func (p *Process) Ended() <-chan struct{} { return p.ended }

// Running reports whether the process has started and not ended.
func (p *Process) Running() bool {
	select {
	case <-p.ended:
		return false
	default:
		return p.ended != nil
	}
}

// PID returns the process ID of the last run, which is also the ID of its process group.
func (p *Process) PID() int { return p.cmd.Process.Pid }

// Status returns the exit status of a run that has ended, or -1 after a signal.
func (p *Process) Status() int { return p.cmd.ProcessState.ExitCode() }

// CPU returns the CPU time of a run that has ended.
func (p *Process) CPU() time.Duration {
	return p.cmd.ProcessState.UserTime() + p.cmd.ProcessState.SystemTime()
}

// Signal sends a signal to the process, but not to its children.
func (p *Process) Signal(signal os.Signal) error { return p.cmd.Process.Signal(signal) }

// Pause freezes the process and its children until Resume.
func (p *Process) Pause() error { return syscall.Kill(-p.PID(), syscall.SIGSTOP) }

// Resume ends a pause.
func (p *Process) Resume() error { return syscall.Kill(-p.PID(), syscall.SIGCONT) }

// Kill ends a running process and its children as a crash does, and waits until they are gone.
func (p *Process) Kill() { Group{p}.Kill() }

// Stop shuts the process down gracefully, and requires exit status 0.
func (p *Process) Stop() error { return Group{p}.Stop() }

// Exits waits until the process ends with the given status.
func (p *Process) Exits(status int) error {
	select {
	case <-p.ended:
	case <-time.After(Patience):
		_ = p.Signal(syscall.SIGQUIT) // for the stacks; it may just have ended
		time.Sleep(time.Second)
		p.Kill()
		return fmt.Errorf("%s did not end:\n%s", p.Name, &p.Log)
	}
	if p.Status() != status {
		return fmt.Errorf("%s ended with %v, want status %d:\n%s", p.Name, p.cmd.ProcessState, status, &p.Log)
	}
	return nil
}

// Group is processes that are handled together.
type Group []*Process

// Start starts the processes in order.
func (g Group) Start() error { return g.each((*Process).Start) }

// AwaitReady waits until all processes are ready.
func (g Group) AwaitReady() error { return g.each((*Process).AwaitReady) }

func (g Group) each(do func(*Process) error) error {
	for _, p := range g {
		if err := do(p); err != nil {
			return err
		}
	}
	return nil
}

// Kill kills the running processes at the same time, and waits until they are gone.
func (g Group) Kill() {
	running := slices.DeleteFunc(slices.Clone(g), func(p *Process) bool { return !p.Running() })
	for _, p := range running {
		_ = syscall.Kill(-p.PID(), syscall.SIGKILL) // it may just have ended
	}
	for _, p := range running {
		<-p.ended
	}
}

// Stop shuts the processes down at the same time. It fails if one had ended before.
func (g Group) Stop() (err error) {
	for _, p := range g {
		err = errors.Join(err, p.Signal(syscall.SIGTERM))
	}
	for _, p := range g {
		err = errors.Join(err, p.Exits(0))
	}
	return err
}

// Log returns the logs of all processes.
func (g Group) Log() (log string) {
	for _, p := range g {
		log += p.Log.String()
	}
	return log
}

// Log collects output. It is safe for concurrent use.
type Log struct {
	mu   sync.Mutex
	text strings.Builder
}

// Write implements io.Writer.
func (l *Log) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

// String returns all output so far.
func (l *Log) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}
