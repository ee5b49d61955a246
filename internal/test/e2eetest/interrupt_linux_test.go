package e2eetest

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// tripwire is the part of a device's proxy that stops it at one of its requests.
type tripwire struct {
	trap  atomic.Pointer[trap]
	muted atomic.Bool  // its notes do not reach the server
	notes atomic.Int32 // those that did
}

// trap holds a request before the server gets it, or its reply before the device does.
type trap struct {
	sprung, released chan struct{}
	release          func()
	position         string // for the log

	skip    int // requests; this and the rest belong to the filter
	atReply bool
	request *wire.Request
}

// filter returns the device's proxy. calendar may be nil.
func (w *tripwire) filter(calendar *calendar) *filter {
	answer := func(q *wire.Request) *wire.ServerMessage {
		if q.SendNote != nil && w.muted.Load() {
			return refusal(parley.Unavailable)
		} else if q.SendNote != nil {
			w.notes.Add(1)
		}
		if t := w.trap.Load(); t != nil && t.skip >= 0 && isOfStep(q) {
			t.skip--
			if t.skip < 0 && t.atReply {
				t.request = &wire.Request{Id: q.Id}
			} else if t.skip < 0 {
				t.hold()
			}
		}
		return nil
	}
	rewrite := func(m *wire.ServerMessage) []*wire.ServerMessage {
		if t := w.trap.Load(); t != nil && t.request != nil && t.request.Id == m.ReplyTo {
			t.request = nil
			t.hold()
		}
		if calendar != nil {
			edit(m, calendar.shift)
		}
		return []*wire.ServerMessage{m}
	}
	return &filter{answer: answer, rewrite: rewrite}
}

// isOfStep reports whether a request can be part of a step, and not only of the traffic around it.
func isOfStep(q *wire.Request) bool {
	files := q.PutUserFile != nil || q.GetUserFile != nil || q.ListUserFiles != nil || q.DeleteUserFiles != nil
	lists := q.SetDeviceList != nil || (q.GetDeviceLists != nil && len(q.GetDeviceLists.Users) == 0)
	devices := q.Devices != nil || q.RevokeDevice != nil || q.WithdrawDevice != nil || q.PublishKeys != nil
	return files || lists || devices || q.ChangeMembers != nil || q.Join != nil || q.Commit != nil
}

func (t *trap) hold() {
	close(t.sprung)
	<-t.released
}

// arm sets a trap at one of a device's next requests.
func (l *life) arm(v *belonging, requests int) *trap {
	t := &trap{sprung: make(chan struct{}), released: make(chan struct{}), skip: l.random.IntN(requests), atReply: l.chance(1, 2)}
	t.position = fmt.Sprint("request ", t.skip+1)
	if t.atReply {
		t.position = "the reply to " + t.position
	}
	t.release = sync.OnceFunc(func() {
		v.trap.Store(nil)
		close(t.released)
	})
	v.trap.Store(t)
	return t
}

// requestsOf has about the number of requests that each step makes. If a trap is set beyond its last, the step finishes.
var requestsOf = map[string]int{
	"open": 6, "leave": 1, "join": 1, "revoke": 1, "logOut": 9,
	"encryption.linkCode": 2, "encryption.link": 10, "encryption.awaitLink": 9, "encryption.restore": 18,
	"encryption.enableBackup": 9, "encryption.backUp": 5, "encryption.revokeDevice": 20, "encryption.resetIdentity": 4,
}

// errInterrupted reports that a step may have had any part of its effect.
var errInterrupted = errors.New("the step was interrupted")

// attempt calls a method. In one of three calls it cancels the call halfway, or kills the device or a server of its own.
func (l *life) attempt(v *belonging, result any, method string, args ...any) (err error) {
	l.t.Helper()
	l.tally.add("calls: "+method, 1)
	defer func() {
		l.t.Helper()
		l.logf("%s: %s: %v", v.name, method, err)
	}()
	if l.calm || l.chance(2, 3) {
		return l.excuseElection(v.try(result, method, args...))
	}
	trap := l.arm(v, requestsOf[method])
	defer trap.release()
	wait, done := v.start("abortable", append([]any{method}, args...)...), make(chan error, 1)
	go func() { done <- wait(result) }()
	select {
	case err := <-done:
		return l.excuseElection(err)
	case <-trap.sprung:
	}
	var how string
	switch {
	case l.hosts == nil && l.chance(1, 2):
		how = "the server was killed"
		l.killServer(v, trap)
	case l.chance(1, 2):
		how = "the call was cancelled"
		v.do(nil, "abort")
		trap.release()
	default:
		how = "the device was killed"
		v.network.setOffline(true)
		trap.release()
		l.restart(v)
	}
	l.tally.add("interruptions: "+how, 1)
	if err := <-done; err != nil {
		return fmt.Errorf("%w: %s at %s (%.100q)", errInterrupted, how, trap.position, err.Error())
	}
	return nil
}

// excuseElection allows for a cluster's election, which a busy machine can cause.
func (l *life) excuseElection(err error) error {
	if f, _ := errors.AsType[failure](err); l.cluster != nil && slices.Contains([]string{"network", "unavailable"}, f.Code) {
		return errors.Join(errInterrupted, err)
	}
	return err
}

// finished reports whether a step has succeeded. It may have been interrupted, or refused for one of some reasons.
func (l *life) finished(err error, reasons ...string) bool {
	l.t.Helper()
	if f, _ := errors.AsType[failure](err); slices.Contains(reasons, f.Reason) {
		l.tally.add("refusals: "+f.Reason, 1)
	} else if !errors.Is(err, errInterrupted) {
		must(l.t, err)
	}
	return err == nil
}

// restart kills a device, and opens its app again.
func (l *life) restart(v *belonging) {
	l.t.Helper()
	v.crash()
	v.network.setOffline(false)
	v.open()
	v.identify()
}

// openAndKill kills a new device at one of its first requests.
func (l *life) openAndKill(v *belonging) {
	trap := l.arm(v, requestsOf["open"])
	defer trap.release()
	v.open()
	select {
	case <-trap.sprung:
	case <-time.After(time.Second): // it needed fewer requests, or the machine is slow
	}
	l.logf("%s is killed while it signs in, at %s", v.name, trap.position)
	l.tally.add("interruptions: the device was killed", 1)
	v.network.setOffline(true)
	trap.release()
	l.restart(v)
}

// killServer kills and restarts the server or its leader, and waits for all devices but the caller, which may be logging out.
func (l *life) killServer(caller *belonging, trap *trap) {
	victim := l.nodes[0]
	if l.cluster != nil {
		victim = l.leader()
	}
	victim.Kill()
	trap.release()
	must(l.t, victim.Start())
	must(l.t, l.nodes.AwaitReady())
	for _, v := range where(l.online(), func(v *belonging) bool { return v != caller }) {
		v.identify()
	}
}
