package crashtest

import (
	"errors"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/internal/verify"
	"github.com/parleychat/parley/wire"
)

// TestKillUnderOverload kills the server while it refuses sends and its clients retry them.
func TestKillUnderOverload(t *testing.T) {
	c, err := newCrowd(filepath.Join(t.TempDir(), "data"), 48, 200, testenv.FirstSeed(t), wire.Binary)
	if err != nil {
		t.Fatal(err)
	}
	var judged *verify.Report
	for kill := range testenv.Depth(2, 2, 10) {
		s := mustStart(t, launch{dir: c.dir})
		err := c.run(s, judged, func() error { return starveUntilShedding(s) })
		if err == nil {
			judged, err = c.judge()
		}
		if err != nil {
			t.Fatalf("kill %d: %v", kill+1, err)
		}
	}
	f := c.figures()
	t.Logf("%d acknowledged, %d refused, %d repeats answered", f.acknowledged, f.refused, f.repeated)
	if f.acknowledged == 0 || f.refused == 0 {
		t.Error("the clients saw no overload")
	}
}

// starveUntilShedding gives the server little CPU time, so that it is overloaded on any machine.
func starveUntilShedding(s *server.Process) error {
	const rounds = 3 // with refusals; so that retries are in flight too
	seen, shedding := 0.0, 0
	for end := time.Now().Add(patience); time.Now().Before(end); {
		if err := s.Pause(); err != nil {
			return err
		}
		time.Sleep(150 * time.Millisecond)
		if err := s.Resume(); err != nil {
			return err
		}
		atGateway, err1 := s.Metric("parley_gateway_refused_shed_total")
		atLog, err2 := s.Metric("parley_cluster_overloaded_submissions_total")
		if err := errors.Join(err1, err2); err != nil {
			return err
		}
		if atGateway+atLog > seen {
			seen, shedding = atGateway+atLog, shedding+1
		}
		if shedding == rounds {
			return nil
		}
	}
	return fmt.Errorf("the server shed sends in only %d rounds", shedding)
}
