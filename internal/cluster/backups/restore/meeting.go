package restore

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/cluster/replica"
)

// The nodes of a restore pass its stages together. Each reports its own to the first of the peers,
// the coordinator, whose answer is the lowest of all.

type restoreStage int

const (
	stageStarted restoreStage = iota + 1
	stageBuilt                // its shards are on disk
	stageLeading              // their leaders answer the calls of the others
	stageErased
	stageRevoked
	stageFlushed // once all are here, the restore is committed
	stageDone    // it knows that
)

const (
	restoreReportPath  = "/restore/report"
	restoreReportEvery = 100 * time.Millisecond

	// jointSilenceMax replaces a longer Config.Timeout while the shards work together.
	jointSilenceMax = 30 * time.Second
)

type restoreReport struct {
	Address, Zone string
	Arguments     string
	Process       string     // random
	Cluster       replica.ID // of the plan that it has
	Stage         restoreStage
	Failure       string
}

type restoreAnswer struct {
	Process string
	Plan    *restorePlan // for a node without one
	Stage   restoreStage
	Waiting []string // the nodes that are at no higher stage
	Failure string
	Discard bool `json:",omitempty"` // the node has part of another restore
}

// restoreMeeting is the coordinator's view of all nodes.
type restoreMeeting struct {
	*clusterRestore
	draft *restorePlan // lacks its nodes; nil if there is a saved plan

	mu      sync.Mutex // guards below
	reports map[string]restoreReport
	heard   map[string]time.Time
	refused map[string]string
	joint   bool // all have been at stageBuilt
	failure string
}

func newRestoreMeeting(r *clusterRestore, draft *restorePlan) *restoreMeeting {
	m := &restoreMeeting{
		clusterRestore: r, draft: draft, reports: map[string]restoreReport{}, heard: map[string]time.Time{}, refused: map[string]string{},
	}
	for _, address := range r.Addresses {
		m.heard[address] = time.Now()
	}
	return m
}

// ServeHTTP answers restoreReportPath.
func (m *restoreMeeting) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	var report restoreReport
	if err := json.NewDecoder(io.LimitReader(q.Body, 1<<20)).Decode(&report); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	_ = json.NewEncoder(w).Encode(m.answer(report)) // the node asks again
}

func (m *restoreMeeting) answer(q restoreReport) restoreAnswer {
	m.mu.Lock()
	defer m.mu.Unlock()
	if why, discard := m.objection(&q); why != "" {
		if _, member := m.heard[q.Address]; member {
			m.refused[q.Address] = why
		}
		return restoreAnswer{Failure: why, Discard: discard}
	}
	if err := m.note(q); err != nil && m.failure == "" {
		m.failure = err.Error()
	}
	state := m.saved()
	a := restoreAnswer{Process: m.process, Stage: stageDone, Failure: m.failure}
	if q.Cluster == 0 {
		a.Plan = state.Plan
	}
	for _, address := range slices.Sorted(maps.Keys(m.heard)) {
		stage := m.stageOf(address, &state)
		if stage < a.Stage {
			a.Stage, a.Waiting = stage, nil
		}
		if why := m.refused[address]; stage == a.Stage && why != "" {
			a.Waiting = append(a.Waiting, address+" ("+why+")")
		} else if stage == a.Stage {
			a.Waiting = append(a.Waiting, address)
		}
	}
	return a
}

func (m *restoreMeeting) hasFailingNode() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.refused) > 0
}

func (m *restoreMeeting) stageOf(address string, state *restoreState) restoreStage {
	switch {
	case slices.Contains(state.Done, address):
		return stageDone
	case state.Committed:
		return stageFlushed
	}
	return min(m.reports[address].Stage, stageFlushed-1)
}

// objection says why a node cannot take part, or returns "".
func (m *restoreMeeting) objection(q *restoreReport) (why string, discard bool) {
	state := m.saved()
	switch {
	case state.Committed && q.Cluster == state.Plan.Cluster:
	case q.Arguments != m.arguments():
		return fmt.Sprintf("all nodes need the same arguments, but %s has %q and %s has %q",
			q.Address, q.Arguments, m.self(), m.arguments()), false
	case q.Cluster != 0 && (state.Plan == nil || q.Cluster != state.Plan.Cluster):
		return fmt.Sprintf("the data directory of %s has part of another restore than that of %s; empty it", q.Address, m.self()), true
	case q.Cluster == 0 && state.Committed:
		return fmt.Sprintf("%s has lost its share of a finished restore; empty all data directories and restore again", q.Address), false
	}
	return "", false
}

