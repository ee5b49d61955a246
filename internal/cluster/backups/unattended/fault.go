package unattended

import (
	"errors"
	"io/fs"
	"syscall"

	"github.com/parleychat/parley/internal/backup/encrypted"
	"github.com/parleychat/parley/tiering/object"
)

// errUnmounted says that a directory is empty although it has had backups.
var errUnmounted = errors.New("check that the location is mounted")

// Fault says what an operator must correct, or is "". It is public, so it names no location. k may be nil.
func (k *Keeper) Fault() string {
	if k == nil {
		return ""
	}
	switch err := k.lastError(); {
	case errors.Is(err, encrypted.ErrKey):
		return "--backup-key-file is not set or lacks a key that --backup-location needs"
	case k.foreign.Load():
		return "--backup-location belongs to another server or cluster, or has changes that this one lacks"
	case errors.Is(err, errUnmounted):
		return "--backup-location has become empty, and may not be mounted"
	case errors.Is(err, fs.ErrPermission), errors.Is(err, syscall.EROFS), errors.Is(err, syscall.ENOTDIR):
		return "--backup-location is not a directory that the server can write to"
	case k.keyPending.Load() && k.newest.Load() == 0:
		return "there is no backup yet, so a cluster ships no log; backups are not encrypted with the last key of --backup-key-file " +
			"until all nodes have it, and this node's log names one that does not"
	case k.keyPending.Load():
		return "backups are not encrypted with the last key of --backup-key-file yet"
	}
	return ""
}

// Unreachable reports whether the location has not answered the last attempt. k may be nil.
func (k *Keeper) Unreachable() bool {
	return k != nil && errors.Is(k.lastError(), object.ErrUnavailable)
}

func (k *Keeper) lastError() error {
	if last := k.lastErr.Load(); last != nil {
		return *last
	}
	return nil
}

// Unreachable is Keeper.Unreachable.
func (s *Server) Unreachable() bool { return s != nil && s.keeper.Unreachable() }

// Fault is Keeper.Fault.
func (s *Server) Fault() string {
	if s == nil {
		return ""
	}
	return s.keeper.Fault()
}
