package e2eetest

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/parleychat/parley/internal/test/server"
)

// released is held while a release is built.
var released sync.Mutex

// firstRelease has no encryption.
const firstRelease = "0.1.0"

func releases(t *testing.T) (versions []string) {
	list, err := os.ReadFile(filepath.Join(root, "internal/test/compat/testdata/releases"))
	must(t, err)
	for line := range strings.Lines(string(list)) {
		versions = append(versions, strings.Fields(line)[0])
	}
	return versions
}

func releaseDir(version string) string { return filepath.Join(root, "bin/released", version) }

func releasedGoActor(version string) string { return filepath.Join(programs, "goactor-"+version) }

// buildRelease builds both SDKs of a release. The Go actor is compiled in that release's module.
func buildRelease(t *testing.T, version string) {
	released.Lock()
	defer released.Unlock()
	if _, err := os.Stat(releasedGoActor(version)); err == nil {
		return
	}
	unpack := exec.Command(filepath.Join(root, "scripts/released-clients.sh"), "--build")
	unpack.Env = append(os.Environ(), "RELEASES="+version)
	_, err := server.Output(unpack)
	must(t, err)
	sources := filepath.Join(root, "internal/test/goactor")
	if version == firstRelease {
		sources = "testdata/released"
	}
	copied, err := os.MkdirTemp(releaseDir(version), "actor")
	must(t, err)
	defer func() { must(t, os.RemoveAll(copied)) }()
	must(t, os.CopyFS(copied, os.DirFS(sources)))
	_, err = server.Output(exec.Command("go", "build", "-C", copied, "-ldflags=-w", "-tags", "sdk"+version, "-o", releasedGoActor(version)))
	must(t, err)
}
