package main

import (
	"net"
	"os"
	"testing"
)

// TestBenchUsage has calls that are wrong in themselves end before a server is
// started.
func TestBenchUsage(t *testing.T) {
	for _, args := range [][]string{
		{"bench", "run"},
		{"bench", "run", "nothing"},
		{"bench", "run", "nothing.yaml"},
		{"bench", "run", "peak", "groups"},
		{"bench", "run", "peak", "--duration", "1ms"},
		{"bench", "run", "peak", "--url", "ws://127.0.0.1:1/ws", "--data", "x"},
		{"bench", "run", "peak", "--processes", "65"},
		{"bench", "run", "peak", "--source", "here"},
		{"bench", "join"},
		{"bench", "join", "127.0.0.1:1"},
		{"bench", "run", "peak", "--url", "ws://127.0.0.1:1/ws", "--profiles", "x"},
		{"bench", "engine", "--semantics", "some"},
		{"bench", "engine", "--locality", "warm"},
		{"bench", "engine", "--batch", "0x"},
		{"bench", "engine", "--callers", "5", "--rate", "100"},
		{"bench", "engine", "--baseline", "paper"},
		{"bench", "engine", "--semantics", "log", "--price"},
		{"bench", "engine", "--reads", "--recovery"},
		{"bench", "engine", "--reads", "--pairs", "2"},
		{"bench", "engine", "--baseline", "raw", "--callers", "5"},
		{"bench", "engine", "--cold-loads", "5"},
		{"bench", "engine", "more"},
		{"bench", "gateway"},
		{"bench", "gateway", "--shape", "round"},
		{"bench", "gateway", "--shape", "spread", "--backend", "front"},
		{"bench", "gateway", "--shape", "spread", "--baseline", "paper"},
		{"bench", "gateway", "--shape", "idle", "--trouble", "storm"},
		{"bench", "gateway", "--shape", "idle", "more"},
		{"bench", "gateway", "--shape", "idle", "--cpu", "0.5"},
		{"bench", "gateway", "--shape", "crowd", "--certificate", "dsa"},
		{"bench", "gateway", "--shape", "steps"},
		{"bench", "gateway", "--shape", "steps", "--steps", "4000"},
		{"bench", "model", "--set", "peak=high"},
		{"bench", "model", "--set", "speed=1", "--measurements", "../../docs/bench"},
		{"bench", "model", "--set", "encrypted=150"},
		{"bench", "model", "more"},
		{"bench", "target", "--scale", "2"},
		{"bench", "engine", "--receipt-every", "6", "--no-receipts"},
		{"bench", "sleep"},
	} {
		if code := run(args); code != 2 {
			t.Errorf("%q ended with %d", args, code)
		}
	}
	if code := run([]string{"bench", "run", "peak", "--url", "ws://127.0.0.1:1/ws"}); code != 1 {
		t.Errorf("a server that is not there: %d", code)
	}
}

func TestModelRunsOutsideTheSourceTree(t *testing.T) {
	t.Chdir(t.TempDir())
	if code := run([]string{"bench", "model", "--page", "page.md"}); code != 0 {
		t.Errorf("with the built-in results: exit code %d", code)
	}
	if code := run([]string{"bench", "model", "--measurements", "docs/bench"}); code != 1 {
		t.Errorf("with a directory that does not exist: exit code %d", code)
	}
}

func TestNameOfListener(t *testing.T) {
	host, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ listen, want string }{{"[::]:7070", host + ":7070"}, {"0.0.0.0:7070", host + ":7070"}, {"127.0.0.1:7070", "127.0.0.1:7070"}} {
		at, err := net.ResolveTCPAddr("tcp", c.listen)
		if err != nil {
			t.Fatal(err)
		}
		if got := nameOf(at); got != c.want {
			t.Errorf("%s is reached at %s, want %s", c.listen, got, c.want)
		}
	}
}
