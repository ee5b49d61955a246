package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/parleychat/parley/bench/sockets"
	"github.com/parleychat/parley/internal/base/timing"
)

// gatewayRun is one target under load, once.
type gatewayRun struct {
	*GatewayOptions
	target  string
	away    bool // the deaf ones are
	single  bool // the standalone baseline of a cluster
	server  *Server
	nodes   nodes // the server, or all nodes of a cluster
	crews   crews
	singles crews        // empty without Singles
	room    *roomBackend // of ShapeRoom
	changes *changers    // nil without reactions, edits and joins
	secrets string       // directory of the cluster's TLS credentials
	metrics map[string]float64
	flaws   []string // seen from here
	count   int      // of them
	clients *heard   // the last answer: it has all flaws that clients have seen
	foreign float64
	series  []GatewayInterval
	outbox  float64 // the most bytes that were waiting for all clients
}

// GatewayInterval is a part of a long run.
type GatewayInterval struct {
	At        float64 `json:"at_s"` // when it ended, in seconds since the load was measured
	Messages  float64 `json:"msgs_per_s"`
	P50       float64 `json:"deliver_ms_p50"`
	P99       float64 `json:"deliver_ms_p99"`
	Max       float64 `json:"deliver_ms_max"`
	Connected int     `json:"connected"`
	Resident  float64 `json:"rss_mb"`
}

// run starts a target, puts load on it, and ends it.
func (o *GatewayOptions) run(ctx context.Context, target string) (*Report, error) {
	r := &gatewayRun{GatewayOptions: o, target: target, metrics: map[string]float64{}}
	if target == deafAway {
		r.target, r.away = BackendServer, true
	}
	if target == baselineSingle {
		r.target, r.single = BackendServer, true
	}
	err := r.start(ctx)
	if err == nil {
		err = r.load(ctx)
	}
	stop := r.nodes.stop
	if o.layout.nodes > 0 || o.Trouble == TroubleFailover || o.RoundTrip > 0 {
		stop = r.nodes.kill
	}
	r.changes.close()
	err = errors.Join(err, r.crews.end(), r.singles.end(), stop(), os.RemoveAll(r.secrets))
	if err != nil {
		return nil, err
	}
	r.metrics["violations"] = float64(r.count + r.clients.Flaws)
	addCauses(r.metrics, r.clients.Course.Causes)
	return &Report{
		Schema: schema, Command: command(), Commit: commit(), Machine: thisMachine(o.dataParent()), ForeignCPU: r.foreign,
		Params: o.params(), Metrics: r.metrics, Intervals: r.series, Violations: append(r.clients.Words, r.flaws...),
	}, nil
}

func (o *GatewayOptions) dataParent() string {
	if o.Data != "" {
		return o.Data
	}
	return os.TempDir()
}

// start starts the target and the clients, who do not connect yet.
func (r *gatewayRun) start(ctx context.Context) (err error) {
	members, program := strconv.Itoa(r.members()), cmp.Or(r.Server, r.Executable)
	switch {
	case r.target == BackendServer && r.Replicas > 0 && !r.single:
		err = r.startReplicas(ctx, program)
	case r.target == BackendServer:
		arguments := r.Serve
		if r.Gateways > 0 {
			arguments = append(slices.Clone(arguments), "--gateways", strconv.Itoa(r.Gateways))
		}
		r.server, err = StartServer(ctx, ServerOptions{Executable: program, Parent: r.Data, Arguments: arguments, TLS: r.TLS, logDelay: r.LogDelay})
	case r.target == BackendEcho:
		r.server, err = startProgram(ctx, program, "bench", "echo", "--members", members)
	case slices.Contains(gatewayPeers, r.target):
		if r.Peers == "" {
			return fmt.Errorf("%w: baseline %s needs parley-peers; run make build-peers", ErrOptions, r.target)
		}
		r.server, err = startProgram(ctx, r.Peers, r.target, members, strconv.FormatBool(r.answered(r.target)))
	default:
		r.server, err = startProgram(ctx, r.Executable, "bench", "relay", "--members", members, "--answered="+strconv.FormatBool(r.answered(r.target)))
	}
	if err != nil {
		return err
	}
	if r.server != nil {
		r.nodes = nodes{r.server}
	}
	r.server = r.nodes[0]
	if r.Shape == ShapeRoom {
		r.room, err = createRoom(ctx, r.server)
		if err == nil && r.trolled() {
			err = r.prepareTrolls(ctx)
		}
		if err != nil {
			return err
		}
		r.say("  room %q is at %s", roomID, r.server.public("http", ""))
	}
	options := r.GatewayOptions.crews(r.target)
	for i := range options {
		options[i].Address, options[i].Away = r.nodes[i%len(r.nodes)].address, r.away
		if r.target == BackendServer {
			options[i].Keys, options[i].Certificate = r.server.access().KeyFile, string(r.nodes.certificates())
		}
	}
	r.crews, err = startCrews(ctx, r.Executable, options)
	if err == nil && r.Singles > 0 {
		err = r.startSingles(ctx, options[0])
	}
	if err == nil && r.changing() {
		err = r.startChangers(ctx)
	}
	return err
}

