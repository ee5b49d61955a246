package engine

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"slices"
	"sort"
	"strings"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/internal/base/durable"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/store/kv"
	"github.com/parleychat/parley/wal"
)

const (
	eventsDir    = "events"
	eventsSuffix = ".events"
	eventsFormat = 1
)

// eventFile is the catalogue's entry for the events of one head.
type eventFile struct {
	last wal.LSN
	time int64 // of the last event
	size int64
	head uint64
}

func (f *eventFile) name() string { return fmt.Sprintf("%012d%s", f.last, eventsSuffix) }

func (f *eventFile) key() []byte {
	return binary.BigEndian.AppendUint64([]byte{keyOutbox}, uint64(f.last))
}

func (o *Outbox) path(f *eventFile) string {
	return o.engine.fs.PathJoin(o.engine.dir, eventsDir, f.name())
}

func putEventFile(b kv.Batch, f *eventFile) error {
	if f == nil {
		return nil
	}
	le := binary.LittleEndian
	return b.Set(f.key(), le.AppendUint64(le.AppendUint64(le.AppendUint64(nil, uint64(f.time)), uint64(f.size)), f.head))
}

// load reads the list of files from the catalogue.
func (o *Outbox) load() error {
	return o.engine.catalogue.each(keyOutbox, func(k, v []byte) error {
		switch {
		case len(k) == 0 && len(v) == 8:
			o.trimmed = wal.LSN(binary.LittleEndian.Uint64(v))
		case len(k) == 8 && len(v) == 24:
			le := binary.LittleEndian
			position := wal.LSN(binary.BigEndian.Uint64(k))
			o.files = append(o.files, eventFile{position, int64(le.Uint64(v)), int64(le.Uint64(v[8:])), le.Uint64(v[16:])})
		default:
			return fmt.Errorf("%w: invalid outbox entry (%d-byte key, %d-byte value)", ErrCorrupt, len(k), len(v))
		}
		return nil
	})
}

// sweep deletes the files that an interrupted flush or trim left behind. It runs before the flusher starts.
func (o *Outbox) sweep() error {
	fs, dir := o.engine.fs, o.engine.fs.PathJoin(o.engine.dir, eventsDir)
	names, err := fs.List(dir)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	named := make(map[string]bool, len(o.files))
	for i := range o.files {
		named[o.files[i].name()] = true
	}
	for _, name := range names {
		if strings.HasSuffix(name, eventsSuffix) && !named[name] {
			err = errors.Join(err, fs.Remove(fs.PathJoin(dir, name)))
		}
	}
	return err
}

var eventBuffers = sync.Pool{New: func() any { return new([eventBlockSize]byte) }}

// write makes the events of a head durable. It returns nil if there are none.
func (o *Outbox) write(head uint64, blocks []eventBlock) (*eventFile, error) {
	if len(blocks) == 0 {
		return nil, nil //nolint:nilnil // a head without events has no file
	}
	fs, dir, newest := o.engine.fs, o.engine.fs.PathJoin(o.engine.dir, eventsDir), &blocks[len(blocks)-1]
	file := &eventFile{newest.last, newest.time, int64((len(blocks)-1)*eventBlockSize + eventFrameSize + len(newest.data)), head}
	if err := durable.MakeDir(fs, dir); err != nil {
		return nil, err
	}
	f, err := fs.Create(o.path(file), vfs.WriteCategoryUnspecified)
	if err != nil {
		return nil, err
	}
	buffer := eventBuffers.Get().(*[eventBlockSize]byte)
	defer eventBuffers.Put(buffer)
	for i := 0; i < len(blocks) && err == nil; i++ {
		n := copy(buffer[eventFrameSize:], blocks[i].data)
		clear(buffer[eventFrameSize+n:])
		binary.LittleEndian.PutUint32(buffer[4:], eventsFormat|uint32(n)<<8)
		binary.LittleEndian.PutUint32(buffer[:], crc32.Checksum(buffer[4:eventFrameSize+n], castagnoli))
		_, err = f.Write(buffer[:min(eventBlockSize, file.size-int64(i)*eventBlockSize)])
	}
	if err == nil && !mutant.On(mutant.EventsNotSynced) {
		err = f.Sync()
	}
	if err := errors.Join(err, f.Close()); err != nil {
		return nil, errors.Join(err, fs.Remove(o.path(file)))
	}
	if mutant.On(mutant.EventsDirNotSynced) {
		return file, nil
	}
	return file, durable.SyncDir(fs, dir)
}

