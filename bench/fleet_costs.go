package bench

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	ports "github.com/parleychat/parley/internal/base/child"
)

// FleetOptions describe a run of Fleet.
type FleetOptions struct {
	// Layouts are the clusters to compare with the first, as NODESxSHARDS[+redis][@PROGRAM].
	Layouts []string
	Rounds  int
	TLS     bool // for clients and between the nodes

	Users, Conversations int           // Conversations is that of each user, and even
	ReturnRate, Rate     float64       // returning users and messages a second; 0 omits that part
	Warmup, Duration     time.Duration // of each of the two loads
	Settle, Idle         time.Duration // the pause after the loads, and the idle time that is measured; 0 omits it

	// A high rate adds a fixed and a marginal cost, and their error at the check rate, whose default is halfway.
	HighRate, CheckRate             float64
	HighReturnRate, CheckReturnRate float64

	Serve      []string  // more arguments of the servers
	Executable string    // of parley, for the layouts that name no program
	Data       string    // parent of the servers' directories; default: that of temporary files
	Progress   io.Writer // may be nil
}

const (
	fleetReplicas  = 3
	fleetShardsMax = 4096
)

// fleetLayout is one of FleetOptions.Layouts.
type fleetLayout struct {
	layout
	redis         bool
	name, program string
}

// Check refuses, as ErrOptions, a run that makes no sense.
func (o FleetOptions) Check() error {
	returnRate := max(o.ReturnRate, o.HighReturnRate, o.CheckReturnRate)
	switch {
	case len(o.Layouts) == 0 || o.Rounds < 1:
		return fmt.Errorf("%w: --layouts must not be empty, and --pairs must be at least 1", ErrOptions)
	case o.Conversations < 2 || o.Conversations%2 != 0 || o.Users <= o.Conversations || o.Users%2 != 0:
		return fmt.Errorf("%w: --conversations (%d) and --users (%d) must be even and positive, with more users",
			ErrOptions, o.Conversations, o.Users)
	case o.Duration <= 0 || min(o.Warmup, o.Settle, o.Idle) < 0 || min(o.Rate, o.ReturnRate) < 0:
		return fmt.Errorf("%w: --duration must be positive, and no other time or rate may be negative", ErrOptions)
	case returnRate*returnStay.Seconds()*1.5 > float64(o.Users):
		return fmt.Errorf("%w: at a return rate of %g, %d --users would return while they are still connected",
			ErrOptions, returnRate, o.Users)
	}
	_, err := o.layouts()
	return cmp.Or(err, o.messageRates().validate(), o.returnRates().validate())
}

func (o *FleetOptions) layouts() (all []fleetLayout, err error) {
	for _, text := range o.Layouts {
		var l fleetLayout
		size, program, other := strings.Cut(text, "@")
		size, l.redis = strings.CutSuffix(size, "+redis")
		_, err := fmt.Sscanf(size, "%dx%d", &l.nodes, &l.shards)
		lacksProgram := other && program == ""
		if err != nil || size != fmt.Sprintf("%dx%d", l.nodes, l.shards) || lacksProgram ||
			l.nodes < fleetReplicas || l.nodes > layoutNodesMax || l.shards < 1 || l.shards > fleetShardsMax {
			return nil, fmt.Errorf("%w: layout %q must be NODESxSHARDS[+redis][@PROGRAM], with %d to %d nodes and 1 to %d shards",
				ErrOptions, text, fleetReplicas, layoutNodesMax, fleetShardsMax)
		}
		l.name, l.program = fmt.Sprintf("nodes%d-shards%d", l.nodes, l.shards), o.Executable
		if l.redis {
			l.name += "-redis"
		}
		if other {
			l.name, l.program = l.name+"-"+filepath.Base(program), program
		}
		all = append(all, l)
	}
	return all, nil
}

// Fleet measures what a returning user, a message and idling cost in clusters of real nodes, summed
// over the nodes. The report has a row of medians for each layout, and its ratios divide a layout's
// cost by the first one's in the same round.
func Fleet(ctx context.Context, o FleetOptions) (*Report, error) {
	if err := o.Check(); err != nil {
		return nil, err
	}
	layouts, _ := o.layouts() // Check has parsed them
	report := &Report{
		Schema: schema, Command: command(), Commit: commit(), Machine: thisMachine((&GatewayOptions{Data: o.Data}).dataParent()),
		Metrics: map[string]float64{"violations": 0, "load_average_before": loadAverage()}, Baselines: map[string]map[string]float64{},
		Params: map[string]any{
			"rounds": o.Rounds, "tls": o.TLS, "replicas": fleetReplicas, "users": o.Users, "conversations": o.Conversations, "size": fleetBodySize,
			"rate": o.Rate, "return_rate": o.ReturnRate, "warmup_s": o.Warmup.Seconds(), "duration_s": o.Duration.Seconds(),
			"settle_s": o.Settle.Seconds(), "idle_s": o.Idle.Seconds(),
		},
	}
	o.messageRates().addParams(report.Params)
	o.returnRates().addParams(report.Params)
	rounds := make([][]*Report, len(layouts))
	for round := range o.Rounds {
		for i, l := range layouts {
			r := &fleetRun{FleetOptions: &o, fleetLayout: l, metrics: map[string]float64{}}
			r.say("round %d of %d: %s", round+1, o.Rounds, o.Layouts[i])
			if err := r.run(ctx); err != nil {
				return nil, fmt.Errorf("%s: %w", o.Layouts[i], err)
			}
			rounds[i], report.ForeignCPU = append(rounds[i], &Report{Metrics: r.metrics}), max(report.ForeignCPU, r.foreign)
		}
	}
	for i, l := range layouts {
		m := medians(rounds[i])
		for name, of := range map[string]string{
			"cpu_ratio":        "cpu_us_per_msg",
			"return_cpu_ratio": "cpu_us_per_return",
			"idle_cpu_ratio":   "idle_cores",
		} {
			addRatio(m, name, of, rounds[i], rounds[0], divide)
		}
		report.Rows = append(report.Rows, Row{l.name, m})
	}
	report.Metrics["load_average_after"] = loadAverage()
	return report, nil
}

// fleetRun measures one layout once.
type fleetRun struct {
	*FleetOptions
	fleetLayout
	servers  nodes
	redisPID int
	metrics  map[string]float64
	foreign  float64
}

func (r *fleetRun) say(format string, args ...any) {
	(&GatewayOptions{Progress: r.Progress}).say(format, args...)
}

