package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/cluster/controlapi"
)

// The socket for tools serves clockRepairPath, and the leader of a shard shardRepairPath.
const (
	clockRepairPath = "/clock/repair"
	shardRepairPath = "/cluster/clock/repair"
)

func answerRepair(w http.ResponseWriter, repair func() (time.Duration, error)) {
	_ = http.NewResponseController(w).SetWriteDeadline(time.Time{}) // a closed connection needs none
	by, err := repair()
	if err != nil {
		http.Error(w, err.Error(), http.StatusConflict)
		return
	}
	_ = json.NewEncoder(w).Encode(by) // the tool reports a missing answer
}

func (l *shardLeader) repairTime(w http.ResponseWriter, q *http.Request) {
	answerRepair(w, func() (time.Duration, error) {
		by, err := chat.RepairTime(q.Context(), l.service)
		if by != 0 {
			l.config.Logger.Info("the operator has set the store's time back", "by", by.Round(time.Second))
		}
		return by, err
	})
}

// repairTime asks the leader of each shard.
func (r *Replica) repairTime(w http.ResponseWriter, q *http.Request) {
	answerRepair(w, func() (most time.Duration, err error) {
		ctx, cancel := context.WithTimeout(q.Context(), controlapi.LeaderWait)
		defer cancel()
		shards, err := r.host.Client().AwaitMap(ctx)
		for _, s := range shards {
			by, failed := readDuration(controlapi.Ask(q.Context(), r.host.Client().Shard(s.From).Dial, http.MethodPost, shardRepairPath))
			most = max(most, by)
			if failed != nil {
				err = errors.Join(err, fmt.Errorf("shard %d: %w", s.From, failed))
			}
		}
		return most, err
	})
}

func readDuration(r *http.Response, err error) (d time.Duration, _ error) {
	if err != nil {
		return 0, err
	}
	err = json.NewDecoder(r.Body).Decode(&d)
	return d, errors.Join(err, r.Body.Close())
}

// RepairClock has the server that runs on a data directory, or its whole cluster, call chat.RepairTime. It
// returns by how much the time was set back, or 0 if it was not in the future.
func RepairClock(ctx context.Context, data string) (time.Duration, error) {
	return askDuration(ctx, data, clockRepairPath)
}

func askDuration(ctx context.Context, data, path string) (time.Duration, error) {
	d, err := readDuration(controlapi.AskServer(ctx, data, http.MethodPost, path))
	if err != nil {
		return 0, tiersError(data, err)
	}
	return d, nil
}
