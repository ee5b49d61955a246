// Skewed serves the data directories of record-data.mjs with a wrong clock. One that is behind leaves messages,
// events and audit records to expire, and one that is ahead leaves timestamps for "parley clock repair".
// scripts/release.sh builds it in a release's sources. RULES is the highest rules version, or 0 for the newest.
//
//	skewed OFFSET RULES DIR [ADDRESS PEERS]
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/parleychat/parley/node"
	"github.com/parleychat/parley/tiering/object"
)

type server interface {
	URL() string
	Run(context.Context) error
}

func main() {
	offset, err := time.ParseDuration(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	rules, err := strconv.Atoi(os.Args[2])
	if err != nil {
		log.Fatal(err)
	}
	s, err := open(offset, rules, os.Args[3], os.Args[4:])
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("listening on", s.URL())
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	err = s.Run(ctx)
	stop()
	if err != nil {
		log.Fatal(err)
	}
}

func open(offset time.Duration, rules int, dir string, cluster []string) (server, error) {
	c := node.Config{Data: dir, Listen: "127.0.0.1:0", Dev: true}
	c.Chat.Engine.Partitions, c.Chat.Engine.HeadSize = 4, 1<<20
	c.Chat.Engine.Now = func() time.Time { return time.Now().Add(offset) }
	c.Chat.Rules = rules
	c.Audit.Enabled, c.Events.Feed = true, true
	c.Cluster.ExpireEvery = time.Hour // leaves expiry to a later run, whose log is shipped
	if len(cluster) == 0 {
		return node.Open(c)
	}
	c.Media.Store = object.NewMemory(time.Now) // nothing is uploaded
	return node.OpenReplica(node.ReplicaConfig{Config: c, ClusterListen: cluster[0], Peers: strings.Split(cluster[1], ","), Shards: 2})
}
