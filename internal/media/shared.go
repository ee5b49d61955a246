package media

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"sync"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/shard/values"
)

// The keys of a cluster's table; see docs/internals/format/values.md.
const (
	sharedPrefix       = "media/"
	sharedTicketKey    = sharedPrefix + keyFile
	sharedDayPrefix    = sharedPrefix + "day/"
	sharedRecordPrefix = sharedPrefix + "record/"
	sharedQuotaPrefix  = sharedPrefix + "quota/"
)

var errNoSharedStore = fmt.Errorf("%w: a cluster keeps attachments in a shared object store, and this node has none; "+
	"start every node with --media-store", parley.Unsupported)

// sharedMetadata is the metadata of a cluster's leader. The totals of a day are stored with
// each change, so that a new leader reads no records to start.
type sharedMetadata struct {
	*Folder
	table    values.Table
	charged  values.Daily
	charging [64]sync.Mutex // by user
}

func newSharedMetadata(f *Folder) *sharedMetadata {
	return &sharedMetadata{Folder: f, table: f.opts.Shared, charged: values.Daily{Table: f.opts.Shared, Prefix: sharedQuotaPrefix}}
}

// sharedDay is a day as the table has it.
type sharedDay struct {
	Files   int64 `json:"files"`
	Bytes   int64 `json:"bytes"`
	Settled bool  `json:"settled,omitempty"`
}

func dayValue(d uint32, at day) values.Value {
	b, _ := json.Marshal(sharedDay{at.files, at.bytes, at.settled}) // never fails
	return values.Value{Key: sharedDayPrefix + dayName(d), Value: b}
}

func eachDay(r values.Reader, f func(d uint32, at day) error) error {
	return values.Each(r, sharedDayPrefix, func(v values.Value) error {
		var s sharedDay
		at, err := time.Parse(dayFormat, path.Base(v.Key))
		if err == nil {
			err = json.Unmarshal(v.Value, &s)
		}
		if err != nil {
			return fmt.Errorf("value %q: %w", v.Key, err)
		}
		return f(uint32(at.Unix()/daySeconds), day{files: s.Files, bytes: s.Bytes, settled: s.Settled})
	})
}

func recordKey(id parley.MediaID) string {
	_, record := Names(id)
	return sharedRecordPrefix + record
}

func (f *sharedMetadata) open() error {
	b, err := f.table.Get(sharedTicketKey)
	if err == nil && b == nil {
		b = make([]byte, len(f.key))
		_, _ = rand.Read(b) // never fails
		err = f.table.Set(values.Value{Key: sharedTicketKey, Value: b})
	}
	if err != nil {
		return err
	}
	if len(b) != len(f.key) {
		return fmt.Errorf("value %q is %d bytes, expected %d", sharedTicketKey, len(b), len(f.key))
	}
	f.key = key(b)
	f.mu.Lock()
	defer f.mu.Unlock()
	return eachDay(f.table, func(d uint32, at day) error {
		f.days[d] = &at
		return nil
	})
}

func (f *sharedMetadata) openDay(d uint32) error {
	f.settling.Lock()
	defer f.settling.Unlock()
	f.mu.Lock()
	if f.days[d] == nil {
		f.days[d] = &day{}
	}
	f.mu.Unlock()
	return f.writeDay(d, f.dayAt(d))
}

// writeDay stores a day if the table differs. Folder.settling must be held.
func (f *sharedMetadata) writeDay(d uint32, at day) error {
	v := dayValue(d, at)
	if stored, err := f.table.Get(v.Key); err != nil || bytes.Equal(stored, v.Value) {
		return err
	}
	return f.table.Set(v)
}

func (f *sharedMetadata) writeSettled(d uint32, at day) error {
	at.settled = true
	return f.writeDay(d, at)
}

func (f *sharedMetadata) writeUnsettled(d uint32) error { return f.writeDay(d, f.dayAt(d)) }

func (f *sharedMetadata) readRecord(id parley.MediaID) ([]byte, error) {
	b, err := f.table.Get(recordKey(id))
	if err == nil && b == nil {
		err = fs.ErrNotExist
	}
	return b, err
}

func (f *sharedMetadata) writeRecord(r *Record, files, bytes int64) error {
	b, err := r.encode()
	if err != nil {
		return err
	}
	record, d := values.Value{Key: recordKey(r.Media), Value: b}, dayOf(r.Media)
	if files == 0 {
		return f.table.Set(record)
	}
	f.settling.Lock()
	defer f.settling.Unlock()
	at := f.dayAt(d)
	at.files, at.bytes = at.files+files, at.bytes+bytes
	changes := []values.Value{record, dayValue(d, at)}
	if r.deleted { // only a deletion purges the old record from the disks
		changes = slices.Insert(changes, 0, values.Value{Key: record.Key})
	}
	if err := f.table.Set(changes...); err != nil {
		return err
	}
	f.add(d, files, bytes)
	return nil
}

// removeRecord keeps the record of a deleted file until its day is swept, when its upload
// ticket has long expired. The name of an object is thus never used again after a deletion
// was logged, and a deposed leader's late request to delete it does no harm.
func (f *sharedMetadata) removeRecord(id parley.MediaID) error {
	if !f.isDue(dayOf(id)) {
		return nil
	}
	return f.table.Set(values.Value{Key: recordKey(id)})
}

func (f *sharedMetadata) list(d uint32) (names []string, err error) {
	err = values.Each(f.table, sharedRecordPrefix+dayName(d)+"/", func(v values.Value) error {
		names = append(names, path.Base(v.Key))
		return nil
	})
	return names, err
}

func (f *sharedMetadata) charge(file *File) error {
	m := &f.charging[file.By[15]%64]
	m.Lock()
	defer m.Unlock()
	today := f.now() / daySeconds
	key := f.charged.Key(today, file.By[:])
	b, err := f.table.Get(key)
	if err != nil {
		return err
	}
	var q quota
	if len(b) == 16 {
		q = quota{int(binary.LittleEndian.Uint64(b)), int64(binary.LittleEndian.Uint64(b[8:]))}
	}
	q, err = f.spend(q, file)
	if err != nil {
		return err
	}
	b = binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(nil, uint64(q.files)), uint64(q.bytes))
	return f.charged.Set(today, values.Value{Key: key, Value: b})
}

func (f *sharedMetadata) confirm() error { return f.table.Confirm() }
