// Command benchrecord records every published benchmark result at one commit, and generates the pages that show them.
// With --compare, it compares the working tree with a commit instead.
// It runs in the root of the source tree, on Linux. See docs/internals/recording.md.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"
)

func main() {
	smoke := flag.Bool("smoke", false, "run each measurement once at a tiny size, and write results and pages only to "+smokeDir)
	only := flag.String("only", "", "comma-separated measurements to record, whose earlier runs are discarded, or benchmarks for --compare")
	pages := flag.Bool("pages", false, "measure nothing, and generate the pages from the result files")
	var c comparison
	flag.StringVar(&c.ref, "compare", "", "record nothing, and compare the working tree with this commit in five short benchmarks")
	flag.IntVar(&c.rounds, "rounds", 6, "number of interleaved rounds of --compare")
	flag.Float64Var(&c.threshold, "threshold", 5, "percentage above which a significant regression fails --compare")
	flag.Parse()
	names := strings.Fields(strings.ReplaceAll(*only, ",", " "))
	log.SetFlags(log.Ltime)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	r := recorder{table: measurements, smoke: *smoke, watch: watchMachine, pause: time.Minute}
	var err error
	switch {
	case c.ref != "":
		c.only = names
		err = c.run(ctx)
	case *pages:
		err = r.writePages()
	default:
		err = r.recordAndPublish(ctx, names)
	}
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "benchrecord:", err)
		os.Exit(1)
	}
}

func (r *recorder) recordAndPublish(ctx context.Context, only []string) (err error) {
	r.needed, err = neededMetrics()
	if err != nil {
		return err
	}
	results, err := r.record(ctx, only)
	if err != nil {
		return err
	}
	if missing := r.missing(results); len(missing) > 0 {
		log.Printf("no page is written until these are recorded too: %s", strings.Join(missing, ","))
		return nil
	}
	return r.publish(results)
}
