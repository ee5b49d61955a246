package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// TargetOptions describe a run of Target.
type TargetOptions struct {
	Scale      float64   // of durations and sizes, above 0 and at most 1; only 1 gives an answer
	Executable string    // of parley
	Data       string    // parent of the data directories; empty is the system's temporary directory
	Progress   io.Writer // if set, gets a line for each workload
}

// Workload is the result of one load of Target.
type Workload struct {
	Name    string             `json:"name"`
	Command string             `json:"command"`           // that runs it alone, at full scale
	Rate    float64            `json:"msgs_per_s"`        // the one that is compared with the target
	Limit   string             `json:"limit,omitempty"`   // what limited the rate, according to Metrics
	Skipped string             `json:"skipped,omitempty"` // why it did not run
	Metrics map[string]float64 `json:"metrics,omitempty"` // those of the command
}

const (
	targetRate = 700_000

	// steadyMessages fill the 64 default heads that a second merge needs, with a tenth to spare. Each has two receipts.
	steadyMessages = 17_000_000

	targetTime  = 12 * time.Minute // for all workloads
	targetSpace = 12 << 30         // for the largest workload and its merges, besides the reserve
	memoryDisk  = "/dev/shm"
)

// A targetLoad runs the engine in a process of its own, or a server with WebSocket clients.
type targetLoad struct {
	name, command string
	engine        *EngineOptions
	gateway       *GatewayOptions
	inMemory      bool
}

// The loads that the answer names.
const (
	loadBare   = "engine, no receipts"
	loadSteady = "engine, 2 receipts each, steady state"
	loadBulk   = "WebSockets, bulk senders"
	loadPaid   = "WebSockets, bulk senders, paid"
	loadSingle = "WebSockets, one at a time"
)

func (o *TargetOptions) loads() []targetLoad {
	scaled := func(n, least int) int { return max(least, int(float64(n)*o.Scale)) }
	seconds := func(n int) time.Duration { return time.Duration(scaled(1000*n, 100)) * time.Millisecond }
	head := 0
	var serve []string
	if o.Scale < 1 { // smaller heads keep the number of flushes and merges
		head = scaled(64, 1) << 20
		serve = []string{"--head-size", strconv.Itoa(head)}
	}
	engine := EngineOptions{
		Conversations: scaled(1_000_000, 100), Bodies: scaled(bodiesPool, 1000), Duration: seconds(15), HeadSize: head,
		AtOnce: 0.5, Late: 10 * time.Minute, Seed: 1,
	}
	bare, cumulative, steady := engine, engine, engine
	bare.NoReceipts, cumulative.ReceiptEvery = true, 6
	steady.Duration, steady.Messages = 0, scaled(steadyMessages, 1000)

	bulk := GatewayOptions{Backend: BackendServer, Duration: seconds(25), Warmup: seconds(2), Serve: serve, Seed: 1, Stages: true}
	single := bulk
	bulk.Shape, bulk.Together, bulk.Users, bulk.InFlight = ShapePipelined, true, 2*scaled(64, 2), 256
	single.Shape, single.Users = ShapeSpread, 2*scaled(500, 20)
	paid := bulk
	paid.Messages, paid.Stages = steady.Messages, false
	const bulkShape = "gateway --shape pipelined --together --users 128 --inflight 256"
	const bulkCommand = bulkShape + " --duration 25s --stages"
	return []targetLoad{
		{name: loadBare, command: "engine --duration 15s --no-receipts", engine: &bare},
		{name: "engine, 1 receipt for 6", command: "engine --duration 15s --receipt-every 6", engine: &cumulative},
		{name: "engine, 2 receipts each", command: "engine --duration 15s", engine: &engine},
		{name: loadSteady, command: fmt.Sprint("engine --messages ", steadyMessages), engine: &steady},
		{name: loadBulk, command: bulkCommand, gateway: &bulk},
		{name: loadBulk + ", memory disk", command: bulkCommand + " --data " + memoryDisk, gateway: &bulk, inMemory: true},
		{name: loadPaid, command: fmt.Sprint(bulkShape, " --messages ", steadyMessages), gateway: &paid},
		{name: loadSingle, command: "gateway --shape spread --duration 25s --stages", gateway: &single},
	}
}

