package scenario

import (
	"context"
	"errors"
	"os"
	"strconv"

	"github.com/parleychat/parley/internal/test/server"
)

const headSize = "1MiB"

// prepare defines the servers: a standalone one, or the cluster that the environment asks for.
func (s *Stage) prepare() (err error) {
	flags := append([]string{"--head-size", headSize, "--drain-timeout", "2s"}, s.flags...)
	shards, nodes := server.Layout()
	if shards == 0 {
		s.servers = server.Group{server.Serve(s.data(), flags...)}
		s.servers[0].Binary = s.bin
		return nil
	}
	s.cluster, err = server.NewCluster(s.data())
	if err != nil {
		return err
	}
	s.cluster.Binary = s.bin
	s.servers = s.cluster.AddNodes(nodes, append(flags, "--shards", strconv.Itoa(shards))...)
	return nil
}

// saveCluster takes a backup. A copy of all directories would keep the incarnation, so clients
// could not detect its restore.
func (s *Stage) saveCluster() error {
	if err := os.Mkdir(s.saved(), 0o700); err != nil {
		return err
	}
	return s.command("backup", "create", s.saved(), "--data", s.servers[0].Data)
}

// restoreCluster replaces all nodes with a new cluster that starts from the backup.
func (s *Stage) restoreCluster() (err error) {
	s.kill()
	s.cluster.Close()
	for _, n := range s.servers {
		err = errors.Join(err, os.RemoveAll(n.Data))
	}
	if err := errors.Join(err, s.prepare()); err != nil {
		return err
	}
	first := s.servers[0]
	if err := s.command("backup", "restore", s.saved(), first.Data); err != nil {
		return err
	}
	_, err = s.cluster.Run(context.Background(), "cluster", "init", "--data", first.Data, "--cluster-listen", first.Peer,
		"--media-store", s.cluster.Media, "--head-size", headSize)
	if err != nil {
		return err
	}
	return s.start()
}

func (s *Stage) command(args ...string) error {
	_, err := (&server.Process{Binary: s.bin, Args: args}).Run(context.Background())
	return err
}
