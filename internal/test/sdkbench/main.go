// Command sdkbench measures a server under users of the Go SDK, who send delivered and read
// receipts separately, as an app does. It prints one line of JSON, and requires Linux.
//
//	go run ./internal/test/sdkbench --server bin/parley --rate 600
//	go run ./internal/test/sdkbench --server bin/parley --lone --nodes 3
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"
)

type options struct {
	program          string
	nodes, users     int
	rate             float64
	lone, rest, tls  bool
	warmup, duration time.Duration
	seed             uint64
}

func main() {
	var o options
	flag.StringVar(&o.program, "server", "bin/parley", "the server program")
	flag.IntVar(&o.nodes, "nodes", 1, "1 for a standalone server, or 3 for a cluster with one shard")
	flag.IntVar(&o.users, "users", 300, "number of users, who chat in pairs")
	flag.Float64Var(&o.rate, "rate", 600, "messages per second of all users, on a Poisson schedule")
	flag.BoolVar(&o.lone, "lone", false, "instead of a schedule, one sender who waits for each acknowledgement")
	flag.BoolVar(&o.rest, "rest", false, "beside the users, a backend sends in a loop through the REST API; in a cluster, to a follower")
	flag.BoolVar(&o.tls, "tls", false, "use TLS for clients and between the nodes")
	flag.DurationVar(&o.warmup, "warmup", 2*time.Second, "load time before the measurement")
	flag.DurationVar(&o.duration, "duration", 7*time.Second, "measurement time")
	flag.Uint64Var(&o.seed, "seed", 1, "random seed of the schedule")
	flag.Parse()
	if err := o.run(); err != nil {
		fmt.Fprintln(os.Stderr, "sdkbench:", err)
		os.Exit(1)
	}
}

func (o options) run() (err error) {
	if (o.nodes != 1 && o.nodes != 3) || o.users < 2 || o.users%2 != 0 || o.rate <= 0 || o.duration <= 0 {
		return errors.New("--nodes must be 1 or 3, --users even and at least 2, and --rate and --duration positive")
	}
	if o.lone {
		o.users = 2
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	dir, err := os.MkdirTemp("", "parley-sdkbench")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	var via transport
	if o.tls {
		via, err = newTLS(ctx, o.program, filepath.Join(dir, "credentials"))
		if err != nil {
			return err
		}
	}
	servers, err := startServers(ctx, o.program, dir, o.nodes, via)
	defer servers.Kill()
	if err != nil {
		return err
	}
	l := &load{options: o}
	ctx, l.fail = context.WithCancelCause(ctx)
	defer l.close()
	if err := l.connect(ctx, servers, via); err != nil {
		return err
	}
	var rest *backend
	if o.rest {
		rest, err = newBackend(ctx, servers[0], filepath.Join(dir, servers[0].Name), via)
		if err != nil {
			return err
		}
	}
	l.from = time.Now().Add(o.warmup)
	l.until = l.from.Add(o.duration)
	l.running.Go(func() { l.send(ctx) })

	sleepUntil(ctx, l.from)
	before, beforeErr := cpuTime(servers)
	if o.rest {
		l.restRate, err = rest.loop(ctx, l.until)
	}
	sleepUntil(ctx, l.until)
	after, afterErr := cpuTime(servers)
	if err := errors.Join(err, beforeErr, afterErr, l.awaitTicks(ctx)); err != nil {
		return err
	}
	return l.print(after - before)
}

// load is the users of a run, and what they measured.
type load struct {
	options
	all         []*user
	from, until time.Time // the measurement window
	fail        context.CancelCauseFunc
	restRate    float64
	running     sync.WaitGroup

	mu                sync.Mutex // guards below, and the users' counts
	finished          bool       // nothing more is sent
	acknowledged      int
	deliveries, ticks []time.Duration
}

func (l *load) inWindow(t time.Time) bool { return !t.Before(l.from) && t.Before(l.until) }

// send sends until the window ends.
func (l *load) send(ctx context.Context) {
	random := rand.New(rand.NewPCG(l.seed, 0))
	for at := time.Now(); at.Before(l.until) && ctx.Err() == nil; {
		if l.lone {
			l.all[0].send(at)
			l.all[0].awaitAcknowledgement(ctx)
			at = time.Now()
			continue
		}
		sleepUntil(ctx, at)
		l.all[random.IntN(len(l.all))].send(at)
		at = at.Add(time.Duration(random.ExpFloat64() / l.rate * float64(time.Second)))
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.finished = true
}

func (l *load) print(cpu time.Duration) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.acknowledged == 0 || len(l.deliveries) == 0 || len(l.ticks) == 0 {
		return errors.New("no message was measured; raise --duration or --rate")
	}
	result := map[string]float64{
		"users":          float64(l.users),
		"duration_s":     l.duration.Seconds(),
		"server_cores":   cpu.Seconds() / l.duration.Seconds(),
		"msgs_per_s":     float64(l.acknowledged) / l.duration.Seconds(),
		"cpu_us_per_msg": float64(cpu.Microseconds()) / float64(l.acknowledged),
	}
	if l.rest {
		result["rest_msgs_per_s"] = l.restRate
		delete(result, "cpu_us_per_msg") // the CPU time includes the backend's sends
	}
	for name, times := range map[string][]time.Duration{"deliver": l.deliveries, "tick": l.ticks} {
		slices.Sort(times)
		for _, p := range []int{50, 99} {
			result[fmt.Sprint(name, "_ms_p", p)] = float64(times[len(times)*p/100].Microseconds()) / 1000
		}
	}
	return json.NewEncoder(os.Stdout).Encode(map[string]any{"metrics": result})
}

func sleepUntil(ctx context.Context, t time.Time) {
	select {
	case <-ctx.Done():
	case <-time.After(time.Until(t)):
	}
}
