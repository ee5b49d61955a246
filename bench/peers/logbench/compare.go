package main

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	tailSize    = 50
	logsPerLong = 25 // one log in so many is long enough for a read
)

// store is one of the compared stores.
type store interface {
	// append returns the record's sequence once it is synced. The caller passes that sequence if it has
	// appended to the log since it opened the store. Otherwise it passes 0, and the store looks it up.
	append(log string, seq uint64, data []byte) (uint64, error)
	// put appends a batch.
	put([]entry) error
	// tail returns copies of the last tailSize records, newest first.
	tail(log string) ([][]byte, error)
	Close() error
}

var openers = map[string]func(dir string) (store, error){
	"logs": openLogs, "SQLite": openSQLite, "bbolt": openBolt, "Pebble": openPebble,
}

type workload struct {
	logs, rounds int
	step         time.Duration
}

// subject is a store and its results. It is open only during its turn, so that its compactions slow no other store.
type subject struct {
	workload
	name, dir string
	store     store
	stride    int      // one log in so many is read
	last      []uint64 // by log
	known     []bool   // by log: it was appended to in this turn

	bytes                                       int64
	firstReads, reads, alone, concurrent, first []float64 // calls a second, by round
	cold                                        []float64 // microseconds, by read
}

// compare returns one table: that of appends, or that of reads from small or large stores.
func compare(dir, table string, names []string, w workload) (string, error) {
	prefix := filepath.Join(dir, table+"-")
	switch table {
	case "appends":
		return compareAppends(prefix, names, w)
	case "small":
		subjects, err := compareReads(prefix, names, w, (*subject).fillSmall)
		return readTable(subjects, 3*w.logs), err
	case "large":
		subjects, err := compareReads(prefix, names, w, (*subject).fillLarge)
		return readTable(subjects, tailSize*w.logs), err
	}
	return "", fmt.Errorf("unknown table %q; use appends, small or large", table)
}

func compareAppends(prefix string, names []string, w workload) (string, error) {
	subjects, err := create(prefix, names, w, (*subject).fillSmall)
	if err != nil {
		return "", err
	}
	if err := interleave(subjects, w.rounds, (*subject).measureAppends); err != nil {
		return "", err
	}
	table := "| Store | Appends/s, 1 goroutine | Appends/s, 256 goroutines | The same, after opening |\n|---|---|---|---|\n"
	for _, s := range subjects {
		table += fmt.Sprintf("| %s | %.0f | %.0f | %.0f |\n", s.name, median(s.alone), median(s.concurrent), median(s.first))
	}
	return table, nil
}

// create fills the stores, and measures their size.
func create(prefix string, names []string, w workload, fill func(*subject) error) (subjects []*subject, err error) {
	for _, name := range names {
		if openers[name] == nil {
			return nil, fmt.Errorf("unknown store %q", name)
		}
		s := &subject{workload: w, name: name, dir: prefix + name, last: make([]uint64, w.logs)}
		if err := s.turn(func(s *subject) error { return errors.Join(fill(s), s.settle()) }); err != nil {
			return nil, err
		}
		if err := s.turn((*subject).settle); err != nil { // closing and opening flush the last memtable
			return nil, err
		}
		s.bytes, err = diskSpace(s.dir)
		if err != nil {
			return nil, err
		}
		subjects = append(subjects, s)
	}
	return subjects, nil
}

func compareReads(prefix string, names []string, w workload, fill func(*subject) error) ([]*subject, error) {
	subjects, err := create(prefix, names, w, fill)
	if err != nil {
		return nil, err
	}
	err = errors.Join(interleave(subjects, w.rounds, (*subject).measureWarmReads), interleave(subjects, 1, (*subject).measureColdReads))
	if err != nil {
		return nil, err
	}
	return subjects, nil
}

func readTable(subjects []*subject, records int) string {
	table := fmt.Sprintf("\n| Store of %d MB | Warm reads/s | The same, after opening | Cold read, µs | Disk, MB |\n|---|---|---|---|---|\n",
		records*recordSize/1e6)
	for _, s := range subjects {
		table += fmt.Sprintf("| %s | %.0f | %.0f | %.0f | %d |\n", s.name, median(s.reads), median(s.firstReads), median(s.cold), s.bytes/1e6)
	}
	return table
}

// interleave gives each store one turn in each round, with its files in the page cache.
func interleave(subjects []*subject, rounds int, measure func(*subject) error) error {
	for _, s := range slices.Repeat(subjects, rounds) {
		if err := errors.Join(eachFile(s.dir, preload), s.turn(measure)); err != nil {
			return err
		}
	}
	return nil
}

func (s *subject) turn(work func(*subject) error) (err error) {
	s.known = make([]bool, s.logs)
	s.store, err = openers[s.name](s.dir)
	if err == nil {
		err = errors.Join(work(s), s.store.Close())
	}
	if err != nil {
		return fmt.Errorf("%s: %w", s.name, err)
	}
	return nil
}

func (s *subject) append(log int) error {
	s.last[log]++
	var seq uint64
	if s.known[log] {
		seq = s.last[log]
	}
	s.known[log] = true
	seq, err := s.store.append(logName(log), seq, record(log, s.last[log]))
	if err == nil && seq != s.last[log] {
		return fmt.Errorf("record %d of %s got the sequence %d", s.last[log], logName(log), seq)
	}
	return err
}

// measureFirstAppends appends once to every log, in random order, or to as many as it can in four steps.
func (s *subject) measureFirstAppends() error {
	var calls atomic.Int64
	order, start := rand.Perm(s.logs), time.Now()
	err := parallel(256, func(worker int) error {
		for i := worker; i < len(order) && time.Since(start) < 4*s.step; i += 256 {
			if err := s.append(order[i]); err != nil {
				return err
			}
			calls.Add(1)
		}
		return nil
	})
	s.first = append(s.first, float64(calls.Load())/time.Since(start).Seconds())
	s.known = slices.Repeat([]bool{true}, s.logs) // so that the later measurements have no lookups
	return err
}

func (s *subject) measureAppends() (err error) {
	measure := func(workers int, d time.Duration) float64 {
		appends, failed := rate(workers, d, func(worker int) error {
			from, to := worker*s.logs/workers, (worker+1)*s.logs/workers
			return s.append(from + rand.IntN(to-from))
		})
		err = errors.Join(err, failed)
		return appends
	}
	if err := s.measureFirstAppends(); err != nil {
		return err
	}
	s.concurrent = append(s.concurrent, measure(256, 12*s.step)) // long enough for several compactions
	s.alone = append(s.alone, measure(1, s.step))
	return errors.Join(err, s.settle())
}

// rate has each worker repeat a call for some time, and returns the calls a second.
func rate(workers int, d time.Duration, call func(worker int) error) (float64, error) {
	var calls atomic.Int64
	start := time.Now()
	err := parallel(workers, func(worker int) error {
		for n := int64(1); ; n++ {
			if err := call(worker); err != nil || time.Since(start) >= d {
				calls.Add(n)
				return err
			}
		}
	})
	return float64(calls.Load()) / time.Since(start).Seconds(), err
}

// parallel runs workers, and returns the first of their errors.
func parallel(workers int, work func(worker int) error) (first error) {
	var group sync.WaitGroup
	var once sync.Once
	for i := range workers {
		group.Go(func() {
			if err := work(i); err != nil {
				once.Do(func() { first = err })
			}
		})
	}
	group.Wait()
	return first
}

func median(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }
