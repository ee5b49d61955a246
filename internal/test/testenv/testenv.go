// Package testenv tells tests which form of the suite is running.
//
// There are four forms, and each includes the one before. `go test -short` needs nothing but Go. Plain `go test` also runs
// the tests whose tools are installed; see Require. PARLEY_LONG=1, which `make release-check` sets, runs the slow scenarios
// once. PARLEY_SEARCH=1, which `make test-long` sets, repeats them with many seeds.
//
// Command suites finds the tests that call this package's functions, and makes the rows of both commands from them.
package testenv

import (
	"os"
	"os/exec"
	"testing"
)

// Long reports whether the slow scenarios run.
func Long() bool { return os.Getenv("PARLEY_LONG") != "" || searching() }

func searching() bool { return os.Getenv("PARLEY_SEARCH") != "" }

// Depth returns how thoroughly a test repeats one scenario in the running form, such as its number of seeds or the step
// between injected faults.
func Depth[T any](short, normal, search T) T {
	if searching() {
		return search
	}
	return Size(short, normal, normal)
}

// Size returns the size of a scenario for the running form. If a larger size only repeats the scenario, use Depth.
func Size[T any](short, normal, long T) T {
	switch {
	case Long():
		return long
	case testing.Short():
		return short
	}
	return normal
}

// SkipSlow skips a test that is too slow for -short, which is also the form that runs
// under the race detector.
func SkipSlow(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("-short: slow test")
	}
}

// LongOnly skips a test outside the long form.
func LongOnly(t testing.TB) {
	t.Helper()
	if !Long() {
		t.Skip("runs with PARLEY_LONG=1")
	}
}

// RequireUserNamespaces skips a test where the kernel denies user namespaces, as some
// distributions and container runtimes do.
func RequireUserNamespaces(t testing.TB) {
	t.Helper()
	Require(t, "unshare")
	if out, err := exec.Command("unshare", "--user", "--map-root-user", "--mount", "true").CombinedOutput(); err != nil {
		t.Skipf("user namespaces are not available: %v: %s", err, out)
	}
}
