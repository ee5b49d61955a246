package unattended

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/parleychat/parley/tiering/object"
)

func TestAProbeDoesNotHideAMissingDirectory(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "backups")
	opened, err := Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer opened.Close()
	probe := func() error {
		s := ForProbes(opened, dir)
		_, err := s.Put(t.Context(), "probe", strings.NewReader(""), 0, object.PutOptions{})
		_, unseen := s.Stat(t.Context(), "probe")
		return errors.Join(err, unseen)
	}
	if err := probe(); !errors.Is(err, object.ErrNotFound) {
		t.Errorf("a probe of a missing directory: %v", err)
	}
	c := Config{Location: dir, RestoreFrom: dir}
	if _, err := c.firstStart(t.Context(), nil); err == nil {
		t.Fatal("an empty cluster may start without its backups")
	}
	if err := errors.Join(os.Mkdir(dir, 0o700), probe()); err != nil {
		t.Errorf("a probe of an existing directory: %v", err)
	}
}
