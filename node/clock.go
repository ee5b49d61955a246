package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/clock"
	"github.com/parleychat/parley/internal/base/durable"
	"github.com/parleychat/parley/internal/base/timing"
)

const (
	// clockFile holds a standalone server's clock.Record, in the data directory.
	clockFile = "clock.json"

	clockCheckEvery = time.Second
	clockSaveEvery  = 10 * time.Minute

	// clockQuietFor is how long a cluster may lack a majority of clocks before that is reported, as after a start.
	clockQuietFor = 5 * time.Second

	clockConfirmPath = "/clock/confirm"
)

// ClockStats say how far a node trusts its clock. They are zero if all is well.
type ClockStats struct {
	Offset     time.Duration // from the majority of the cluster
	Far        bool          // the offset is too large for the node to lead
	NoMajority bool          // no majority of the cluster's clocks agrees, so nothing expires
	Jump       time.Duration // that deletion does not follow yet
}

// clockWatch runs a node's clock monitor, logs its findings, and keeps its record.
type clockWatch struct {
	monitor *clock.Monitor
	logger  *slog.Logger
	data    string
	stored  bool // false in a cluster, whose other nodes check a restart, and with an injected clock

	disagreed atomic.Pointer[time.Time] // since when no majority of clocks agrees; nil if one does

	saving  sync.Mutex
	cancel  context.CancelFunc
	running sync.WaitGroup
}

// wrap gives the layers in c the monitor's times.
func (w *clockWatch) wrap(c *Config, cluster bool) {
	o := &c.Chat.Engine
	w.logger, w.data, w.stored = c.Logger, c.Data, !cluster && o.Now == nil
	w.monitor = clock.New(clock.Options{Cluster: cluster, Read: c.readClock, Injected: o.Now})
	if c.Media.Now == nil && o.Now == nil {
		c.Media.Now, c.Media.Clock = w.monitor.Now, w.monitor
	}
	c.clockInjected = o.Now != nil
	o.Now, o.Clock = w.monitor.Now, w.monitor
	if !w.stored {
		return
	}
	var r clock.Record
	b, err := os.ReadFile(filepath.Join(w.data, clockFile))
	if err == nil {
		err = json.Unmarshal(b, &r)
	}
	if err == nil && r.Steady > 0 {
		w.monitor.Resume(r, clock.BootID())
	} else if !errors.Is(err, fs.ErrNotExist) {
		w.logger.Warn("cannot read the clock's record; a jump since the last run goes unnoticed", "file", clockFile, "err", err)
	}
}

// systemClock returns the monitor for the layers that ignore a clock in Chat.Engine.Now, or nil with such a clock.
func (c *Config) systemClock() *clock.Monitor {
	if c.clockInjected {
		return nil
	}
	return c.Chat.Engine.Clock
}

// start is called once the data directory is locked. ahead returns timestampsAhead of the node's stores.
func (w *clockWatch) start(stats func() ClockStats, ahead func() time.Duration) {
	ctx, cancel := context.WithCancel(context.Background())
	w.cancel = cancel
	w.save()
	w.running.Go(func() {
		var logged []reason
		var jump time.Duration
		saved := time.Now()
		for ok := true; ok; ok = timing.Sleep(ctx, clockCheckEvery) {
			s := stats()
			logged = w.log(logged, s.reasons(ahead()))
			if (s.Jump-jump).Abs() > clock.JumpMin || time.Since(saved) > clockSaveEvery {
				jump, saved = s.Jump, time.Now()
				w.save()
			}
		}
	})
}

func (w *clockWatch) stop() {
	w.cancel()
	w.running.Wait()
	w.save()
}

// log reports each fault when it begins and when it ends.
func (w *clockWatch) log(before, now []reason) []reason {
	ended := make(map[string]bool)
	for _, r := range before {
		ended[r.Code] = true
	}
	for _, r := range now {
		if !ended[r.Code] {
			w.logger.Warn(r.Message, "code", r.Code, "data", w.data)
		}
		delete(ended, r.Code)
	}
	for code := range ended {
		w.logger.Info("a clock fault has ended", "code", code)
	}
	return now
}

