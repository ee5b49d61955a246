package main

import (
	"strings"
	"testing"
	"time"
)

func TestEveryStoreReturnsWhatWasAppended(t *testing.T) {
	for name := range openers {
		for _, kind := range []string{"appends", "small", "large"} {
			table, err := compare(t.TempDir(), kind, []string{name}, workload{logs: 275, rounds: 1, step: 10 * time.Millisecond})
			if err != nil || !strings.Contains(table, "| "+name+" |") {
				t.Errorf("%s, %s: got %q, %v", name, kind, table, err)
			}
		}
	}
}

func TestMemoryIsReported(t *testing.T) {
	if row, err := measureMemory(t.TempDir(), 10, 1000); err != nil || strings.Contains(row, " 0 MiB") {
		t.Errorf("got %q, %v", row, err)
	}
}
