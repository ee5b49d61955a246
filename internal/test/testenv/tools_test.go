package testenv

import (
	"fmt"
	"testing"
)

// outcome records how a test would have ended.
type outcome struct {
	testing.TB
	text string
}

func (o *outcome) Skipf(format string, args ...any) { o.text = "skip: " + fmt.Sprintf(format, args...) }
func (o *outcome) Fatalf(format string, args ...any) {
	o.text = "fail: " + fmt.Sprintf(format, args...)
}

func TestMissingTool(t *testing.T) {
	t.Setenv("PARLEY_LONG", "")
	t.Setenv("PARLEY_SEARCH", "")
	for _, c := range []struct{ required, tool, want string }{
		{"", "no-such-tool", "skip: no-such-tool is missing; run: make tools"},
		{"1", "no-such-tool", "fail: no-such-tool is missing; run: make tools"},
		{"1", "bin/no-such-tool", "fail: bin/no-such-tool is missing; run: make tools"},
		{"1", "scripts/tools.sh", ""},
		{"1", "/dev/null", ""},
	} {
		t.Setenv("PARLEY_REQUIRE_TOOLS", c.required)
		got := &outcome{TB: t}
		requireInstalled(got, []string{"sh", c.tool})
		if got.text != c.want {
			t.Errorf("%s with PARLEY_REQUIRE_TOOLS=%s: got %q, want %q", c.tool, c.required, got.text, c.want)
		}
	}
}
