package media

import (
	"encoding/binary"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/media/userfile"
	"github.com/parleychat/parley/internal/shard/values"
)

// sharedNotes is the noteStore of a cluster. Table.List is too slow for a request, so each recipient has an index, whose
// pages are numbered from 0 without a gap. A user without notes has no page. See docs/internals/format/values.md.
type sharedNotes struct{ table values.Table }

const (
	noteIndexPrefix = sharedPrefix + "note-index/"

	noteLineSize = 8 + 4 + 4*16

	// A page and a part fit into one log entry with the smallest head size, which allows 16 KiB.
	notePageLines = 32
	notePartSize  = 12 << 10
)

func notePageKey(to parley.UserID, page int) string {
	return fmt.Sprintf("%s%s/%d", noteIndexPrefix, parley.MediaID(to), page)
}

// notePartKeys returns the keys of a note's data.
func notePartKeys(to parley.UserID, n userfile.Note) (keys []string) {
	for part := 0; part*notePartSize < n.Size; part++ {
		keys = append(keys, fmt.Sprintf("%s%s/%s.%d", sharedPrefix, notesOf(to), n.Name(), part))
	}
	return keys
}

func encodeNotePage(notes []userfile.Note) []byte {
	b := make([]byte, 0, len(notes)*noteLineSize) // not nil, which would delete the page
	for _, n := range notes {
		b = binary.LittleEndian.AppendUint64(b, uint64(n.At.UnixMicro()))
		b = binary.LittleEndian.AppendUint32(b, uint32(n.Size))
		for _, id := range [][16]byte{n.Conversation, n.From, n.Device, n.Answers} {
			b = append(b, id[:]...)
		}
	}
	return b
}

func decodeNotePage(v values.Value) ([]userfile.Note, error) {
	if len(v.Value)%noteLineSize != 0 {
		return nil, fmt.Errorf("value %q is %d bytes, expected a multiple of %d", v.Key, len(v.Value), noteLineSize)
	}
	notes := make([]userfile.Note, 0, len(v.Value)/noteLineSize)
	for line := range slices.Chunk(v.Value, noteLineSize) {
		notes = append(notes, userfile.Note{
			At:           time.UnixMicro(int64(binary.LittleEndian.Uint64(line))),
			Size:         int(binary.LittleEndian.Uint32(line[8:])),
			Conversation: [16]byte(line[12:]),
			From:         [16]byte(line[28:]),
			Device:       [16]byte(line[44:]),
			Answers:      [16]byte(line[60:]),
		})
	}
	return notes, nil
}

func (s sharedNotes) pages(to parley.UserID) (pages [][]userfile.Note, err error) {
	for {
		key := notePageKey(to, len(pages))
		b, err := s.table.Get(key)
		if err != nil || b == nil {
			return pages, err
		}
		page, err := decodeNotePage(values.Value{Key: key, Value: b})
		if err != nil {
			return nil, err
		}
		pages = append(pages, page)
	}
}

func (s sharedNotes) list(to parley.UserID) ([]userfile.Note, error) {
	pages, err := s.pages(to)
	return slices.Concat(pages...), err
}

func (s sharedNotes) each(do func(to parley.UserID, n userfile.Note) error) error {
	return values.Each(s.table, noteIndexPrefix, func(v values.Value) error {
		to, err := parley.ParseMediaID(path.Base(path.Dir(v.Key)))
		if err != nil {
			return fmt.Errorf("value %q: %w", v.Key, err)
		}
		page, err := decodeNotePage(v)
		for i := 0; i < len(page) && err == nil; i++ {
			err = do(parley.UserID(to), page[i])
		}
		return err
	})
}

func (s sharedNotes) read(to parley.UserID, n userfile.Note) (data []byte, err error) {
	for _, key := range notePartKeys(to, n) {
		part, err := s.table.Get(key)
		if err != nil || part == nil {
			return nil, err
		}
		data = append(data, part...)
	}
	return data, nil
}

// add writes the index together with the first part, so that a failure leaves no data that remove cannot find.
func (s sharedNotes) add(to parley.UserID, n userfile.Note, data []byte) error {
	pages, err := s.pages(to)
	if err != nil {
		return err
	}
	pages = append(pages, nil)
	at := slices.IndexFunc(pages, func(page []userfile.Note) bool { return len(page) < notePageLines })
	changes := []values.Value{{Key: notePageKey(to, at), Value: encodeNotePage(append(pages[at], n))}}
	for _, key := range notePartKeys(to, n) {
		size := min(len(data), notePartSize)
		if err := s.table.Set(append(changes, values.Value{Key: key, Value: data[:size]})...); err != nil {
			return err
		}
		changes, data = nil, data[size:]
	}
	return nil
}

func (s sharedNotes) remove(to parley.UserID, n userfile.Note) error {
	pages, err := s.pages(to)
	if err != nil {
		return err
	}
	isNote := func(other userfile.Note) bool { return other.At.Equal(n.At) && other.Name() == n.Name() }
	at := slices.IndexFunc(pages, func(page []userfile.Note) bool { return slices.ContainsFunc(page, isNote) })
	if at < 0 {
		return nil
	}
	pages[at] = slices.DeleteFunc(pages[at], isNote)
	changes := []values.Value{
		{Key: notePageKey(to, at)}, // only a deletion purges the old page from the disks
		{Key: notePageKey(to, at), Value: encodeNotePage(pages[at])},
	}
	for last := len(pages) - 1; last >= 0 && len(pages[last]) == 0; last-- {
		changes = append(changes, values.Value{Key: notePageKey(to, last)})
	}
	for _, key := range notePartKeys(to, n) {
		changes = append(changes, values.Value{Key: key})
	}
	return s.table.Set(changes...)
}
