// Package testenv tells tests which form of the suite is running.
//
// There are three forms. `go test -short` needs nothing but Go. Plain `go test` also runs the tests whose tools are
// installed; see Require. PARLEY_LONG=1, which `make test-long` sets, adds the long forms.
package testenv

import (
	"os"
	"os/exec"
	"testing"
)

// Long reports whether the long forms run.
func Long() bool { return os.Getenv("PARLEY_LONG") != "" }

// Size returns the size of a workload, such as a number of seeds, for the running form.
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