// Target measures how close this machine comes to 700,000 messages a second, from the engine alone
// to WebSocket clients who send one message at a time. It removes its data, also after an error.
// A report with violations is no error.
func Target(ctx context.Context, o TargetOptions) (*Report, error) {
	if !(o.Scale > 0 && o.Scale <= 1) {
		return nil, fmt.Errorf("%w: --scale (%v) must be above 0 and at most 1", ErrOptions, o.Scale)
	}
	if runtime.GOOS != "linux" {
		return nil, errors.New("this benchmark requires Linux")
	}
	o.Data = cmp.Or(o.Data, os.TempDir())
	if err := o.checkSpace(o.Data); err != nil {
		return nil, fmt.Errorf("%w; choose another directory with --data", err)
	}
	ctx, cancel := context.WithTimeoutCause(ctx, targetTime, fmt.Errorf("not finished after %v; is the machine busy?", targetTime))
	defer cancel()
	r := &Report{
		Schema: schema, Command: command(), Commit: commit(), Machine: thisMachine(o.Data),
		Params:  map[string]any{"scale": o.Scale, "target_msgs_per_s": targetRate},
		Metrics: map[string]float64{"violations": 0}, Baselines: map[string]map[string]float64{},
	}
	for _, l := range o.loads() {
		if err := o.measure(ctx, l, r); err != nil {
			return nil, fmt.Errorf("%s: %w", l.name, cmp.Or(context.Cause(ctx), err))
		}
		if w := &r.Workloads[len(r.Workloads)-1]; o.Progress != nil {
			_, _ = fmt.Fprintf(o.Progress, "%s: %s\n", w.Name, cmp.Or(w.Skipped, thousands(w.Rate)+" messages/s"))
		}
	}
	r.Answer = r.answer(o.Scale)
	return r, nil
}

// measure adds one workload to the report.
func (o *TargetOptions) measure(ctx context.Context, l targetLoad, to *Report) error {
	w, parent := Workload{Name: l.name, Command: "parley bench " + l.command}, o.Data
	if l.inMemory {
		parent = memoryDisk
		if err := o.checkMemoryDisk(); err != nil {
			w.Skipped = "left out: " + err.Error()
			to.Workloads = append(to.Workloads, w)
			return nil
		}
	}
	dir, err := os.MkdirTemp(parent, "parley-target-")
	if err != nil {
		return err
	}
	r, err := o.run(ctx, l, dir)
	if err := errors.Join(err, os.RemoveAll(dir)); err != nil {
		return err
	}
	m, steady := r.Metrics, l.name == loadSteady
	w.Metrics, w.Rate = m, m["msgs_per_s"]
	if l.engine != nil && !steady {
		w.Rate = m["load_msgs_per_s"]
	}
	w.Limit = limitOf(r, steady)
	if steady && o.Scale == 1 && m["compressed_pct"] < 50 {
		m["violations"]++
		r.Violations = append(r.Violations, fmt.Sprintf("only %.0f %% of the messages reached a compressing merge", m["compressed_pct"]))
	}
	to.Workloads, to.ForeignCPU = append(to.Workloads, w), max(to.ForeignCPU, r.ForeignCPU)
	to.Metrics["violations"] += m["violations"]
	for _, v := range r.Violations {
		to.Violations = append(to.Violations, l.name+": "+v)
	}
	return nil
}

func (o *TargetOptions) run(ctx context.Context, l targetLoad, dir string) (*Report, error) {
	if l.engine != nil {
		e := *l.engine
		e.Data = filepath.Join(dir, "engine")
		return new(EngineComparison).runLeg(ctx, o.Executable, []string{"bench", "leg"}, e)
	}
	g := *l.gateway
	g.Executable, g.Data = o.Executable, dir
	return Gateway(ctx, g)
}

// space is what a workload may take, with the free space below which a store refuses sends.
func (o *TargetOptions) space() uint64 { return uint64(targetSpace*o.Scale) + 1<<30 }

func (o *TargetOptions) checkSpace(dir string) error {
	disk, err := vfs.Default.GetDiskUsage(dir)
	if err != nil {
		return fmt.Errorf("free space of %s: %w", dir, err)
	}
	if disk.AvailBytes < o.space() {
		return fmt.Errorf("%s has %d MiB free, and %d MiB are needed", dir, disk.AvailBytes>>20, o.space()>>20)
	}
	return nil
}

func (o *TargetOptions) checkMemoryDisk() error {
	if thisMachine(memoryDisk).FileSystem != "tmpfs" {
		return fmt.Errorf("%s is not a memory disk", memoryDisk)
	}
	const processes = 2 << 30 // the server and the clients
	if free, need := availableMemory(), o.space()+processes; free < need {
		return fmt.Errorf("%d MiB of memory are available, and %d MiB are needed", free>>20, need>>20)
	}
	return o.checkSpace(memoryDisk)
}
