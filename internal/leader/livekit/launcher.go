package livekit

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley/internal/base/child"
)

const (
	program      = "livekit-server"
	startTimeout = 20 * time.Second
)

// ErrNotInstalled says that a development server cannot find LiveKit.
var ErrNotInstalled = errors.New("calls need livekit-server: run `make livekit`, or wait a few minutes for `make demo` to build it")

// localConfig lets only this machine's clients join. Without ips it would open UDP on every interface,
// and without stun_servers it would give clients public ones.
const localConfig = `port: %d
bind_addresses: [127.0.0.1]
rtc: {tcp_port: 0, udp_port: %d, use_external_ip: false, node_ip: %[3]s,
  enable_loopback_candidate: true, ips: {includes: [%[3]s/32]}, stun_servers: ["127.0.0.1:13478"]}
room: {auto_create: false}
logging: {level: error}
`

// LocalCommand returns the command for a LiveKit that serves only this machine. keys is "KEY: SECRET".
func LocalCommand(path string, port int, keys string) (*exec.Cmd, error) {
	ip := mediaAddress()
	media, err := net.ListenUDP("udp", &net.UDPAddr{IP: ip})
	if err != nil {
		return nil, err
	}
	config := fmt.Sprintf(localConfig, port, media.LocalAddr().(*net.UDPAddr).Port, ip)
	cmd := exec.Command(path)
	cmd.Env = []string{"LIVEKIT_KEYS=" + keys, "LIVEKIT_CONFIG=" + config} // it would also obey REDIS_HOST and NODE_IP
	cmd.Stdout, cmd.Stderr = os.Stderr, os.Stderr
	return cmd, media.Close()
}

// mediaAddress prefers the address of a network interface, because Firefox sends no media to loopback.
func mediaAddress() net.IP {
	interfaces, _ := net.Interfaces() // after a failure there are none
	for _, i := range interfaces {
		addresses, _ := i.Addrs()
		for _, a := range addresses {
			if n, ok := a.(*net.IPNet); ok && i.Flags&net.FlagRunning != 0 && n.IP.To4() != nil && n.IP.IsGlobalUnicast() {
				return n.IP
			}
		}
	}
	return net.IPv4(127, 0, 0, 1)
}

// launcher runs LiveKit from the first call on, and again after it has exited.
type launcher struct {
	logger  *slog.Logger
	running atomic.Pointer[endpoint]

	mu   sync.Mutex // guards kill, and is held during a start
	kill func()     // waits for the exit; nil before the first start
}

// Development returns a client that starts its own LiveKit when Ready is called.
func Development(logger *slog.Logger) *Client {
	c := newClient()
	c.launcher = &launcher{logger: logger}
	return c
}

// findProgram looks beside this executable, and then on the PATH.
func findProgram() (string, error) {
	if self, err := os.Executable(); err == nil {
		if path, err := exec.LookPath(filepath.Join(filepath.Dir(self), program)); err == nil {
			return path, nil
		}
	}
	return exec.LookPath(program)
}

func (l *launcher) start(ctx context.Context, client *http.Client) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.running.Load() != nil {
		return nil
	}
	path, err := findProgram()
	if err != nil {
		return ErrNotInstalled
	}
	port, err := child.FreePort()
	if err != nil {
		return err
	}
	address := fmt.Sprintf("127.0.0.1:%d", port)
	e := &endpoint{url: "ws://" + address, api: "http://" + address, key: "parley", secret: rand.Text() + rand.Text()}
	cmd, err := LocalCommand(path, port, e.key+": "+e.secret)
	if err != nil {
		return err
	}
	exited, err := child.Start(cmd)
	if err != nil {
		return err
	}
	l.kill = func() {
		_ = cmd.Process.Kill() // after SIGTERM it would wait for all participants
		<-exited
	}
	if err := awaitStart(ctx, client, e.api, exited); err != nil {
		l.kill()
		return fmt.Errorf("start %s: %w", path, err)
	}
	l.running.Store(e)
	go func() {
		<-exited
		l.running.Store(nil)
		l.logger.Info("LiveKit has exited, and its calls have ended", "status", cmd.ProcessState)
	}()
	l.logger.Info("started LiveKit for calls on this machine", "program", path, "url", e.url)
	return nil
}

func awaitStart(ctx context.Context, client *http.Client, url string, exited <-chan struct{}) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	for {
		if response, err := client.Get(url); err == nil {
			return response.Body.Close()
		}
		select {
		case <-exited:
			return errors.New("it has exited; see its output") // with status 0, whatever the cause
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(20 * time.Millisecond):
		}
	}
}

func (l *launcher) stop() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.kill != nil {
		l.kill()
	}
}
