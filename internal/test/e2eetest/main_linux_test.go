package e2eetest

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/mls"
	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/testenv"
)

// The repository, and the directory of the programs that the tests share.
var root, programs string

func TestMain(m *testing.M) {
	code, err := run(m)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

func run(m *testing.M) (code int, err error) {
	root, err = filepath.Abs("../../..")
	if err != nil {
		return 1, err
	}
	programs, err = os.MkdirTemp("", "parley-e2eetest")
	if err != nil {
		return 1, err
	}
	code = m.Run()
	return code, os.RemoveAll(programs)
}

// build makes the Go actor, and the JavaScript SDK's modules from its sources, since another suite may be rebuilding dist.
var build = sync.OnceValue(func() error {
	sdk := filepath.Join(programs, "sdk")
	bundle := exec.Command("node_modules/.bin/esbuild", "src/index.ts", "src/encryption.ts", "src/encryption-node.ts",
		"--bundle", "--splitting", "--format=esm", "--external:node:*", "--outdir="+sdk)
	bundle.Dir = filepath.Join(root, "clients/js")
	if _, err := server.Output(bundle); err != nil {
		return fmt.Errorf("bundle the JavaScript SDK (run npm ci in clients/js): %w", err)
	}
	_, err := server.Output(exec.Command("go", "build", "-C", root, "-ldflags=-w", "-o", programs, "./internal/test/goactor"))
	err = errors.Join(err,
		os.WriteFile(filepath.Join(sdk, "package.json"), []byte(`{"type": "module"}`), 0o600),
		os.Symlink(filepath.Join(root, "internal/mls/mls.wasm"), filepath.Join(sdk, "mls.wasm")))
	if err != nil {
		return err
	}
	module, err := mls.New(moduleCache()) // or, with an empty cache, every Go device would compile it
	if err != nil {
		return err
	}
	return module.Close()
})

// moduleCache is where the Go SDK keeps the compiled MLS module.
func moduleCache() string {
	dir, err := os.UserCacheDir()
	if err != nil {
		return ""
	}
	return filepath.Join(dir, "parley", "wasm")
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// checkPause is added to the pauses of await, because most checks are several calls to other processes.
const checkPause = 40 * time.Millisecond

// await is testenv.Await, but gives up early once the test has failed.
func await(t *testing.T, check func() error) {
	t.Helper()
	testenv.Await(t, func() error {
		t.Helper()
		err := check()
		if err != nil && t.Failed() {
			t.Fatalf("gave up waiting: %v", err)
		} else if err != nil {
			time.Sleep(checkPause)
		}
		return err
	})
}

// seeds returns count consecutive seeds, or those in PARLEY_SEEDS. By default they start at 3, with which TestRandom has
// a cluster and turns encryption on late.
func seeds(t *testing.T, count int) (chosen []uint64) {
	list := os.Getenv("PARLEY_SEEDS")
	if list == "" {
		for i := range uint64(count) {
			chosen = append(chosen, testenv.FirstSeed(t)+2+i)
		}
		return chosen
	}
	for text := range strings.SplitSeq(list, ",") {
		seed, err := strconv.ParseUint(text, 10, 64)
		must(t, err)
		chosen = append(chosen, seed)
	}
	return chosen
}

// unless returns an error if a condition is false.
func unless(ok bool, format string, args ...any) error {
	if ok {
		return nil
	}
	return fmt.Errorf(format, args...)
}

// openLog creates a log among the test's artifacts, and prints its end if the test fails.
func openLog(t *testing.T, name string) *os.File {
	log, err := os.OpenFile(filepath.Join(t.ArtifactDir(), name+".log"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	must(t, err)
	t.Cleanup(func() {
		must(t, log.Close())
		if text, err := os.ReadFile(log.Name()); err == nil && len(text) > 0 && t.Failed() {
			t.Logf("end of the log of %s:\n%s", name, text[max(len(text)-1200, 0):])
		}
	})
	return log
}
