package testenv

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// Require skips a test under -short, or if one of its tools is missing. With PARLEY_REQUIRE_TOOLS=1, which
// `make test-all` sets, and in the long form, a missing tool fails the test instead.
//
// A tool is the name of a program, or with a slash a path, which may be relative to the root of the repository.
func Require(t testing.TB, tools ...string) {
	t.Helper()
	if testing.Short() {
		t.Skipf("-short: needs %s", strings.Join(tools, ", "))
	}
	requireInstalled(t, tools)
}

func requireInstalled(t testing.TB, tools []string) {
	t.Helper()
	stop := t.Skipf
	if Long() || os.Getenv("PARLEY_REQUIRE_TOOLS") != "" {
		stop = t.Fatalf
	}
	for _, tool := range tools {
		if !installed(tool) {
			stop("%s is missing; run: make tools", tool)
		}
	}
}

func installed(tool string) bool {
	switch {
	case filepath.IsAbs(tool):
		return exists(tool)
	case strings.Contains(tool, "/"):
		return exists(filepath.Join(root, tool))
	}
	// Debian puts servers in /usr/sbin, which is not on an ordinary user's PATH.
	return isProgram(tool) || isProgram(filepath.Join("/usr/sbin", tool)) || isProgram(filepath.Join(root, "bin", tool))
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

func isProgram(path string) bool {
	_, err := exec.LookPath(path)
	return err == nil
}

// root is found at the start, because a test may change the working directory.
var root = findRoot()

func findRoot() string {
	dir, _ := os.Getwd() // without it, the tools in the repository count as missing
	for dir != filepath.Dir(dir) && !exists(filepath.Join(dir, "scripts", "tools.sh")) {
		dir = filepath.Dir(dir)
	}
	return dir
}
