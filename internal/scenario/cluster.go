package scenario

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"sync"

	"github.com/parleychat/parley/internal/testcluster"
)

// errNeedsStandalone is the error of a step that saves or restores the data directory of a
// cluster. A copy of all its directories would keep the incarnation, and so be no restore.
var errNeedsStandalone = errors.New("the save and restore steps need a standalone server")

// servers is one run of a standalone server, or of all nodes of a cluster.
type servers []*server

// startServers starts a standalone server if the layout is nil, and waits until all are ready.
func startServers(bin, dir string, flags []string, l *testcluster.Layout) (all servers, err error) {
	if l == nil {
		s, err := startServer(bin, dir, flags)
		if err != nil {
			return nil, err
		}
		return servers{s}, nil
	}
	attachments, err := testcluster.Attachments(dir)
	if err != nil {
		return nil, err
	}
	var urls []string
	for i, address := range l.Peers {
		s, err := startServer(bin, testcluster.Data(dir, i), append([]string{
			"--peers", strings.Join(l.Peers, ","), "--cluster-listen", address, "--shards", strconv.Itoa(l.Shards), "--media-store", attachments,
		}, flags...))
		if err != nil {
			all.kill()
			return nil, err
		}
		all, urls = append(all, s), append(urls, "http://"+s.listen)
	}
	ctx, cancel := context.WithTimeout(context.Background(), 3*startMax)
	defer cancel()
	if err := l.Await(ctx, urls); err != nil {
		all.kill()
		return nil, errors.Join(err, errors.New(all.log()))
	}
	return all, nil
}

func (all servers) log() string {
	var text strings.Builder
	for _, s := range all {
		text.WriteString(s.log.String())
	}
	return text.String()
}

func (all servers) kill() {
	var killed sync.WaitGroup
	for _, s := range all {
		killed.Go(s.kill)
	}
	killed.Wait()
}

func (all servers) stop() error {
	var stopped sync.WaitGroup
	errs := make([]error, len(all))
	for i, s := range all {
		stopped.Go(func() { errs[i] = s.stop() })
	}
	stopped.Wait()
	return errors.Join(errs...)
}
