package bench

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/parleychat/parley/bench/sockets"
)

// The troubles that a load of Gateway can meet.
const (
	TroubleStorm   = "storm"   // every connection is reset at once, and comes back at once
	TroubleGateway = "gateway" // a process with sockets is killed
	TroubleUpgrade = "upgrade" // every process is replaced, one after the other
	TroubleStore   = "store"   // the process with the store is killed
	TroubleKill    = "kill"    // a single-process server is killed and started again

	// TroubleFailover kills the leader of a cluster, and all clients reconnect to the other nodes at once.
	TroubleFailover = "failover"
)

// Troubles are the names of all.
var Troubles = []string{TroubleStorm, TroubleGateway, TroubleUpgrade, TroubleStore, TroubleKill, TroubleFailover, troubleBan, troublePaste}

// trouble makes it, and waits until everybody is connected again. What is lost by
// it must be sent again by the rules of the protocol, and nothing else.
func (r *gatewayRun) trouble(ctx context.Context) (*heard, error) {
	if _, err := r.ask("mark"); err != nil { // from here on it counts who is lost
		return nil, err
	}
	command, err := "back", error(nil)
	switch r.Trouble {
	case TroubleStorm:
		command = "storm " + strconv.Itoa(sockets.UsersMax)
	case TroubleGateway, TroubleStore:
		err = r.kill(ctx, r.Trouble)
	case TroubleKill:
		err = r.crash(ctx)
	case TroubleFailover:
		command, err = r.failOver(ctx)
	case TroubleUpgrade:
		err = r.upgrade(ctx)
	}
	if err != nil {
		return nil, err
	}
	h, err := r.ask(command)
	if err != nil {
		return nil, err
	}
	r.metrics["back_ms"], r.metrics["turned_away"] = h.BackMs, float64(h.Turned)
	r.say("  %s: %d connections lost, all reconnected after %.0f ms; %d handshakes deferred", r.Trouble, h.Lost, h.BackMs, h.Turned)
	if r.Trouble == TroubleStore && h.Lost > 0 {
		r.flaw(int(h.Lost), "disconnected: %d connections were lost when the store was killed", h.Lost)
	}
	return h, nil
}

// crash kills the server, and measures the time until a new process is ready.
func (r *gatewayRun) crash(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, startMax)
	defer cancel()
	r.metrics["replay_mb"] = r.server.metrics(ctx)["parley_engine_checkpoint_debt_bytes"] / (1 << 20)
	killed := time.Now()
	err := r.server.Restart(ctx, syscall.SIGKILL)
	for err == nil && !r.server.ready(ctx) {
		err = sleep(ctx, 10*time.Millisecond)
	}
	if err != nil {
		return fmt.Errorf("recover after the kill: %w", err)
	}
	r.metrics["recovery_s"] = time.Since(killed).Seconds()
	return sleep(ctx, noticed)
}

// noticed is how long clients are given to see that their connection has ended.
const noticed = 500 * time.Millisecond

// kill ends one process of a kind, without a word, and waits for the next.
func (r *gatewayRun) kill(ctx context.Context, kind string) error {
	pids := r.processes(kind)
	if len(pids) == 0 {
		return fmt.Errorf("%w: the server has no separate %s process; set --gateways", ErrOptions, kind)
	}
	if err := syscall.Kill(pids[0], syscall.SIGKILL); err != nil {
		return err
	}
	return r.replaced(ctx, pids[:1], len(pids))
}

// upgrade has the server replace all its processes.
func (r *gatewayRun) upgrade(ctx context.Context) error {
	gateways, store := r.processes("gateway"), r.processes("store")
	if err := syscall.Kill(r.server.pid(), syscall.SIGHUP); err != nil {
		return err
	}
	return r.replaced(ctx, append(gateways, store...), len(gateways)+len(store))
}

// replacedMax is how long it may take until processes are replaced.
const replacedMax = 2 * time.Minute

// replaced waits until some processes are gone, and there are as many again.
func (r *gatewayRun) replaced(ctx context.Context, old []int, count int) error {
	for until := time.Now().Add(replacedMax); time.Now().Before(until); {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-r.server.exited:
			return fmt.Errorf("%s: the server exited: %s", r.Trouble, r.server.errors)
		case <-time.After(50 * time.Millisecond):
		}
		now := append(r.processes("gateway"), r.processes("store")...)
		gone := !slices.ContainsFunc(old, func(pid int) bool { return slices.Contains(now, pid) })
		if gone && len(now) >= count {
			return sleep(ctx, noticed)
		}
	}
	return fmt.Errorf("%s: processes %v were not replaced within %v", r.Trouble, old, replacedMax)
}

// processes are those of the server that run one of its commands.
func (r *gatewayRun) processes(command string) (pids []int) {
	for _, pid := range family(r.server.pid()) {
		line, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid)) // it may be gone
		if arguments := bytes.Split(line, []byte{0}); len(arguments) > 1 && string(arguments[1]) == command {
			pids = append(pids, pid)
		}
	}
	return pids
}
