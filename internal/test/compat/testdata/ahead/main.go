// Ahead serves the new data directories of record-data.mjs with a clock that is ahead, so that
// "parley clock repair" has something to repair. scripts/release.sh builds it in a release's sources.
//
//	ahead DIR [ADDRESS PEERS]
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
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
	s, err := open(os.Args[1], os.Args[2:])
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

func open(dir string, cluster []string) (server, error) {
	c := node.Config{Data: dir, Listen: "127.0.0.1:0", Dev: true}
	c.Chat.Engine.Partitions, c.Chat.Engine.HeadSize = 4, 1<<20
	c.Chat.Engine.Now = func() time.Time { return time.Now().Add(15 * time.Minute) }
	if len(cluster) == 0 {
		return node.Open(c)
	}
	c.Media.Store = object.NewMemory(time.Now) // nothing is uploaded
	return node.OpenReplica(node.ReplicaConfig{Config: c, ClusterListen: cluster[0], Peers: strings.Split(cluster[1], ","), Shards: 2})
}
