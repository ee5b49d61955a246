package main

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/sys/unix"

	"github.com/parleychat/parley/internal/base/config"
	"github.com/parleychat/parley/internal/base/text/textfile"
	"github.com/parleychat/parley/node"
)

// gatewaysMax bounds the processes of one supervisor: a link has room for 255, and
// while one is replaced there are two.
const gatewaysMax = 120

// gatewaysVariable has the number of gateways that share the machine. It is not a flag, because
// an earlier release, started by a rollback, would refuse that.
const gatewaysVariable = "PARLEY_GATEWAYS"

// supervisor runs the processes of one server: one with the store, and gateways.
//
// It holds no state, but the sockets on which clients connect: each is one
// gateway's, and stays open when that gateway ends. So a connection that waits to
// be accepted is not reset; the next gateway accepts it.
type supervisor struct {
	url      string
	path     string // where the binary for an upgrade is
	store    *place
	gateways []*place
	ready    func(context.Context) // called once all processes serve
}

// endTimeout is how long a process may take to end, beside the time that sessions are
// given for their answers.
const endTimeout = 10 * time.Second

// supervise runs a server as many processes, until it is told to stop.
func supervise(cmd *cobra.Command, gateways int, c *node.GatewayConfig, ready func(context.Context)) error {
	outliveReaders()
	raiseDescriptors()
	data := cmd.Flags().Lookup("data").Value.String()
	if err := node.CheckFolder(data); err != nil {
		return err
	}
	if f := &c.Front; f.CertFile != "" { // the gateways start after the store has moved to new rules
		if _, err := textfile.KeyPair(f.CertFile, f.KeyFile); err != nil {
			return fmt.Errorf("--tls-cert %s with --tls-key %s: %w", f.CertFile, f.KeyFile, err)
		}
	}
	sockets, err := openSockets(c.Listen, gateways)
	if err != nil {
		return err
	}
	scheme := "http://"
	if c.Front.CertFile != "" {
		scheme = "https://"
	}
	s := &supervisor{url: scheme + sockets[0].Addr().String(), ready: ready}
	if s.path, err = binaryPath(); err != nil {
		return err
	}
	unsetConfigVariables()
	if err := exportPrivateFlags(cmd.Flags()); err != nil {
		return err
	}
	if err := os.Setenv(gatewaysVariable, strconv.Itoa(gateways)); err != nil {
		return err
	}
	patience := c.DrainTimeout + endTimeout
	s.store = newPlace("store", append([]string{"store", "--supervised"}, flagsFor(storeCommand(), cmd.Flags())...), nil, patience)
	common := append([]string{"gateway", "--supervised", "--store", data}, flagsFor(gatewayCommand(), cmd.Flags())...)
	for i, at := range sockets {
		name := strconv.Itoa(i + 1)
		f, err := socketFile(at)
		if err != nil {
			return fmt.Errorf("socket of gateway %s: %w", name, err)
		}
		s.gateways = append(s.gateways, newPlace("gateway "+name, append(common[:len(common):len(common)], "--name", name, "--listen", "fd:3"), f, patience))
		_ = at.Close() // f is the same socket
	}
	return s.run(cmd)
}

// openSockets opens one address as often as there are gateways. It must be nobody
// else's: the kernel would give him some of the clients.
func openSockets(address string, count int) ([]*net.TCPListener, error) {
	alone, err := net.Listen("tcp", address)
	if err != nil {
		return nil, err
	}
	address = alone.Addr().String() // the port, where the kernel chose it
	if err := alone.Close(); err != nil {
		return nil, err
	}
	sockets := make([]*net.TCPListener, count)
	for i := range sockets {
		l, err := node.ListenShared(address)
		if err != nil {
			return nil, err
		}
		sockets[i] = l.(*net.TCPListener)
	}
	return sockets, nil
}

// socketFile is a socket as it is passed on. Whoever takes it sets it not to block,
// for all who hold it; a file that net made would undo that each time.
func socketFile(l *net.TCPListener) (*os.File, error) {
	f, err := l.File()
	if err != nil {
		return nil, err
	}
	defer f.Close()
	fd, err := unix.FcntlInt(f.Fd(), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	return os.NewFile(uintptr(fd), l.Addr().String()), nil
}

// flagsFor are the flags that were given, as far as another command has them. Where
// clients connect is not among them, nor is the config file, whose values are, nor are
// the privateFlags.
func flagsFor(other *cobra.Command, given *pflag.FlagSet) []string {
	var args []string
	given.Visit(func(f *pflag.Flag) {
		if f.Name == "listen" || f.Name == config.FileFlag || slices.Contains(privateFlags, f.Name) || other.Flags().Lookup(f.Name) == nil {
			return
		}
		values := []string{f.Value.String()}
		if list, ok := f.Value.(pflag.SliceValue); ok {
			values = list.GetSlice()
		}
		for _, v := range values {
			args = append(args, "--"+f.Name+"="+v)
		}
	})
	return args
}

// run starts everything, says when it is ready, and ends it when it is told to:
// the gateways first, whose clients get their answers, then the store.
func (s *supervisor) run(cmd *cobra.Command) error {
	signals, hangups := make(chan os.Signal, 2), make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	defer signal.Stop(signals)
	endsWithTerminal := terminal() && !signal.Ignored(syscall.SIGHUP) // nohup has it ignored
	signal.Notify(hangups, syscall.SIGHUP)
	defer signal.Stop(hangups)
	if err := s.open(); err != nil {
		return err // what was started ends with us
	}

	over := make(chan error, 2+len(s.gateways)) // a process did not even start, or the terminal has gone
	storeRuns, endStore := context.WithCancel(context.Background())
	gatewaysRun, endGateways := context.WithCancel(context.Background())
	var store, gateways sync.WaitGroup
	var storeErr error
	store.Go(func() {
		storeErr = s.store.keep(storeRuns)
		over <- storeErr
	})
	for _, g := range s.gateways {
		gateways.Go(func() { over <- g.keep(gatewaysRun) })
	}
	gateways.Go(func() {
		if s.awaitReady(gatewaysRun) {
			sayListening(cmd, s.url)
			s.ready(gatewaysRun)
			s.upgradeOn(gatewaysRun, hangups, endsWithTerminal)
			over <- nil
		}
	})

	var err error
	select {
	case <-signals:
	case err = <-over:
	}
	go s.killOn(signals)
	endGateways()
	gateways.Wait()
	endStore()
	store.Wait()
	return cmp.Or(err, storeErr) // such as the end of the log, if it was not shipped
}

// all are the places, the gateways first.
func (s *supervisor) all() []*place {
	return append(s.gateways[:len(s.gateways):len(s.gateways)], s.store)
}

func (s *supervisor) open() error {
	b, err := running()
	if err != nil {
		return err
	}
	for _, p := range s.all() {
		if err := p.open(b); err != nil {
			return fmt.Errorf("%s: %w", p.name, err)
		}
	}
	return nil
}

// awaitReady waits for all processes. It is false where ctx ends before.
func (s *supervisor) awaitReady(ctx context.Context) bool {
	for _, p := range s.all() {
		select {
		case <-p.first.ready:
		case <-ctx.Done():
			return false
		}
	}
	return true
}

// killOn ends all processes at once on the second signal.
func (s *supervisor) killOn(signals <-chan os.Signal) {
	<-signals
	for _, p := range s.all() {
		p.kill()
	}
}
