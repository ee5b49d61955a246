// Command logbench compares package logs with SQLite, bbolt and Pebble, and measures its memory.
// It prints the tables of docs/internals/benchmarks.md, which describes the method.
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
	data := flag.String("data", ".", "directory on the disk to measure")
	stores := flag.String("stores", "logs SQLite bbolt Pebble", "stores to compare")
	logs := flag.Int("logs", 100_000, "number of logs in each compared store, at least 256")
	rounds := flag.Int("rounds", 3, "number of interleaved rounds")
	step := flag.Duration("step", 500*time.Millisecond, "duration of a measurement; the one with 256 goroutines takes twelve times as long")
	memory := flag.Int("memory", 0, "only measure the memory after 1 GB of appends to this many logs")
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
		table, err = measureMemory(dir, *memory, 1e9/recordSize)
	} else {
		table, err = compare(dir, strings.Fields(*stores), workload{logs: *logs, rounds: *rounds, step: *step})
	}
	fmt.Print(table)
	if err := errors.Join(err, os.RemoveAll(dir)); err != nil {
		log.Fatal(err)
	}
}
