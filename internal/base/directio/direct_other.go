//go:build !linux

package directio

import "github.com/cockroachdb/pebble/v2/vfs"

func openDirect(vfs.FS, string) (file, int64, bool) { return nil, 0, false }

func createDirect(vfs.FS, string) (output, bool) { return nil, false }

func truncate(output, int64) error { return nil }
