package publishtest

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/parleychat/parley/internal/base/release"
	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/testenv"
)

const workflow = "../../../.github/workflows/release.yml"

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestWorkflow(t *testing.T) {
	testenv.Require(t, "bin/actionlint")
	// Without a file name, actionlint checks every workflow of the repository.
	if out, err := exec.Command("../../../bin/actionlint", "-shellcheck=", "-pyflakes=").CombinedOutput(); err != nil {
		t.Errorf("actionlint (from scripts/tools.sh): %v\n%s", err, out)
	}
	text, err := os.ReadFile(workflow)
	check(t, err)
	scripts, err := filepath.Glob("../../../scripts/publish/*.sh")
	check(t, err)
	for _, script := range scripts {
		if name := filepath.Base(script); name != "common.sh" && !strings.Contains(string(text), "run: scripts/publish/"+name) {
			t.Errorf("the workflow does not run %s", name)
		}
	}
}

func TestTagMustMatchTheTree(t *testing.T) {
	testenv.Require(t, "bash")
	for tag, want := range map[string]string{
		"v" + release.Number: "",
		"v99.0.0":            "deploy/helm/Chart.yaml has the version " + release.Number + ", not 99.0.0",
		"v1.2":               "usage",
	} {
		_, err := server.Output(exec.Command("../../../scripts/version.sh", "check", tag))
		if (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: got %v, want %q", tag, err, want)
		}
	}
}
