package main

import (
	"os"

	"go.etcd.io/bbolt"
	"golang.org/x/sys/unix"
)

// evict drops the open store's files, and no others, from the page cache.
func (s *subject) evict() error {
	if db, ok := s.store.(*boltStore); ok { // the kernel keeps pages that are mapped
		err := db.View(func(tx *bbolt.Tx) error {
			if _, _, errno := unix.Syscall(unix.SYS_MADVISE, db.Info().Data, uintptr(tx.Size()), unix.MADV_DONTNEED); errno != 0 {
				return errno
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return eachFile(s.dir, func(f *os.File) error { return unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED) })
}
