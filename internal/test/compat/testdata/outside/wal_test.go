package outside

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/wal"
)

func Example_wal() {
	defer inTempDir()()
	ctx := context.Background()
	for _, checkpoint := range []wal.LSN{0, 0, 1} {
		check(func() error {
			// docs/sdk/library.md #1
			fmt.Println("appended", last)
			return err
		}())
	}
	// Output:
	// appended 1
	// 1 hello
	// appended 2
	// 2 hello
	// appended 3
}

func TestLogIsFullUntilTrimmed(t *testing.T) {
	dir, options := t.TempDir(), wal.Options{FilesMax: 3, FileSize: 1 << 20}
	log := must(wal.Open(vfs.Default, dir, options))
	record := wal.Record{Body: make([]byte, 100<<10)}
	var checkpoint wal.LSN
	for {
		last, err := log.AppendWait(t.Context(), record)
		if errors.Is(err, wal.ErrFull) {
			break
		}
		checkpoint = must(last, err)
	}
	log.Trim(checkpoint)
	check(log.Close())
	options.From = checkpoint + 1
	log = must(wal.Open(vfs.Default, dir, options))
	defer log.Close()
	equal(t, must(log.Append([]wal.Record{record})), checkpoint+1)
}
