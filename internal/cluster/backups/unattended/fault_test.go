package unattended

import (
	"strings"
	"testing"
)

func TestPendingKeyReportsAMissingBackup(t *testing.T) {
	var k Keeper
	k.keyPending.Store(true)
	for newest, want := range map[int64]bool{0: true, 1: false} {
		k.newest.Store(newest)
		if fault := k.Fault(); strings.Contains(fault, "no backup yet") != want {
			t.Errorf("latest backup at %d: %q", newest, fault)
		}
	}
}