// glance is a look at the machine.
type glance struct {
	server, clients footprint
	gateways        footprint // the part of the server's that only holds sockets, where it has processes of its own
	machine         time.Duration
	kernel          uint64
	nodes           []usage        // only with a layout
	replicas        []replicaUsage // of a cluster without a layout
	told            map[string]float64
}

func (r *gatewayRun) read(ctx context.Context) glance {
	machine, _ := machineCPU()
	g := glance{
		server: footprintOf(r.nodes.pids()), clients: footprintOf(r.harness()),
		gateways: footprintOf(r.processes("gateway")), machine: machine, kernel: kernelMemory(),
	}
	if r.layout.nodes == 0 {
		g.told, g.replicas = r.nodes.read(ctx)
		return g
	}
	for _, s := range r.nodes { // without metrics, whose cost grows with the shards
		u, _ := s.used() // a node that has exited fails the run at its end
		g.nodes = append(g.nodes, u)
	}
	return g
}

// harness returns the processes of the load generator. This one is among them if it makes requests or delays the nodes.
func (r *gatewayRun) harness() []int {
	pids := append(r.crews.pids(), r.singles.pids()...)
	if r.changing() || r.RoundTrip > 0 {
		pids = append(pids, os.Getpid())
	}
	return pids
}

// foreignSince is the share of the machine that neither side took.
func (now *glance) foreignSince(before *glance) float64 {
	rest := now.machine - before.machine - (now.server.cpu - before.server.cpu) - (now.clients.cpu - before.clients.cpu)
	return max(0, 100*rest.Seconds()/(now.server.at.Sub(before.server.at).Seconds()*float64(thisMachine("").Cores)))
}

// ask gives the clients a command.
func (r *gatewayRun) ask(command string) (*heard, error) {
	h, err := r.crews.ask(command)
	if err == nil {
		r.clients = h
	}
	return h, err
}

func (r *gatewayRun) load(ctx context.Context) error {
	before := r.read(ctx)
	if err := r.connect(ctx, &before); err != nil {
		return err
	}
	switch r.Shape {
	case ShapeIdle:
		return r.idle(ctx, &before)
	case ShapeConnect:
		return r.connectAgain(ctx)
	}
	if r.Messages > 0 {
		return r.loadPaid(ctx)
	}
	roles := r.layout.roles(ctx, r.nodes)
	if _, err := r.ask("load"); err != nil {
		return err
	}
	r.changes.start(ctx, r.GatewayOptions)
	if err := errors.Join(sleep(ctx, r.Warmup), r.spam(ctx, spamShown, "recent spam", time.Second/4)); err != nil {
		return err
	}
	if _, err := r.ask("mark"); err != nil {
		return err
	}
	troubled := newHeard()
	if r.Trouble != "" && !r.trolled() {
		var err error
		if troubled, err = r.trouble(ctx); err != nil {
			return err
		}
	}
	if _, err := r.singles.ask("load"); err != nil {
		return err
	}
	loaded := r.read(ctx)
	steady := make(chan []float64, 1)
	if r.layout.nodes > 0 {
		go func() { steady <- r.nodes.steadyWrites(ctx, r.Duration) }()
	} else {
		close(steady)
	}
	addStages := r.profileStages(ctx)
	awaitTrolls := r.startTrolls(ctx)
	h, err := r.watch(ctx, &loaded)
	if err != nil {
		return err
	}
	after := r.read(ctx)
	r.addLoad(h, &loaded, &after)
	if err := errors.Join(addStages(), awaitTrolls(), r.stopSingles(), r.stopChangers(ctx), r.addLogDelay(&loaded, &after)); err != nil {
		return err
	}
	if !slices.Equal(roles, r.layout.roles(ctx, r.nodes)) {
		roles = nil
	}
	addNodes(r.metrics, loaded.nodes, after.nodes, <-steady, float64(r.messages(h)), roles)
	last, err := r.ask("stop")
	if err != nil {
		return err
	}
	if r.Shape == ShapeRoom { // only now can the other processes learn the writers' last sequence
		final, err := r.ask("stop")
		if err != nil {
			return err
		}
		last.join(final)
	}
	if r.Deaf == 0 && h.Lost+last.Lost > 0 {
		r.flaw(int(h.Lost+last.Lost), "disconnected: %d connections were lost", h.Lost+last.Lost)
	}
	h.join(troubled)
	h.join(last)
	r.addCounts(h)
	if r.Trouble != "" { // with the worst of it
		addPercentiles(r.metrics, "deliver", h.deliver)
		addPercentiles(r.metrics, "ack", h.ack)
	}
	return nil
}

