package main

import (
	"context"

	"github.com/parleychat/parley/logs"
)

type logsStore struct{ *logs.Store }

func openLogs(dir string) (store, error) {
	s, err := logs.Open(dir, nil)
	return logsStore{s}, err
}

func (s logsStore) append(log string, _ uint64, data []byte) (uint64, error) {
	return s.Append(context.Background(), log, data)
}

func (s logsStore) put(entries []entry) error {
	batch := make([]logs.Entry, len(entries))
	for i, e := range entries {
		batch[i] = logs.Entry{Log: e.log, Data: e.data}
	}
	_, err := s.AppendBatch(context.Background(), batch)
	return err
}

func (s logsStore) tail(log string) (records [][]byte, err error) {
	for r, err := range s.ReadBackward(context.Background(), log, logs.Newest) {
		records = append(records, r.Data)
		if err != nil || len(records) == tailSize {
			return records, err
		}
	}
	return records, nil
}
