package rest

import (
	"errors"
	"fmt"
	"os"
	"time"

	"go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"
)

var errTruncated = errors.New("the file is truncated")

// openKeysFile opens or creates the file of idempotency keys, and names the way out if it is damaged.
func openKeysFile(path string) (db *bbolt.DB, err error) {
	err = checkKeysFileSize(path)
	if err == nil {
		db, err = bbolt.Open(path, 0o600, &bbolt.Options{Timeout: time.Second, NoFreelistSync: true, FreelistType: bbolt.FreelistMapType})
	}
	if errors.Is(err, errTruncated) || errors.Is(err, bolterrors.ErrInvalid) || errors.Is(err, bolterrors.ErrChecksum) {
		return nil, fmt.Errorf("%s: %w; remove this file, after which a retry of an earlier request stores its message again", path, err)
	}
	return db, err
}

// checkKeysFileSize reads only the header. Opening a truncated file for writing would crash the process.
func checkKeysFileSize(path string) error {
	info, err := os.Stat(path)
	if err != nil || info.Size() == 0 {
		return nil //nolint:nilerr // bbolt creates the file, or reports why it cannot
	}
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{Timeout: time.Second, ReadOnly: true})
	if err != nil {
		return err
	}
	err = db.View(func(tx *bbolt.Tx) error {
		if tx.Size() > info.Size() {
			return errTruncated
		}
		return nil
	})
	return errors.Join(err, db.Close())
}
