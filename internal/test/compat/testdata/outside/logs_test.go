package outside

import (
	"context"
	"errors"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/parleychat/parley/logs"
)

// inTempDir changes to a new directory until leave is called.
func inTempDir() (leave func()) {
	before, dir := must(os.Getwd()), must(os.MkdirTemp("", "example"))
	check(os.Chdir(dir))
	return func() { check(errors.Join(os.Chdir(before), os.RemoveAll(dir))) }
}

func Example_logs() {
	defer inTempDir()()
	ctx := context.Background()
	check(func() error {
		// docs/sdk/logs.md #1
		return nil
	}())
	// Output: 1 placed
}

// withRecords opens a store in a new working directory, and appends records to the log of the examples.
func withRecords(t *testing.T, records ...string) *logs.Store {
	t.Chdir(t.TempDir())
	store := must(logs.Open("data", nil))
	t.Cleanup(func() { check(store.Close()) })
	for _, record := range records {
		must(store.Append(t.Context(), "order/1042", []byte(record)))
	}
	return store
}

func TestFollow(t *testing.T) {
	store := withRecords(t, "placed", "paid")
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	handled := uint64(1)
	var followed []string
	handle := func(record logs.Record) {
		followed = append(followed, string(record.Data))
		stop()
	}
	err := func() error {
		// docs/sdk/logs.md #2
		return nil
	}()
	equal(t, errors.Is(err, context.Canceled), true)
	equal(t, followed, []string{"paid"})
}

func TestTiers(t *testing.T) {
	t.Chdir(t.TempDir())
	// docs/sdk/logs.md #3
	check(err)
	must(store.Append(t.Context(), "order/1042", []byte("placed")))
	check(store.Close())
}

func TestBackup(t *testing.T) {
	ctx, store := t.Context(), withRecords(t, "placed")
	// docs/sdk/logs.md #4
	check(err)
	restored := must(logs.Open("restored", nil))
	defer restored.Close()
	var records []string
	for record, err := range restored.Read(ctx, "order/1042", logs.Oldest) {
		records = append(records, string(must(record, err).Data))
	}
	equal(t, records, []string{"placed"})
}