func (r *fleetRun) run(ctx context.Context) (err error) {
	dir, err := os.MkdirTemp(r.Data, "parley-bench-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	arguments := slices.Clone(r.Serve)
	if r.shards > 256 {
		arguments = append(arguments, "--partitions", strconv.Itoa(r.shards))
	}
	if r.TLS {
		if err := r.secure(ctx, filepath.Join(dir, "credentials")); err != nil {
			return err
		}
		arguments = append(arguments, "--tls-cert", filepath.Join(r.credentials, "tls.crt"), "--tls-key", filepath.Join(r.credentials, "tls.key"))
	}
	if r.redis {
		port, err := ports.FreePort()
		if err != nil {
			return err
		}
		redis := exec.CommandContext(ctx, "redis-server", "--bind", "127.0.0.1", "--port", strconv.Itoa(port), "--save", "", "--dir", dir)
		if err := redis.Start(); err != nil {
			return fmt.Errorf("+redis requires redis-server: %w", err)
		}
		defer func() { _, _ = redis.Process.Kill(), redis.Wait() }() // it holds nothing of value
		r.redisPID, arguments = redis.Process.Pid, append(arguments, "--redis", fmt.Sprint("127.0.0.1:", port))
	}
	began := time.Now()
	r.servers, err = r.start(ctx, ServerOptions{Executable: r.program, Parent: r.Data, Arguments: arguments}, fleetReplicas)
	if err == nil {
		r.metrics["start_s"] = time.Since(began).Seconds()
		r.say("  started in %.1f s; admin port of the first node: %s", r.metrics["start_s"], r.servers[0].Admin())
		err = r.measure(ctx)
		if err != nil {
			err = fmt.Errorf("%w\nthe first node's log ends with:\n%s", err, r.servers[0].errors)
		}
	}
	return errors.Join(err, r.servers.kill())
}

// secure makes cluster credentials. Their certificate also serves the clients.
func (r *fleetRun) secure(ctx context.Context, dir string) error {
	if err := createCredentials(ctx, r.program, dir); err != nil {
		return err
	}
	ca, err := os.ReadFile(filepath.Join(dir, "ca.crt"))
	r.credentials, r.clientTLS = dir, &tls.Config{RootCAs: x509.NewCertPool(), ServerName: "parley-cluster", MinVersion: tls.VersionTLS13}
	r.clientTLS.RootCAs.AppendCertsFromPEM(ca)
	return err
}

func (r *fleetRun) measure(ctx context.Context) error {
	began := time.Now()
	users, err := newFleetUsers(ctx, r)
	if err != nil {
		return fmt.Errorf("create users and conversations: %w", err)
	}
	r.metrics["setup_s"] = time.Since(began).Seconds()
	r.say("  created users and conversations in %.1f s", r.metrics["setup_s"])
	if r.ReturnRate > 0 {
		m, err := r.load(ctx, r.ReturnRate, users.comeBack)
		if err != nil {
			return fmt.Errorf("returning users: %w", err)
		}
		for name, value := range m {
			if part, ok := strings.CutSuffix(name, "_per_msg"); ok {
				r.metrics[part+"_per_return"] = value
			}
		}
		r.metrics["returns_per_s"], r.metrics["return_server_cores"] = m["msgs_per_s"], m["server_cores"]
		r.metrics["states_per_return"] = float64(users.listed.Load()) / float64(users.syncs.Load())
		r.say("  returning user: %.0f µs, %.1f conversations listed", m["cpu_us_per_msg"], r.metrics["states_per_return"])
		if err := r.fit(ctx, r.returnRates(), m, users.comeBack); err != nil {
			return fmt.Errorf("returning users: %w", err)
		}
	}
	if r.Rate > 0 {
		var m map[string]float64
		if err := users.online(ctx, func() (err error) {
			m, err = r.load(ctx, r.Rate, users.message)
			if err != nil {
				return err
			}
			return r.fit(ctx, r.messageRates(), m, users.message)
		}); err != nil {
			return fmt.Errorf("messages: %w", err)
		}
		maps.Copy(r.metrics, m)
		r.say("  message: %.0f µs, delivery p50 %.3g, p99 %.3g ms", m["cpu_us_per_msg"], m["deliver_ms_p50"], m["deliver_ms_p99"])
	}
	if r.Idle == 0 {
		return nil
	}
	if err := sleep(ctx, r.Settle); err != nil {
		return err
	}
	before := footprintOf(r.servers.pids())
	err = sleep(ctx, r.Idle)
	after := footprintOf(r.servers.pids())
	r.metrics["idle_cores"] = (after.cpu - before.cpu).Seconds() / after.at.Sub(before.at).Seconds()
	r.metrics["idle_rss_mb"] = float64(after.resident) / (1 << 20)
	r.say("  idle: %.3f cores, %.0f MiB", r.metrics["idle_cores"], r.metrics["idle_rss_mb"])
	return err
}

// load starts operations at a rate, and returns their costs under the names of a message's.
func (r *fleetRun) load(ctx context.Context, rate float64, operation fleetOperation) (map[string]float64, error) {
	roles := r.roles(ctx, r.servers)
	l := startOpenLoop(ctx, rate, openLoopMax, r.Warmup, operation)
	read := func() (each []usage, redis time.Duration, done int64) {
		for _, s := range r.servers {
			u, _ := s.used() // a node that has exited fails the run at its end
			each = append(each, u)
		}
		return each, footprintOf([]int{r.redisPID}).cpu, l.done.Load()
	}
	_ = sleep(l.ctx, r.Warmup) // stop returns the cause
	before, redisBefore, doneBefore := read()
	steady := r.servers.steadyWrites(l.ctx, r.Duration)
	after, redis, done := read()
	if err := l.stop(); err != nil {
		return nil, err
	} else if done == doneBefore {
		return nil, fmt.Errorf("none was completed in %v; use a longer --duration or --warmup", r.Duration)
	}
	if !slices.Equal(roles, r.roles(ctx, r.servers)) {
		roles = nil
	}
	var servers time.Duration
	for i := range after {
		servers += after[i].server - before[i].server
	}
	n, seconds, harness := float64(done-doneBefore), after[0].at.Sub(before[0].at).Seconds(), after[0].harness-before[0].harness
	m := map[string]float64{
		"msgs_per_s": n / seconds, "cpu_us_per_msg": float64(servers.Microseconds()) / n, "server_cores": servers.Seconds() / seconds,
		"harness_cores": harness.Seconds() / seconds, "rss_mb": float64(r.servers.peakMemory()) / (1 << 20),
	}
	addPercentiles(m, "deliver", l.latency)
	redis -= redisBefore
	if r.redis {
		m["redis_cpu_us_per_msg"] = float64(redis.Microseconds()) / n
	}
	addNodes(m, before, after, steady, n, roles)
	others := after[0].machine - before[0].machine - servers - harness - redis
	r.foreign = max(r.foreign, 100*others.Seconds()/seconds/float64(thisMachine("").Cores))
	return m, nil
}