func (r *gatewayRun) addCounts(h *heard) {
	r.metrics["messages"] = float64(h.Sent)
	r.metrics["refused"] = float64(h.Refused)
	r.metrics["again"] = float64(h.Again)
	r.metrics["lost_connections"] = float64(h.Lost)
	r.metrics["repaired"] = float64(h.Missed)
}

func (r *gatewayRun) flaw(n int, format string, args ...any) {
	r.count += n
	r.flaws = append(r.flaws, fmt.Sprintf(format, args...))
}

func sleep(ctx context.Context, d time.Duration) error {
	timing.Sleep(ctx, d)
	return context.Cause(ctx)
}

// connect has everybody log in, and then conversations made.
func (r *gatewayRun) connect(ctx context.Context, before *glance) error {
	h, err := r.ask("connect")
	if err != nil {
		return err
	}
	if h.Flaws > 0 {
		return fmt.Errorf("only %d of %d users connected: %v", h.Connected, r.Users, h.Words)
	}
	after := r.read(ctx)
	r.say("  %d connected in %.1f s", h.Connected, after.server.at.Sub(before.server.at).Seconds())
	r.addConnects(h, before, &after, "connects_per_s", "cpu_us_per_connect")
	if h, err = r.ask("make"); err != nil {
		return err
	}
	if h.Flaws > 0 {
		return fmt.Errorf("create conversations: %v", h.Words)
	}
	if r.Shape == ShapeRoom {
		r.metrics["join_s"] = time.Since(before.server.at).Seconds()
	}
	if r.Users >= manyUsers {
		after = r.read(ctx)
		r.addMemory(before, &after)
	}
	return nil
}

func (r *gatewayRun) addConnects(h *heard, before, after *glance, rate, cost string) {
	n := float64(h.Connected)
	r.metrics[rate] = n / (h.BackMs / 1000)
	r.metrics[cost] = float64((after.server.cpu - before.server.cpu).Microseconds()) / n
	r.metrics["turned_away"] = float64(h.Turned)
	r.foreign = after.foreignSince(before)
}

// connectAgain resets everybody, and measures the way back: users are known now,
// as they mostly are.
func (r *gatewayRun) connectAgain(ctx context.Context) error {
	before := r.read(ctx)
	h, err := r.ask("reset " + strconv.Itoa(sockets.UsersMax))
	if err != nil {
		return err
	}
	after := r.read(ctx)
	r.addConnects(h, &before, &after, "returns_per_s", "cpu_us_per_return")
	return nil
}

// idle leaves everybody alone, and measures what they take.
func (r *gatewayRun) idle(ctx context.Context, before *glance) error {
	start := r.read(ctx)
	if err := sleep(ctx, r.Duration); err != nil {
		return err
	}
	after := r.read(ctx)
	h, err := r.ask("mark")
	if err != nil {
		return err
	}
	if h.Lost > 0 {
		r.flaw(int(h.Lost), "disconnected: %d connections were lost", h.Lost)
	}
	r.addMemory(before, &after)
	r.metrics["idle_cores"] = (after.server.cpu - start.server.cpu).Seconds() / after.server.at.Sub(start.server.at).Seconds()
	r.foreign = after.foreignSince(&start)
	return nil
}

// manyUsers is from how many on the growth of processes says what one takes.
const manyUsers = 5000

// addMemory adds what a connection takes. Of the kernel's memory each end of a
// connection has half.
func (r *gatewayRun) addMemory(before, after *glance) {
	n := float64(r.Users) * 1024
	if r.Gateways > 0 {
		r.metrics["gateway_kib_per_connection"] = (float64(after.gateways.resident) - float64(before.gateways.resident)) / n
	}
	r.metrics["rss_kib_per_connection"] = (float64(after.server.resident) - float64(before.server.resident)) / n
	r.metrics["kernel_kib_per_connection"] = (float64(after.kernel) - float64(before.kernel)) / n / 2
}

// intervalMin is the shortest part of a run that is looked at by itself.
const intervalMin = 5 * time.Second

