package rivals

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// processes are the programs of a server, and all that came of them.
type processes struct{ started []*process }

type process struct {
	*exec.Cmd
	log   string // the file with what it says
	ended chan struct{}
}

// startMax is how long a server may take until it serves.
const startMax = time.Minute

// command says how to start a program.
type command struct {
	program   string
	arguments []string
	dir       string // where it runs and logs
	env       []string
	// user is who runs it if we are root, for programs that root may not run.
	user string
}

// run starts a program and waits until something listens at all the addresses.
func (p *processes) run(ctx context.Context, c command, addresses ...string) error {
	started, err := c.start()
	if err != nil {
		return err
	}
	p.started = append(p.started, started)
	ctx, cancel := context.WithTimeout(ctx, startMax)
	defer cancel()
	for _, address := range addresses {
		if err := started.listens(ctx, address); err != nil {
			return fmt.Errorf("%s: %w: %s", filepath.Base(c.program), err, started.lastWords())
		}
	}
	return nil
}

func (c *command) start() (*process, error) {
	p := &process{Cmd: exec.Command(c.program, c.arguments...), ended: make(chan struct{})}
	p.log = filepath.Join(c.dir, filepath.Base(c.program)+".log")
	log, err := os.OpenFile(p.log, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	if err != nil {
		return nil, err
	}
	defer func() { _ = log.Close() }()
	p.Dir, p.Stdout, p.Stderr, p.Env = c.dir, log, log, append(os.Environ(), c.env...)
	if p.SysProcAttr, err = as(c.user); err != nil {
		return nil, err
	}
	if err := p.Start(); err != nil {
		return nil, err
	}
	go func() {
		_ = p.Wait() // it is killed, or its log says why
		close(p.ended)
	}()
	return p, nil
}

// as has a process run by another user, if we are root.
func as(name string) (*syscall.SysProcAttr, error) {
	if name == "" || os.Getuid() != 0 {
		return nil, nil
	}
	uid, gid, err := identity(name)
	if err != nil {
		return nil, err
	}
	return &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}}, nil
}

func identity(name string) (uid, gid int, err error) {
	u, err := user.Lookup(name)
	if err != nil {
		return 0, 0, err
	}
	uid, err = strconv.Atoi(u.Uid)
	if err == nil {
		gid, err = strconv.Atoi(u.Gid)
	}
	return uid, gid, err
}

// listens waits until an address takes connections.
func (p *process) listens(ctx context.Context, address string) error {
	for {
		c, err := net.Dial("tcp", address)
		if err == nil {
			return c.Close()
		}
		select {
		case <-p.ended:
			return errors.New("exited during startup")
		case <-ctx.Done():
			return fmt.Errorf("not listening on %s: %w", address, ctx.Err())
		case <-time.After(20 * time.Millisecond):
		}
	}
}

// until tries something again until it succeeds, for as long as a server may take to
// start.
func until(ctx context.Context, try func() error) error {
	ctx, cancel := context.WithTimeout(ctx, startMax)
	defer cancel()
	for {
		err := try()
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(20 * time.Millisecond):
		}
	}
}

// lastWords are the end of what it logged.
func (p *process) lastWords() string {
	b, _ := os.ReadFile(p.log)
	return string(bytes.TrimSpace(b[max(0, len(b)-500):]))
}

// lastWords are those of the program that was started last.
func (p *processes) lastWords() string {
	if len(p.started) == 0 {
		return ""
	}
	return p.started[len(p.started)-1].lastWords()
}

// pids are all processes that run now.
func (p *processes) pids() []int {
	var pids []int
	for _, s := range p.started {
		select {
		case <-s.ended:
		default:
			pids = append(pids, s.Process.Pid)
		}
	}
	for i := 0; i < len(pids); i++ {
		threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pids[i]))
		for _, file := range threads {
			b, _ := os.ReadFile(file) // a thread that has ended has none
			for _, field := range strings.Fields(string(b)) {
				if child, err := strconv.Atoi(field); err == nil && !slices.Contains(pids, child) {
					pids = append(pids, child)
				}
			}
		}
	}
	return pids
}

// freeze stops all of them where they are, and waits until every thread stands.
func (p *processes) freeze() error {
	pids := p.pids()
	signal(pids, syscall.SIGSTOP)
	for until := time.Now().Add(startMax); time.Now().Before(until); time.Sleep(time.Millisecond) {
		if !slices.ContainsFunc(pids, moves) {
			return nil
		}
	}
	return errors.New("the server did not pause after SIGSTOP")
}

// moves says whether some thread of a process is not stopped.
func moves(pid int) bool {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", pid))
	return slices.ContainsFunc(threads, func(file string) bool {
		b, err := os.ReadFile(file)
		return err == nil && !bytes.Contains(b, []byte(") T ")) && !bytes.Contains(b, []byte(") Z "))
	})
}

// kill ends all of them at once, as kill -9 does, and waits until they are gone.
func (p *processes) kill() {
	pids := p.pids()
	signal(pids, syscall.SIGKILL)
	for _, s := range p.started {
		<-s.ended
	}
	for _, pid := range pids { // those that were not ours to wait for
		for until := time.Now().Add(5 * time.Second); syscall.Kill(pid, 0) == nil && time.Now().Before(until); {
			time.Sleep(5 * time.Millisecond)
		}
	}
	p.started = nil
}

func signal(pids []int, s syscall.Signal) {
	for _, pid := range pids {
		_ = syscall.Kill(pid, s) // it may have ended
	}
}

// clockTick is the unit of CPU times in /proc.
const clockTick = 10 * time.Millisecond

// cpu adds up what all processes have taken so far, those that have ended included.
func (p *processes) cpu() (time.Duration, error) {
	var sum time.Duration
	for _, pid := range p.pids() {
		b, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
		if err != nil {
			continue // it has ended, and its parent has its times
		}
		// Behind the name, which may hold anything: utime, stime, cutime and cstime.
		fields := strings.Fields(string(b[bytes.LastIndexByte(b, ')')+1:]))
		for _, field := range fields[11:15] {
			ticks, err := strconv.ParseUint(field, 10, 64)
			if err != nil {
				return sum, fmt.Errorf("/proc/%d/stat: %w", pid, err)
			}
			sum += time.Duration(ticks) * clockTick
		}
	}
	return sum, nil
}

// freeAddresses finds addresses of 127.0.0.1 that nobody listens at, below the ports
// that the kernel gives to clients.
func freeAddresses(n int) ([]string, error) {
	var addresses []string
	for range 1000 {
		l, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", 12000+rand.IntN(20000)))
		if err != nil {
			continue // taken
		}
		defer func() { _ = l.Close() }()
		if addresses = append(addresses, l.Addr().String()); len(addresses) == n {
			return addresses, nil
		}
	}
	return nil, errors.New("no free ports")
}

// port is that of an address.
func port(address string) string {
	_, p, _ := net.SplitHostPort(address)
	return p
}
