package compat

import (
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/testenv"
)

// TestReleasedGoAPI has apidiff compare the packages that are promised whole, and the messages of package wire.
func TestReleasedGoAPI(t *testing.T) {
	testenv.Require(t, "git", "tar")
	t.Parallel()
	must(t, dependOnSources())
	apidiff := output(t, root+"/tools", nil, "go", "tool", "-n", "apidiff")
	version, _ := latest()
	compare := func(released, pkg string) {
		api := filepath.Join(t.TempDir(), "api")
		// With -trimpath, the build cache has the release's packages whichever directory they are in.
		output(t, released, []string{"GOFLAGS=-trimpath", "CGO_ENABLED=0"}, apidiff, "-w", api, pkg)
		if breaks := output(t, root, nil, apidiff, "-incompatible", api, pkg); breaks != "" { // its exit status is 0
			t.Errorf("package %s is incompatible with %s:\n%s", pkg, version, breaks)
		}
	}
	released := checkOutLatest(t, ".", ":!internal/test", ":!docs", ":!*_test.go")
	for _, pkg := range []string{".", "./client", "./client/e2ee", "./clients/server/admin", "./logs"} {
		compare(released, pkg)
	}
	compare(checkOutLatest(t, "go.mod", "go.sum", "wire/parley.pb.go"), "./wire")
}

// checkOutLatest returns a temporary directory with the files of the latest release that match git's pathspecs.
func checkOutLatest(t *testing.T, pathspecs ...string) string {
	t.Helper()
	_, commit := latest()
	dir, archive := t.TempDir(), filepath.Join(t.TempDir(), "release.tar")
	output(t, root, nil, "git", append([]string{"archive", "--output", archive, commit, "--"}, pathspecs...)...)
	output(t, dir, nil, "tar", "-xf", archive)
	return dir
}

// output runs a program in dir with additional environment variables, requires it to succeed, and returns its standard output.
func output(t *testing.T, dir string, env []string, program string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Dir = dir
	cmd.Env = append(cmd.Environ(), env...)
	out, err := server.Output(cmd)
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return out
}
