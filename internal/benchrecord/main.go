// Command benchrecord records every published benchmark result at one commit, and generates the pages that show them.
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
	only := flag.String("only", "", "comma-separated measurements to record; their earlier runs are discarded")
	pages := flag.Bool("pages", false, "measure nothing, and generate the pages from the result files")
	flag.Parse()
	log.SetFlags(log.Ltime)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	r := recorder{table: measurements, smoke: *smoke, watch: watchMachine, pause: time.Minute}
	var err error
	if *pages {
		err = r.writePages()
	} else {
		err = r.recordAndPublish(ctx, strings.Fields(strings.ReplaceAll(*only, ",", " ")))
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
