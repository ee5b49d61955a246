package verify

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2/sstable"

	"github.com/parleychat/parley/tiering/segment"
)

// Search looks for a text in files of a store, wherever they lie: in their bytes, and in what
// segments and the tables of the catalogue have packed, with what these do not show any more.
type Search struct {
	Text  []byte
	Files int
	Bytes int64
	Found []Found // the first ones, foundMax at most
	More  int     // others
}

// Found is one place with the text.
type Found struct{ File, Where string }

const (
	foundMax      = 100
	searchStretch = 1 << 20
	segmentFoot   = "PARLYEND"
	tableFoot     = "\xf0\x9f\xaa\xb3\xf0\x9f\xaa\xb3"
)

// File searches one file. An error says that it could not be read whole, or is damaged.
func (s *Search) File(ctx context.Context, name string, f segment.Source, size int64) error {
	err := s.raw(ctx, name, f, size)
	foot := make([]byte, len(segmentFoot))
	if err == nil && size >= int64(len(foot)) {
		err = f.ReadAt(ctx, foot, size-int64(len(foot)))
	}
	switch {
	case err != nil:
	case string(foot) == segmentFoot:
		err = s.segment(ctx, name, f, size)
	case string(foot) == tableFoot:
		err = s.table(ctx, name, f, size)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	s.Files++
	s.Bytes += size
	return nil
}

func (s *Search) found(file, format string, args ...any) {
	if len(s.Found) == foundMax {
		s.More++
		return
	}
	s.Found = append(s.Found, Found{file, fmt.Sprintf(format, args...)})
}

// raw searches the bytes of a file, in stretches of which each begins with the end of the one
// before.
func (s *Search) raw(ctx context.Context, name string, f segment.Source, size int64) error {
	b, kept := make([]byte, len(s.Text)-1+searchStretch), 0
	for at := int64(0); at < size; {
		n := int(min(searchStretch, size-at))
		if err := f.ReadAt(ctx, b[kept:kept+n], at); err != nil {
			return err
		}
		have, from := b[:kept+n], at-int64(kept)
		s.split(name, have, kept, from)
		for i := 0; ; i++ {
			next := bytes.Index(have[i:], s.Text)
			if next < 0 {
				break
			}
			i += next
			s.found(name, "byte %d", from+int64(i))
		}
		kept = copy(b, have[max(0, len(have)-len(s.Text)+1):])
		at += int64(n)
	}
	return nil
}

// split searches for a text that Pebble's log has in two: each 32 KiB of it begin with a header, of one
// of these sizes.
func (s *Search) split(name string, have []byte, first int, from int64) {
	for at := first; at < len(have); at += 32 << 10 {
		for _, header := range [...]int{7, 11, 19} {
			begin, end := max(0, at-len(s.Text)+1), min(len(have), at+header+len(s.Text)-1)
			i := bytes.Index(slices.Concat(have[begin:at], have[min(at+header, end):end]), s.Text)
			if i >= 0 {
				s.found(name, "byte %d", from+int64(begin+i))
				break
			}
		}
	}
}

// segment searches messages and rows. Those that are not packed are found twice.
func (s *Search) segment(ctx context.Context, name string, f segment.Source, size int64) error {
	r, err := segment.OpenSource(ctx, name, f, size)
	if err != nil {
		return err
	}
	for m, failed := range r.All() {
		if failed != nil {
			return errors.Join(failed, r.Close())
		}
		if bytes.Contains(m.Body, s.Text) {
			s.found(name, "message %v/%d", m.Conversation, m.Seq)
		}
	}
	for row, failed := range r.AllRows() {
		if failed != nil {
			return errors.Join(failed, r.Close())
		}
		if bytes.Contains(row.Image, s.Text) {
			s.found(name, "row of %v", row.Conversation)
		}
	}
	return r.Close()
}

// table searches one of Pebble's, with values that newer ones have replaced.
func (s *Search) table(ctx context.Context, name string, f segment.Source, size int64) error {
	b := make([]byte, size)
	if err := f.ReadAt(ctx, b, 0); err != nil {
		return err
	}
	r, err := sstable.NewMemReader(b, sstable.ReaderOptions{})
	if err != nil {
		return err
	}
	it, err := r.NewIter(sstable.NoTransforms, nil, nil, sstable.AssertNoBlobHandles)
	if err != nil {
		return errors.Join(err, r.Close())
	}
	for kv := it.First(); kv != nil; kv = it.Next() {
		value, _, failed := kv.Value(nil)
		if failed != nil {
			err = failed
			break
		}
		if bytes.Contains(value, s.Text) || bytes.Contains(kv.K.UserKey, s.Text) {
			s.found(name, "value of %.40x", kv.K.UserKey)
		}
	}
	return errors.Join(err, it.Error(), it.Close(), r.Close())
}
