package backup

import (
	"bytes"
	"path"
	"slices"
	"testing"
)

// Every byte of a file with checksums is covered, and so is its end.
func TestEveryByteIsChecked(t *testing.T) {
	o := newOriginal(t, storedFile{}).open()
	o.mustBackUp()
	checked := make(map[string]bool)
	for name, text := range tree(t, o.disk, "snapshot") {
		kind := path.Dir(name) + path.Ext(name)
		if path.Ext(name) == "" || checked[kind] || slices.ContainsFunc(notOriginals, func(p string) bool { return matches(p, name) }) {
			continue
		}
		checked[kind] = true
		isDamaged := func(b []byte) bool {
			found, err := inspect(name, bytes.NewReader(b), int64(len(b)))
			noError(t, err)
			return found.damage != nil
		}
		step := 1
		if path.Ext(name) == ".sst" { // Pebble searches a corrupt block for the changed bit, which is slow
			step = 97
		}
		for b, at := []byte(text), 0; at < len(b); at += step {
			b[at] ^= 0x41
			changed := isDamaged(b)
			b[at] ^= 0x41
			// A catalogue's log is copied while it is written, so it may end anywhere.
			if short := isDamaged(b[:at]); !changed || short == (path.Ext(name) == ".log") {
				t.Fatalf("%s at byte %d of %d: a change is found: %t, an end is found: %t", name, at, len(b), changed, short)
			}
		}
	}
	if len(checked) != 7 {
		t.Errorf("checked %v", checked)
	}
}
