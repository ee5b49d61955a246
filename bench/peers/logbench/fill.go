package main

import (
	"errors"
	"math/rand/v2"
	"slices"
)

// fillSmall gives every log a record, and between those gives the long logs tailSize more.
func (s *subject) fillSmall() error {
	s.stride = logsPerLong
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

// fillLarge appends to all logs in random order, tailSize times. A B-tree would rewrite a page for each
// record that way, so it gets them in key order.
func (s *subject) fillLarge() error {
	s.stride = 1
	var order []int
	for range tailSize {
		order = append(order, rand.Perm(s.logs)...)
	}
	switch s.store.(type) {
	case *boltStore, *sqliteStore:
		slices.Sort(order)
	}
	var batch []entry
	for logs := range slices.Chunk(order, 4000) {
		batch = batch[:0]
		for _, log := range logs {
			s.last[log]++
			batch = append(batch, entry{logName(log), s.last[log], record(log, s.last[log])})
		}
		if err := s.store.put(batch); err != nil {
			return err
		}
	}
	return nil
}