// note records a report, and takes the steps that all nodes are ready for. Its error ends the restore.
func (m *restoreMeeting) note(q restoreReport) error {
	before, state := m.reports[q.Address], m.saved()
	m.reports[q.Address], m.heard[q.Address] = q, time.Now()
	if delete(m.refused, q.Address); q.Failure != "" {
		m.refused[q.Address] = q.Failure
		delete(m.reports, q.Address)
	}
	all := func(stage restoreStage) bool {
		return !slices.ContainsFunc(m.Addresses, func(address string) bool { return m.reports[address].Stage < stage })
	}
	switch {
	case state.Committed && q.Stage == stageDone && !slices.Contains(state.Done, q.Address):
		return m.change(func(s *restoreState) { s.Done = append(slices.Clip(s.Done), q.Address) })
	case state.Committed || m.failure != "":
	case m.joint && q.Failure != "":
		return fmt.Errorf("%s has failed, so run the command again on all nodes: %s", q.Address, q.Failure)
	case m.joint && q.Process != before.Process: // it has lost what it had not flushed
		return fmt.Errorf("%s was interrupted; run the command again on all nodes", q.Address)
	case state.Plan == nil && all(stageStarted):
		zones := make(map[string]string)
		for address, r := range m.reports {
			zones[address] = r.Zone
		}
		m.draft.place(zones, m.Replicas)
		return m.change(func(s *restoreState) { s.Plan = m.draft })
	case all(stageFlushed):
		return m.change(func(s *restoreState) { s.Committed = true })
	}
	m.joint = m.joint || all(stageBuilt)
	for _, address := range m.Addresses {
		if silent := time.Since(m.heard[address]); silent > m.silenceMax(m.joint) && !state.Committed {
			return fmt.Errorf("%s has not taken part for %v%s", address,
				silent.Round(time.Second), strings.TrimSuffix(": "+m.refused[address], ": "))
		}
	}
	return nil
}

func (r *clusterRestore) silenceMax(joint bool) time.Duration {
	if joint {
		return min(r.Timeout, jointSilenceMax)
	}
	return r.Timeout
}

// report tells the coordinator this node's stage.
func (r *clusterRestore) report(ctx context.Context, failure string) (a restoreAnswer, err error) {
	q := restoreReport{
		Address: r.self(), Zone: r.Zone, Arguments: r.arguments(), Process: r.process, Stage: restoreStage(r.stage.Load()), Failure: failure,
	}
	if p := r.saved().Plan; p != nil {
		q.Cluster = p.Cluster
	}
	if r.meeting != nil {
		return r.meeting.answer(q), nil
	}
	body, err := json.Marshal(q)
	if err != nil {
		return a, err
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://coordinator"+restoreReportPath, bytes.NewReader(body))
	if err != nil {
		return a, err
	}
	response, err := r.transport.RoundTrip(request)
	if err != nil {
		return a, err
	}
	if response.StatusCode != http.StatusOK {
		return a, errors.Join(errors.New(response.Status), response.Body.Close())
	}
	err = errors.Join(json.NewDecoder(io.LimitReader(response.Body, 64<<20)).Decode(&a), response.Body.Close())
	return a, err
}

// attend reports until ctx ends or the restore fails, and keeps the latest answer in r.latest.
func (r *clusterRestore) attend(ctx context.Context) error {
	coordinator := "" // its process, once the shards work together
	for heard := time.Now(); ctx.Err() == nil; timing.Sleep(ctx, restoreReportEvery) {
		a, err := r.report(ctx, "")
		switch {
		case r.saved().Committed && r.meeting == nil: // nothing can undo that
		case err != nil && time.Since(heard) > r.silenceMax(coordinator != ""):
			return fmt.Errorf("%s, the first of --peers, has not answered for %v: %w", r.coordinator(), time.Since(heard).Round(time.Second), err)
		case err != nil:
		case a.Discard && r.unattended:
			return errOtherPlan
		case a.Failure != "":
			return errors.New(a.Failure)
		case coordinator != "" && a.Process != coordinator && a.Stage < stageFlushed:
			return fmt.Errorf("%s was interrupted; run the command again on all nodes", r.coordinator())
		case a.Plan != nil && r.saved().Plan == nil:
			if err := r.change(func(s *restoreState) { s.Plan = a.Plan }); err != nil {
				return err
			}
		}
		if err != nil {
			a = restoreAnswer{Waiting: []string{r.coordinator() + " (" + err.Error() + ")"}}
		} else {
			heard = time.Now()
			if a.Stage >= stageBuilt {
				coordinator = a.Process
			}
		}
		r.latest.Store(&a)
	}
	return nil
}

// reach moves this node to a stage, and waits until all are there and it has the plan.
func (r *clusterRestore) reach(ctx context.Context, stage restoreStage) error {
	r.stage.Store(int32(stage))
	for began := time.Now(); ; {
		a := r.latest.Load()
		if s := r.saved(); (a != nil && a.Stage >= stage && s.Plan != nil) || (s.Committed && stage <= stageFlushed) {
			return nil
		}
		if a != nil && time.Since(began) > time.Second {
			r.Progress("waiting for "+strings.Join(a.Waiting, ", "), 0, 0)
		}
		if !timing.Sleep(ctx, restoreReportEvery/4) {
			return context.Cause(ctx)
		}
	}
}
