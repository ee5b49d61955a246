package e2eetest

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/child"
)

// command is a line of a device's input.
type command struct {
	ID           int      `json:"id"`
	Op           string   `json:"op"`
	URL          string   `json:"url,omitempty"`
	Token        string   `json:"token,omitempty"`
	Device       id       `json:"device,omitzero"` // for open, in Go only: claim this ID
	Conversation id       `json:"conversation,omitzero"`
	Users        []string `json:"users,omitempty"` // members, or mentions
	Peer         string   `json:"peer,omitempty"`
	Forwarded    bool     `json:"forwarded,omitempty"`
	Encrypted    bool     `json:"encrypted,omitempty"`
	Seq          uint64   `json:"seq,omitempty"`  // for send: the message that it answers
	Text         string   `json:"text,omitempty"` // with File, its name
	Metadata     string   `json:"metadata,omitempty"`
	File         string   `json:"file,omitempty"`
	Data         []byte   `json:"data,omitempty"`
	Tree         []byte   `json:"tree,omitempty"`
}

// line is a line of a device's output: a reply if it has an ID, and otherwise an event.
type line struct {
	ID             int
	Result         json.RawMessage `json:",omitempty"`
	Error, Stopped string
	Received       []message
	Amended        []message
}

type message struct {
	Conversation                           id `json:",omitzero"`
	Seq, ReplyTo                           uint64
	From, Text, Metadata, File, Unreadable string
	Kind, FileError                        string
	System, Deleted, Waiting               bool
	Own, Forwarded                         bool
	Files                                  int
	Mentions                               []string
	Reactions                              map[string]string // by user
	OwnReaction                            string
}

// readable reports whether the device shows content that a user has sent.
func (m message) readable() bool { return !m.System && !m.Deleted && m.Unreadable == "" }

type status struct {
	Member, Encrypted         bool
	Last, Unread, Read, Epoch uint64
	Authenticator             string
	Notices                   []string
	Unverified                []id // devices
	Strangers                 int  // devices of users who are not members
	Queued                    int
	Failed                    map[string]string // the error code by text
}

type safety struct {
	Number   string
	Verified bool
}

type account struct {
	State           string
	CanLink, Backup bool
}

// receipt is what a device shows about the readers of one of its user's messages.
type receipt struct {
	Text   string
	Read   bool // by all
	ReadBy []string
}

type resendRequest struct {
	User   string
	Device id
	Seqs   []uint64
}

type record struct {
	Scope id
	Key   string
	Value []byte
}

// platform is what a device runs on.
type platform string

const (
	goSDK    platform = "go"
	nodeJS   platform = "node"
	chromium platform = "chromium"
	tsMLS    platform = "ts-mls"
)

var errKilled = errors.New("the device has exited")

// process is one run of a device's program.
type process struct {
	cmd   *exec.Cmd
	input io.WriteCloser
	ended chan struct{} // closed once its output is read

	mu      sync.Mutex // guards below
	replies []chan line
}

// device controls a device from the test.
type device struct {
	t        *testing.T
	name     string
	user     string
	platform platform
	dir      string
	log      *os.File
	network  *network
	token    string
	id       id
	key      []byte // public; set by observer.awaitKeys

	mu       sync.Mutex // guards below
	process  *process
	received []message // from events
	amended  []message // likewise
	revoked  bool      // it is expected to stop
}

// newDevice starts a device's program, but opens no client.
func (d *deployment) newDevice(user string, p platform) *device {
	v := &device{t: d.t, user: user, platform: p, dir: d.t.TempDir(), network: d.newNetwork(), token: d.token(user)}
	v.name = fmt.Sprintf("%s-%s-%d", user, p, d.devices)
	v.log = openLog(d.t, v.name)
	v.launch()
	d.t.Cleanup(v.stop)
	return v
}

// signIn starts devices, which are named as in "ann go", and waits until each is connected.
func (d *deployment) signIn(names ...string) (devices []*device) {
	for _, name := range names {
		user, p, _ := strings.Cut(name, " ")
		devices = append(devices, d.newDevice(user, platform(p)))
	}
	for _, v := range devices {
		v.open()
	}
	for _, v := range devices {
		v.identify()
		d.awaitPublished(v)
	}
	return devices
}

// identify waits until the device is connected, and learns its ID.
func (v *device) identify() {
	v.t.Helper()
	await(v.t, func() error { return v.try(command{Op: "identify"}, &v.id) })
}

// mayStop allows the client to stop.
func (v *device) mayStop() {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.revoked = true
}

// takeEvents returns the messages that the app has got in events since the last call.
func (v *device) takeEvents() []message {
	v.mu.Lock()
	defer v.mu.Unlock()
	all := slices.Concat(v.received, v.amended)
	v.received, v.amended = nil, nil
	return all
}

