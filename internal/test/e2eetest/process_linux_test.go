package e2eetest

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/base/child"
	"github.com/parleychat/parley/internal/test/testenv"
)

// object is a JSON object in a request.
type object = map[string]any

// blob is the protocol's form of bytes.
type blob struct {
	Data []byte `json:"$base64"`
}

// line is a line of an actor's output.
type line struct {
	ID        int
	Client    string
	Result    json.RawMessage
	Error     *failure
	Event     *event
	NeedToken bool
}

type event struct {
	Type       string
	Items      []item
	Error      failure
	Connection struct{ Status string }
}

// failure is an error that an SDK has reported.
type failure struct{ Code, Message, Reason string }

func (f failure) Error() string { return f.Code + ": " + f.Message }

var errKilled = errors.New("the device has exited")

// process is one run of an actor. It speaks the protocol of clients/conformance/README.md.
type process struct {
	t     *testing.T
	cmd   *exec.Cmd
	input io.WriteCloser
	ended chan struct{} // closed once its output is read

	frozen sync.Mutex // held by freeze

	mu        sync.Mutex // guards below
	lastID    int        // of a request or an instance
	pending   map[int]chan line
	instances map[string]*instance
}

// instance is one run of a device's client. A process can have many.
type instance struct {
	t         *testing.T
	process   *process
	name      string
	token     string
	take      func(*instance, *event)
	abandoned chan struct{}
}

// startProcess starts an actor.
func startProcess(t *testing.T, cmd *exec.Cmd) *process {
	input, err := cmd.StdinPipe()
	must(t, err)
	output, w, err := os.Pipe()
	must(t, err)
	cmd.Stdout = w
	exited, err := child.Start(cmd)
	must(t, errors.Join(err, w.Close()))
	p := &process{
		t: t, cmd: cmd, input: input, ended: make(chan struct{}), pending: make(map[int]chan line), instances: make(map[string]*instance),
	}
	go func() {
		p.read(output)
		_ = output.Close() // it was only read
		<-exited
		close(p.ended)
	}()
	return p
}

// attach names a new client of a device. It gets the device's token whenever it asks, and the device gets its events.
func (p *process) attach(v *device) *instance {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.lastID++
	i := &instance{t: v.t, process: p, name: fmt.Sprint(v.name, "/", p.lastID), token: v.token, take: v.take, abandoned: make(chan struct{})}
	p.instances[i.name] = i
	return i
}

func (p *process) read(output io.Reader) {
	for lines := bufio.NewReader(output); ; {
		text, err := lines.ReadBytes('\n')
		if err != nil {
			return // a kill can cut a line short
		}
		var l line
		if err := json.Unmarshal(text, &l); err != nil {
			p.t.Errorf("an actor wrote %.300s: %v", text, err)
			continue
		}
		p.mu.Lock()
		reply, i := p.pending[l.ID], p.instances[l.Client]
		delete(p.pending, l.ID)
		p.mu.Unlock()
		switch {
		case reply != nil:
			reply <- l
		case i == nil:
		case l.NeedToken:
			go func() { _ = i.write(object{"token": i.token}) }() // it may have been killed
		case l.Event != nil:
			i.take(i, l.Event)
		}
	}
}

func (p *process) kill() {
	_ = p.cmd.Process.Kill() // it may have exited
	<-p.ended
}

// freeze calls f while every thread of the process is stopped. Its files are then as SIGKILL would leave them.
func (p *process) freeze(f func() error) error {
	p.frozen.Lock()
	defer p.frozen.Unlock()
	if err := p.cmd.Process.Signal(syscall.SIGSTOP); err != nil {
		return err
	}
	err := testenv.Poll(testenv.Patience, p.checkStopped)
	if err == nil {
		err = f()
	}
	return errors.Join(err, p.cmd.Process.Signal(syscall.SIGCONT))
}

func (p *process) checkStopped() error {
	threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", p.cmd.Process.Pid))
	for _, thread := range threads {
		stat, failed := os.ReadFile(thread)
		err = errors.Join(err, failed, unless(bytes.Contains(stat, []byte(") T ")), "%s has not stopped", thread))
	}
	return err
}

func (i *instance) write(request object) error {
	request["client"] = i.name
	return json.NewEncoder(i.process.input).Encode(request)
}

// start sends a request, and returns a function that waits for its result.
func (i *instance) start(method string, args ...any) (wait func(result any) error) {
	p, reply := i.process, make(chan line, 1)
	p.mu.Lock()
	p.lastID++
	request := object{"id": p.lastID, "method": method, "args": append([]any{}, args...)}
	p.pending[p.lastID] = reply
	p.mu.Unlock()
	if err := i.write(request); err != nil {
		return func(any) error { return err }
	}
	return func(result any) error {
		select {
		case l := <-reply:
			return l.decode(result)
		case <-p.ended:
		case <-i.abandoned:
		case <-time.After(testenv.Patience):
			i.t.Errorf("%s does not answer %v", p.cmd, request)
			return fmt.Errorf("no answer after %v", testenv.Patience)
		}
		select {
		case l := <-reply: // it came before the end
			return l.decode(result)
		default:
			return errKilled
		}
	}
}

func (l line) decode(result any) error {
	if l.Error != nil {
		return *l.Error
	} else if result == nil || l.Result == nil {
		return nil
	}
	return json.Unmarshal(l.Result, result)
}

// abandon fails the requests that have no result yet, and drops later events.
func (i *instance) abandon() {
	i.process.mu.Lock()
	defer i.process.mu.Unlock()
	delete(i.process.instances, i.name)
	close(i.abandoned)
}

func (i *instance) isAbandoned() bool {
	i.process.mu.Lock()
	defer i.process.mu.Unlock()
	return i.process.instances[i.name] == nil
}

// close abandons a client and frees it.
func (i *instance) close() {
	i.abandon()
	closer := instance{t: i.t, process: i.process, name: i.name}
	_ = closer.start("close")(nil) // it fails if the client has stopped, or was never opened
}
