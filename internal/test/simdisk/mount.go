package simdisk

import (
	"errors"
	"io"
	"os"
	"path"
	"strings"
	"sync"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// ErrOff is the result of every call once a mount is off.
var ErrOff = errors.New("sim: the power is off")

// Op is a kind of change to a disk.
type Op string

// The kinds of change.
const (
	Create Op = "create"
	Write  Op = "write"
	Grow   Op = "grow" // a write beyond the end
	Sync   Op = "sync"
	Rename Op = "rename"
	Remove Op = "remove"
)

// Mount is a disk as one process sees it.
type Mount struct {
	mu   sync.Mutex // guards the fields and the inodes against Pebble's goroutines
	Root *Inode
	Full bool // files cannot be created or grow
	Off  bool

	// Fault may fail a change, and calls do if the change takes effect despite the error. It does
	// not see changes inside a catalogue, because Pebble exits if a write fails. It may be nil.
	Fault func(op Op, path string, do func()) error
	// Reached gets the bytes that become durable on a disk from NewSectors. It may be nil.
	Reached func(path string, stretch []byte)
}

// Do runs f while no other goroutine uses the mount.
func (m *Mount) Do(f func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f()
}

func inCatalogue(name string) bool { return strings.Contains(name, "/catalogue/") }

func (m *Mount) change(op Op, name string, do func()) error {
	if m.Off {
		return ErrOff
	}
	if !inCatalogue(name) {
		if m.Fault != nil {
			if err := m.Fault(op, name, do); err != nil {
				return err
			}
		}
		if m.Full && (op == Create || op == Grow) {
			return &os.PathError{Op: string(op), Path: name, Err: syscall.ENOSPC}
		}
	}
	do()
	return nil
}

// Find returns the inode at a path. If other goroutines use the mount, call it in Do.
func (m *Mount) Find(name string) (*Inode, error) {
	if m.Off {
		return nil, ErrOff
	}
	n := m.Root
	for part := range strings.SplitSeq(name, "/") {
		if part == "." || part == "" {
			continue
		}
		n = n.Names[part]
		if n == nil {
			return nil, &os.PathError{Op: "open", Path: name, Err: os.ErrNotExist}
		}
	}
	return n, nil
}

func (m *Mount) add(name string, n *Inode) error {
	dir, err := m.Find(path.Dir(name))
	if err != nil {
		return err
	}
	return m.change(Create, name, func() {
		n.catalogue = inCatalogue(name + "/")
		dir.change(rename{to: path.Base(name), inode: n})
	})
}

// Create implements vfs.FS.
func (m *Mount) Create(name string, _ vfs.DiskWriteCategory) (vfs.File, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	n := &Inode{bySector: m.Root.bySector}
	if err := m.add(name, n); err != nil {
		return nil, err
	}
	return &file{mount: m, path: name, inode: n}, nil
}

// Link implements vfs.FS.
func (m *Mount) Link(from, to string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	n, err := m.Find(from)
	if err != nil {
		return err
	}
	return m.add(to, n)
}

// Open implements vfs.FS.
func (m *Mount) Open(name string, _ ...vfs.OpenOption) (vfs.File, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	n, err := m.Find(name)
	if err != nil {
		return nil, err
	}
	return &file{mount: m, path: name, inode: n}, nil
}

// OpenReadWrite implements vfs.FS.
func (m *Mount) OpenReadWrite(name string, category vfs.DiskWriteCategory, _ ...vfs.OpenOption) (vfs.File, error) {
	if f, err := m.Open(name); !errors.Is(err, os.ErrNotExist) {
		return f, err
	}
	return m.Create(name, category)
}

// OpenDir implements vfs.FS.
func (m *Mount) OpenDir(name string) (vfs.File, error) { return m.Open(name) }

// Remove implements vfs.FS.
func (m *Mount) Remove(name string) error { return m.Rename(name, "") }

// RemoveAll takes a step for each name, like the real one.
func (m *Mount) RemoveAll(name string) error {
	names, err := m.List(name)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	for _, below := range names {
		if err == nil && !strings.HasSuffix(name, "/catalogue") {
			err = m.RemoveAll(name + "/" + below)
		}
	}
	if err != nil {
		return err
	}
	return m.Remove(name)
}

// Rename removes the name if to is "". Between directories it is durable at once, which keeps it atomic.
func (m *Mount) Rename(from, to string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	n, err := m.Find(from)
	if err != nil {
		return err
	}
	source, err := m.Find(path.Dir(from))
	target, targetErr := m.Find(path.Dir(to))
	if err := errors.Join(err, targetErr); err != nil {
		return err
	}
	switch {
	case to == "":
		return m.change(Remove, from, func() { source.change(rename{from: path.Base(from), inode: n}) })
	case source == target:
		return m.change(Rename, to, func() { source.change(rename{path.Base(from), path.Base(to), n}) })
	}
	return m.change(Rename, from, func() {
		source.Drop(path.Base(from))
		target.change(rename{to: path.Base(to), inode: n})
		target.Sync()
	})
}

// MkdirAll implements vfs.FS.
func (m *Mount) MkdirAll(name string, mode os.FileMode) error {
	if _, err := m.Open(name); !errors.Is(err, os.ErrNotExist) {
		return err
	}
	if err := m.MkdirAll(path.Dir(name), mode); err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.add(name, newDirectory(m.Root.bySector))
}

// List implements vfs.FS.
func (m *Mount) List(name string) ([]string, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	n, err := m.Find(name)
	if err != nil {
		return nil, err
	}
	return n.List(), nil
}

// Stat implements vfs.FS.
func (m *Mount) Stat(name string) (vfs.FileInfo, error) {
	f, err := m.Open(name)
	if err != nil {
		return nil, err
	}
	return f.Stat()
}

// GetDiskUsage implements vfs.FS.
func (m *Mount) GetDiskUsage(string) (vfs.DiskUsage, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	const size = 1 << 40
	if m.Full {
		return vfs.DiskUsage{TotalBytes: size, UsedBytes: size}, nil
	}
	return vfs.DiskUsage{TotalBytes: size, AvailBytes: size}, nil
}

// ReuseForWrite implements vfs.FS.
func (*Mount) ReuseForWrite(string, string, vfs.DiskWriteCategory) (vfs.File, error) {
	return nil, vfs.ErrUnsupported
}

// Lock implements vfs.FS.
func (*Mount) Lock(string) (io.Closer, error) { return &file{}, nil }

// PathBase implements vfs.FS.
func (*Mount) PathBase(name string) string { return path.Base(name) }

// PathJoin implements vfs.FS.
func (*Mount) PathJoin(elem ...string) string { return path.Join(elem...) }

// PathDir implements vfs.FS.
func (*Mount) PathDir(name string) string { return path.Dir(name) }

// Unwrap implements vfs.FS.
func (*Mount) Unwrap() vfs.FS { return nil }