// watch waits for the end of what is measured, and tells how it goes.
func (r *gatewayRun) watch(ctx context.Context, start *glance) (*heard, error) {
	all := newHeard()
	parts := max(1, int(min(r.Duration/intervalMin, 120)))
	last := start.server.at
	for i := range parts {
		if err := sleep(ctx, time.Until(start.server.at.Add(r.Duration*time.Duration(i+1)/time.Duration(parts)))); err != nil {
			return nil, err
		}
		h, err := r.ask("mark")
		if err != nil {
			return nil, err
		}
		now := time.Now()
		interval := GatewayInterval{
			At: now.Sub(start.server.at).Seconds(), Messages: float64(r.messages(h)) / now.Sub(last).Seconds(), Connected: h.Connected,
			P50: millis(h, 50), P99: millis(h, 99), Max: millis(h, 100),
			Resident: float64(footprintOf(r.nodes.pids()).resident) / (1 << 20),
		}
		last = now
		if r.Deaf > 0 {
			r.outbox = max(r.outbox, r.nodes.metrics(ctx)["parley_gateway_outbox_bytes"])
		}
		if parts > 1 {
			r.series = append(r.series, interval)
			r.say("  %3.0f s: %.0f messages/s, delivery p50 %.3g, p99 %.3g, max %.3g ms, %d connected, %.0f MiB",
				interval.At, interval.Messages, interval.P50, interval.P99, interval.Max, interval.Connected, interval.Resident)
		}
		all.join(h)
	}
	return all, nil
}

func millis(h *heard, percentile float64) float64 {
	return float64(h.deliver.ValueAtPercentile(percentile)) / 1000
}

// messages are what a target is measured by: deliveries in a group, else messages
// that are done with.
func (r *gatewayRun) messages(h *heard) uint64 {
	switch {
	case r.members() > 2 || !r.answered(r.target):
		return h.Delivered
	}
	return h.Told
}

// addLoad adds what was measured between two readings.
func (r *gatewayRun) addLoad(h *heard, before, after *glance) {
	m, n := r.metrics, float64(r.messages(h))
	seconds := after.server.at.Sub(before.server.at).Seconds()
	server, clients := after.server.cpu-before.server.cpu, after.clients.cpu-before.clients.cpu
	m["msgs_per_s"] = n / seconds
	m["server_cores"], m["harness_cores"] = server.Seconds()/seconds, clients.Seconds()/seconds
	m["rss_mb"] = float64(r.nodes.peakMemory()) / (1 << 20)
	if n > 0 {
		m["cpu_us_per_msg"], m["harness_cpu_us_per_msg"] = float64(server.Microseconds())/n, float64(clients.Microseconds())/n
	}
	addReplicaCosts(m, n, before.replicas, after.replicas)
	if n > 0 && r.Gateways > 0 && r.target == BackendServer {
		m["gateway_cpu_us_per_msg"] = float64((after.gateways.cpu - before.gateways.cpu).Microseconds()) / n
	}
	if n > 0 && r.members() == 2 {
		m["marks_per_msg"] = float64(h.Receipts) / n
	}
	if r.target == BackendServer && len(r.nodes) == 1 && r.members() == 2 {
		addStore(m, n, before, after)
	}
	written := after.server.writes - before.server.writes
	if r.target == BackendServer || r.target == BackendEcho {
		written = h.Reads // the kernel does not count our sendto calls; a read may join several
	}
	if written > 0 {
		m["frames_per_write"] = float64(h.Frames) / float64(written)
	}
	const frames, writes = "parley_gateway_frames_total", "parley_gateway_writes_total"
	if told := after.told[writes] - before.told[writes]; told > 0 { // the log has writes of its own
		m["frames_per_write"] = (after.told[frames] - before.told[frames]) / told
	}
	addServerCosts(m, before.told, after.told, float64(h.Writes), float64(h.Sent), seconds)
	addBusiestThread(m, before.server, after.server)
	addPercentiles(m, "ack", h.ack)
	addPercentiles(m, "deliver", h.deliver)
	addPercentiles(m, "late", h.late)
	addPercentiles(m, "spread", h.spread)
	if r.Share > 1 {
		m["capacity_share"], m["refused_per_s"] = m["msgs_per_s"]/(r.Rate/r.Share), float64(h.Again)/seconds
		addPercentiles(m, "accepted", h.accepted)
	}
	if r.Deaf > 0 {
		deaf := float64(r.Deaf * (r.Users / r.members()))
		m["rss_kib_per_deaf"] = max(0, float64(after.server.resident)-float64(before.server.resident)) / 1024 / deaf
		m["outbox_kib_per_deaf"] = r.outbox / 1024 / deaf
	}
	r.foreign = after.foreignSince(before)
}
