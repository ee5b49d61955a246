// Logstore writes a fixture of package logs into the current directory: a store, its cold tier, a backup, and
// expected.json with what it reads from the store. scripts/release.sh builds it in a release's sources.
package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"log"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/parleychat/parley/logs"
)

var (
	ctx   = context.Background()
	names = make(map[string]bool) // of all logs, including the deleted ones
)

type contents struct {
	Listed  bool
	Last    uint64
	Records []logs.Record
}

func main() {
	write("cold")
	move(logs.Options{ColdAfter: time.Second}, "cold")
	write("warm")
	move(logs.Options{WarmAfter: time.Second}, "store/pages")
	write("segment")

	s := open(logs.Options{})
	round(s, "backup")
	must(s.Backup(ctx, "backup"))
	expected := map[string]any{"backedUpLogs": read(s)}
	flushed := segmentsIn("store")
	time.Sleep(2 * time.Second) // the next write then advances wal/END beyond the checkpoint
	round(s, "tail")
	expected["logs"] = read(s)
	check(os.WriteFile("expected.json", must(json.Marshal(expected)), 0o600))
	if segmentsIn("store") != flushed {
		log.Fatal("the last round was flushed, but must be only in the write-ahead log")
	}
	// The store is not closed, as after a crash.
}

func open(o logs.Options) *logs.Store {
	o.ColdLocation = "cold"
	return must(logs.Open("store", &o))
}

// write leaves a round in a segment.
func write(name string) {
	s := open(logs.Options{})
	round(s, name)
	check(s.Close())
}

// move keeps the store open until the options have moved a segment into a directory.
func move(o logs.Options, dir string) {
	s, before := open(o), segmentsIn(dir)
	for began := time.Now(); segmentsIn(dir) <= before || segmentsIn("store/segments") > 0; time.Sleep(100 * time.Millisecond) {
		if time.Since(began) > 5*time.Minute {
			log.Fatalf("no segment has moved to %s", dir)
		}
	}
	check(s.Close())
}

func segmentsIn(dir string) (n int) {
	_ = filepath.WalkDir(dir, func(path string, _ fs.DirEntry, _ error) error { // files come and go
		if strings.HasSuffix(path, ".seg") {
			n++
		}
		return nil
	})
	return n
}

// round uses every kind of command. Its name marks the records, and so shows where a lost one was stored.
func round(s *logs.Store, name string) {
	add := func(to string, count int) (last uint64) {
		names[to] = true
		for i := range count {
			last = must(s.Append(ctx, to, fmt.Appendf(nil, "%s: record %d", name, i)))
		}
		return last
	}
	last := add("growing", 100)
	last = must(s.AppendIf(ctx, "growing", last, nil))
	must(s.AppendBatch(ctx, []logs.Entry{
		{Log: "growing", IfLast: new(last), Data: []byte{0, 1, 254, 255}},
		{Log: "growing", IfLast: new(last + 1), Data: bytes.Repeat([]byte(name), 20_000)},
	}))
	if _, err := s.AppendIf(ctx, "growing", last, []byte("refused")); err == nil {
		log.Fatal("a conflicting append has succeeded")
	}
	add("Grüße/你好", 1)
	add(strings.Repeat("n", logs.MaxNameSize), 1)

	check(s.Trim(ctx, name+"/trimmed", add(name+"/trimmed", 5)-2))
	check(s.Trim(ctx, name+"/emptied", add(name+"/emptied", 2)))
	add(name+"/deleted", 2)
	check(s.Delete(ctx, name+"/deleted"))

	// These remove records of earlier rounds.
	check(s.Trim(ctx, "shrinking", add("shrinking", 10)/10))
	check(s.Delete(ctx, "recreated"))
	add("recreated", 2)
}

func read(s *logs.Store) map[string]*contents {
	all := make(map[string]*contents)
	for name := range names {
		c := &contents{Last: must(s.Last(ctx, name))}
		for record, err := range s.Read(ctx, name, logs.Oldest) {
			c.Records = append(c.Records, must(record, err))
		}
		all[name] = c
	}
	for name, err := range s.List(ctx) {
		all[must(name, err)].Listed = true
	}
	return all
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
