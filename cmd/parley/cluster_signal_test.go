package main

import (
	"errors"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"testing"

	"github.com/parleychat/parley/internal/test/server"
)

func TestClusterNodeStopsGracefullyOnHangup(t *testing.T) {
	signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP) // or the node would inherit nohup
	defer signal.Reset(syscall.SIGHUP)
	address := server.FreeAddress()
	s := startSelf(t, server.Serve(t.TempDir(), "--cluster-listen", address, "--peers", address, "--partitions", "8"))
	err := errors.Join(clusterError(t, "set", "--peers", address), s.Signal(syscall.SIGHUP), s.Exits(0)) // set waits for the leader
	if err != nil || !strings.Contains(s.Log.String(), "stopping gracefully on SIGHUP") {
		t.Errorf("no graceful stop: %v", err)
	}
}

func TestStandaloneServerStopsGracefullyOnHangup(t *testing.T) {
	signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP) // or the server would inherit nohup
	defer signal.Reset(syscall.SIGHUP)
	s := startSelf(t, server.Serve(t.TempDir()))
	err := errors.Join(s.Signal(syscall.SIGHUP), s.Exits(0))
	if err != nil || !strings.Contains(s.Log.String(), "stopping gracefully on SIGHUP") {
		t.Errorf("no graceful stop: %v", err)
	}
}

// startSelf runs the test binary as the parley command.
func startSelf(t *testing.T, p *server.Process) *server.Process {
	t.Helper()
	var err error
	p.Binary, err = os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	p.Env = append(p.Env, runAsParley+"=1")
	return server.Start(t, p)
}
