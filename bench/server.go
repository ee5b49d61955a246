package bench

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/parleychat/parley/bench/slowlink"
	"github.com/parleychat/parley/internal/access/auth"
	ports "github.com/parleychat/parley/internal/base/child"
)

// ServerOptions say which server to start.
type ServerOptions struct {
	Executable string   // of parley
	Data       string   // folder; empty means a temporary one, removed by Stop
	Parent     string   // of a temporary one; empty means that of all temporary files
	Arguments  []string // of serve, besides those that Chat needs
	TLS        bool     // serve with a self-signed certificate

	key       string        // of that certificate: keyRSA, or else P-256
	logDelay  time.Duration // added to each write of the log
	roundTrip time.Duration // between the nodes of a cluster
}

// Server is a server in a process of its own, a child of this one.
type Server struct {
	command   *exec.Cmd
	address   string // host:port, once it listens
	admin     string // host:port
	data      string
	temporary bool
	errors    *tail
	exited    chan struct{} // closed when the process is gone
	past      usage         // of the processes before it
	peak      uint64        // the most bytes that one of those had resident

	certificate []byte         // PEM; nil without TLS
	program     string         // of parley, which command may run under another program
	link        *slowlink.Link // through which the other nodes reach this one; nil without a delay
}

// startMax is how long a server may take until it listens: it may have a log to
// replay.
const startMax = 2 * time.Minute

// StartServer starts `parley serve --dev` on free ports of 127.0.0.1 and waits
// until it listens.
func StartServer(ctx context.Context, o ServerOptions) (*Server, error) {
	s := &Server{data: o.Data, program: o.Executable, errors: &tail{}, exited: make(chan struct{})}
	var err error
	if s.data == "" {
		if s.data, err = os.MkdirTemp(o.Parent, "parley-bench-"); err != nil {
			return nil, err
		}
		s.temporary = true
	}
	listen, admin, err := freePorts()
	if err != nil {
		return nil, errors.Join(err, s.removeData())
	}
	s.admin = admin
	arguments := append([]string{"serve", "--dev", "--listen", listen, "--admin-listen", admin, "--data", s.data}, o.Arguments...)
	if o.TLS {
		flags, err := s.certify(o.key)
		if err != nil {
			return nil, errors.Join(fmt.Errorf("create a TLS certificate: %w", err), s.removeData())
		}
		arguments = append(arguments, flags...)
	}
	if o.logDelay > 0 {
		return s.start(ctx, "strace", slowLogArguments(o.logDelay, o.Executable, arguments))
	}
	return s.start(ctx, o.Executable, arguments)
}

// startProgram starts another server, which says where it listens as ours does.
func startProgram(ctx context.Context, executable string, arguments ...string) (*Server, error) {
	s := &Server{errors: &tail{}, exited: make(chan struct{})}
	return s.start(ctx, executable, arguments)
}

// start starts the process and waits until it listens.
func (s *Server) start(ctx context.Context, executable string, arguments []string) (*Server, error) {
	s.command = exec.Command(executable, arguments...)
	s.command.Stderr = s.errors
	output, err := s.command.StdoutPipe()
	if err == nil {
		err = s.command.Start()
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("start the server: %w", err), s.removeData())
	}
	listening := make(chan struct{})
	go s.follow(output, listening)
	ctx, cancel := context.WithTimeout(ctx, startMax)
	defer cancel()
	select {
	case <-listening:
		return s, nil
	case <-s.exited:
		return nil, errors.Join(fmt.Errorf("the server exited during startup: %s", s.errors), s.removeData())
	case <-ctx.Done():
		return nil, errors.Join(fmt.Errorf("the server is not listening: %w: %s", ctx.Err(), s.errors), s.Stop())
	}
}

// freePorts finds two addresses that are free now, and for a server that comes back.
func freePorts() (a, b string, err error) {
	first, err := ports.FreePort()
	if err != nil {
		return "", "", err
	}
	second, err := ports.FreePort()
	for err == nil && second == first {
		second, err = ports.FreePort()
	}
	return fmt.Sprint("127.0.0.1:", first), fmt.Sprint("127.0.0.1:", second), err
}

// follow reads the server's output to its end, and waits for the process.
func (s *Server) follow(output io.Reader, listening chan<- struct{}) {
	defer close(s.exited)
	lines := bufio.NewScanner(output)
	said := false
	for lines.Scan() {
		if at, ok := strings.CutPrefix(strings.Replace(lines.Text(), "https://", "http://", 1), "listening on http://"); ok && !said {
			said = true
			s.address = at
			close(listening)
		}
	}
	_, _ = io.Copy(io.Discard, output)
	_ = s.command.Wait()
}

// URL is where clients connect.
func (s *Server) URL() string { return s.public("ws", "/ws") }

// access is what clients need for a server that the run has started.
type access struct {
	KeyFile     string // signs tokens
	Certificate []byte
}

func (s *Server) access() access {
	if s == nil {
		return access{}
	}
	return access{filepath.Join(s.data, auth.DevelopmentKeyFile), s.certificate}
}

// Admin is where metrics and profiles are.
func (s *Server) Admin() string { return "http://" + s.admin }

// Data is the server's folder.
func (s *Server) Data() string { return s.data }

// stopMax is how long a server may take to stop cleanly.
const stopMax = 30 * time.Second

