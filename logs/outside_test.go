package logs

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/parleychat/parley/internal/test/testenv"
)

func TestAProgramInAnotherModule(t *testing.T) {
	testenv.SkipSlow(t)
	const module = "github.com/parleychat/parley"
	program := string(must(os.ReadFile("testdata/outside/main.go")))
	if n := strings.Count(program, "\n"); n > 20 {
		t.Errorf("the program has %d lines, want at most 20", n)
	}
	// This module's requirements replace "go mod tidy", which needs the network.
	mod := strings.Replace(string(must(os.ReadFile("../go.mod"))), "module "+module, "module example.com/outside", 1) +
		"\nrequire " + module + " v0.0.0\nreplace " + module + " => " + strconv.Quote(must(filepath.Abs(".."))) + "\n"
	dir := t.TempDir()
	for name, text := range map[string]string{"main.go": program, "go.mod": mod, "go.sum": string(must(os.ReadFile("../go.sum")))} {
		is(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600), nil)
	}
	run := func(dir, name string, args ...string) string {
		cmd := exec.CommandContext(t.Context(), name, args...)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), "GOWORK=off", "GOPROXY=off")
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%s %v: %v\n%s", name, args, err, out)
		}
		return string(out)
	}
	unwanted := regexp.MustCompile(`(?m)^.*(parley/(chat|gateway|wire|internal/chat/rules)|redis|rueidis|kafka|franz-go).*$`)
	if found := unwanted.FindAllString(run(dir, "go", "list", "-deps", "."), -1); found != nil {
		t.Errorf("the program compiles %v", found)
	}
	// Another module cannot use this one's compiled packages, so only the long form builds there.
	source, binary := "testdata/outside", filepath.Join(dir, "program")
	if testenv.Long() {
		source = dir
	}
	run(source, "go", "build", "-buildvcs=false", "-o", binary, ".")
	equal(t, run(dir, binary), "read 1 placed\nfollowed 2 paid true\n") // and the store prints nothing
}
