package restore

import (
	"log/slog"
	"math"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/tiering/object"
)

// Options are those of a store that is being restored.
type Options struct {
	Logger  *slog.Logger
	Archive object.Store // nil if the store has none; needed to erase archived messages
}

// Engine returns the options that open such a store. Nothing is uploaded to the archive meanwhile.
func (o Options) Engine() engine.Options {
	return engine.Options{
		Restoring: true, ScrubEvery: -1, Logger: o.Logger,
		Archive: o.Archive, WithoutArchive: o.Archive == nil, ArchiveAfter: math.MaxInt64,
	}
}

// ShardEngine is Engine for the store of a shard.
func (o Options) ShardEngine() engine.Options {
	e := o.Engine()
	e.Replicated = true
	e.SealAfter, e.ArchiveKeep = math.MaxInt64, math.MaxInt64 // the cluster's periods are not known here
	return e
}
