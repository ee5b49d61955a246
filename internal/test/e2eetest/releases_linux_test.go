package e2eetest

import (
	"os/exec"
	"path/filepath"
	"sync"

	"github.com/parleychat/parley/internal/test/server"
)

// releaseDir has the sources of the latest release, its SDKs and its Go actor, once buildRelease has succeeded.
var releaseDir string

var buildRelease = sync.OnceValue(func() (err error) {
	releaseDir, err = server.Output(exec.Command(filepath.Join(root, "scripts/released-clients.sh"), "--build"))
	return err
})
