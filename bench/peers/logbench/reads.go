package main

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"
)

// coldReads is small enough that few of them find their records in a store's own cache.
const coldReads = 300

// read copies and checks the last records of a log.
func (s *subject) read(log int) error {
	got, err := s.store.tail(logName(log))
	if err != nil {
		return err
	}
	for i := range tailSize {
		if seq := s.last[log] - uint64(i); len(got) != tailSize || !bytes.Equal(got[i], record(log, seq)) {
			return fmt.Errorf("record %d of %s is wrong or missing", seq, logName(log))
		}
	}
	return nil
}

func (s *subject) measureWarmReads() (err error) {
	var rates [3]float64
	for i := range rates {
		var failed error
		rates[i], failed = rate(1, s.step, func(int) error { return s.read(rand.IntN(s.logs/s.stride) * s.stride) })
		err = errors.Join(err, failed)
	}
	s.firstReads, s.reads = append(s.firstReads, rates[0]), append(s.reads, rates[2])
	return err
}

func (s *subject) measureColdReads() error {
	if err := s.settle(); err != nil {
		return err
	}
	order := rand.Perm(s.logs / s.stride)
	for _, i := range order[:min(len(order), coldReads)] {
		if err := s.evict(); err != nil {
			return err
		}
		start := time.Now()
		if err := s.read(i * s.stride); err != nil {
			return err
		}
		s.cold = append(s.cold, time.Since(start).Seconds()*1e6)
	}
	return nil
}
