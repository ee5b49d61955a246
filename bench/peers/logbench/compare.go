package main

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	tailSize    = 50
	logsPerLong = 25 // one log in so many is long enough for a read
)

// store is one of the compared stores. The caller counts the sequences, which spares the peers a lookup.
type store interface {
	// append returns once the record is synced.
	append(log string, seq uint64, data []byte) error
	// tail returns copies of the last tailSize records, newest first.
	tail(log string, last uint64) ([][]byte, error)
	Close() error
}

var openers = map[string]func(dir string) (store, error){
	"logs": openLogs, "engine.Plain": openPlain, "SQLite": openSQLite, "bbolt": openBolt, "Pebble": openPebble,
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
	last      []uint64 // by log

	bytes                           int64
	reads, alone, concurrent, first []float64 // calls a second, by round
}

func compare(dir string, names []string, w workload) (string, error) {
	var subjects []*subject
	for _, name := range names {
		if openers[name] == nil {
			return "", fmt.Errorf("unknown store %q", name)
		}
		s := &subject{workload: w, name: name, dir: filepath.Join(dir, name), last: make([]uint64, w.logs)}
		if err := errors.Join(s.turn((*subject).fill), s.measureDisk()); err != nil {
			return "", fmt.Errorf("%s: %w", name, err)
		}
		subjects = append(subjects, s)
	}
	// Reads come first, while all stores have the same records.
	for _, measure := range []func(*subject) error{(*subject).measureReads, (*subject).measureAppends} {
		for _, s := range slices.Repeat(subjects, w.rounds) {
			if err := s.turn(measure); err != nil {
				return "", fmt.Errorf("%s: %w", s.name, err)
			}
		}
	}
	table := "| Store | Appends/s, 1 goroutine | Appends/s, 256 goroutines | The same, after opening | " +
		"Reads/s of the last 50 | Disk, MB |\n|---|---|---|---|---|---|\n"
	for _, s := range subjects {
		table += fmt.Sprintf("| %s | %.0f | %.0f | %.0f | %.0f | %d |\n",
			s.name, median(s.alone), median(s.concurrent), median(s.first), median(s.reads), s.bytes/1e6)
	}
	return table, nil
}

func (s *subject) turn(work func(*subject) error) (err error) {
	s.store, err = openers[s.name](s.dir)
	if err != nil {
		return err
	}
	return errors.Join(work(s), s.store.Close())
}

func (s *subject) append(log int) error {
	s.last[log]++
	return s.store.append(logName(log), s.last[log], record(log, s.last[log]))
}

// fill gives every log a record, and between those gives the long logs tailSize more.
func (s *subject) fill() error {
	return parallel(s.logs/logsPerLong, func(worker int) error {
		long := worker * logsPerLong
		for i := range logsPerLong {
			if err := errors.Join(s.append(long+i), s.append(long), s.append(long)); err != nil {
				return err
			}
		}
		return nil
	})
}

// measureDisk counts allocated blocks, because bbolt's file is sparse.
func (s *subject) measureDisk() error {
	return filepath.Walk(s.dir, func(_ string, info fs.FileInfo, err error) error {
		if err == nil {
			s.bytes += info.Sys().(*syscall.Stat_t).Blocks * 512
		}
		return err
	})
}

func (s *subject) measureReads() error {
	reads, err := rate(1, s.step, func(int) error {
		log := rand.IntN(s.logs/logsPerLong) * logsPerLong
		got, err := s.store.tail(logName(log), s.last[log])
		if err != nil {
			return err
		}
		for i := range tailSize {
			if seq := s.last[log] - uint64(i); len(got) != tailSize || !bytes.Equal(got[i], record(log, seq)) {
				return fmt.Errorf("record %d of %s is wrong or missing", seq, logName(log))
			}
		}
		return nil
	})
	s.reads = append(s.reads, reads)
	return err
}

// measureFirstAppends appends once to every log, in random order. That also warms the caches.
func (s *subject) measureFirstAppends() error {
	order, start := rand.Perm(s.logs), time.Now()
	err := parallel(256, func(worker int) error {
		for i := worker; i < len(order); i += 256 {
			if err := s.append(order[i]); err != nil {
				return err
			}
		}
		return nil
	})
	s.first = append(s.first, float64(s.logs)/time.Since(start).Seconds())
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
	return err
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
