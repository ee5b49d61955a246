package migrate

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/parleychat/parley/internal/migrate/export"
)

// ExportSummary is what the export of a tenant has written, and what it has left out.
type ExportSummary struct {
	Counts  export.Counts
	LeftOut map[string]int64 // by description
}

const neverExported = `Never in an export:
  Deleted, expired and erased content, also during a hold; earlier versions of edited messages
  System messages, invitations, reports, events and the audit log
  Devices, their keys and files, push addresses and last-seen times
  Delivery receipts, which threads a member follows, and the order of pins
  Who has set a freeze, a ban or a silence: after a load, only the backend can lift it
`

// leaveOut counts records, and writes a line for each description.
func (s *ExportSummary) leaveOut(out *json.Encoder, conversation string, counts map[string]int64) error {
	for _, what := range slices.Sorted(maps.Keys(counts)) {
		s.LeftOut[what] += counts[what]
		line := struct {
			Conversation string `json:"conversation,omitempty"`
			What         string `json:"what"`
			Count        int64  `json:"count"`
		}{conversation, what, counts[what]}
		if err := out.Encode(line); err != nil {
			return err
		}
	}
	return nil
}

// String returns the summary.
func (s *ExportSummary) String() string {
	var b strings.Builder
	b.WriteString("Exported:\n")
	for kind, n := range s.Counts {
		fmt.Fprintf(&b, "%8d  %s\n", n, export.Kind(kind))
	}
	if len(s.LeftOut) > 0 {
		fmt.Fprintf(&b, "\nLeft out (%s names the conversations):\n", export.LeftOutFile)
	}
	for _, what := range slices.Sorted(maps.Keys(s.LeftOut)) {
		fmt.Fprintf(&b, "%8d  %s\n", s.LeftOut[what], what)
	}
	return b.String() + "\n" + neverExported
}
