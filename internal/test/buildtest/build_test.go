package buildtest

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/testenv"
)

const module = "github.com/parleychat/parley/"

func runGo(t *testing.T, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", args...)
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	out, err := server.Output(cmd)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// functions returns the names of the functions that an object file or a binary defines.
func functions(t *testing.T, file string) []string {
	t.Helper()
	var names []string
	for line := range strings.Lines(runGo(t, "tool", "nm", file)) {
		if _, name, ok := strings.Cut(line, " T "); ok {
			names = append(names, strings.TrimSpace(name))
		}
	}
	return names
}

// countGeneric counts the instances of generic functions in a package whose names start with a prefix.
func countGeneric(t *testing.T, pkg, prefix string) int {
	t.Helper()
	n := 0
	for _, name := range functions(t, runGo(t, "list", "-export", "-f", "{{.Export}}", module+pkg)) {
		if strings.HasPrefix(name, prefix) && strings.Contains(name, "[") {
			n++
		}
	}
	return n
}

// Go compiles every generic type that an imported type can reach, even through private fields and methods, again in
// each importer (golang.org/issue/56718).
func TestGenericCodeIsCompiledOnce(t *testing.T) {
	testenv.SkipSlow(t)
	// It has little code of its own, and uses types that reach the engine, the chat service and the cluster.
	const importer = "internal/cluster/readiness"
	const advice = "a type that it uses reaches a generic type; put that behind an interface, as internal/store/kv does"
	for prefix, owner := range map[string]string{
		"github.com/cockroachdb/pebble/v2/internal/manifest.": "internal/store/kv",
		module + "internal/shard/directory.(*store[":          "internal/chat",
	} {
		if countGeneric(t, owner, prefix) == 0 {
			t.Errorf("%s compiles no %s, so this test needs another prefix", owner, prefix)
		}
		if n := countGeneric(t, importer, prefix); n > 0 {
			t.Errorf("%s compiles %d functions of %s: %s", importer, n, prefix, advice)
		}
	}
	const genericMax = 800 // most are the tiny methods of atomic.Pointer
	if n := countGeneric(t, importer, ""); n > genericMax {
		t.Errorf("%s compiles %d generic functions, want at most %d: %s", importer, n, genericMax, advice)
	}
}

// If a program can look methods up by reflection, as text/template does, the linker keeps all exported methods.
// They would make the server a third larger.
func TestLinkerDropsUnusedMethods(t *testing.T) {
	testenv.SkipSlow(t)
	binary, err := server.Binary()
	if err != nil {
		t.Fatal(err)
	}
	const used, unused = "github.com/spf13/cobra.(*Command).ExecuteC", "github.com/spf13/cobra.(*Command).DebugFlags"
	linked := functions(t, binary)
	if !slices.Contains(linked, used) {
		t.Errorf("the server lacks %s, so this test needs another type", used)
	}
	if slices.Contains(linked, unused) {
		t.Errorf("the server has the unused %s; to find the cause, run: "+
			"go build -o /dev/null -ldflags=-dumpdep ./cmd/parley 2>&1 | grep ReflectMethod", unused)
	}
}
