package main

import (
	"context"
	"errors"

	"github.com/parleychat/parley/internal/cluster/controlapi"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/shard"
)

// metaRequest is an idempotent JSON request to the leader of a shard, by default the meta shard.
type metaRequest struct {
	shard        shard.ID
	method, path string
	in, out      any // in is nil for a GET
}

// send repeats the request through an election.
func (m metaRequest) send(ctx context.Context, c *peer.Client) error {
	err := controlapi.Request{Method: m.method, Path: m.path, In: m.in, Out: m.out}.Send(ctx, c.Shard(m.shard).Dial)
	if refused, ok := errors.AsType[controlapi.RefusedError](err); ok {
		return usagef("%s", refused)
	}
	return err
}
