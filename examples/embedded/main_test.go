package main

import (
	"bytes"
	"strings"
	"testing"
)

func embedded(t *testing.T, args ...string) string {
	t.Helper()
	var out bytes.Buffer
	if err := run(t.Context(), args, &out); err != nil {
		t.Fatalf("%v: %v", args, err)
	}
	return out.String()
}

// Every run opens the folder anew.
func TestEventsOutliveTheProcess(t *testing.T) {
	dir := t.TempDir()
	if got, want := embedded(t, dir, "append", "orders", "placed", "paid"), "orders: 1 is on disk\norders: 2 is on disk\n"; got != want {
		t.Errorf("append: %q, want %q", got, want)
	}
	embedded(t, dir, "append", "visits", "front door")
	if got, want := embedded(t, dir, "append", "orders", "sent"), "orders: 3 is on disk\n"; got != want {
		t.Errorf("append: %q, want %q", got, want)
	}
	if got, want := embedded(t, dir, "read", "orders"), "1 placed\n2 paid\n3 sent\n"; got != want {
		t.Errorf("read: %q, want %q", got, want)
	}
	if got := embedded(t, dir, "read", "nothing"); got != "" {
		t.Errorf("a stream that is not there: %q", got)
	}
	embedded(t, dir, "delete", "orders")
	if got := embedded(t, dir, "list"); got != "visits\n" {
		t.Errorf("list after a deletion: %q", got)
	}
	if err := run(t.Context(), []string{dir}, nil); err == nil || !strings.Contains(err.Error(), "usage") {
		t.Errorf("without a command: %v", err)
	}
}
