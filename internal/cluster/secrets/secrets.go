package secrets

import (
	"context"
	"encoding/json"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/cluster/controlapi"
	"github.com/parleychat/parley/internal/cluster/member"
	"github.com/parleychat/parley/internal/cluster/valuestore"
	"github.com/parleychat/parley/internal/events/push"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/shard/values"
)

// secretsPath is where every leader serves the secrets, as a JSON object of replicated values.
const secretsPath = "/cluster/secrets"

// fetchEvery is the pause between two attempts to fetch the secrets.
const fetchEvery = 50 * time.Millisecond

// Files are a node's secret files. Set the exported fields before the first call.
type Files struct {
	Data   string
	Dev    bool // the node uses the development key
	Logger *slog.Logger

	// Open opens what needs the secrets. It is called after the files are written, until it has succeeded.
	Open func() error

	writing sync.Mutex
	inUse   atomic.Bool
}

// InUse reports whether the files are written and Open has succeeded.
func (f *Files) InUse() bool { return f.inUse.Load() }

// Adopt takes the secrets from the store of a shard that has just been opened.
func (f *Files) Adopt(id shard.ID, e *engine.Engine) error {
	return f.adopt(func() error {
		if id == shard.Meta {
			return valuestore.Adopt(e, f.Data, f.Dev, f.Logger)
		}
		return valuestore.WriteSecrets(engine.ValuesOf(e).Get, f.Data, f.Dev)
	})
}

func (f *Files) adopt(write func() error) error {
	f.writing.Lock()
	defer f.writing.Unlock()
	if err := write(); err != nil || f.inUse.Load() {
		return err
	}
	err := f.Open()
	f.inUse.Store(err == nil)
	return err
}

// Serve adds the route for Fetch to a leader's handler.
func Serve(mux *http.ServeMux, table values.Reader) {
	mux.HandleFunc("GET "+secretsPath, func(w http.ResponseWriter, _ *http.Request) {
		found := make(map[string][]byte)
		for _, name := range []string{push.VAPIDKeyFile, auth.DevelopmentKeyFile} {
			value, err := table.Get(valuestore.SecretPrefix + name)
			if err != nil {
				controlapi.Unavailable(w, err.Error())
				return
			}
			found[valuestore.SecretPrefix+name] = value
		}
		_ = json.NewEncoder(w).Encode(found) // the node asks again
	})
}

// Fetch asks the leaders in turn. It returns once the node has the secrets or ctx ends, or with the
// error from writing or opening them.
func (f *Files) Fetch(ctx context.Context, host *member.Host) error {
	client := host.Client()
	for attempt := 0; !f.inUse.Load() && timing.Sleep(ctx, fetchEvery); attempt++ {
		m := client.Map()
		if m == nil || host.Status(shard.Meta).Cluster == 0 {
			continue
		}
		id := m[attempt%len(m)].From
		if _, led := client.Shard(id).Leader(); !led {
			continue
		}
		var found map[string][]byte
		if controlapi.AskLeader(ctx, client.Shard(id).Dial, http.MethodGet, secretsPath, &found) != nil {
			continue
		}
		get := func(key string) ([]byte, error) { return found[key], nil }
		if err := f.adopt(func() error { return valuestore.WriteSecrets(get, f.Data, f.Dev) }); err != nil {
			return err
		}
	}
	return nil
}
