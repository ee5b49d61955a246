package engine

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/store/kv"
	"github.com/parleychat/parley/wal"
)

// When one shard loses acknowledged entries, all shards change the incarnation that clients see.
// The store's own, which names it in backups and in the archive, stays.
//
//	operation (1)  incarnation (8)
const incarnationBodySize = 1 + 8

func incarnationIn(c *Command) parley.Incarnation {
	return parley.Incarnation(binary.LittleEndian.Uint64(c.Body[1:]))
}

// foundingKey is the value with the store's own incarnation (8) and FoundingIncarnation (8).
const foundingKey = "incarnation/founding"

// FoundingIncarnation returns what Engine.Incarnation was before the first IncarnationCommands.
func FoundingIncarnation(e *Engine) (parley.Incarnation, error) {
	v, err := ValuesOf(e).Get(foundingKey)
	if len(v) != 16 || parley.Incarnation(binary.LittleEndian.Uint64(v)) != e.incarnation { // a restore has brought it
		return e.Incarnation(), err
	}
	return parley.Incarnation(binary.LittleEndian.Uint64(v[8:])), nil
}

// IncarnationCommands returns the commands that change Engine.Incarnation of a replicated store, and
// set some values. They belong in one batch. Releases before 0.3.0 cannot read a log that has them.
func IncarnationCommands(e *Engine, to parley.Incarnation, values ...Value) ([]Command, error) {
	first, err := FoundingIncarnation(e)
	incarnation := binary.LittleEndian.AppendUint64(nil, uint64(e.incarnation))
	founding := Value{foundingKey, binary.LittleEndian.AppendUint64(incarnation, uint64(first))}
	return []Command{
		valuesCommand(append(slices.Clip(values), founding)),
		{Version: controlVersion, Body: binary.LittleEndian.AppendUint64([]byte{controlIncarnation}, uint64(to))},
	}, err
}

// Salvage applies and flushes the entries that follow the cut, committed or not, for a replica that
// has left its group permanently. It stops before a split, whose child it could not make.
func (r *Replica) Salvage(ctx context.Context, entries []Entry) error {
	if s := r.Splitting(); s != nil {
		return fmt.Errorf("engine: the replica has not finished its split at partition %d", s.At)
	}
	if i := slices.IndexFunc(entries, hasSplit); i >= 0 {
		entries = entries[:i]
	}
	if err := r.Finish(entries); err != nil {
		return err
	}
	return r.e.awaitFlushes(ctx)
}

func hasSplit(x Entry) bool {
	for rest := x.Data[min(entryHeaderSize, len(x.Data)):]; len(rest) >= 4 && int(binary.LittleEndian.Uint32(rest)) <= len(rest)-4; {
		record := wal.RecordAt(rest, 0)
		if c, err := ParseRecord(record); err == nil && isControl(&c) && c.Body[0] == controlSplit {
			return true
		}
		rest = rest[4+len(record):]
	}
	return false
}

// BeginHistory follows Salvage. It drops the values with some prefixes, and then applies commands as
// the first entry of a term with another configuration. One flush commits all of that entry.
func (r *Replica) BeginHistory(ctx context.Context, term uint64, members []byte, dropped []string, cmds []Command) (err error) {
	for _, prefix := range dropped {
		err = errors.Join(err, r.e.catalogue.db.DeleteRange(valueKey(prefix), valueKey(prefix+"\xff"), kv.Sync))
	}
	if err != nil {
		return err
	}
	entry := binary.LittleEndian.AppendUint32([]byte{entryVersion}, uint32(len(cmds)))
	for i := range cmds {
		entry = AppendRecord(binary.LittleEndian.AppendUint32(entry, uint32(recordSize(&cmds[i]))), &cmds[i])
	}
	return r.Salvage(ctx, []Entry{{Index: r.feeder.at.Index + 1, Term: term, Data: entry, Members: members}})
}
