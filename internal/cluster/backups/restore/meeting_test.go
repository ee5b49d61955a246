package restore

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestRestoreMeeting(t *testing.T) {
	config := Config{Addresses: []string{"a:1", "b:1"}, Timeout: time.Hour}
	var m *restoreMeeting
	restart := func(s restoreState) {
		config.Data = t.TempDir()
		m = newRestoreMeeting(&clusterRestore{Config: config, state: s}, &restorePlan{Cluster: 5, Shards: make([]plannedShard, 2)})
	}
	say := func(address string, stage restoreStage, change func(*restoreReport)) restoreAnswer {
		q := restoreReport{Address: address, Arguments: config.arguments(), Stage: stage}
		if stage > stageStarted {
			q.Cluster = 5
		}
		if change != nil {
			change(&q)
		}
		return m.answer(q)
	}
	wantFailure := func(a restoreAnswer, text string) {
		if t.Helper(); !strings.Contains(a.Failure, text) || a.Plan != nil {
			t.Errorf("got %+v, want the failure %q", a, text)
		}
	}
	both := func(stage restoreStage) restoreAnswer {
		say("a:1", stage, nil)
		return say("b:1", stage, nil)
	}

	restart(restoreState{})
	other := config
	other.To = time.Unix(1e9, 0)
	wantFailure(say("b:1", stageStarted, func(q *restoreReport) { q.Arguments = other.arguments() }), "--to 2001-09-09T01:46:40Z")
	wantFailure(say("b:1", stageBuilt, nil), "another restore")
	if a := say("a:1", stageStarted, nil); a.Plan != nil || !strings.HasPrefix(fmt.Sprint(a.Waiting), "[b:1 (") {
		t.Errorf("without the second node: %+v", a)
	}
	m.heard["b:1"] = time.Now().Add(-2 * time.Hour)
	wantFailure(say("a:1", stageStarted, nil), "b:1 has not taken part")

	restart(restoreState{})
	if a := both(stageStarted); a.Plan == nil || fmt.Sprint(a.Plan.Shards[1].Nodes) != "[b:1 a:1]" {
		t.Fatalf("with both nodes: %+v", a)
	}
	restarted := func(q *restoreReport) { q.Process = "new" }
	if a := say("b:1", stageBuilt, restarted); a.Failure != "" {
		t.Errorf("a restart during the download: %+v", a)
	}
	both(stageBuilt)
	say("b:1", stageFlushed, nil)
	wantFailure(say("b:1", stageBuilt, restarted), "b:1 was interrupted")
	if both(stageFlushed); m.saved().Committed {
		t.Error("a failed restore was committed")
	}

	restart(m.saved())
	both(stageBuilt)
	if a := say("a:1", stageFlushed, nil); a.Stage != stageBuilt {
		t.Errorf("before the second node has flushed: %+v", a)
	}
	both(stageFlushed)
	restart(m.saved())
	wantFailure(say("b:1", stageStarted, nil), "lost its share")
	if a := say("b:1", stageStarted, func(q *restoreReport) { q.Cluster = 5 }); a.Stage != stageFlushed {
		t.Errorf("a node that had not heard of the commit: %+v", a)
	}
	if a := both(stageDone); a.Stage != stageDone {
		t.Errorf("at the end: %+v", a)
	}
}
