package durable

import (
	"errors"
	"io"
	"os"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Replace creates or replaces a file atomically and durably, with the output of write. The temporary file is
// path+suffix, so concurrent writers need different suffixes. After an error, path has its old or its new content.
func Replace(fs vfs.FS, path, suffix string, write func(io.Writer) error) error {
	f, err := fs.Create(path+suffix, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	return replace(fs, f, path, suffix, write)
}

// ReplacePrivate is Replace on the operating system's file system, with mode 0600.
func ReplacePrivate(path, suffix string, write func(io.Writer) error) error {
	f, err := os.OpenFile(path+suffix, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	return replace(vfs.Default, f, path, suffix, write)
}

// Bytes returns a write function for content that is in memory.
func Bytes(content []byte) func(io.Writer) error {
	return func(w io.Writer) error {
		_, err := w.Write(content)
		return err
	}
}

type file interface {
	io.WriteCloser
	Sync() error
}

func replace(fs vfs.FS, temporary file, path, suffix string, write func(io.Writer) error) error {
	err := errors.Join(write(temporary), temporary.Sync(), temporary.Close())
	if err == nil {
		err = fs.Rename(path+suffix, path)
	}
	if err != nil {
		_ = fs.Remove(path + suffix) // a crash can leave it behind too
		return err
	}
	return SyncDir(fs, fs.PathDir(path))
}
