package main

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/parleychat/parley/internal/test/server"
)

// startServers starts development servers with default settings. A cluster's leader comes last, so
// that the same users are on followers in every run. The caller kills them, also after an error.
func startServers(ctx context.Context, program, dir string, nodes int, via transport) (servers server.Group, err error) {
	var peers []string
	for range nodes {
		peers = append(peers, server.FreeAddress())
	}
	for i, peer := range peers {
		name, address, admin := fmt.Sprint("node", i+1), server.FreeAddress(), server.FreeAddress()
		args := []string{"serve", "--dev", "--data", filepath.Join(dir, name), "--listen", address, "--admin-listen", admin}
		if nodes > 1 {
			args = append(args, "--peers", strings.Join(peers, ","), "--cluster-listen", peer)
		}
		s := &server.Process{Name: name, Binary: program, Args: append(args, via.flags(nodes)...), Address: address, Admin: "http://" + admin}
		if err := s.Launch(); err != nil {
			return servers, err
		}
		servers = append(servers, s)
	}
	for _, s := range servers {
		ready := func() error {
			return server.Request(ctx, via.web(false), http.MethodGet, via.url("http", s)+"/readyz?once", "", "", nil)
		}
		if err := server.Await(ready); err != nil {
			return servers, fmt.Errorf("%s: %w\n%s", s.Name, err, &s.Log)
		}
	}
	if nodes == 1 {
		return servers, nil
	}
	err = server.Await(func() error {
		for i, s := range servers {
			leads, _ := s.Metric("parley_replica_leader") // 0 until the node has the metric
			voters, _ := s.Metric("parley_replica_voters_reachable")
			if leads > 0 && int(voters) == nodes {
				servers = slices.Concat(servers[i+1:], servers[:i+1])
				return nil
			}
		}
		return fmt.Errorf("no leader reaches %d voters", nodes)
	})
	return servers, err
}

// cpuTime returns the user and system time of the running servers.
func cpuTime(servers server.Group) (sum time.Duration, err error) {
	const clockTick = 10 * time.Millisecond
	for _, s := range servers {
		stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", s.PID()))
		if err != nil {
			return 0, fmt.Errorf("%s: %w\n%s", s.Name, err, &s.Log)
		}
		for _, field := range strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))[11:13] {
			ticks, err := strconv.Atoi(field)
			if err != nil {
				return 0, err
			}
			sum += time.Duration(ticks) * clockTick
		}
	}
	return sum, nil
}
