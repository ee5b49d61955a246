package web

import (
	"bytes"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/klauspost/compress/gzip"
)

// compressedTypes has no HTML, to which a server adds settings.
var compressedTypes = []string{".css", ".js", ".svg", ".wasm"}

// compressAbove is the size in bytes up to which compression gains too little.
const compressAbove = 1024

// gzipFS adds NAME.gz beside each file that is worth compressing. A copy is made at its first use, and then kept.
type gzipFS struct {
	plain  fs.FS
	copies map[string]*gzipCopy // by path; immutable

	compressing sync.Mutex // a compressor takes about 1 MiB, so only one runs at a time
}

func newGzipFS(plain fs.FS) (*gzipFS, error) {
	g := &gzipFS{plain: plain, copies: make(map[string]*gzipCopy)}
	err := fs.WalkDir(plain, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || !slices.Contains(compressedTypes, path.Ext(name)) {
			return err
		}
		info, err := entry.Info()
		if err != nil || info.Size() <= compressAbove {
			return err
		}
		g.copies[name+".gz"] = &gzipCopy{
			original: info,
			body:     sync.OnceValues(func() ([]byte, error) { return g.compress(name) }),
		}
		return nil
	})
	return g, err
}

func (g *gzipFS) compress(name string) ([]byte, error) {
	g.compressing.Lock()
	defer g.compressing.Unlock()
	f, err := g.plain.Open(name)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // it was only read
	var body bytes.Buffer
	w, err := gzip.NewWriterLevel(&body, gzip.BestCompression)
	if err != nil {
		return nil, err
	}
	if _, err := io.Copy(w, f); err != nil {
		return nil, err
	}
	if err := w.Close(); err != nil {
		return nil, err
	}
	return bytes.Clone(body.Bytes()), nil // without the buffer's spare capacity
}

// Open implements fs.FS.
func (g *gzipFS) Open(name string) (fs.File, error) {
	if c := g.copies[name]; c != nil {
		body, err := c.body()
		if err != nil {
			return nil, &fs.PathError{Op: "open", Path: name, Err: err}
		}
		return gzipFile{Reader: bytes.NewReader(body), entry: c}, nil
	}
	f, err := g.plain.Open(name)
	if err != nil {
		return nil, err
	}
	dir, ok := f.(fs.ReadDirFile)
	if !ok {
		return f, nil
	}
	entries, err := dir.ReadDir(-1)
	if err != nil {
		_ = f.Close()
		return nil, err
	}
	for _, entry := range entries {
		if c := g.copies[path.Join(name, entry.Name())+".gz"]; c != nil {
			entries = append(entries, c)
		}
	}
	slices.SortFunc(entries, func(a, b fs.DirEntry) int { return strings.Compare(a.Name(), b.Name()) })
	return &directory{File: f, unread: entries}, nil
}

// gzipCopy is the directory entry of a NAME.gz. Listing it compresses nothing.
type gzipCopy struct {
	original fs.FileInfo
	body     func() ([]byte, error)
}

// Name implements fs.DirEntry.
func (c *gzipCopy) Name() string { return c.original.Name() + ".gz" }

// IsDir implements fs.DirEntry.
func (*gzipCopy) IsDir() bool { return false }

// Type implements fs.DirEntry.
func (*gzipCopy) Type() fs.FileMode { return 0 }

// Info implements fs.DirEntry. It compresses the file to learn the size.
func (c *gzipCopy) Info() (fs.FileInfo, error) {
	body, err := c.body()
	if err != nil {
		return nil, err
	}
	return gzipInfo{FileInfo: c.original, size: int64(len(body))}, nil
}

// gzipInfo has the mode and the time of the original file.
type gzipInfo struct {
	fs.FileInfo
	size int64
}

// Name implements fs.FileInfo.
func (i gzipInfo) Name() string { return i.FileInfo.Name() + ".gz" }

// Size implements fs.FileInfo.
func (i gzipInfo) Size() int64 { return i.size }

// gzipFile can seek, which http.FileServerFS needs.
type gzipFile struct {
	*bytes.Reader
	entry *gzipCopy
}

// Stat implements fs.File.
func (f gzipFile) Stat() (fs.FileInfo, error) { return f.entry.Info() }

// Close implements fs.File.
func (gzipFile) Close() error { return nil }

type directory struct {
	fs.File
	unread []fs.DirEntry
}

// ReadDir implements fs.ReadDirFile.
func (d *directory) ReadDir(n int) ([]fs.DirEntry, error) {
	if n > 0 && len(d.unread) == 0 {
		return nil, io.EOF
	}
	if n <= 0 || n > len(d.unread) {
		n = len(d.unread)
	}
	entries := d.unread[:n:n]
	d.unread = d.unread[n:]
	return entries, nil
}
