package verify

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/store/pebblecheck"
	"github.com/parleychat/parley/tiering/segment"
	"github.com/parleychat/parley/wal"
)

// Report is what a folder holds, and what is wrong with it.
type Report struct {
	Model      *Model
	Partitions int
	Cut        wal.LSN // up to here in segments and rows
	Next       wal.LSN // what the log would give next
	Torn       string  // file and offset of a torn write at the end of the log, if any
	Segments   int
	Rows       uint64 // of conversations, in segments; some are older than others of the same
	Messages   uint64 // in segments
	Erasing    uint64 // of the messages: those whose bodies are to leave the disk
	Replayed   uint64 // records behind the cut
	Newest     uint64 // of them, in the newest log file: the head that was open
	EventFiles int    // that the catalogue lists
	Events     uint64 // in those files
	Away       int    // segments in an archive that was not given, each of them a flaw

	// Replica is nil unless the directory belongs to a cluster.
	Replica *Replica

	// Flaws name each thing that is not as it must be, the first flawsMax of
	// them. A sound folder has none. Where a segment is damaged, Model stays empty:
	// what follows from the damage is not named again.
	Flaws []string
	// Notes name files that a crash left, of which the next start rids the folder.
	Notes []string
}

// flawsMax bounds the flaws that are named.
const flawsMax = 100

// notesMax bounds the notes.
const notesMax = 100

func (r *Report) note(format string, args ...any) {
	if len(r.Notes) < notesMax {
		r.Notes = append(r.Notes, fmt.Sprintf(format, args...))
	}
}

func (r *Report) flaw(format string, args ...any) {
	if len(r.Flaws) < flawsMax {
		r.Flaws = append(r.Flaws, fmt.Sprintf(format, args...))
	}
}

// folder is a Folder on its way.
type folder struct {
	fs     vfs.FS
	dir    string
	db     *pebble.DB
	report Report

	dropped *pebblecheck.CorruptError // the unreadable end of the catalogue's log, if any

	archive func(name string) segment.Source

	from, to     parley.PartitionID // the partitions of the store
	pendingSplit parley.PartitionID // or 0
	purging      bool               // the catalogue may have foreign entries

	cut        []cutPartition
	segments   []listed // those of pages, and then the others, in the order of their heads
	damaged    bool     // one of them: nothing is folded
	users      map[parley.UserID]userRow
	accounts   map[parley.UserID]accountRow
	subjects   map[[16]byte]subjectRow
	lists      map[listKey]uint8                   // what a line notes: 1: left
	listPlaces map[listKey]parley.PartitionID      // of the entries that have one
	agenda     map[parley.ConversationID]uint32    // the minute in which it is due
	at         map[parley.ConversationID]placement // from segments

	noticed map[listKey]bool // the list entries that the stored notices account for

	deleted map[parley.ConversationID]*deleted
	erasing map[parley.ConversationID][]parley.SeqRange // the pending erasures

	companions map[parley.ConversationID]*companion
	keys       keyDirectory
	rewound    bool // the log's time was set back before the checkpoint
}

type cutPartition struct {
	index uint64
	time  int64
}

type listKey struct {
	user         parley.UserID
	conversation parley.ConversationID
}

// placement is what is known of a conversation beside the model.
type placement struct {
	partition parley.PartitionID
	run, row  int    // the newest segments with messages and with a row, counted from 1; 0 for none
	index     uint64 // of the newest message
	ordinal   parley.Ordinal
	broken    bool // a flaw of its messages was named: others follow from it
}

// partitionsMax is how many partitions a store may have.
const partitionsMax = 4096

