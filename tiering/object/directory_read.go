package object

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"
)

// isMissing reports whether there is no file of a name: also where a folder of it is a file.
func isMissing(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR)
}

// infoOf makes an Info of a file. What is no file, or has no end, is no object.
func infoOf(name string, f fs.FileInfo) (Info, error) {
	switch {
	case !f.Mode().IsRegular():
		return Info{}, fmt.Errorf("%w: %s", ErrNotFound, name)
	case f.Size() < int64(endSize):
		return Info{}, fmt.Errorf("%w: file for %s is too short (%d bytes)", ErrCorrupt, name, f.Size())
	}
	return Info{name, f.Size() - int64(endSize), f.ModTime()}, nil
}

// Get implements Store.
func (d *Directory) Get(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	if err := errors.Join(checkName(name), ctx.Err()); err != nil {
		return nil, err
	}
	f, err := d.root.Open(name)
	if isMissing(err) {
		return nil, fmt.Errorf("%w: %s", ErrNotFound, name)
	}
	if err != nil {
		return nil, err
	}
	b, err := bodyOf(f, name, offset, length)
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	b.source = &fileRange{ctx, io.NewSectionReader(f, offset, b.left), f}
	return b, nil
}

// fileRange reads a part of a file as long as its context holds.
type fileRange struct {
	ctx context.Context
	io.Reader
	io.Closer
}

// Read implements io.Reader.
func (r *fileRange) Read(p []byte) (int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, err
	}
	return r.Reader.Read(p)
}

// bodyOf reads the end of a file, and what it says of the object.
func bodyOf(f *os.File, name string, offset, length int64) (*body, error) {
	stat, err := f.Stat()
	if err != nil {
		return nil, err
	}
	info, err := infoOf(name, stat)
	if err != nil {
		return nil, err
	}
	_, count, err := cut(info.Size, offset, length)
	if err != nil {
		return nil, err
	}
	end := make([]byte, endSize)
	if _, err := f.ReadAt(end, info.Size); err != nil {
		return nil, err
	}
	sum, ok := strings.CutPrefix(string(end), endMagic)
	if !ok {
		return nil, fmt.Errorf("%w: file for %s has no trailer", ErrCorrupt, name)
	}
	return &body{name: name, left: count, want: binary.BigEndian.Uint32([]byte(sum)), whole: count == info.Size}, nil
}

// Stat implements Store.
func (d *Directory) Stat(ctx context.Context, name string) (Info, error) {
	if err := errors.Join(checkName(name), ctx.Err()); err != nil {
		return Info{}, err
	}
	f, err := d.root.Lstat(name)
	if isMissing(err) {
		return Info{}, fmt.Errorf("%w: %s", ErrNotFound, name)
	}
	if err != nil {
		return Info{}, err
	}
	return infoOf(name, f)
}

// List implements Store.
func (d *Directory) List(ctx context.Context, prefix string) iter.Seq2[Info, error] {
	return func(yield func(Info, error) bool) {
		if isPrefix(prefix) {
			d.list(ctx, path.Dir(prefix), prefix, yield)
		}
	}
}

// list tells of what is below a folder, and reports whether more is wanted.
func (d *Directory) list(ctx context.Context, folder, prefix string, yield func(Info, error) bool) bool {
	entries, err := fs.ReadDir(d.root.FS(), folder)
	if isMissing(err) {
		return true
	}
	if err = errors.Join(err, ctx.Err()); err != nil {
		yield(Info{}, err)
		return false
	}
	slices.SortFunc(entries, func(a, b fs.DirEntry) int { return strings.Compare(orderOf(a), orderOf(b)) })
	for _, e := range entries {
		name := path.Join(folder, e.Name())
		below := name + "/"
		switch {
		case !isPart(e.Name()): // not an object's
		case e.IsDir():
			if (strings.HasPrefix(below, prefix) || strings.HasPrefix(prefix, below)) && !d.list(ctx, name, prefix, yield) {
				return false
			}
		case e.Type().IsRegular() && strings.HasPrefix(name, prefix):
			info, err := d.Stat(ctx, name)
			if errors.Is(err, ErrNotFound) {
				continue // deleted since
			}
			if errors.Is(err, ErrCorrupt) { // Get reports that; one short file must not hide the others
				f, failed := d.root.Lstat(name)
				if failed != nil {
					continue
				}
				info, err = Info{Name: name, Time: f.ModTime()}, nil
			}
			if !yield(info, err) || err != nil {
				return false
			}
		}
	}
	return true
}

// orderOf is by what the names in a folder are sorted, so that objects come in the order of
// their whole names: "a-b" before "a/b".
func orderOf(e fs.DirEntry) string {
	if e.IsDir() {
		return e.Name() + "/"
	}
	return e.Name()
}
