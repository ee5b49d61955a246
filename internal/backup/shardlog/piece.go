// Package shardlog ships the committed raft entries of a cluster's shards to a backup location, and
// reads them back for a restore to any time. docs/internals/format/shard-log.md describes the objects.
package shardlog

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/tiering/object"
)

// Prefix starts the names of all objects of this package.
const Prefix = "shard-log/"

// ErrDamaged reports an object that cannot be decoded, or a log that does not continue its store.
var ErrDamaged = errors.New("the shipped log is corrupt")

// Log is the shipped log of one cluster.
type Log struct {
	Store       object.Store
	Incarnation parley.Incarnation
}

func (l Log) prefix() string { return fmt.Sprintf("%s%016x/", Prefix, uint64(l.Incarnation)) }

func (l Log) put(ctx context.Context, name string, body []byte) error {
	_, err := l.Store.Put(ctx, name, bytes.NewReader(body), int64(len(body)), object.PutOptions{})
	return err
}

func (l Log) get(ctx context.Context, name string) ([]byte, error) {
	r, err := l.Store.Get(ctx, name, 0, -1)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	b, err := io.ReadAll(r) // to its end, where the store checks it
	if err := errors.Join(err, r.Close()); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return b, nil
}

const begunObject = "begun"

// Begin lets the cluster's nodes ship to the location. Only a backup calls it, so a cluster that was
// restored for a test does not add its erasures to those of the original.
func (l Log) Begin(ctx context.Context) error {
	if err := l.CheckNotForked(ctx); err != nil {
		return err
	}
	return l.put(ctx, l.prefix()+begunObject, nil)
}

// piece is an object with consecutive entries of one shard. Its name has all these fields.
type piece struct {
	name        string
	shard       shard.ID
	first, last uint64
	term        uint64   // of the last entry
	until       int64    // the shard had acknowledged no later entry at this time, in microseconds; 0 if unknown
	split       shard.ID // where the last entry splits the shard; 0 if it does not
}

// recovered reports whether a forced recovery lies between two terms. It changes a store outside its log.
func recovered(before, after uint64) bool { return after >= before+1<<20 }

// pieceFormat has the term and the last index inverted, so that a listing starts with the newest piece.
const pieceFormat = "%05d/%016x-%016x-%d-%d-%d"

func (l Log) nameOf(p *piece) string {
	return l.prefix() + fmt.Sprintf(pieceFormat, p.shard, ^p.term, ^p.last, p.first, p.until, p.split)
}

func (l Log) parse(name string) (p piece, err error) {
	_, err = fmt.Sscanf(strings.TrimPrefix(name, l.prefix()), pieceFormat, &p.shard, &p.term, &p.last, &p.first, &p.until, &p.split)
	p.name, p.term, p.last = name, ^p.term, ^p.last
	if err != nil || p.first == 0 || p.first > p.last {
		return p, fmt.Errorf("%w: invalid object name %s", ErrDamaged, name)
	}
	return p, nil
}

// newestFirst calls f with a shard's pieces until it returns false.
func (l Log) newestFirst(ctx context.Context, id shard.ID, f func(piece) bool) error {
	for info, err := range l.Store.List(ctx, fmt.Sprintf("%s%05d/", l.prefix(), id)) {
		if err != nil {
			return err
		}
		if p, err := l.parse(info.Name); err != nil || !f(p) {
			return err
		}
	}
	return nil
}

// after returns the pieces with entries after an index, oldest first. Where two overlap, the newer counts.
func (l Log) after(ctx context.Context, id shard.ID, index uint64) (all []piece, err error) {
	err = l.newestFirst(ctx, id, func(p piece) bool {
		if n := len(all); n > 0 && p.last >= all[n-1].first {
			p.last, p.until, p.split = all[n-1].first-1, 0, 0
		}
		if p.last > index && p.last >= p.first {
			all = append(all, p)
		}
		return p.first > index+1
	})
	slices.Reverse(all)
	return all, err
}

// The body of a piece is the term of the entry before it (8), and for each entry its term (8), its length (4) and its data.
const entryHeaderSize = 8 + 4

func encode(previousTerm uint64, entries []engine.Entry) []byte {
	size := 8
	for i := range entries {
		size += entryHeaderSize + len(entries[i].Data)
	}
	b := binary.LittleEndian.AppendUint64(make([]byte, 0, size), previousTerm)
	for _, e := range entries {
		b = append(binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint64(b, e.Term), uint32(len(e.Data))), e.Data...)
	}
	return b
}

// read returns the entries of a piece, after an empty one that stands for the entry before them.
func (l Log) read(ctx context.Context, p *piece) ([]engine.Entry, error) {
	b, err := l.get(ctx, p.name)
	if err != nil {
		return nil, err
	}
	truncated := fmt.Errorf("%w: %s is truncated", ErrDamaged, p.name)
	if len(b) < 8 {
		return nil, truncated
	}
	entries := []engine.Entry{{Index: p.first - 1, Term: binary.LittleEndian.Uint64(b)}}
	b = b[8:]
	for index := p.first; index <= p.last; index++ {
		if len(b) < entryHeaderSize || uint64(len(b)-entryHeaderSize) < uint64(binary.LittleEndian.Uint32(b[8:])) {
			return nil, truncated
		}
		end := entryHeaderSize + int(binary.LittleEndian.Uint32(b[8:]))
		entries, b = append(entries, engine.Entry{Index: index, Term: binary.LittleEndian.Uint64(b), Data: b[entryHeaderSize:end]}), b[end:]
	}
	return entries, nil
}
