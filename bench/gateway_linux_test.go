package bench

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"
)

func bulkOptions() GatewayOptions {
	return GatewayOptions{Shape: ShapePipelined, Backend: BackendServer, Users: 4, Together: true, Duration: 100 * time.Millisecond}
}

func TestPaidRunIncludesMerges(t *testing.T) {
	t.Parallel()
	o := bulkOptions()
	o.Messages, o.Clients, o.InFlight, o.Size, o.Serve = 5001, 2, 128, 2000, []string{"--head-size", "1MiB"}
	m := gatewayRunOf(t, buildServer(t), o).Metrics
	if m["messages"] != 5001 || m["stored_bytes_per_msg"] < 2000 || m["merges"] == 0 || m["msgs_per_s"] >= m["load_msgs_per_s"] {
		t.Errorf("got %v", m)
	}
}

// The server accepts 20 messages a second in the only conversation, which has 30 in flight.
func TestRefusalsHaveACause(t *testing.T) {
	t.Parallel()
	o := bulkOptions()
	o.Users, o.Messages, o.Serve = 2, 30, []string{"--conversation-rate", "20"}
	m := gatewayRunOf(t, buildServer(t), o).Metrics
	if m["cause_send_overloaded"] == 0 || m["cause_send_overloaded"]+m["cause_send_retry_in_order"] != m["refused"] {
		t.Errorf("got %v", m)
	}
}

func TestSinglesAndSerialStages(t *testing.T) {
	t.Parallel()
	o := bulkOptions()
	o.Singles, o.Stages, o.Users = 10, true, 64
	untilMeasured(t, time.Second, func(window time.Duration) error {
		o.Duration = window
		var text strings.Builder
		err := gatewayRunOf(t, buildServer(t), o).WriteText(&text)
		for _, want := range []string{"\nsingles ", "applier ", "; poller ", "computed"} {
			if !strings.Contains(text.String(), want) {
				return fmt.Errorf("no %q in:\n%s", want, &text)
			}
		}
		return err
	})
}

func TestKillReportsRecovery(t *testing.T) {
	t.Parallel()
	o := bulkOptions()
	o.Trouble, o.TLS = TroubleKill, true
	if m := gatewayRunOf(t, buildServer(t), o).Metrics; m["recovery_s"] <= 0 || m["lost_connections"] < float64(o.Users) {
		t.Errorf("got %v", m)
	}
}

func TestGatewayReportsPeakMemory(t *testing.T) {
	const size = 64 << 20
	b, err := syscall.Mmap(-1, 0, size, syscall.PROT_WRITE, syscall.MAP_ANON|syscall.MAP_PRIVATE|syscall.MAP_POPULATE)
	if err != nil {
		t.Fatal(err)
	}
	if err := syscall.Munmap(b); err != nil {
		t.Fatal(err)
	}
	self := &Server{command: &exec.Cmd{Process: &os.Process{Pid: os.Getpid()}}}
	r := &gatewayRun{GatewayOptions: &GatewayOptions{}, nodes: nodes{self}, metrics: map[string]float64{}}
	r.addLoad(newHeard(), &glance{}, &glance{server: footprint{resident: 1 << 20}})
	if got := r.metrics["rss_mb"]; got < size>>20 {
		t.Errorf("peak RSS is %.0f MiB after %d MiB were in use", got, size>>20)
	}
}

func TestConflictingMeasurementsAreRefused(t *testing.T) {
	for flag, change := range map[string]func(*GatewayOptions){
		"--messages":     func(o *GatewayOptions) { o.Messages, o.Rate = 10, 10 },
		"--singles":      func(o *GatewayOptions) { o.Singles = -1 },
		"--stages":       func(o *GatewayOptions) { o.Stages, o.Gateways = true, 2 },
		"--trouble kill": func(o *GatewayOptions) { o.Trouble, o.Gateways = TroubleKill, 2 },
	} {
		o := bulkOptions()
		change(&o)
		if err := o.Check(); !errors.Is(err, ErrOptions) || !strings.Contains(err.Error(), flag) {
			t.Errorf("%s: got %v", flag, err)
		}
	}
}
