package main

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/pflag"
	"golang.org/x/sys/unix"
)

// checkDirectories tests, for --check, whether this user can use the directories that the start opens.
func checkDirectories(f *pflag.FlagSet) error {
	value := func(name string) string { return f.Lookup(name).Value.String() }
	for _, name := range []string{"data", "archive", "media-store"} {
		dir := strings.TrimPrefix(value(name), "file://")
		if dir == "" || strings.Contains(dir, "://") {
			continue
		}
		switch err := checkDirectory(dir); {
		case errors.Is(err, fs.ErrNotExist):
			if !canCreate(dir) { // no error, because systemd or a container engine may provide it
				slog.Warn("this user cannot create the directory of --"+name+"; create it for the server's user", "path", dir)
			}
		case err != nil:
			return fmt.Errorf("--%s: %w", name, err)
		}
	}
	if value("domain") == "" {
		return nil
	}
	if err := checkDirectory(certificateDir(value("data"))); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("--domain: %w", err)
	}
	return nil
}

// checkDirectory requires that a directory is writable, and its entries readable. It opens none of them, because a server may be running.
func checkDirectory(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	if err := unix.Access(dir, unix.W_OK|unix.X_OK); err != nil {
		return &fs.PathError{Op: "write to", Path: dir, Err: err}
	}
	for _, entry := range entries {
		path := filepath.Join(dir, entry.Name())
		foreign := entry.Name() == "lost+found" || strings.HasPrefix(entry.Name(), ".")
		if err := unix.Access(path, unix.R_OK); !foreign && errors.Is(err, fs.ErrPermission) {
			return &fs.PathError{Op: "read", Path: path, Err: err}
		}
	}
	return nil
}

func canCreate(dir string) bool {
	parent := filepath.Dir(dir)
	err := unix.Access(parent, unix.W_OK|unix.X_OK)
	if errors.Is(err, fs.ErrNotExist) && parent != dir {
		return canCreate(parent)
	}
	return err == nil
}
