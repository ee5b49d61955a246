package verify

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/tiering/segment"
)

// listed is what the catalogue says of a segment.
type listed struct {
	folder    string // segments, rest or pages
	first, id uint64 // the heads that it holds
	level     uint8
	size      int64
	edition   uint16 // how often it was written anew
	messages  uint64
	rows      uint32
	until     int64  // the newest stamp in the log when its last head was closed
	away      uint64 // the incarnation that sent it to the archive; 0: it is here

	term, random uint64 // of the upload, if a cluster made it
}

// The folders of segments, by what they are for.
const (
	youngFolder = "segments" // all that was in some heads
	restFolder  = "rest"     // of the heads up to one, what is not in pages; there is one at most
	pagesFolder = "pages"    // messages alone
)

var segmentFolders = []string{youngFolder, restFolder, pagesFolder}

// name is that of the segment, wherever it is.
func (l *listed) name() string { return segment.EditionName(l.first, l.id, l.edition) }

// object is the name of one in the archive.
func (l *listed) object() string {
	if l.term != 0 {
		return fmt.Sprintf("pages/%016x/%d-%016x_%s", l.away, l.term, l.random, segment.FileName(l.first, l.id))
	}
	return fmt.Sprintf("pages/%016x/%s", l.away, l.name())
}

// here is the name of the file in its folder: of a segment in the archive its directory.
func (l *listed) here() string {
	if l.away != 0 {
		return l.directory()
	}
	return l.name()
}

// directory is the name of the file that says where in a segment of pages everything is.
func (l *listed) directory() string { return l.name() + ".dir" }

// file is the segment's name, with its folder where that is not the usual one.
func (l *listed) file() string {
	if l.folder == youngFolder {
		return l.here()
	}
	return l.folder + "/" + l.here()
}

func (f *folder) path(l *listed) string {
	return f.fs.PathJoin(f.dir, l.folder, l.here())
}

// openSegment opens one wherever it is.
func (f *folder) openSegment(l *listed) (*segment.Reader, error) {
	if l.away == 0 {
		return segment.Open(f.fs, f.path(l))
	}
	if f.archive == nil {
		f.report.Away++
		return nil, fmt.Errorf("%s is archived, but no archive is configured", l.name())
	}
	return segment.OpenSource(context.Background(), l.name(), f.archive(l.object()), l.size)
}

// checkDirectory holds the directory of a segment of pages to the one that it should have. One that is missing is
// made anew at the next start, unless the segment is in the archive.
func (f *folder) checkDirectory(l *listed, r *segment.Reader) error {
	made := vfs.NewMem()
	if err := segment.WriteDirectory(made, "dir", r, nil); err != nil {
		return err
	}
	want, err := readFile(made, "dir")
	if err != nil {
		return err
	}
	got, err := readFile(f.fs, f.fs.PathJoin(f.dir, l.folder, l.directory()))
	if l.away == 0 && errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err == nil && !bytes.Equal(got, want) {
		err = errors.New("its directory file does not match the segment")
	}
	return err
}

func readFile(fs vfs.FS, path string) ([]byte, error) {
	file, err := fs.Open(path)
	if err != nil {
		return nil, err
	}
	b, err := io.ReadAll(file)
	return b, errors.Join(err, file.Close())
}

// name is the name of the n-th segment, counted from 1.
func (f *folder) name(n int) string {
	if n == 0 {
		return "no segment"
	}
	return "segment " + f.segments[n-1].file()
}

// holds reports whether the n-th segment holds a head; none holds head 0.
func (f *folder) holds(n int, head uint64) bool {
	if n == 0 || head == 0 {
		return n == 0 && head == 0
	}
	l := &f.segments[n-1]
	return l.first <= head && head <= l.id
}

// restLevel stands in place of the level of the rest.
const restLevel = 255

// listSegments reads the lines of segments, those of pages first: their messages are the
// oldest. The heads of the others must be 1, 2, 3, …: each in one segment.
func (f *folder) listSegments() error {
	sealed, next, until := uint64(0), uint64(1), int64(0)
	err := f.listSome('p', func(l *listed) string {
		l.folder = pagesFolder
		if l.first <= sealed || l.rows > 0 {
			return fmt.Sprintf("overlaps the sealed segments or has rows (%d rows, sealed up to head %d)", l.rows, sealed)
		}
		sealed = l.id
		return ""
	})
	if err != nil {
		return err
	}
	err = f.listSome('s', func(l *listed) (wrong string) {
		if l.first != next || (l.level == 0) != (l.first == l.id) && l.level != restLevel {
			wrong = fmt.Sprintf("is out of sequence, expected head %d", next)
		}
		switch next = l.id + 1; {
		case l.level == restLevel:
			l.folder = restFolder
			if l.first != 1 || l.id < sealed {
				wrong = fmt.Sprintf("is not a valid remainder of the segments sealed up to head %d", sealed)
			}
		case l.first == 1 && sealed > 0:
			wrong = fmt.Sprintf("should be the remainder of the segments sealed up to head %d", sealed)
		case l.until < until && !f.rewound:
			wrong = "is older than the previous segment"
		}
		until = l.until
		return wrong
	})
	f.report.Segments = len(f.segments)
	return err
}

