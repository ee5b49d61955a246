package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley/auth"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/shard"
	"github.com/parleychat/parley/internal/events/push"
)

// Every shard inherits the cluster's secrets as replicated values, so a node has them with its
// first store. A node without one fetches them from secretsPath of any leader.
const secretsPath = "/cluster/secrets"

// secrets is the state of a node's secret files.
type secrets struct {
	writing sync.Mutex
	inUse   atomic.Bool
}

// adoptSecrets calls write, and after the first time opens what needs the secrets. It checks the
// push providers then, so that a mistake does not wait for the node to be elected.
func (r *Replica) adoptSecrets(write func() error) error {
	r.secrets.writing.Lock()
	defer r.secrets.writing.Unlock()
	if err := write(); err != nil || r.secrets.inUse.Load() {
		return err
	}
	d, err := r.config.openDispatcher(nil, func(context.Context, push.Invalid) error { return nil })
	if err = errors.Join(err, d.Close()); err == nil && r.config.Dev {
		err = r.openKeys()
	}
	r.secrets.inUse.Store(err == nil)
	return err
}

func (s *serving) getSecrets(w http.ResponseWriter, _ *http.Request) {
	values := make(map[string][]byte)
	for _, name := range []string{push.VAPIDKeyFile, auth.DevelopmentKeyFile} {
		value, err := s.table.Get(secretPrefix + name)
		if err != nil {
			unavailable(w, err.Error())
			return
		}
		values[secretPrefix+name] = value
	}
	_ = json.NewEncoder(w).Encode(values) // the node asks again
}

// untilClosing returns a context that ends with the node's watching.
func (r *Replica) untilClosing() (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(context.Background())
	r.watching.Go(func() {
		select {
		case <-r.closing:
			cancel()
		case <-ctx.Done():
		}
	})
	return ctx, cancel
}

// fetchSecrets returns once the node has the secrets or is closing.
func (r *Replica) fetchSecrets() {
	ctx, cancel := r.untilClosing()
	defer cancel()
	client := r.host.Client()
	for attempt := 0; !r.secrets.inUse.Load() && peer.Sleep(ctx, watchEvery); attempt++ {
		m := client.Map()
		if m == nil || r.host.Status(shard.Meta).Cluster == 0 {
			continue
		}
		id := m[attempt%len(m)].From
		if _, led := client.Shard(id).Leader(); !led {
			continue
		}
		var values map[string][]byte
		if askLeader(ctx, client.Shard(id).Dial, http.MethodGet, secretsPath, &values) != nil {
			continue
		}
		get := func(key string) ([]byte, error) { return values[key], nil }
		if err := r.adoptSecrets(func() error { return writeSecrets(get, r.config.Data, r.config.Dev) }); err != nil {
			r.ports.fail(fmt.Errorf("node: %w", err))
			return
		}
	}
}

// askLeaderMax limits askLeader. It covers an election and a restart of the leader's layers.
const askLeaderMax = 5 * time.Second

// askLeader sends one request without a body to a shard's leader, and decodes the JSON answer.
func askLeader(ctx context.Context, dial func(context.Context) (net.Conn, error), method, path string, answer any) error {
	ctx, cancel := context.WithTimeout(ctx, askLeaderMax)
	defer cancel()
	response, err := askOn(ctx, func(context.Context) (net.Conn, error) { return dial(ctx) }, method, path)
	if err != nil {
		return err
	}
	return errors.Join(json.NewDecoder(io.LimitReader(response.Body, 1<<20)).Decode(answer), response.Body.Close())
}
