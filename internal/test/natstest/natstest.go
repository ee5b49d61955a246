// Package natstest runs one real NATS server for each of two regions, joined by NATS gateways over
// a link that a test can delay and cut. Everything listens on loopback. scripts/tools.sh installs
// the server; without it Start fails.
package natstest

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/parleychat/parley/bench/slowlink"
	"github.com/parleychat/parley/internal/base/child"
)

// Regions is two servers and the link between them.
type Regions struct {
	URLs [2]string // for the clients in each region

	links [2]*slowlink.Link
	stops []func()
}

// Start starts the servers, with their files in dir. They find each other soon after it returns.
// The nth of settings is added to the configuration of the nth server.
func Start(dir string, roundTrip time.Duration, settings ...string) (_ *Regions, err error) {
	r := &Regions{}
	defer func() {
		if err != nil {
			r.Close()
		}
	}()
	program, err := exec.LookPath("nats-server")
	if err != nil {
		program = "/usr/sbin/nats-server"
	}
	var clients, gateways [2]string
	for i := range 2 {
		client, err1 := child.FreePort()
		gateway, err2 := child.FreePort()
		clients[i], gateways[i] = fmt.Sprint("127.0.0.1:", client), fmt.Sprint("127.0.0.1:", gateway)
		r.URLs[i] = "nats://" + clients[i]
		r.links[i], err = slowlink.Open(gateways[i], roundTrip)
		if err != nil {
			return nil, err
		}
		r.stops = append(r.stops, r.links[i].Close)
		if err1 != nil || err2 != nil {
			return nil, errors.Join(err1, err2)
		}
	}
	for i := range 2 {
		file := filepath.Join(dir, fmt.Sprint("nats-", i, ".conf"))
		config := fmt.Sprintf("listen: %q\ngateway {\nname: r%d\nlisten: %q\nadvertise: %q\ngateways: [{name: r%d, url: \"nats://%s\"}]\n}\n",
			clients[i], i, gateways[i], r.links[i].Address(), 1-i, r.links[1-i].Address())
		if i < len(settings) {
			config += settings[i]
		}
		if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
			return nil, err
		}
		server := exec.Command(program, "-c", file)
		ended, err := child.Start(server)
		if err != nil {
			return nil, fmt.Errorf("%w; run scripts/tools.sh nats-server", err)
		}
		r.stops = append(r.stops, func() {
			_ = server.Process.Kill() // it may have ended
			<-ended
		})
		if err := await(clients[i], ended); err != nil {
			return nil, err
		}
	}
	return r, nil
}

func await(address string, ended <-chan struct{}) error {
	for {
		if conn, err := net.Dial("tcp", address); err == nil {
			return conn.Close()
		}
		select {
		case <-ended:
			return errors.New("nats-server has exited")
		case <-time.After(10 * time.Millisecond):
		}
	}
}

// Cut breaks the link and drops what is on it, or restores the link.
func (r *Regions) Cut(cut bool) {
	for _, l := range r.links {
		l.Cut(cut)
	}
}

// Close stops the servers.
func (r *Regions) Close() {
	for _, stop := range r.stops {
		stop()
	}
}

// Delay returns the address of a proxy that adds a round trip to the connections to another address, and a function that stops it.
func Delay(to string, roundTrip time.Duration) (address string, stop func(), err error) {
	l, err := slowlink.Open(to, roundTrip)
	if err != nil {
		return "", nil, err
	}
	return l.Address(), l.Close, nil
}