// listSome reads the lines under one key, and has each judged.
func (f *folder) listSome(key byte, judge func(l *listed) (wrong string)) error {
	return f.each(key, func(k, v []byte) {
		if len(k) != 16 || len(v) != 29 && (key != 'p' || len(v) != 37 && len(v) != 53) {
			f.report.flaw("invalid segment entry (%d-byte key, %d-byte value)", len(k), len(v))
			f.damaged = true
			return
		}
		l := listed{
			folder: youngFolder,
			first:  binary.BigEndian.Uint64(k), id: binary.BigEndian.Uint64(k[8:]), level: v[0],
			size: int64(binary.LittleEndian.Uint64(v[1:]) & (1<<48 - 1)), edition: binary.LittleEndian.Uint16(v[7:]), messages: binary.LittleEndian.Uint64(v[9:]), rows: binary.LittleEndian.Uint32(v[17:]),
			until: int64(binary.LittleEndian.Uint64(v[21:])),
		}
		if len(v) >= 37 {
			l.away = binary.LittleEndian.Uint64(v[29:])
		}
		if len(v) == 53 {
			l.term, l.random = binary.LittleEndian.Uint64(v[37:]), binary.LittleEndian.Uint64(v[45:])
		}
		wrong := judge(&l)
		if l.first > l.id {
			wrong = "has a reversed head range"
		}
		if wrong != "" {
			f.report.flaw("catalogue: segment of heads %d to %d at level %d %s", l.first, l.id, l.level, wrong)
			f.damaged = true
		}
		f.segments = append(f.segments, l)
	})
}

// checkSegments reads every segment whole, each for itself.
func (f *folder) checkSegments() {
	for _, l := range f.segments {
		blocks := 0
		info, err := f.checkSegment(&l, func(_ segment.Block, err error) {
			if err != nil {
				blocks++
				f.report.flaw("segment %s: %v", l.file(), err)
			}
		})
		switch {
		case blocks > 0:
		case err != nil:
			f.report.flaw("segment %s: %v", l.file(), err)
		case info.First != l.first || info.ID != l.id || info.Size != l.size || info.Messages != l.messages || info.Rows != l.rows:
			err = errors.New("does not match the catalogue")
			f.report.flaw("segment %s: found %+v, but the catalogue has %+v", l.file(), info, l)
		}
		f.damaged = f.damaged || err != nil
	}
}

func (f *folder) checkSegment(l *listed, visit func(segment.Block, error)) (segment.Info, error) {
	r, err := f.openSegment(l)
	if err != nil {
		return segment.Info{}, err
	}
	err = r.Verify(visit)
	if err == nil && l.folder == pagesFolder {
		err = f.checkDirectory(l, r)
	}
	return r.Info(), errors.Join(err, r.Close())
}

// checkUnnamed looks at the files of segments that the catalogue does not name.
// A crash may leave such, of heads that are still in the log, or of a merge; what
// lies at or before the cut and stands in no segment is one that the catalogue
// lost.
func (f *folder) checkUnnamed() {
	for _, folder := range segmentFolders {
		names, err := f.fs.List(f.fs.PathJoin(f.dir, folder))
		if err != nil {
			if !errors.Is(err, os.ErrNotExist) { // what is missing in it has been named
				f.report.flaw("%s: %v", folder, err)
			}
			continue
		}
		slices.Sort(names)
		f.checkFiles(folder, names)
	}
}

func (f *folder) checkFiles(folder string, names []string) {
	last := uint64(0)
	if n := len(f.segments); n > 0 {
		last = f.segments[n-1].id
	}
	for _, name := range names {
		file := folder + "/" + name
		if slices.ContainsFunc(f.segments, func(l listed) bool {
			return l.folder == folder && (l.here() == name || folder == pagesFolder && l.directory() == name)
		}) {
			continue
		}
		first, id, ok := segment.ParseFileName(strings.TrimSuffix(name, ".dir"))
		switch {
		case ok && first > last && f.beforeCut(&listed{folder: folder, first: first, id: id}):
			f.report.flaw("segment %s: has records at or before the checkpoint, but is not in the catalogue", (&listed{folder: folder, first: first, id: id}).file())
		case ok:
			f.report.note("%s: left over from an unfinished or superseded flush or merge; the next start sets it aside", file)
		case strings.HasSuffix(name, ".aside"):
			f.report.note("%s: was set aside; the next start deletes it", file)
		default:
			f.report.note("%s: not a store file", file)
		}
	}
}

// beforeCut reports whether a segment that nobody names can be read and holds a
// message that lies at or before the cut.
func (f *folder) beforeCut(l *listed) bool {
	r, err := segment.Open(f.fs, f.path(l))
	if err != nil {
		return false
	}
	defer func() { _ = r.Close() }()
	for m, err := range r.All() {
		if err != nil {
			return false
		}
		if int(m.Partition) < len(f.cut) && m.Index <= f.cut[m.Partition].index {
			return true
		}
	}
	return false
}

// String is for flaws.
func (l listed) String() string {
	return fmt.Sprintf("heads %d to %d, %d bytes, %d messages, %d rows", l.first, l.id, l.size, l.messages, l.rows)
}
