package main

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/parleychat/parley/internal/cluster/backups/unattended"
	"github.com/parleychat/parley/tiering/object"
)

// otherOwner returns the user who owns a file, if this process is root's and the file is not. Otherwise it returns "".
func otherOwner(path string) string {
	info, err := os.Stat(path)
	if err != nil || os.Geteuid() != 0 || info.Sys().(*syscall.Stat_t).Uid == 0 {
		return ""
	}
	id := strconv.Itoa(int(info.Sys().(*syscall.Stat_t).Uid))
	if u, err := user.LookupId(id); err == nil {
		return u.Username
	}
	return id
}

// refuseRoot returns nil without an owner.
func refuseRoot(dir, owner, command string) error {
	if owner == "" {
		return nil
	}
	return fmt.Errorf("%s belongs to user %s, who could not open files created by root; run this as that user: runuser -u %s -- parley %s",
		dir, owner, owner, command)
}

// checkLocationOwner refuses root where another user has written the backups or the log.
func checkLocationOwner(location string) error {
	dir := unattended.Directory(location)
	for _, name := range []string{"backups", "log"} {
		if path := filepath.Join(dir, name); dir != "" && otherOwner(path) != "" && !mapsRoot(path) {
			return refuseRoot(dir, otherOwner(path), "backup")
		}
	}
	return nil
}

// mapsRoot reports whether root's files in a directory get the directory's owner, as on NFS with root_squash.
func mapsRoot(dir string) bool {
	f, err := os.CreateTemp(dir, ".owner-")
	if err != nil {
		return false
	}
	defer func() { _, _ = f.Close(), os.Remove(f.Name()) }() // no listing has that name
	return otherOwner(f.Name()) == otherOwner(dir)
}

// warnOfRootRestore does not refuse, because a script may change the owner afterwards.
func warnOfRootRestore(dir string) {
	if owner := otherOwner(dir); owner != "" {
		slog.Warn(fmt.Sprintf("the restored files will belong to root; before a server starts as %s, run: chown -R %[1]s %s", owner, dir))
	}
}

// openLocation opens a backup location for a command. Opening creates directories, which would belong to this user and not
// to the server's. So for a command that uploads nothing, an empty store replaces a directory that is still unused.
func openLocation(cmd *cobra.Command, location string) (object.Store, error) {
	if dir := unattended.Directory(location); dir != "" && cmd.Name() != "create" && cmd.Name() != "log" {
		entries, err := os.ReadDir(dir)
		used := slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() != "lost+found" })
		if errors.Is(err, fs.ErrNotExist) || (err == nil && !used) {
			return object.NewMemory(time.Now), nil
		}
	}
	return object.Open(location)
}
