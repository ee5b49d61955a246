package main

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/logtuning"
	"github.com/parleychat/parley/logs"
)

type logsStore struct{ *logs.Store }

func openLogs(dir string) (store, error) {
	s, err := logs.Open(dir, nil)
	return logsStore{s}, err
}

func (s logsStore) append(log string, _ uint64, data []byte) error {
	_, err := s.Append(context.Background(), log, data)
	return err
}

func (s logsStore) tail(log string, _ uint64) (records [][]byte, err error) {
	for r, err := range s.ReadBackward(context.Background(), log, logs.Newest) {
		records = append(records, r.Data)
		if err != nil || len(records) == tailSize {
			return records, err
		}
	}
	return records, nil
}

type plainStore struct{ *engine.Engine }

func openPlain(dir string) (store, error) {
	o := logtuning.Options(0, 0)
	o.Logger = slog.New(slog.DiscardHandler)
	e, err := engine.Open(vfs.Default, dir, engine.Plain{}, o)
	return plainStore{e}, err
}

func plainID(log string) parley.ConversationID {
	sum := sha256.Sum256([]byte(log))
	return parley.ConversationID(sum[:16])
}

func (s plainStore) append(log string, seq uint64, data []byte) error {
	command := engine.PlainAppend(s.Engine, plainID(log), 1, parley.Number(seq), data)
	for {
		results, err := s.AppendWait(context.Background(), command)
		if err == nil && results[0].Code != parley.OK {
			err = results[0].Code
		}
		if !errors.Is(err, parley.Overloaded) {
			return err
		}
		time.Sleep(5 * time.Millisecond)
	}
}

func (s plainStore) tail(log string, last uint64) (records [][]byte, err error) {
	id, want := plainID(log), parley.SeqRange{From: parley.Seq(last - tailSize + 1), To: parley.Seq(last)}
	for m, err := range s.Read(context.Background(), s.Partition(parley.DefaultTenant, id), id, want) {
		if err != nil {
			return nil, err
		}
		records = append(records, bytes.Clone(engine.PlainBody(m)))
	}
	slices.Reverse(records)
	return records, nil
}