func (w *clockWatch) save() {
	if !w.stored {
		return
	}
	w.saving.Lock()
	defer w.saving.Unlock()
	b, err := json.Marshal(w.monitor.Record(clock.BootID()))
	if err == nil {
		err = durable.ReplacePrivate(filepath.Join(w.data, clockFile), ".new", durable.Bytes(b))
	}
	if err != nil {
		w.logger.Warn("cannot store the clock's record; retrying later", "file", clockFile, "err", err)
	}
}

func (w *clockWatch) stats() ClockStats {
	s := w.monitor.Check()
	if s.NoMajority {
		w.disagreed.CompareAndSwap(nil, new(time.Now()))
	} else {
		w.disagreed.Store(nil)
	}
	since := w.disagreed.Load()
	return ClockStats{Offset: s.Offset, Far: s.Far(), NoMajority: since != nil && time.Since(*since) > clockQuietFor, Jump: s.Jump}
}

// timestampsAhead returns by how much a store's newest timestamp is in the future, or 0 if that is within clock.JumpMin.
func (w *clockWatch) timestampsAhead(e *engine.Engine) time.Duration {
	if ahead := time.UnixMicro(e.Floor()).Sub(w.monitor.Now()); ahead > clock.JumpMin {
		return ahead
	}
	return 0
}

// reasons lists the faults for the log, /healthz and /readyz.
func (s ClockStats) reasons(ahead time.Duration) (why []reason) {
	add := func(applies bool, code, format string, args ...any) {
		if applies {
			why = append(why, reason{code, fmt.Sprintf(format, args...), false})
		}
	}
	add(s.Far, "clock_wrong", "this node's clock differs from the majority's by %v, so the node does not lead; correct its clock",
		s.Offset.Round(time.Second))
	add(s.NoMajority, "clock_no_majority", "no majority of the cluster's clocks agrees, so expiry and retention are paused; "+
		"check the nodes' clocks and `parley cluster status`")
	add(s.Jump != 0, "clock_jumped", "the clock has jumped by %v, and expiry and retention do not follow it for %v; "+
		"correct the clock, or run `parley clock confirm` if it is right", s.Jump.Round(time.Second), clock.JumpLasts)
	add(ahead > 0 && !s.NoMajority, "timestamps_ahead", "the store's newest timestamp is %v in the future, and new messages get that time; "+
		"if the clock is right, run `parley clock repair`", ahead.Round(time.Second))
	return why
}

func (w *clockWatch) serveConfirm(out http.ResponseWriter, _ *http.Request) {
	jump := w.monitor.Confirm()
	if jump != 0 {
		w.logger.Info("the operator has confirmed the clock", "jump", jump.Round(time.Second))
		w.save()
	}
	_ = json.NewEncoder(out).Encode(jump) // the tool reports a missing answer
}

// ConfirmClock has the server that runs on a data directory accept a jump of its clock, so that expiry and
// retention follow it. It returns the size of the jump, or 0 if there was none.
func ConfirmClock(ctx context.Context, data string) (jump time.Duration, err error) {
	return askDuration(ctx, data, clockConfirmPath)
}

func (n *Node) timestampsAhead() time.Duration { return n.clock.timestampsAhead(n.service.Engine()) }

// clockStats are zero on a node without replicas, which hears no clocks and deletes nothing.
func (r *Replica) clockStats() ClockStats {
	if len(r.replicas.All()) == 0 {
		return ClockStats{}
	}
	return r.clock.stats()
}

func (r *Replica) timestampsAhead() (ahead time.Duration) {
	for _, s := range r.replicas.All() {
		ahead = max(ahead, r.clock.timestampsAhead(s.Engine()))
	}
	return ahead
}
