package e2eetest

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"sync"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/child"
	"github.com/parleychat/parley/internal/test/testenv"
)

// clientName is the name of an actor's only client.
const clientName = "device"

// object is a JSON object in a request.
type object = map[string]any

// blob is the protocol's form of bytes.
type blob struct {
	Data []byte `json:"$base64"`
}

// line is a line of an actor's output.
type line struct {
	ID        int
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
type failure struct{ Code, Message string }

func (f failure) Error() string { return f.Code + ": " + f.Message }

var errKilled = errors.New("the device has exited")

// process is one run of an actor. It speaks the protocol of clients/conformance/README.md.
type process struct {
	t     *testing.T
	cmd   *exec.Cmd
	input io.WriteCloser
	ended chan struct{} // closed once its output is read

	mu      sync.Mutex // guards below
	lastID  int
	pending map[int]chan line
}

// startProcess starts an actor. Its client gets token whenever it asks, and its events go to take.
func startProcess(t *testing.T, cmd *exec.Cmd, token string, take func(*process, *event)) *process {
	input, err := cmd.StdinPipe()
	must(t, err)
	output, w, err := os.Pipe()
	must(t, err)
	cmd.Stdout = w
	exited, err := child.Start(cmd)
	must(t, errors.Join(err, w.Close()))
	p := &process{t: t, cmd: cmd, input: input, ended: make(chan struct{}), pending: make(map[int]chan line)}
	go func() {
		p.read(output, token, take)
		_ = output.Close() // it was only read
		<-exited
		close(p.ended)
	}()
	return p
}

func (p *process) read(output io.Reader, token string, take func(*process, *event)) {
	for lines := bufio.NewReader(output); ; {
		text, err := lines.ReadBytes('\n')
		if err != nil {
			return // a kill can cut a line short
		}
		var l line
		switch err := json.Unmarshal(text, &l); {
		case err != nil:
			p.t.Errorf("an actor wrote %.300s: %v", text, err)
		case l.NeedToken:
			go func() { _ = p.write(object{"token": token}) }() // it may have been killed
		case l.Event != nil:
			take(p, l.Event)
		default:
			p.mu.Lock()
			if reply := p.pending[l.ID]; reply != nil {
				reply <- l
				delete(p.pending, l.ID)
			}
			p.mu.Unlock()
		}
	}
}

func (p *process) write(request object) error {
	request["client"] = clientName
	return json.NewEncoder(p.input).Encode(request)
}

// start sends a request, and returns a function that waits for its result.
func (p *process) start(method string, args ...any) (wait func(result any) error) {
	reply := make(chan line, 1)
	p.mu.Lock()
	p.lastID++
	request := object{"id": p.lastID, "method": method, "args": append([]any{}, args...)}
	p.pending[p.lastID] = reply
	p.mu.Unlock()
	if err := p.write(request); err != nil {
		return func(any) error { return err }
	}
	return func(result any) error {
		select {
		case l := <-reply:
			if l.Error != nil {
				return *l.Error
			} else if result == nil || l.Result == nil {
				return nil
			}
			return json.Unmarshal(l.Result, result)
		case <-p.ended:
			return errKilled
		case <-time.After(testenv.Patience):
			p.t.Errorf("%s does not answer %v", p.cmd, request)
			return fmt.Errorf("no answer after %v", testenv.Patience)
		}
	}
}

// abandon fails the requests that have no result yet.
func (p *process) abandon() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, reply := range p.pending {
		reply <- line{Error: &failure{"closed", errKilled.Error()}}
	}
	clear(p.pending)
}