func (v *device) launch() {
	cmd := exec.Command("node", filepath.Join(programs, string(v.platform)+".mjs"), root, v.dir)
	if v.platform == tsMLS {
		cmd = exec.Command("node", "js/ts-mls.mjs")
	} else if slices.Contains(releasedPlatforms, v.platform) {
		cmd = releasedCommand(v.platform)
	} else if v.platform == oldNode {
		cmd = exec.Command("node", filepath.Join(programs, string(oldNode)+".mjs"), oldSources(), v.dir)
	} else if v.platform == goSDK || v.platform == oldGo {
		cmd = exec.Command(map[platform]string{goSDK: os.Args[0], oldGo: filepath.Join(programs, string(oldGo))}[v.platform])
		cmd.Env = append(os.Environ(), deviceVariable+"="+v.dir, "XDG_CACHE_HOME="+filepath.Join(programs, "cache"))
	}
	input, err := cmd.StdinPipe()
	must(v.t, err)
	output, w, err := os.Pipe()
	must(v.t, err)
	cmd.Stdout, cmd.Stderr = w, v.log
	exited, err := child.Start(cmd)
	must(v.t, errors.Join(err, w.Close()))
	p := &process{cmd: cmd, input: input, ended: make(chan struct{})}
	go func() {
		v.read(p, output)
		_ = output.Close() // it was only read
		<-exited
		close(p.ended)
	}()
	v.mu.Lock()
	defer v.mu.Unlock()
	v.process = p
}

func (v *device) read(p *process, output io.Reader) {
	for lines := json.NewDecoder(output); ; {
		var l line
		if lines.Decode(&l) != nil {
			return // a kill can cut a line short
		}
		if l.ID > 0 {
			p.mu.Lock()
			p.replies[l.ID-1] <- l
			p.mu.Unlock()
			continue
		}
		v.mu.Lock()
		v.received, v.amended = append(v.received, l.Received...), append(v.amended, l.Amended...)
		if l.Stopped != "" && !v.revoked {
			v.t.Errorf("%s stopped: %s", v.name, l.Stopped)
		}
		v.mu.Unlock()
	}
}

func (v *device) open() { v.do(command{Op: "open", URL: v.network.url, Token: v.token}, nil) }

// stop kills the device with SIGKILL. Chromium is asked to exit, so that it deletes its profile.
func (v *device) stop() {
	if v.platform == chromium {
		_ = v.process.input.Close() // it may have exited
		select {
		case <-v.process.ended:
		case <-time.After(patience):
		}
	}
	_ = v.process.cmd.Process.Kill() // likewise
	<-v.process.ended
}

// crash kills the device or closes its page. The next open finds the same stores.
func (v *device) crash() {
	if v.platform == chromium {
		v.do(command{Op: "close"}, nil)
	} else {
		v.stop()
		v.launch()
	}
}

// start sends a command, and returns a function that waits for its result.
func (v *device) start(q command) func(result any) error {
	v.mu.Lock()
	p := v.process
	v.mu.Unlock()
	reply := make(chan line, 1)
	p.mu.Lock()
	p.replies = append(p.replies, reply)
	q.ID = len(p.replies)
	p.mu.Unlock()
	err := json.NewEncoder(p.input).Encode(q)
	return func(result any) error {
		if err == nil {
			select {
			case l := <-reply:
				if err = unless(l.Error == "", "%s", l.Error); err == nil && result != nil {
					err = json.Unmarshal([]byte(cmp.Or(string(l.Result), "null")), result)
				}
			case <-p.ended:
				err = errKilled
			case <-time.After(patience):
				v.t.Errorf("%s does not answer %+v", v.name, q)
				err = os.ErrDeadlineExceeded
			}
		}
		if err != nil {
			return fmt.Errorf("%s: %s: %w", v.name, q.Op, err)
		}
		return nil
	}
}

func (v *device) try(q command, result any) error { return v.start(q)(result) }

func (v *device) do(q command, result any) {
	v.t.Helper()
	must(v.t, v.try(q, result))
}

func (v *device) create(encrypted bool, users ...string) (c id) {
	v.do(command{Op: "create", Users: users, Encrypted: encrypted}, &c)
	return c
}

func (v *device) status(c id) (s status) {
	v.t.Helper()
	v.do(command{Op: "status", Conversation: c}, &s)
	return s
}

func (v *device) history(c id) (messages []message) {
	v.t.Helper()
	await(v.t, func() error { return v.try(command{Op: "history", Conversation: c}, &messages) })
	return messages
}

func (v *device) account() (a account) {
	v.t.Helper()
	v.do(command{Op: "account"}, &a)
	return a
}

func (v *device) safety(c id, user string) (s safety) {
	v.t.Helper()
	v.do(command{Op: "safety", Conversation: c, Text: user}, &s)
	return s
}

func (v *device) resendRequests(c id) (requests []resendRequest) {
	v.t.Helper()
	v.do(command{Op: "resendRequests", Conversation: c}, &requests)
	return requests
}

// awaitText waits until the device has a message with the text, and returns it.
func (v *device) awaitText(c id, text string) (found message) {
	v.t.Helper()
	await(v.t, func() error {
		var messages []message
		err := v.try(command{Op: "history", Conversation: c}, &messages)
		for _, found = range messages {
			if found.Text == text && found.FileError == "" {
				return nil
			}
		}
		return errors.Join(err, fmt.Errorf("%s lacks %.60q; it has %.60v and %+v", v.name, text, messages, v.status(c)))
	})
	return found
}

// say sends a text, and returns its sequence.
func (v *device) say(c id, text string) uint64 {
	v.t.Helper()
	v.do(command{Op: "send", Conversation: c, Text: text}, nil)
	return v.awaitText(c, text).Seq
}
