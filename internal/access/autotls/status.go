package autotls

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"
)

// failingFile tells the store, which may be another process, that the manager fails. It is empty and beside
// Manager.Dir, so that it can be created when the cause is a full disk or the permissions of that directory.
const failingFile = ".tls-failing"

// Failing reports whether the manager of a data directory has a certificate for another name, or keeps failing to use the authority.
func Failing(data string) bool {
	_, err := os.Lstat(filepath.Join(data, failingFile))
	return err == nil
}

// SetFailing sets the result of Failing. A server without a manager clears what an earlier one left.
func SetFailing(data string, failing bool) error {
	path := filepath.Join(data, failingFile)
	if failing == Failing(data) {
		return nil
	} else if failing {
		return os.WriteFile(path, nil, 0o600)
	}
	if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

func (m *Manager) reportStatus() {
	leaf, _, err := m.stored()
	wrongName := err == nil && leaf.VerifyHostname(m.Domain) != nil
	overdue := m.retry.lasting && time.Until(m.due()) <= 0 // the authority may have withdrawn an early window
	failing := wrongName || overdue || m.advice.failures >= adviceFailuresMax
	if err := SetFailing(filepath.Dir(m.Dir), failing); err != nil {
		m.Logger.Error("cannot record the state of the TLS certificate for health checks", "err", err)
	}
}
