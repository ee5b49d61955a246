package engine

import (
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/wal"
)

// localLog orders commands by one wal for all partitions.
type localLog struct {
	*wal.Log
	next    []uint64 // the newest index of each partition
	headers []byte
	records []wal.Record
}

func openLocalLog(fs vfs.FS, dir string, opts Options) OpenLog {
	return func(from wal.LSN, sink Sink) (Log, error) {
		if err := checkLogDir(fs, dir); err != nil {
			return nil, err
		}
		o := wal.Options{
			FileSize: opts.HeadSize, FilesMax: opts.logFilesMax(), From: from,
			Replay: sink.Replay, Checked: sink.Checked, Commit: sink.Commit, Failed: sink.Failed,
			Retain: true, Buffered: opts.Buffered, Logger: opts.Logger,
			Manual: opts.Manual, Random: opts.Random,
			Progress: opts.progress("log"),
		}
		if opts.embedded {
			o.SetEmbedded()
		}
		w, err := wal.Open(fs, dir, o)
		if err != nil {
			return nil, err
		}
		return &localLog{Log: w, next: sink.Indexes()}, nil
	}
}

// Propose implements Log. The engine serialises it.
func (l *localLog) Propose(cmds []Command) error {
	l.records = slices.Grow(l.records[:0], len(cmds))[:len(cmds)]
	if need := len(cmds) * recordFullSize; cap(l.headers) < need {
		l.headers = make([]byte, 0, need)
	}
	l.headers = l.headers[:0]
	for i := range cmds {
		c := &cmds[i]
		l.next[c.Partition]++
		c.Term, c.Index = 0, l.next[c.Partition]
		from := len(l.headers)
		l.headers = appendRecordHeader(l.headers, c) // has room: the slices stay where they are
		l.records[i].Head, l.records[i].Body = l.headers[from:], c.Body
	}
	_, err := l.Append(l.records)
	if err != nil {
		for i := range cmds {
			l.next[cmds[i].Partition]--
		}
	}
	clear(l.records) // bodies are the callers'
	return err
}
