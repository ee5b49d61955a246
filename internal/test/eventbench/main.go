// Command eventbench measures what events cost: the outbox's CPU at the peak, send latency
// with every sink down, whether Kafka keeps up, and memory under a backlog. Run it with
// "make bench-events" on an idle machine.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/parleychat/parley/internal/child"
	"github.com/parleychat/parley/internal/test/kafkatest"
)

func main() {
	b := &benchmark{}
	flag.StringVar(&b.binary, "parley", "bin/parley", "the server binary")
	flag.IntVar(&b.pairs, "pairs", 5, "interleaved pairs of runs")
	parts := flag.String("parts", "cpu,latency,kafka,memory", "what to measure")
	flag.Parse()
	if err := b.measure(strings.Split(*parts, ",")); err != nil {
		fmt.Fprintln(os.Stderr, "eventbench:", err)
		os.Exit(1)
	}
}

type benchmark struct {
	binary, dir string
	pairs       int
	deadSinks   []string // flags for a webhook and a broker that do not answer
}

func (b *benchmark) measure(parts []string) (err error) {
	b.dir, err = os.MkdirTemp("", "parley-eventbench")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(b.dir)) }()
	closed, err := child.FreePort()
	secret := filepath.Join(b.dir, "secret")
	err = errors.Join(err, os.WriteFile(secret, []byte("whsec_"+strings.Repeat("AAAA", 8)), 0o600))
	b.deadSinks = []string{
		fmt.Sprint("--kafka-brokers=127.0.0.1:", closed),
		fmt.Sprint("--webhook-url=http://127.0.0.1:", closed),
		"--webhook-secret-file=" + secret,
	}
	all := map[string]func() error{"cpu": b.cpu, "latency": b.latency, "kafka": b.kafka, "memory": b.memory}
	for i := 0; i < len(parts) && err == nil; i++ {
		if all[parts[i]] == nil {
			return fmt.Errorf("unknown part %q", parts[i])
		}
		err = all[parts[i]]()
	}
	return err
}

// peakLoad is the built-in scenario "peak" without its duration.
const peakLoad = "users: 1000\nconversations: [{members: 2, count: 100000}]\nin_flight: 32\nwarmup: 5s\n"

func (b *benchmark) cpu() error {
	fmt.Println("Peak load, with the outbox off and on")
	return b.compare(peakLoad+"duration: 15s", []string{"--events"}, "cpu_us_per_msg", "msgs_per_s")
}

func (b *benchmark) latency() error {
	fmt.Println("5,000 messages/s, without sinks and with a webhook and Kafka that are down")
	return b.compare("users: 1000\nconversations: [{members: 2, count: 10000}]\nwarmup: 2s\nrate: 5000\nduration: 10s",
		b.deadSinks, "ack_ms_p50", "ack_ms_p99")
}

// compare prints metrics of interleaved runs without and with flags.
func (b *benchmark) compare(load string, flags []string, metrics ...string) error {
	ratios := make(map[string][]float64)
	for pair := range b.pairs {
		var runs [2]*run
		for _, side := range []int{pair % 2, 1 - pair%2} {
			var err error
			runs[side], err = b.run(load, [][]string{nil, flags}[side])
			if err != nil {
				return err
			}
		}
		for _, m := range metrics {
			off, on := runs[0].Metrics[m], runs[1].Metrics[m]
			ratios[m] = append(ratios[m], on/off)
			fmt.Printf("  %s %.2f, %.2f", m, off, on)
		}
		fmt.Println()
	}
	for _, m := range metrics {
		fmt.Printf("  %s: median ratio %.3f (%.2f to %.2f)\n", m, median(ratios[m]), slices.Min(ratios[m]), slices.Max(ratios[m]))
	}
	return nil
}

func median(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }

func (b *benchmark) kafka() (err error) {
	peak, err := b.run(peakLoad+"duration: 15s", nil)
	if err != nil {
		return err
	}
	broker, err := kafkatest.Start(filepath.Join(b.dir, "kafka"))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, broker.Close()) }()
	// Few connections make an open loop batch about as well as the peak load does.
	const load = "users: 50\nconversations: [{members: 2, count: 1000}]\nwarmup: 5s\nduration: 30s\nrate: %.0f"
	for i, types := range []string{"message.created", "message.created,conversation.read"} {
		fmt.Printf("Kafka with %s, at half of the peak of %.0f messages/s\n", types, peak.Metrics["msgs_per_s"])
		flags := []string{"--kafka-brokers=" + broker.Address(), fmt.Sprint("--kafka-topic=run", i), "--kafka-types=" + types}
		r, err := b.run(fmt.Sprintf(load, peak.Metrics["msgs_per_s"]/2), flags)
		if err != nil {
			return err
		}
		for i := 0; i < len(r.samples); i += 4 {
			s := r.samples[i]
			fmt.Printf("  %3d s: %9.0f commands, %9.0f events published, lag %.2f s\n", i, s.commands, s.published, s.lag)
		}
		fmt.Printf("  %.0f messages/s acknowledged, %.2f µs of server CPU each\n", r.Metrics["msgs_per_s"], r.Metrics["cpu_us_per_msg"])
	}
	return nil
}

func (b *benchmark) memory() error {
	for _, flags := range [][]string{nil, b.deadSinks} {
		fmt.Println("Memory at the peak; sinks that are down:", flags != nil)
		r, err := b.run(peakLoad+"duration: 90s", flags)
		if err != nil {
			return err
		}
		for next, i := 4e6, 0; i < len(r.samples); i++ {
			if s := r.samples[i]; s.commands >= next {
				fmt.Printf("  %9.0f commands: backlog %4.0f MiB, resident %4.0f MiB\n", s.commands, s.backlog/(1<<20), s.resident/(1<<20))
				next += 4e6
			}
		}
		fmt.Printf("  %.0f messages/s; each has an event, and most a read event too\n", r.Metrics["msgs_per_s"])
	}
	return nil
}