// Folder reads a data folder and changes nothing there. Flaws of the data are
// in the report; an error says that the folder could not be read at all, for
// instance because a server has it open.
//
// archive reads the segments that the store has in an archive, by the names of their objects.
// It may be nil where there are none.
func Folder(fs vfs.FS, dir string, archive func(name string) segment.Source) (report *Report, err error) {
	f := &folder{
		fs: fs, dir: dir, archive: archive,
		noticed: make(map[listKey]bool),
		users:   make(map[parley.UserID]userRow), accounts: make(map[parley.UserID]accountRow), subjects: make(map[[16]byte]subjectRow),
		lists: make(map[listKey]uint8), at: make(map[parley.ConversationID]placement),
		companions: make(map[parley.ConversationID]*companion), agenda: make(map[parley.ConversationID]uint32),
		deleted: make(map[parley.ConversationID]*deleted), erasing: make(map[parley.ConversationID][]parley.SeqRange),
		keys: newKeyDirectory(), listPlaces: make(map[listKey]parley.PartitionID),
	}
	f.report.Model = NewModel()
	if _, err := fs.Stat(fs.PathJoin(dir, "catalogue")); err != nil {
		return nil, fmt.Errorf("verify: data directory not found: %w", err)
	}
	lock, err := f.lock()
	if err != nil {
		return nil, fmt.Errorf("verify: %s is in use; stop the server first: %w", dir, err)
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	if _, err := fs.Stat(fs.PathJoin(dir, "RESTORING")); err == nil {
		return nil, fmt.Errorf("verify: a restore into %s did not finish; run it again", dir)
	}
	if _, err := fs.Stat(fs.PathJoin(dir, "installing")); err == nil {
		return nil, fmt.Errorf("verify: a snapshot install into %s did not finish; start the node once to complete it", dir)
	}
	if err := errors.Join(f.checkIncarnation(incarnationFile), f.checkIncarnation(tearFile)); err != nil {
		return nil, fmt.Errorf("verify: %w", err)
	}
	if err := f.read(); err != nil {
		return nil, fmt.Errorf("verify: catalogue: %w", err)
	}
	return &f.report, nil
}

// lock keeps servers out of the folder. Where no file is for that no server has had it open, as after a restore, and
// none is made: it would belong to who verifies, and keep the server out for good if that is root.
func (f *folder) lock() (io.Closer, error) {
	path := f.fs.PathJoin(f.dir, "LOCK")
	if _, err := f.fs.Stat(path); errors.Is(err, os.ErrNotExist) {
		return io.NopCloser(nil), nil
	}
	return f.fs.Lock(path)
}

func (f *folder) read() (err error) {
	dir := f.fs.PathJoin(f.dir, "catalogue")
	if _, err := pebblecheck.Manifest(f.fs, dir); err != nil {
		return err
	}
	if f.dropped, err = pebblecheck.Logs(f.fs, dir); err != nil {
		return err
	}
	if err = f.open(); err == nil {
		err = errors.Join(f.run(), f.db.Close())
	}
	switch {
	case f.dropped == nil:
	case pebble.IsCorruptionError(err) && pebble.ExtractDataCorruptionInfo(err) == nil:
		return f.dropped
	case len(f.report.Flaws) > 0:
		f.report.Flaws = slices.Insert(f.report.Flaws, 0, fmt.Sprintf("%v; the following problems may result from this", f.dropped))
	default:
		f.report.note("%s ends with a torn or damaged write (%s); the store does not depend on it", f.dropped.Path, f.dropped.Reason)
	}
	return pebblecheck.Named(err)
}

// open opens the catalogue. Pebble gives up by a panic on some damage to its own
// files: that is a folder that cannot be read, and no reason to end.
func (f *folder) open() (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("corrupt: %v", p)
		}
	}()
	f.db, err = pebble.Open(f.fs.PathJoin(f.dir, "catalogue"), &pebble.Options{
		FS: pebblecheck.Unlocked{FS: f.fs}, ReadOnly: true, Logger: quiet{},
		EventListener: &pebble.EventListener{DataCorruption: func(pebble.DataCorruptionInfo) {}}, // the read returns an error
	})
	return err
}

type quiet struct{}

