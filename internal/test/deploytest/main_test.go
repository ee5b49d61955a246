package deploytest

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/parleychat/parley/internal/test/server"
)

// binary is the absolute path of the server under test.
var binary string

func TestMain(m *testing.M) { os.Exit(run(m)) }

func run(m *testing.M) int {
	var err error
	binary, err = server.Binary()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return m.Run()
}

// awaitServer starts a server, waits until it is ready and returns its port.
// At the end of the test the server must exit with status 0 on SIGTERM.
func awaitServer(t *testing.T, cmd *exec.Cmd) (port string) {
	t.Helper()
	s := server.Start(t, &server.Process{Name: "server", Prepare: func(c *exec.Cmd) {
		c.Path, c.Args, c.Dir, c.Env, c.SysProcAttr = cmd.Path, cmd.Args, cmd.Dir, cmd.Env, cmp.Or(cmd.SysProcAttr, c.SysProcAttr)
	}})
	t.Cleanup(func() {
		if err := s.Stop(); err != nil {
			t.Error(err)
		}
	})
	return s.Address[strings.LastIndex(s.Address, ":")+1:]
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func writeFile(t *testing.T, path, text string, mode os.FileMode) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), mode); err != nil {
		t.Fatal(err)
	}
}
