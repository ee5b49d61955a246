package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/parleychat/parley/internal/test/testenv"
)

// undumpable puts the test binary in the state that setcap leaves an ordinary user's
// process in: no other process of that user can read its /proc/PID/fd.
const undumpable = "RUN_UNDUMPABLE"

func init() {
	if os.Getenv(undumpable) == "" {
		return
	}
	const nobody = 65534
	if os.Getuid() == 0 {
		if err := syscall.Setuid(nobody); err != nil {
			panic(err)
		}
	}
	if err := unix.Prctl(unix.PR_SET_DUMPABLE, 0, 0, 0, 0); err != nil {
		panic(err)
	}
}

func TestGatewaysStartWithFileCapabilities(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), testenv.Timeout(5*time.Minute))
	defer cancel()
	dir, err := os.MkdirTemp("", "parley") // another user cannot reach t.TempDir
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = os.RemoveAll(dir) }()
	server := exec.CommandContext(ctx, "/proc/self/exe", "serve", "--dev", "--gateways=1",
		"--listen=0", "--head-size=1MB", "--partitions=8", "--retention=30d")
	var log bytes.Buffer
	server.Dir, server.Stderr = dir, &log
	server.Env = append(os.Environ(), runAsParley+"=1", undumpable+"=1")
	stdout, err := server.StdoutPipe()
	if err := errors.Join(err, os.Chmod(dir, 0o777), server.Start()); err != nil {
		t.Fatal(err)
	}
	line, err := bufio.NewReader(stdout).ReadString('\n')
	err = errors.Join(err, server.Process.Signal(syscall.SIGTERM), server.Wait())
	if err != nil || !strings.HasPrefix(line, "listening on http://127.0.0.1:") {
		t.Errorf("got %q, %v; log:\n%s", line, err, &log)
	}
}