// Stop ends the server in good order. It returns an error where that took too
// long, or where the server did not end with status 0; then its folder is kept.
func (s *Server) Stop() error {
	_ = s.command.Process.Signal(syscall.SIGTERM)
	select {
	case <-s.exited:
	case <-time.After(stopMax):
		_ = s.command.Process.Kill()
		<-s.exited
		return fmt.Errorf("the server did not stop within %v%s: %s", stopMax, s.left(), s.errors)
	}
	if !s.command.ProcessState.Success() {
		return fmt.Errorf("the server exited with %v%s: %s", s.command.ProcessState, s.left(), s.errors)
	}
	return s.removeData()
}

// Restart ends the server by a signal, SIGKILL or SIGTERM, and starts it again on its
// folder and at its addresses. The folder stays where that fails, and where SIGTERM did not
// end it with status 0.
func (s *Server) Restart(ctx context.Context, by syscall.Signal) error {
	s.peak = s.resident()
	past, err := s.used()
	if err == nil {
		err = s.signal(by)
	}
	if err != nil {
		return err
	}
	select {
	case <-s.exited:
	case <-time.After(stopMax):
		return fmt.Errorf("the server did not stop within %v: %s", stopMax, s.errors)
	}
	if by == syscall.SIGTERM && !s.command.ProcessState.Success() {
		return fmt.Errorf("the server exited with %v%s: %s", s.command.ProcessState, s.left(), s.errors)
	}
	s.past, s.exited = past, make(chan struct{})
	temporary := s.temporary
	s.temporary = false
	if _, err := s.start(ctx, s.command.Path, s.command.Args[1:]); err != nil {
		return fmt.Errorf("restart with data directory %s: %w", s.data, err)
	}
	s.temporary = temporary
	return nil
}

// resident is the most bytes that the server has had in memory, with all its processes, before a
// restart or since.
func (s *Server) resident() (bytes uint64) {
	for _, of := range family(s.pid()) {
		peak, _ := peakMemory(of)
		bytes += peak
	}
	return max(bytes, s.peak)
}

func (s *Server) signal(by syscall.Signal) error { return s.command.Process.Signal(by) }

// Keep has Stop leave the folder, and returns it.
func (s *Server) Keep() string {
	s.temporary = false
	return s.data
}

// left keeps the folder of a server that went wrong, and says where it is.
func (s *Server) left() string {
	if s.Keep() == "" {
		return ""
	}
	return "; its data is in " + s.data
}

func (s *Server) removeData() error {
	if !s.temporary {
		return nil
	}
	return os.RemoveAll(s.data)
}

// pid is 0 where there is no server of ours.
func (s *Server) pid() int {
	if s == nil {
		return 0
	}
	return s.command.Process.Pid
}

// flushesMetric is the server's count of heads written as segments.
const flushesMetric = "parley_engine_flushes_total"

// metrics are all that the server tells, those of several gateways added up. They
// are none where it tells nothing.
func (s *Server) metrics(ctx context.Context) map[string]float64 {
	if s == nil || s.admin == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	b, err := get(ctx, http.MethodGet, s.Admin()+"/metrics", nil)
	if err != nil {
		return nil
	}
	m := make(map[string]float64)
	for line := range strings.Lines(string(b)) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		name, _, _ = strings.Cut(name, "{")
		if n, err := strconv.ParseFloat(value, 64); err == nil {
			m[name] += n
		}
	}
	return m
}

// answerMax bounds what is read of an answer over HTTP.
const answerMax = 4 << 20

// asker keeps no connections: a server that stops waits for those that were
// opened and not used.
var asker = &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}

// get asks over HTTP.
func get(ctx context.Context, method, where string, body []byte) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, method, where, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", "application/json")
	response, err := asker.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	b, err := io.ReadAll(io.LimitReader(response.Body, answerMax))
	if err != nil {
		return nil, err
	}
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s: %s: %s", where, response.Status, bytes.TrimSpace(b))
	}
	return b, nil
}

// devTokens asks a development server for tokens.
func devTokens(of string) (func(context.Context, string) (string, error), error) {
	u, err := url.Parse(of)
	if err != nil {
		return nil, err
	}
	u.Scheme = map[string]string{"ws": "http", "wss": "https"}[u.Scheme]
	if u.Scheme == "" {
		return nil, fmt.Errorf("%s: not a ws:// or wss:// address", of)
	}
	u.Path, u.RawQuery = "/v1/dev/token", ""
	return func(ctx context.Context, user string) (string, error) {
		question, err := json.Marshal(map[string]string{"user": user})
		if err != nil {
			return "", err
		}
		b, err := get(ctx, http.MethodPost, u.String(), question)
		if err != nil {
			return "", err
		}
		var answer struct{ Token string }
		if err := json.Unmarshal(b, &answer); err != nil {
			return "", fmt.Errorf("%s: %w", u, err)
		}
		return answer.Token, nil
	}, nil
}

// tail keeps the end of what is written to it.
type tail struct {
	mu sync.Mutex
	b  []byte
}

// tailMax bounds what is kept of a server's errors.
const tailMax = 4 << 10

// Write keeps the end of b.
func (t *tail) Write(b []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.b = append(t.b, b...)
	if len(t.b) > tailMax {
		t.b = append(t.b[:0], t.b[len(t.b)-tailMax:]...)
	}
	return len(b), nil
}

// String is what was kept.
func (t *tail) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return strings.TrimSpace(string(t.b))
}
