package e2eetest

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/test/testenv"
)

// platform is what a device runs on.
type platform string

const (
	goSDK    platform = "go"
	nodeJS   platform = "node"
	chromium platform = "chromium"
	tsMLS    platform = "ts-mls"

	// The SDKs of the latest release, which need buildRelease.
	releasedGo   platform = "released-go"
	releasedNode platform = "released-node"
)

// actor returns the command that runs a device.
func (p platform) actor() *exec.Cmd {
	modules, nodeActor := filepath.Join(programs, "sdk"), filepath.Join(root, "clients/conformance/package-actor.mjs")
	switch p {
	case goSDK:
		return exec.Command(filepath.Join(programs, "goactor"))
	case releasedGo:
		return exec.Command(filepath.Join(releaseDir, "bin/goactor"))
	case nodeJS:
		return exec.Command("node", nodeActor, modules)
	case releasedNode:
		return exec.Command("node", nodeActor, filepath.Join(releaseDir, "clients/js/dist"))
	case chromium:
		return exec.Command("node", filepath.Join(root, "clients/conformance/browser-actor.mjs"), modules)
	}
	return exec.Command("node", "js/ts-mls.mjs")
}

// reconnectAfter replaces the backoff of the JavaScript SDK, which reaches 30 seconds.
const reconnectAfter = 300 * time.Millisecond

// device controls a device from the test.
type device struct {
	t        *testing.T
	name     string
	user     string
	platform platform
	dir      string
	host     *process // which it shares with other devices; nil if it has its own
	log      *os.File
	network  *network
	token    string
	options  object // for open, besides the usual ones
	pageSize int    // of the history
	id       id
	key      []byte // public; set by observer.awaitKeys

	mu       sync.Mutex // guards below
	instance *instance
	received []message // from events
	amended  []message // likewise
	troubles []failure // likewise
	revoked  bool      // it is expected to stop
}

// newDevice starts a device's program, but opens no client.
func (d *deployment) newDevice(user string, p platform) *device {
	v := &device{t: d.t, user: user, platform: p, dir: d.t.TempDir(), network: d.newNetwork(), token: d.token(user), pageSize: 500}
	v.name = fmt.Sprintf("%s-%s-%d", user, p, d.devices)
	v.host, v.log = d.hosts[p], openLog(d.t, v.name)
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

// identify waits until the device is connected and has an account, and learns its ID.
func (v *device) identify() {
	v.t.Helper()
	await(v.t, func() error {
		var devices []struct {
			ID      id
			Current bool
		}
		if err := v.try(&devices, "devices"); err != nil {
			return err
		}
		for _, d := range devices {
			if d.Current {
				v.id = d.ID
			}
		}
		if v.id == (id{}) {
			return fmt.Errorf("%s is not listed", v.name)
		}
		var a account
		if err := v.try(&a, "encryption.account"); err != nil {
			return err
		}
		return unless(a.State != "none", "%s has no account yet", v.name)
	})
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
	p := v.host
	if p == nil {
		cmd := v.platform.actor()
		cmd.Stderr = v.log
		p = startProcess(v.t, cmd)
	}
	v.runIn(p)
}

func (v *device) runIn(p *process) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.instance = p.attach(v)
}

func (v *device) take(i *instance, e *event) {
	v.mu.Lock()
	defer v.mu.Unlock()
	switch e.Type {
	case "messages":
		v.received = append(v.received, messagesOf(e.Items)...)
	case "amended":
		v.amended = append(v.amended, messagesOf(e.Items)...)
	case "connection":
		if e.Connection.Status == "offline" {
			time.AfterFunc(reconnectAfter, func() { i.start("reconnect") })
		}
	case "trouble":
		v.troubles = append(v.troubles, e.Error)
		_, _ = fmt.Fprintln(v.log, "trouble:", e.Error) // only a failed test shows it
	case "stopped":
		if !v.revoked {
			v.t.Errorf("%s stopped: %v", v.name, e.Error)
		}
	}
}

func (v *device) open() {
	v.t.Helper()
	options := object{"url": v.network.url, "directory": v.dir, "encryption": true, "closeWaitMs": 1}
	maps.Copy(options, v.options)
	v.do(nil, "open", options)
}

// stop kills the device with SIGKILL. Chromium is asked to exit, so that it deletes its profile.
func (v *device) stop() {
	p := v.instance.process
	if v.host != nil {
		v.stopInHost()
		return
	}
	if v.platform == chromium {
		_ = p.input.Close() // it may have exited
		select {
		case <-p.ended:
		case <-time.After(testenv.Patience):
		}
	}
	p.kill()
}

// stopInHost does to one device of a shared process what SIGKILL would. The device loses its connections, and
// continues with a copy of its stores, so whatever its client does while it closes has no effect.
func (v *device) stopInHost() {
	v.network.setOffline(true)
	if v.instance.isAbandoned() {
		return
	}
	copied, err := os.MkdirTemp(filepath.Dir(v.dir), "")
	must(v.t, errors.Join(err, v.host.freeze(func() error { return os.CopyFS(copied, os.DirFS(v.dir)) })))
	must(v.t, v.try(nil, "memory")) // all that it wrote before has been read
	v.instance.close()
	must(v.t, os.RemoveAll(v.dir))
	v.dir = copied
}

// crash kills the device or closes its page. The next open finds the same stores.
func (v *device) crash() {
	if v.platform == chromium {
		v.do(nil, "closePage")
		v.instance.abandon()
		v.runIn(v.instance.process)
	} else {
		v.stop()
		v.launch()
	}
}

// start calls a method of the actor, and returns a function that waits for its result.
func (v *device) start(method string, args ...any) (wait func(result any) error) {
	v.mu.Lock()
	i := v.instance
	v.mu.Unlock()
	reply := i.start(method, args...)
	return func(result any) error {
		if err := reply(result); err != nil {
			return fmt.Errorf("%s: %s: %w", v.name, method, err)
		}
		return nil
	}
}

func (v *device) try(result any, method string, args ...any) error {
	return v.start(method, args...)(result)
}

func (v *device) do(result any, method string, args ...any) {
	v.t.Helper()
	must(v.t, v.try(result, method, args...))
}
