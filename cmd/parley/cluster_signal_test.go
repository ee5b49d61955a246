package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/child"
)

func TestClusterNodeStopsGracefullyOnHangup(t *testing.T) {
	signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP) // or the node would inherit nohup
	defer signal.Reset(syscall.SIGHUP)
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	program, programErr := os.Executable()
	port, portErr := child.FreePort()
	if err := errors.Join(programErr, portErr); err != nil {
		t.Fatal(err)
	}
	address := fmt.Sprint("127.0.0.1:", port)
	server := exec.CommandContext(ctx, program, "serve", "--dev", "--data", t.TempDir(), "--listen", "127.0.0.1:0",
		"--cluster-listen", address, "--peers", address, "--head-size", "1MiB", "--partitions", "8")
	var log strings.Builder
	server.Env, server.Stderr = append(os.Environ(), runAsParley+"=1"), &log
	stdout, err := server.StdoutPipe()
	if err := errors.Join(err, server.Start()); err != nil {
		t.Fatal(err)
	}
	if _, err = bufio.NewReader(stdout).ReadString('\n'); err == nil {
		err = errors.Join(clusterError(t, "set", "--peers", address), server.Process.Signal(syscall.SIGHUP)) // set waits for the leader
	}
	if err := errors.Join(err, server.Wait()); err != nil || !strings.Contains(log.String(), "stopping gracefully on SIGHUP") {
		t.Errorf("%v\n%s", err, &log)
	}
}
