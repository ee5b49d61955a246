package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/parleychat/parley/internal/base/memory"
	"github.com/parleychat/parley/internal/cluster/convert"
	"github.com/parleychat/parley/internal/cluster/member"
	"github.com/parleychat/parley/tiering/object"
)

func clusterInitCommand() *cobra.Command {
	var t clusterTool
	var c convert.Config
	var listen, advertise string
	var stores [4]string
	head := size(64 << 20)
	cmd := &cobra.Command{
		Use:   "init",
		Short: "Convert a stopped server's data directory into the first node of a cluster",
		Long: `Convert the data directory of a stopped standalone server, or a restored backup, into
the first node of a new cluster, and invite the other --peers. Then start "parley serve"
with the same flags on this node, and with empty data directories on the others.

The cluster keeps the server's data, keys and settings, and clients notice no change.
Attachments in the data directory move to --media-store. The conversion cannot be undone,
so make a backup first. If the command is interrupted, run it again.

A restored backup of several shards keeps its shards and its head size. They spread over
--peers once all of those run.`,
		Example: `  parley cluster init --config /etc/parley/parley.yaml
  parley cluster init --data /var/lib/parley --cluster-listen 10.0.0.1:7400 \
    --peers 10.0.0.1:7400,10.0.0.2:7400,10.0.0.3:7400 \
    --cluster-credentials /etc/parley/cluster --media-store s3://chat-media/parley`,
		Args: exactly(0, "no arguments"),
	}
	f := cmd.Flags()
	f.StringVar(&c.Data, "data", "data", "data `directory` of the server")
	f.StringVar(&listen, "cluster-listen", "", "cluster `address` on which this node will listen, as HOST:PORT, or PORT for loopback")
	f.StringVar(&advertise, "cluster-advertise", "", "this node's `address` in --peers (default: the one that matches --cluster-listen)")
	f.Var(&head, "head-size", "size of each head (memtable) on all nodes, from 8MiB to 1GiB; it cannot be changed later; "+
		"less than 2 GiB of memory lowers the default")
	f.StringVar(&stores[0], "media-store", "", "`location` of attachments that all nodes can reach; required if the server has attachments")
	f.StringVar(&stores[1], "archive", "",
		"`location` of archived messages that all nodes can reach; required if the server has archived messages")
	f.StringVar(&stores[2], "copy-media-from", "",
		"`location` that was the server's --media-store so far; its objects are copied to --media-store")
	f.StringVar(&stores[3], "copy-archive-from", "", "`location` that was the server's --archive so far; its objects are copied to --archive")
	f.BoolVar(&c.AllowMissingMedia, "allow-missing-media", false,
		"convert although --media-store lacks attachments, such as those deleted since a restored backup was made")
	return t.local(cmd, func(ctx context.Context, _ []string) (err error) {
		switch {
		case head < 64<<10 || head > 1<<30:
			return usagef("--head-size (%v) must be between 64KiB and 1GiB", head)
		case stores[2] != "" && stores[0] == "":
			return usagef("--copy-media-from requires --media-store")
		case stores[3] != "" && stores[1] == "":
			return usagef("--copy-archive-from requires --archive")
		}
		c.Addresses, err = foundingAddresses(listen, advertise, t.peers)
		if err != nil {
			return usagef("%w", err)
		}
		if err := checkOwner(c.Data, "cluster init"); err != nil {
			return err
		}
		for i, s := range []struct {
			flag string
			to   *object.Store
		}{{"media-store", &c.Media}, {"archive", &c.Archive}, {"copy-media-from", &c.FormerMedia}, {"copy-archive-from", &c.FormerArchive}} {
			if stores[i] == "" {
				continue
			}
			if i < 2 {
				if err := checkShared(cmd.ErrOrStderr(), s.flag, stores[i], c.Data); err != nil {
					return err
				}
			}
			store, failed := object.Open(stores[i])
			if failed != nil {
				return usagef("--%s: %w", s.flag, failed)
			}
			defer func() { err = errors.Join(err, store.Close()) }()
			if failed := object.ProbeList(ctx, store); failed != nil {
				return fmt.Errorf("cannot use --%s: %w", s.flag, failed)
			}
			*s.to = store
		}
		warnAboutHeadSize(head)
		c.HeadSize = usableHeadSize(head)
		// The server does the same with its default of four heads.
		if n := memory.Head(4).Of(memoryOf(f).bytes); !f.Changed("head-size") && n < c.HeadSize {
			c.HeadSize = n
			warnAboutClusterHead(n, slog.Default())
		}
		return t.convert(ctx, c, progress(cmd.ErrOrStderr()))
	})
}

func (t *clusterTool) convert(ctx context.Context, c convert.Config, report func(step, detail string)) error {
	c.Logger = slog.Default()
	c.Progress = func(step string, done, total int64) {
		switch {
		case total == 0:
			report(step, "")
		case done == total:
			report(step+": done", "")
		default:
			report(step, inUnits(done)+" of "+inUnits(total))
		}
	}
	done, err := convert.Run(ctx, c)
	if err != nil {
		return err
	}
	state := "is now"
	if done.Already {
		state = "is already"
	}
	return t.print(done, "cluster  %s\nmember   %s at %s\ninvited  %s\n%s %s a node of the cluster; start it with \"parley serve --peers\"\n",
		done.Cluster, done.Member, done.Address, orDash(strings.Join(done.Invited, ", ")), c.Data, state)
}

// foundingAddresses returns the peers with this node's address first.
func foundingAddresses(listen, self string, peers []string) (addresses []string, err error) {
	if len(peers) == 0 || (listen == "" && self == "") {
		return nil, errors.New("set --cluster-listen and --peers as this node will use them")
	}
	for i, address := range peers {
		host, _, _ := net.SplitHostPort(address) // it was checked
		if ip, _ := netip.ParseAddr(host); host == "" || ip.IsUnspecified() {
			return nil, fmt.Errorf("--peers: %s names no host", address)
		}
		if slices.Contains(peers[:i], address) {
			return nil, fmt.Errorf("--peers lists %s twice", address)
		}
	}
	if self == "" {
		self, err = member.Address(listen, peers)
		if err != nil {
			return nil, err
		}
	}
	i := slices.Index(peers, self)
	if i < 0 {
		return nil, fmt.Errorf("--cluster-advertise (%s) must be one of --peers", self)
	}
	return slices.Concat(peers[i:i+1], peers[:i], peers[i+1:]), nil
}

// checkShared refuses an object store inside the data directory, and warns of any other directory.
func checkShared(warnings io.Writer, flag, location, data string) error {
	dir, isFile := strings.CutPrefix(location, "file://")
	if !isFile && strings.Contains(location, "://") {
		return nil
	}
	dir, dirErr := filepath.Abs(dir)
	data, dataErr := filepath.Abs(data)
	if err := errors.Join(dirErr, dataErr); err != nil {
		return err
	}
	if below, err := filepath.Rel(data, dir); err == nil && filepath.IsLocal(below) {
		return usagef("--%s (%s) is inside the data directory, where the other nodes cannot reach it; "+
			"choose a shared location, and pass this one as --copy-%s-from if the server has used it",
			flag, location, strings.TrimSuffix(flag, "-store"))
	}
	_, _ = fmt.Fprintf(warnings, "warning: --%s is a directory; "+
		"it must be on a file system that all nodes share, and that outlives this machine\n", flag)
	return nil
}
