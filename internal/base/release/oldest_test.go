package release

import (
	"errors"
	"strings"
	"testing"
)

func TestCheckRefusesReleasesBeforeTheOldest(t *testing.T) {
	for _, version := range []string{Oldest, Oldest + "-dev+0123456789ab.dirty", Version(), "v0.100.0", "v1.0.0"} {
		if err := Check("the node", version); err != nil {
			t.Error(err)
		}
	}
	// Release 0.2.0 names the version of its module.
	for _, version := range []string{"v0.6.9", "v0.6.0-dev+5a6372b30915", "v0.0.0-20261227115518-81bd375b003d", "(devel)", ""} {
		err := Check("the node", version)
		if !errors.Is(err, ErrIncompatible) {
			t.Fatalf("%q: got %v, want %v", version, err, ErrIncompatible)
		}
		for _, want := range []string{"the node (" + version + ")", "stop all processes", "upgrade them all to " + Oldest} {
			if !strings.Contains(err.Error(), want) {
				t.Errorf("%q lacks %q", err, want)
			}
		}
	}
}
