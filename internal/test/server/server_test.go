package server

import (
	"errors"
	"strings"
	"testing"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestStartReportsWhyAServerEnded(t *testing.T) {
	p := Serve(t.TempDir(), "--no-such-flag")
	if err := p.Start(); !errors.Is(err, ErrEnded) || !strings.Contains(err.Error(), "no-such-flag") || p.Stop() == nil {
		t.Fatalf("Start: %v", err)
	}
}

func TestClusterRestarts(t *testing.T) {
	c := StartCluster(t, 1)
	node, gateway := c.Nodes[0], Start(t, c.AddGateway())
	check(t, errors.Join(node.Pause(), node.Resume(), node.Restart()))
	node.Kill()
	if node.Ready() == nil {
		t.Fatal("a killed node is ready")
	}
	check(t, node.Start())
	check(t, errors.Join(c.AwaitShards(t.Context(), 1), gateway.AwaitReady()))
	for _, p := range []*Process{node, gateway} {
		if n, err := p.Metric("go_goroutines"); n == 0 || err != nil {
			t.Errorf("%s has %v goroutines: %v", p.Name, n, err)
		}
	}
}

func TestExcerptKeepsAnEarlierPanic(t *testing.T) {
	lines := strings.Repeat("an ordinary line\n", 1000)
	for _, cause := range []string{"panic: the cause\n", `ERROR recovered stack="goroutine 7 [running]:"` + "\n"} {
		got := excerpt(lines + cause + lines + "the end\n")
		if !strings.HasPrefix(got, cause) || !strings.HasSuffix(got, "the end\n") || len(got) > len(lines) {
			t.Errorf("got %d bytes: %.40q ... %q", len(got), got, got[max(len(got)-40, 0):])
		}
	}
}
