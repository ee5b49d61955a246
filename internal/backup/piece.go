package backup

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/tiering/object"
	"github.com/parleychat/parley/wal"
)

// piece is an object with records of the log, one behind the other, each as its length in 4
// bytes, little-endian, and its bytes. What is known of it stands in its name, so that to list
// them is to read them:
//
//	log/<incarnation>/<number>-<first>-<count>-<newest>-<file>-<epoch>
//
// Numbers ascend in the order in which pieces were sent. Newest is the stamp of the last record,
// in microseconds; file and epoch are where the log was read.
type piece struct {
	number uint64
	first  wal.LSN
	count  uint64
	newest int64
	place  wal.Place // behind it
	sent   time.Time
	size   int64
	name   string
}

const logs = "log/"

func logOf(i parley.Incarnation) string { return fmt.Sprintf("%s%016x/", logs, uint64(i)) }

// end is the position behind the last record.
func (p *piece) end() wal.LSN { return p.first + wal.LSN(p.count) }

func (p *piece) nameIn(i parley.Incarnation) string {
	return fmt.Sprintf("%s%012d-%d-%d-%d-%d-%x", logOf(i), p.number, p.first, p.count, p.newest, p.place.File, p.place.Epoch)
}

func parsePiece(info object.Info) (p piece, err error) {
	name := info.Name[strings.LastIndexByte(info.Name, '/')+1:]
	_, err = fmt.Sscanf(name, "%d-%d-%d-%d-%d-%x", &p.number, &p.first, &p.count, &p.newest, &p.place.File, &p.place.Epoch)
	if err != nil || p.count == 0 {
		return p, fmt.Errorf("%w: %s is not a valid log chunk name", ErrDamaged, info.Name)
	}
	p.place.Next, p.sent, p.size, p.name = p.end(), info.Time, info.Size, info.Name
	return p, nil
}

// pieces are those of an incarnation, in the order in which they were sent.
func pieces(ctx context.Context, s object.Store, i parley.Incarnation) (all []piece, err error) {
	for info, err := range s.List(ctx, logOf(i)) {
		if err != nil {
			return nil, err
		}
		p, err := parsePiece(info)
		if err != nil {
			return nil, err
		}
		all = append(all, p)
	}
	return all, nil
}

// valid is the log of which pieces are. Where several have the same record, the last one is
// right: the server had lost the others, in a power cut, before anybody was told of them. Only
// releases before 0.6.0 ship such pieces.
func valid(all []piece) (log []piece) {
	for _, p := range all {
		for len(log) > 0 && log[len(log)-1].first >= p.first {
			log = log[:len(log)-1]
		}
		if n := len(log); n > 0 && log[n-1].end() > p.first {
			log[n-1].count = uint64(p.first - log[n-1].first)
		}
		log = append(log, p)
	}
	return log
}

// inLine are the pieces that follow each other from a record on, without a gap. whole says that
// none is left behind one.
func inLine(all []piece, from wal.LSN) (line []piece, whole bool) {
	for _, p := range valid(all) {
		if p.end() <= from {
			continue
		}
		if p.first > from {
			return line, false
		}
		line, from = append(line, p), p.end()
	}
	return line, true
}

// read returns the records of a piece from a position on.
func (p *piece) read(ctx context.Context, s object.Store, from wal.LSN) (records []wal.Record, err error) {
	r, err := s.Get(ctx, p.name, 0, -1)
	if err != nil {
		return nil, err
	}
	b, err := io.ReadAll(r)
	if err := errors.Join(err, r.Close()); err != nil {
		return nil, fmt.Errorf("%s: %w", p.name, err)
	}
	for lsn := p.first; lsn < p.end(); lsn++ {
		if len(b) < 4 || uint64(len(b)-4) < uint64(binary.LittleEndian.Uint32(b)) {
			return nil, fmt.Errorf("%w: log chunk %s is truncated", ErrDamaged, p.name)
		}
		size := 4 + int(binary.LittleEndian.Uint32(b))
		if lsn >= from {
			records = append(records, wal.Record{Body: b[4:size]})
		}
		b = b[size:]
	}
	return records, nil
}
