package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/parleychat/parley/bench/sockets"
)

// overloadRun is a run of the crowd or steps shape. Its singles are the quiet users.
type overloadRun struct {
	gatewayRun
	pinned []int   // the servers' cores
	doomed *Server // the node that a cluster loses before the load
	rows   []Row
}

func (o *GatewayOptions) overload(ctx context.Context) (*Report, error) {
	r := &overloadRun{gatewayRun: gatewayRun{GatewayOptions: o, target: BackendServer, metrics: map[string]float64{}}}
	load := r.steps
	if o.Shape == shapeCrowd {
		load = r.crowd
	}
	err := r.startAll(ctx)
	if err == nil {
		err = load(ctx)
	}
	stop := r.nodes.stop
	if o.Replicas > 0 {
		stop = r.nodes.kill
	}
	if err := errors.Join(err, r.crews.end(), r.singles.end(), stop()); err != nil {
		return nil, err
	}
	r.metrics["violations"] = float64(r.count)
	return &Report{
		Schema: schema, Command: command(), Commit: commit(), Machine: thisMachine(o.dataParent()), ForeignCPU: r.foreign,
		Params: o.overloadParams(), Metrics: r.metrics, Rows: r.rows, Violations: r.flaws,
	}, nil
}

// startAll starts the servers and the clients, on separate cores if there are enough.
func (r *overloadRun) startAll(ctx context.Context) error {
	var others []int
	r.pinned, others = splitCores(r.serverCores())
	if err := onCores(r.pinned, func() error { return r.startServers(ctx) }); err != nil {
		return err
	}
	survivors := slices.DeleteFunc(slices.Clone(r.nodes), func(s *Server) bool { return s == r.doomed })
	load, quiet := r.overloadCrews()
	aim := func(c *sockets.Options, s *Server) {
		c.Address, c.Keys, c.Certificate = s.address, s.access().KeyFile, string(s.certificate)
	}
	for i := range load {
		aim(&load[i], survivors[i%len(survivors)])
	}
	aim(&quiet, survivors[0])
	return onCores(others, func() (err error) {
		r.crews, err = startCrews(ctx, r.Executable, load)
		if err == nil {
			r.singles, err = startCrews(ctx, r.Executable, []sockets.Options{quiet})
		}
		return err
	})
}

func (r *overloadRun) startServers(ctx context.Context) (err error) {
	o := ServerOptions{Executable: cmp.Or(r.Server, r.Executable), Parent: r.Data, Arguments: r.Serve, TLS: true, key: r.Certificate}
	if r.Replicas > 0 {
		r.nodes, err = startCluster(ctx, o, r.Replicas)
		if err != nil {
			return err
		}
		r.server = r.nodes[0]
		r.doomed, err = r.nodes.leader(ctx)
		return err
	}
	if r.Gateways > 0 {
		o.Arguments = append(slices.Clone(r.Serve), "--gateways", strconv.Itoa(r.Gateways))
	}
	r.server, err = StartServer(ctx, o)
	if err == nil {
		r.nodes = nodes{r.server}
	}
	return err
}

// setUp gives commands of the set-up, in which nothing may go wrong.
func setUp(all crews, commands ...string) error {
	for _, command := range commands {
		h, err := all.ask(command)
		if err != nil {
			return err
		}
		if h.Flaws > 0 {
			return fmt.Errorf("set-up failed at %q: %q", command, h.Words)
		}
	}
	return nil
}

// disrupt kills the doomed node of a cluster, or restarts a standalone server for a crowd. It waits until all are ready.
func (r *overloadRun) disrupt(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeout(ctx, startMax)
	defer cancel()
	if r.doomed != nil {
		r.nodes = slices.DeleteFunc(r.nodes, func(s *Server) bool { return s == r.doomed })
		r.server = r.nodes[0]
		err = nodes{r.doomed}.kill()
		if err == nil {
			_, err = r.nodes.leader(ctx)
		}
	} else if r.Shape == shapeCrowd {
		err = onCores(r.pinned, func() error { return r.server.Restart(ctx, syscall.SIGTERM) })
	}
	for _, s := range r.nodes {
		for err == nil && !s.ready(ctx) {
			err = sleep(ctx, 20*time.Millisecond)
		}
	}
	return err
}

// measure limits the servers' CPU, starts the quiet users, the probes and the load, and calls wait. Then it lifts the limit.
func (r *overloadRun) measure(ctx context.Context, command string, wait func() error) (err error) {
	if err := r.disrupt(ctx); err != nil {
		return err
	}
	if err := setUp(r.singles, "connect", "make"); err != nil {
		return err
	}
	probes := newProbes(ctx, r.nodes)
	for _, s := range r.nodes {
		if r.CPU == 0 {
			break
		}
		lift, limitErr := limitCPU(s, r.CPU)
		if limitErr != nil {
			return fmt.Errorf("--cpu needs the right to create a cgroup: %w", limitErr)
		}
		defer func() { err = errors.Join(err, lift()) }()
	}
	before := r.glance()
	if err := errors.Join(setUp(r.singles, "load"), setUp(r.crews, command)); err != nil {
		return err
	}
	stopProbes := probes.start(ctx)
	err = wait()
	after := r.glance()
	stopProbes(r.metrics)
	seconds := after.server.at.Sub(before.server.at).Seconds()
	r.metrics["server_cpu_s"] = (after.server.cpu - before.server.cpu).Seconds()
	r.metrics["server_cores"] = r.metrics["server_cpu_s"] / seconds
	r.metrics["harness_cores"] = (after.clients.cpu - before.clients.cpu).Seconds() / seconds
	r.metrics["rss_mb"] = float64(r.nodes.peakMemory()) / (1 << 20)
	r.foreign = after.foreignSince(&before)
	return err
}

// glance is read without the metrics, which an overloaded server may not deliver.
func (r *overloadRun) glance() glance {
	machine, _ := machineCPU()
	return glance{server: footprintOf(r.nodes.pids()), clients: footprintOf(append(r.crews.pids(), r.singles.pids()...)), machine: machine}
}

// finish ends the load with a command, waits for the quiet users' last messages, and adds what both shapes report.
// The load's earlier tallies are in load.
func (r *overloadRun) finish(command string, load *heard) (course, quietCourse *sockets.Course, err error) {
	last, err := r.crews.ask(command)
	if err != nil {
		return nil, nil, err
	}
	load.join(last)
	quiet, err := r.singles.ask("stop")
	if err != nil {
		return nil, nil, err
	}
	r.count, r.flaws = load.Flaws+quiet.Flaws, slices.Concat(load.Words, quiet.Words)
	m := r.metrics
	m["dials"], m["refused"], m["quiet_refused"] = float64(last.Course.Dials), float64(load.Refused), float64(quiet.Refused)
	addCauses(m, last.Course.Causes)
	addCauses(m, quiet.Course.Causes)
	m["quiet_lost_connections"] = float64(quiet.Lost)
	addPercentiles(m, "quiet", quiet.deliver)
	addPercentiles(m, "late", load.late)
	return &last.Course, &quiet.Course, nil
}
