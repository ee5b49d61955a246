package pods

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/parleychat/parley/internal/base/child"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/test/server"
)

// restartAfter is the pause before a container that has ended is started again.
const restartAfter = 3 * time.Second

// pod is one pod, from its creation to its deletion.
type pod struct {
	k         *Cluster
	owner     *object // as it was when the pod was created
	container *container
	name, dir string
	ip        netip.Addr
	labels    map[string]string
	log       *server.Log
	ctx       context.Context // ends when the deletion begins
	stop      context.CancelFunc
	gone      chan struct{}

	// Owned by run.
	sandbox *server.Process // holds the namespaces
	status  int             // of the last container

	ready, killed atomic.Bool // killed: it gets no grace period
}

func (p *pod) serves() bool { return p.ready.Load() && p.ctx.Err() == nil }

func (p *pod) stateful() bool { return p.owner.Kind == "StatefulSet" }

// address returns that of a named port.
func (p *pod) address(port string) string {
	for _, named := range p.container.Ports {
		if named.Name == port {
			port = fmt.Sprint(named.Number)
		}
	}
	return p.ip.String() + ":" + port
}

func (p *pod) note(format string, args ...any) {
	_, _ = fmt.Fprintf(p.log, "--- %s %s\n", time.Now().Format("15:04:05.000"), fmt.Sprintf(format, args...))
}

// run does what a kubelet does, until the pod is deleted or its Job has ended.
func (p *pod) run() (err error) {
	p.sandbox = &server.Process{Binary: "unshare", Args: []string{"--net", "--uts", "sh", "-c", "echo ready; exec sleep infinity"}}
	if err := p.sandbox.Launch(); err != nil {
		return err
	}
	defer p.sandbox.Kill()
	if _, err := p.sandbox.FirstLine(); err != nil {
		return err
	}
	if err := errors.Join(p.writeFiles(), plug(p.sandbox.PID(), p.name, p.ip)); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, unplug(p.sandbox.PID())) }()
	for {
		if err := p.runContainer(); err != nil || p.ctx.Err() != nil || p.owner.Kind == "Job" {
			return err
		}
		p.k.mu.Lock()
		p.k.restarts++
		p.k.mu.Unlock()
		if !timing.Sleep(p.ctx, restartAfter) {
			return nil
		}
	}
}

func (p *pod) runContainer() error {
	command := p.container.Command
	if len(command) == 0 {
		command = []string{entrypoint}
	}
	process, err := p.process(slices.Concat(command, p.container.Args))
	if err != nil {
		return err
	}
	p.note("starting %s at %s", p.container.Image, p.ip)
	cmd := process.Command(context.Background())
	cmd.Stdout, cmd.Stderr = p.log, p.log
	ended, err := child.Start(cmd)
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(p.ctx)
	var probing sync.WaitGroup
	probing.Go(func() { p.probe(ctx, stop) })
	select {
	case <-ended:
	case <-ctx.Done():
		err = p.terminate(cmd.Process, ended)
	}
	stop()
	probing.Wait()
	p.ready.Store(false)
	p.status = cmd.ProcessState.ExitCode()
	p.note("ended with status %d", p.status)
	return err
}

// terminate fails if the container needs more than its grace period.
func (p *pod) terminate(process *os.Process, ended <-chan struct{}) error {
	defer func() {
		_ = process.Kill() // it has usually ended
		<-ended
	}()
	if p.killed.Load() || p.k.t.Context().Err() != nil {
		return nil
	}
	p.note("sending SIGTERM")
	_ = process.Signal(syscall.SIGTERM) // it may just have ended
	grace := time.Duration(cmp.Or(p.owner.template.Spec.GraceSeconds, 30)) * time.Second
	select {
	case <-ended:
		return nil
	case <-time.After(grace):
		return fmt.Errorf("it did not stop within its grace period of %v", grace)
	}
}

// probe runs the container's probes until ctx ends. It calls kill if the container must be restarted.
func (p *pod) probe(ctx context.Context, kill func()) {
	c, started := p.container, false
	p.repeat(ctx, c.Startup, func(passed bool) bool {
		started = passed
		return false
	})
	if !started {
		kill()
		return
	}
	var liveness sync.WaitGroup
	defer liveness.Wait()
	liveness.Go(func() {
		p.repeat(ctx, c.Liveness, func(passed bool) bool {
			if !passed {
				p.note("the liveness probe has failed")
				kill()
			}
			return passed
		})
	})
	p.repeat(ctx, c.Readiness, func(passed bool) bool {
		if p.ready.Swap(passed) != passed {
			p.note("ready: %v", passed)
		}
		return true
	})
}

// repeat calls result after each success and each run of failures that reaches the threshold, while
// that returns true. A missing probe passes once.
func (p *pod) repeat(ctx context.Context, r *probe, result func(passed bool) bool) {
	if r == nil {
		result(true)
		return
	}
	for failures := 0; ; {
		attempt, cancel := context.WithTimeout(ctx, time.Duration(cmp.Or(r.Timeout, 1))*time.Second)
		err := server.Request(attempt, server.Web, http.MethodGet, "http://"+p.address(r.HTTP.Port)+r.HTTP.Path, "", "", nil)
		cancel()
		failures++
		if err == nil {
			failures = 0
		}
		decided := failures == 0 || failures >= cmp.Or(r.Threshold, 3)
		if ctx.Err() != nil || (decided && !result(err == nil)) || !timing.Sleep(ctx, time.Duration(cmp.Or(r.Period, 10))*time.Second) {
			return
		}
	}
}
