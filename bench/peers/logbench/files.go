package main

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"
)

// eachFile opens the files of a store, whose path is a directory or its only file.
func eachFile(path string, use func(*os.File) error) error {
	return filepath.WalkDir(path, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			var f *os.File
			f, err = os.Open(path)
			if err == nil {
				return errors.Join(use(f), f.Close())
			}
		}
		if errors.Is(err, fs.ErrNotExist) { // an open store renames and removes files
			return nil
		}
		return err
	})
}

// preload reads a file into the page cache.
func preload(f *os.File) error {
	_, err := io.Copy(io.Discard, f)
	return err
}

// diskSpace counts allocated blocks, because bbolt's file is sparse.
func diskSpace(path string) (bytes int64, err error) {
	err = eachFile(path, func(f *os.File) error {
		info, err := f.Stat()
		if err == nil {
			bytes += info.Sys().(*syscall.Stat_t).Blocks * 512
		}
		return err
	})
	return bytes, err
}

// settle waits for the end of compactions: until the process has written nothing for a whole step.
func (s *subject) settle() error {
	for before := int64(-1); ; time.Sleep(s.step) {
		var usage syscall.Rusage
		if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil || usage.Oublock == before {
			return err
		}
		before = usage.Oublock
	}
}
