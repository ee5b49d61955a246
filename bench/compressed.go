package bench

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/tiering/segment"
)

// addCompressed adds the share of a run's messages whose compression the run has paid for. A busy
// store compresses only in a large merge, and the newest messages are the last to get there.
// The store must be settled.
func (t *trial) addCompressed(m map[string]float64) error {
	if t.o.MergeRaw || t.o.Ciphertext == 1 || m["messages"] == 0 {
		return nil
	}
	files, err := vfs.Default.List(filepath.Join(t.folder.dir, "segments"))
	if err != nil {
		return err
	}
	raw := 0.0
	for _, name := range files {
		if _, _, ok := segment.ParseFileName(name); !ok {
			continue
		}
		r, err := segment.Open(vfs.Default, filepath.Join(t.folder.dir, "segments", name))
		if err != nil {
			return err
		}
		if info := r.Info(); info.Packed >= info.Raw {
			raw += float64(info.Messages)
		}
		if err := r.Close(); err != nil {
			return err
		}
	}
	m["compressed_pct"] = 100 * max(0, 1-raw/m["messages"])
	return nil
}

func (r *Report) writeCompressed(b *strings.Builder) {
	switch share, known := r.Metrics["compressed_pct"]; {
	case share > 0:
		fmt.Fprintf(b, "%-13s paid for %.0f %% of the messages\n", "compression", share)
	case known:
		fmt.Fprintf(b, "%-13s NOT PAID: no compaction compressed these messages, so the rate with the drain is above the steady state;"+
			" send more with --messages\n", "compression")
	}
}
