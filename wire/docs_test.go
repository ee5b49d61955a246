package wire

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/parleychat/parley"
)

// The page for app developers names every code that they can meet.
func TestProtocolPageNamesEveryCode(t *testing.T) {
	b, err := os.ReadFile("../docs/reference/protocol.md")
	if err != nil {
		t.Fatal(err)
	}
	page := string(b)
	codes := 0
	for n := range 10000 {
		c := parley.Code(n)
		if n == 0 || c.String() == fmt.Sprintf("code(%d)", n) {
			continue
		}
		codes++
		if row := fmt.Sprintf("| %d | `%s` |", n, c); !strings.Contains(page, row) {
			t.Errorf("no row begins %q", row)
		}
	}
	for c := range closeNames {
		if row := fmt.Sprintf("| %d | `%s` |", uint16(c), c); !strings.Contains(page, row) {
			t.Errorf("no row begins %q", row)
		}
	}
	if codes < 16 {
		t.Errorf("looked for %d error codes", codes)
	}
	for _, topic := range []string{"annotations", "calls", "threads"} { // these list their own requests
		b, err := os.ReadFile("../docs/reference/protocol-" + topic + ".md")
		if err != nil {
			t.Fatal(err)
		}
		page += string(b)
	}
	for request := range requests() {
		name := strings.NewReplacer("list_", "", "get_", "").Replace(request)
		switch name {
		case "send_data", "send_more", "edit_data", "prefer_reset", "create_channel", "describe_timer", "describe_metadata", "send_metadata", "create_once", "state_external", "describe_encrypt", "react_data": // further samples
			continue
		case "group_log_notes", "report_quotes", "set_push_data_only", "create_open", "send_streaming", "add_sharing", "send_direct_note_answer",
			"send_card", "edit_card", "send_markdown", "finish_failed", "annotate_data", "group_log_annotations", "send_thread", "acknowledge_threads",
			"set_push_topic", "control_public", "ban", "join_room", "search_kinds", "history_timeline", "call_check", "control_limits",
			"of_reader":
			continue
		}
		if row := "| `" + name + "` | `"; !strings.Contains(page, row) && !strings.Contains(page, "| `"+request+"` | `") {
			t.Errorf("no row begins %q", row)
		}
	}
}
