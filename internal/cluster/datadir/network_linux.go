package datadir

import (
	"path/filepath"

	"golang.org/x/sys/unix"
)

// NetworkFileSystem returns "NFS" or "SMB" if a directory is on one, or would be created on one, and otherwise "".
func NetworkFileSystem(dir string) string {
	var info unix.Statfs_t
	for unix.Statfs(dir, &info) != nil && filepath.Dir(dir) != dir {
		dir = filepath.Dir(dir)
	}
	switch uint32(info.Type) {
	case unix.NFS_SUPER_MAGIC:
		return "NFS"
	case unix.SMB_SUPER_MAGIC, unix.SMB2_SUPER_MAGIC, unix.CIFS_SUPER_MAGIC:
		return "SMB"
	}
	return ""
}
