package engine

import (
	"errors"
	"maps"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

type plainWithRules struct {
	Plain
	newest uint32
}

func (m plainWithRules) NewestRules() uint32 { return m.newest }

func TestRequireRules(t *testing.T) {
	fs := vfs.NewCrashableMem()
	e := open(t, fs, testDir, plainWithRules{newest: 3}, Options{})
	send(t, e, room(1), 1, 1, "kept")
	if err := RequireRules(e, 1); err != nil {
		t.Fatal(err)
	}
	if v, err := e.catalogue.get([]byte{keyStore}); err != nil || v[0] != storeFormat {
		t.Errorf("rules version 1 changed the store record to %x: %v", v, err)
	}
	if err := errors.Join(RequireRules(e, 3), RequireRules(e, 2)); err != nil {
		t.Fatal(err)
	}
	if v, err := e.catalogue.get([]byte{keyStore}); err != nil || v[0] != rulesFormat {
		t.Errorf("the store record is %x, which releases without rules versions would accept: %v", v, err)
	}
	cut := fs.CrashClone(vfs.CrashCloneCfg{})
	if _, err := e.Snapshot(t.Context(), "snapshot"); err != nil {
		t.Fatal(err)
	}
	closeEngine(t, e)
	if err := RequireRules(e, 4); !errors.Is(err, ErrClosed) {
		t.Errorf("after Close: %v", err)
	}
	for _, c := range []struct {
		name string
		fs   vfs.FS
		dir  string
	}{{"power failure", cut, testDir}, {"snapshot", fs, "snapshot"}, {"restart", fs, testDir}, {"second restart", fs, testDir}} {
		before := storeFiles(t, c.fs)
		refused(t, c.fs, c.dir, ErrNewerRules, "needs rules version 3", "up to version 1")
		if _, err := Open(c.fs, c.dir, plainWithRules{newest: 2}, testOptions(Options{})); !errors.Is(err, ErrNewerRules) {
			t.Errorf("%s: open with version 2: %v", c.name, err)
		}
		if !maps.Equal(before, storeFiles(t, c.fs)) {
			t.Errorf("%s: a refused start changed files", c.name)
		}
		e := open(t, c.fs, c.dir, plainWithRules{newest: 3}, Options{})
		if got := bodies(t, e, room(1)); got != "kept" {
			t.Errorf("%s: messages %q", c.name, got)
		}
		closeEngine(t, e)
	}
}
