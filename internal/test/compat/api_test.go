package compat

import (
	"os/exec"
	"testing"
)

// TestReleasedGoAPI runs a program of the tools module, which keeps golang.org/x/tools out of
// the product's dependencies, and that program's own tests.
func TestReleasedGoAPI(t *testing.T) {
	t.Parallel()
	must(t, dependOnSources())
	check := []string{"run", "-C", root + "/tools", "./apicheck", "..", "../internal/test/compat/testdata/go-additions.txt"}
	for _, release := range Releases() {
		check = append(check, "../internal/test/compat/testdata/"+release+"/go-api.txtar.gz")
	}
	for _, args := range [][]string{check, {"test", "-C", root + "/tools", "./apicheck"}} {
		if out, err := exec.Command("go", args...).CombinedOutput(); err != nil {
			t.Errorf("go %s: %v\n%s", args[0], err, out)
		}
	}
}
