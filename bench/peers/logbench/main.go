// Command logbench compares package logs with SQLite, bbolt and Pebble, and measures its memory.
// docs/internals/benchmarks.md describes the method.
package main

import (
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"strings"
	"time"
)

func main() {
	data := flag.String("data", os.TempDir(), "directory on the disk to measure")
	stores := flag.String("stores", "logs SQLite bbolt Pebble", "stores to compare")
	kind := flag.String("table", "appends", "what to compare: appends, or reads from small or large stores")
	logs := flag.Int("logs", 100_000, "number of logs in each compared store, at least 256")
	rounds := flag.Int("rounds", 3, "number of interleaved rounds")
	step := flag.Duration("step", 500*time.Millisecond, "duration of a measurement; the one with 256 goroutines takes twelve times as long")
	memory := flag.Int("memory", 0, "only measure the memory after appending the large store's records (1 GB) to this many logs")
	flag.Parse()
	if *rounds < 1 || *step <= 0 || *memory < 0 || *logs < 256 {
		log.Fatal("-rounds, -step and -memory must be positive, and -logs at least 256")
	}
	dir, err := os.MkdirTemp(*data, "logbench")
	if err != nil {
		log.Fatal(err)
	}
	var table string
	if *memory > 0 {
		table, err = measureMemory(dir, *memory, *logs*tailSize)
	} else {
		table, err = compare(dir, *kind, strings.Fields(*stores), workload{logs: *logs, rounds: *rounds, step: *step})
	}
	fmt.Print(table)
	if err := errors.Join(err, os.RemoveAll(dir)); err != nil {
		log.Fatal(err)
	}
}
