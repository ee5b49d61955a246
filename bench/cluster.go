package bench

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	ports "github.com/parleychat/parley/internal/base/child"
)

// baselineSingle is the baseline that a cluster is compared with: a standalone server.
const baselineSingle = "single"

// nodes are the server processes of one run. There are several only in a cluster.
type nodes []*Server

// startNodes starts the nodes of a development cluster on loopback, and returns their --peers.
// The caller stops the returned nodes, also after an error.
func startNodes(ctx context.Context, o ServerOptions, size int) (started nodes, list string, err error) {
	var peers []string
	for len(peers) < size {
		port, err := ports.FreePort()
		if err != nil {
			return nil, "", err
		}
		if address := fmt.Sprint("127.0.0.1:", port); !slices.Contains(peers, address) {
			peers = append(peers, address)
		}
	}
	if o.roundTrip > 0 {
		return startDistantNodes(ctx, o, peers)
	}
	common, list := o.Arguments, strings.Join(peers, ",")
	for _, address := range peers {
		o.Arguments = append(slices.Clone(common), "--peers", list, "--cluster-listen", address)
		s, err := StartServer(ctx, o)
		if err != nil {
			return started, "", err
		}
		started = append(started, s)
	}
	return started, list, nil
}

// startCluster is startNodes, and waits until every node is a voter.
func startCluster(ctx context.Context, o ServerOptions, size int) (nodes, error) {
	started, _, err := startNodes(ctx, o, size)
	if err != nil {
		return started, err
	}
	ctx, cancel := context.WithTimeout(ctx, startMax)
	defer cancel()
	for _, s := range started {
		for !s.votes(ctx, size) {
			if err := sleep(ctx, 100*time.Millisecond); err != nil {
				return started, fmt.Errorf("the cluster is not ready: %w: %s", err, s.errors)
			}
		}
	}
	return started, nil
}

// votes reports whether the node serves clients in a cluster with that many voters.
func (s *Server) votes(ctx context.Context, voters int) bool {
	return s.ready(ctx) && int(s.metrics(ctx)["parley_replica_voters_reachable"]) == voters
}

// ready adds "once", or a node would take the checks for a load balancer, and delay its stop.
func (s *Server) ready(ctx context.Context) bool {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, s.public("http", "/readyz?once"), nil)
	if err != nil {
		return false
	}
	response, err := s.do(request)
	if err != nil {
		return false
	}
	defer response.Body.Close()
	return response.StatusCode == http.StatusOK
}

// leader waits until a node leads, and returns it.
func (n nodes) leader(ctx context.Context) (*Server, error) {
	ctx, cancel := context.WithTimeout(ctx, startMax)
	defer cancel()
	for {
		for _, s := range n {
			if s.metrics(ctx)["parley_replica_leader"] > 0 {
				return s, nil
			}
		}
		if err := sleep(ctx, 100*time.Millisecond); err != nil {
			return nil, fmt.Errorf("no node leads: %w", err)
		}
	}
}

// pids returns the processes of all nodes, with their children.
func (n nodes) pids() (pids []int) {
	for _, s := range n {
		pids = append(pids, family(s.pid())...)
	}
	return pids
}

// peakMemory returns the sum of each process's peak resident bytes.
func (n nodes) peakMemory() (bytes uint64) {
	for _, s := range n {
		bytes += s.resident()
	}
	return bytes
}

// metrics returns the sum of each metric over all nodes.
func (n nodes) metrics(ctx context.Context) map[string]float64 {
	sum, _ := n.read(ctx)
	return sum
}

func (n nodes) stop() error {
	var err error
	for _, s := range n {
		err = errors.Join(err, s.Stop())
		s.closeLink()
	}
	return err
}

// kill is stop without the seconds that leaders spend on looking for a successor.
func (n nodes) kill() (err error) {
	for _, s := range n {
		if s.command.Process.Kill() != nil {
			<-s.exited
			err = errors.Join(err, fmt.Errorf("a node exited with %v%s: %s", s.command.ProcessState, s.left(), s.errors))
		}
		<-s.exited
		err = errors.Join(err, s.removeData())
		s.closeLink()
	}
	return err
}