// readFile shows the events of a file that are after r.after.
func (o *Outbox) readFile(file *eventFile, r *eventReader) error {
	f, err := o.engine.fs.Open(o.path(file))
	if errors.Is(err, os.ErrNotExist) {
		if _, _, trimmed := o.next(r.after); trimmed != nil {
			return trimmed
		}
		return &MissingEventsError{file.last, fmt.Errorf("%w: %w", ErrCorrupt, err)}
	}
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }() // it was only read
	buffer := eventBuffers.Get().(*[eventBlockSize]byte)
	defer eventBuffers.Put(buffer)
	blocks := fileBlocks{f, o.path(file), file, buffer}
	for i := blocks.find(r.after + 1); i < blocks.count() && !r.stopped; i++ {
		data, err := blocks.read(i)
		if err == nil {
			err = r.read(data)
		}
		if errors.Is(err, ErrCorrupt) {
			return &MissingEventsError{max(blocks.firstFrom(i+1)-1, r.after+1), err}
		} else if err != nil {
			return err
		}
	}
	if !r.stopped && r.after < file.last {
		return &MissingEventsError{file.last, fmt.Errorf("%w: %s ends at position %d", ErrCorrupt, blocks.path, r.after)}
	}
	return nil
}

// fileBlocks reads the blocks of an open file.
type fileBlocks struct {
	f      vfs.File
	path   string
	file   *eventFile
	buffer *[eventBlockSize]byte
}

func (b *fileBlocks) count() int { return int((b.file.size + eventBlockSize - 1) / eventBlockSize) }

// read returns the data of a block, which is valid until the next call.
func (b *fileBlocks) read(i int) ([]byte, error) {
	at := int64(i) * eventBlockSize
	n, err := b.f.ReadAt(b.buffer[:min(eventBlockSize, b.file.size-at)], at)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	data, ok := parseEventBlock(b.buffer[:n])
	if !ok {
		return nil, fmt.Errorf("%w: %s has a damaged block at offset %d", ErrCorrupt, b.path, at)
	}
	return data, nil
}

// firstFrom returns the first position of the first readable block from i on, or the
// position after the file.
func (b *fileBlocks) firstFrom(i int) wal.LSN {
	for ; i < b.count(); i++ {
		if data, err := b.read(i); err == nil {
			return wal.LSN(binary.LittleEndian.Uint64(data))
		}
	}
	return b.file.last + 1
}

// find returns the block at which a search for events from a position starts.
func (b *fileBlocks) find(lsn wal.LSN) int {
	return max(sort.Search(b.count(), func(i int) bool { return b.firstFrom(i) > lsn })-1, 0)
}

// Trim deletes the files whose events are all at or before a position.
func (o *Outbox) Trim(through wal.LSN) error {
	e := o.engine
	if err := e.hold(); err != nil {
		return err
	}
	defer e.readers.RUnlock()
	o.trimming.Lock()
	defer o.trimming.Unlock()
	e.naming.RLock()
	defer e.naming.RUnlock()
	o.mu.Lock()
	old := o.files[:sort.Search(len(o.files), func(i int) bool { return o.files[i].last > through })]
	o.mu.Unlock()
	if len(old) == 0 {
		return nil
	}
	through = old[len(old)-1].last
	b := e.catalogue.db.NewBatch()
	err := errors.Join(e.roomForCatalogue(), b.Set([]byte{keyOutbox}, binary.LittleEndian.AppendUint64(nil, uint64(through))))
	for i := range old {
		err = errors.Join(err, b.Delete(old[i].key()))
		if mutant.On(mutant.EventsDeletedEarly) {
			err = errors.Join(err, e.fs.Remove(o.path(&old[i])))
		}
	}
	if err == nil {
		err = commitBatch(b)
	}
	if err := errors.Join(err, b.Close()); err != nil {
		return fmt.Errorf("engine: trim the outbox: %w", err)
	}
	o.mu.Lock()
	o.files, o.trimmed = slices.Clone(o.files[len(old):]), through
	o.mu.Unlock()
	for i := range old {
		e.segments.undeleted.remove(o.path(&old[i]))
	}
	return nil
}

// link adds hard links to the files to a snapshot. The caller holds Engine.naming.
func (o *Outbox) link(snapshot string) error {
	o.mu.Lock()
	files := o.files
	o.mu.Unlock()
	if len(files) == 0 || mutant.On(mutant.EventsNotInSnapshot) {
		return nil
	}
	fs, dir := o.engine.fs, o.engine.fs.PathJoin(snapshot, eventsDir)
	if err := fs.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	for i := range files {
		// A missing file is a gap for readers, here as in the snapshot.
		if err := fs.Link(o.path(&files[i]), fs.PathJoin(dir, files[i].name())); err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
	}
	return durable.SyncDir(fs, dir)
}
