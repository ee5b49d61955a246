package bench

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/parleychat/parley/bench/slowlink"
)

// delayMax is the longest delay of a link or a log. With more, a server counts its peers or its disk as failed.
const delayMax = 500 * time.Millisecond

func (o *GatewayOptions) checkDelays() error {
	switch {
	case min(o.RoundTrip, o.LogDelay) < 0 || max(o.RoundTrip, o.LogDelay) > delayMax:
		return fmt.Errorf("%w: --round-trip (%v) and --log-delay (%v) must be between 0 and %v", ErrOptions, o.RoundTrip, o.LogDelay, delayMax)
	case o.RoundTrip > 0 && (o.Replicas == 0 || o.overloads()):
		return fmt.Errorf("%w: --round-trip requires --replicas, and cannot be combined with the crowd and steps shapes", ErrOptions)
	case o.LogDelay > 0 && (o.Backend != BackendServer || o.Replicas > 0 || len(o.Baselines) > 0 || o.overloads()):
		return fmt.Errorf("%w: --log-delay requires --backend server, "+
			"and cannot be combined with --replicas, --baseline or the crowd and steps shapes", ErrOptions)
	}
	return nil
}

// slowLogArguments returns the arguments with which strace runs a server and delays its log, which is written with pwrite64.
// With -D the server keeps the ID of the started process, so signals and measurements reach it and not strace.
func slowLogArguments(delay time.Duration, program string, arguments []string) []string {
	return append([]string{
		"-D", "-f", "--seccomp-bpf", "-qq", "-o", "/dev/null", "-e", "trace=pwrite64",
		"-e", fmt.Sprint("inject=pwrite64:delay_exit=", delay.Microseconds()), program,
	}, arguments...)
}

// addLogDelay adds the mean time of a log write, as the server measured it. It fails if the delay did not reach the log.
func (r *gatewayRun) addLogDelay(before, after *glance) error {
	const sum, count = "parley_wal_sync_seconds_sum", "parley_wal_sync_seconds_count"
	writes := after.told[count] - before.told[count]
	if r.LogDelay == 0 || writes <= 0 || r.target != BackendServer {
		return nil
	}
	mean := (after.told[sum] - before.told[sum]) / writes
	if mean < r.LogDelay.Seconds() {
		return fmt.Errorf("--log-delay %v had no effect: a log write took %.1f ms", r.LogDelay, 1000*mean)
	}
	r.metrics["log_write_ms"] = 1000 * mean
	return nil
}

// startDistantNodes is startNodes for nodes that listen on some addresses, and reach each other only through delaying proxies.
func startDistantNodes(ctx context.Context, o ServerOptions, listen []string) (started nodes, list string, err error) {
	var links []*slowlink.Link
	defer func() {
		for _, l := range links[len(started):] { // the others end with their nodes
			l.Close()
		}
	}()
	var peers []string
	for _, address := range listen {
		l, err := slowlink.Open(address, o.roundTrip)
		if err != nil {
			return nil, "", fmt.Errorf("start a delaying proxy: %w", err)
		}
		links, peers = append(links, l), append(peers, l.Address())
	}
	common, list := o.Arguments, strings.Join(peers, ",")
	for i, l := range links {
		o.Arguments = append(slices.Clone(common), "--peers", list, "--cluster-listen", listen[i], "--cluster-advertise", l.Address())
		s, err := StartServer(ctx, o)
		if err != nil {
			return started, "", err
		}
		s.link, started = l, append(started, s)
	}
	return started, list, nil
}

func (s *Server) closeLink() {
	if s.link != nil {
		s.link.Close()
	}
}