func (quiet) Infof(string, ...any)  {}
func (quiet) Errorf(string, ...any) {}
func (quiet) Fatalf(f string, a ...any) {
	panic(fmt.Sprintf(f, a...))
}

func (f *folder) run() error {
	if err := f.readStore(); err != nil {
		return err
	}
	if f.report.Partitions == 0 {
		return f.checkUnused()
	}
	for _, step := range []func() error{f.readUnknown, f.readReplica, f.readShard, f.readRows, f.readLists, f.readSummaries, f.readHand, f.readAgenda, f.readErasures, f.listSegments, f.readObjects} {
		if err := step(); err != nil {
			return err
		}
	}
	f.checkUsers()
	f.checkAccounts()
	f.checkSegments()
	f.checkUnnamed()
	if !f.damaged {
		f.foldSegments()
	}
	if !f.damaged {
		f.checkCompanions()
		f.checkLists()
		f.checkKeys()
		f.checkDeviceLists()
		f.checkAudit()
	}
	if err := f.checkEvents(); err != nil {
		return err
	}
	if f.report.Replica != nil {
		f.readRaftLog()
	} else {
		f.readLog()
	}
	return nil
}

// checkUnused holds a store without a record to be one that never was: the record
// is synced before anything else is made.
func (f *folder) checkUnused() error {
	for _, name := range append([]string{"wal"}, segmentFolders...) {
		files, err := f.fs.List(f.fs.PathJoin(f.dir, name))
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
		if len(files) > 0 {
			f.report.flaw("catalogue: store record is missing, but %s/ contains files", name)
		}
	}
	if _, err := f.fs.Stat(f.fs.PathJoin(f.dir, incarnationFile)); err == nil {
		f.report.flaw("catalogue: store record is missing, but the %s file exists", incarnationFile)
	}
	return nil
}

func (f *folder) get(key byte) ([]byte, error) {
	v, closer, err := f.db.Get([]byte{key})
	if errors.Is(err, pebble.ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return slices.Clone(v), closer.Close()
}

func (f *folder) each(prefix byte, visit func(key, value []byte)) error {
	it, err := f.db.NewIter(&pebble.IterOptions{LowerBound: []byte{prefix}, UpperBound: []byte{prefix + 1}})
	if err != nil {
		return err
	}
	for ok := it.First(); ok; ok = it.Next() {
		visit(it.Key()[1:], it.Value())
	}
	return errors.Join(it.Error(), it.Close())
}

// embeddedFormat is the store format of package logs.
const embeddedFormat = 6

func (f *folder) readStore() error {
	v, err := f.get('m')
	if err != nil || v == nil {
		return err
	}
	if len(v) == 8 && binary.LittleEndian.Uint32(v) == embeddedFormat {
		return errors.New(`this is a store of the Go package logs, and only a chat server's data can be verified; ` +
			`check it by opening it and reading its logs, and check its backups with "parley backup verify"`)
	}
	if len(v) != 8 || binary.LittleEndian.Uint32(v) < 3 || binary.LittleEndian.Uint32(v) > replicaFormat {
		return fmt.Errorf("store record % x: unknown format", v)
	}
	n := int(binary.LittleEndian.Uint32(v[4:]))
	if n < 1 || n > partitionsMax {
		return fmt.Errorf("store record has invalid partition count %d", n)
	}
	f.report.Partitions = n
	f.report.Model.partitions = n
	f.cut = make([]cutPartition, n)
	if v, err = f.get('c'); err != nil || v == nil {
		return err
	}
	if len(v) != 8+16*n {
		f.report.flaw("invalid checkpoint (%d bytes for %d partitions)", len(v), n)
		return nil
	}
	f.report.Cut = wal.LSN(binary.LittleEndian.Uint64(v))
	for i := range f.cut {
		b := v[8+16*i:]
		f.cut[i] = cutPartition{binary.LittleEndian.Uint64(b), int64(binary.LittleEndian.Uint64(b[8:]))}
	}
	return nil
}
