package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/client/e2ee"
)

// chatJob is a command that can take long. It runs beside the session, which keeps showing
// messages. A script's next line waits for it.
type chatJob struct {
	name   string
	cancel context.CancelFunc
	result chan error
	then   func() error // runs in the session after a success; may be nil
}

// ended delivers the job's result, and never does for a nil job.
func (j *chatJob) ended() <-chan error {
	if j == nil {
		return nil
	}
	return j.result
}

// idle returns an error while a job runs.
func (s *chatSession) idle() error {
	if s.job != nil {
		return fmt.Errorf("%s is still running; wait for it, or stop it with /cancel", s.job.name)
	}
	return nil
}

// start runs work as the session's job. work may print, but must not use the session's other state.
func (s *chatSession) start(name string, work func(context.Context) error, then func() error) error {
	if err := s.idle(); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(s.ctx)
	j := &chatJob{name: name, cancel: cancel, result: make(chan error, 1), then: then}
	s.job = j
	go func() {
		defer cancel()
		err := s.awaitServer(ctx)
		if err == nil {
			err = work(ctx)
		}
		j.result <- err
	}()
	return nil
}

// awaitServer keeps a script from waiting indefinitely for a server that is down.
func (s *chatSession) awaitServer(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, chatCallMax)
	defer cancel()
	if err := s.keys.WaitPublished(ctx); ctx.Err() != nil {
		return err
	}
	return nil // the command itself may work although the server has rejected the keys
}

// awaitOutbox lets a job include the messages that were typed before it. It returns how many are still queued after
// the time limit of a command, and does not wait for those that no member can receive yet.
func (s *chatSession) awaitOutbox(ctx context.Context) (queued int) {
	ctx, cancel := context.WithTimeout(ctx, chatCallMax)
	defer cancel()
	for {
		queued, sending := s.countQueued()
		if !sending {
			return queued
		}
		select {
		case <-time.After(20 * time.Millisecond):
		case <-ctx.Done():
			return queued
		}
	}
}

// countQueued returns the number of queued drafts, and whether any of them can be sent now.
func (s *chatSession) countQueued() (queued int, sending bool) {
	for _, v := range s.c.Conversations() {
		drafts := slices.DeleteFunc(s.c.Drafts(v.ID), func(d client.Draft) bool { return d.Status != client.Queued })
		if len(drafts) > 0 {
			status, _ := s.keys.Status(v.ID) // it fails without encryption, which holds nothing back
			queued, sending = queued+len(drafts), sending || !status.HoldsDrafts
		}
	}
	return queued, sending
}

// endJob takes the result of the job.
func (s *chatSession) endJob(err error) error {
	j := s.job
	s.job = nil
	defer s.showAccountChange()
	switch {
	case errors.Is(err, context.Canceled):
		s.print("* " + j.name + " stopped; repeat the command to resume")
		return nil
	case err == nil && j.then != nil:
		err = j.then()
	}
	return s.accountError(err)
}

// cancelJob stops the job and waits for it.
func (s *chatSession) cancelJob() error {
	if s.job == nil {
		return errors.New("nothing to cancel")
	}
	s.job.cancel()
	return s.endJob(<-s.job.result)
}

// dropJob ends the job, if there is one, together with the session.
func (s *chatSession) dropJob() {
	if s.job != nil {
		s.job.cancel()
		<-s.job.result //nolint:errcheck // the session is over, so nobody would see it
	}
}

// progress returns a callback that prints the start and end of each step, and a line a second between them.
func (s *chatSession) progress() func(e2ee.Progress) {
	verbs := map[e2ee.Step]string{e2ee.StepUpload: "uploaded", e2ee.StepCheck: "checked", e2ee.StepImport: "imported"}
	var last e2ee.Progress
	var at time.Time
	return func(p e2ee.Progress) {
		tooSoon := p.Step == last.Step && p.Done < p.Total && time.Since(at) < time.Second
		if p.Done == 0 || p == last || tooSoon {
			return
		}
		last, at = p, time.Now()
		s.print(fmt.Sprintf("* %s %d of %d messages", verbs[p.Step], p.Done, p.Total))
	}
}
