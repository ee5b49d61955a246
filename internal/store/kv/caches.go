package kv

import (
	"runtime"

	"github.com/cockroachdb/pebble/v2"
)

// Caches are a block cache and a cache of open tables, which several stores share. NewCaches creates them.
type Caches interface {
	// Reserve shrinks the block cache until release is called.
	Reserve(bytes int) (release func())
	// Close frees the caches once no store uses them.
	Close()
}

// NewCaches returns caches for so many bytes of blocks and so many tables.
func NewCaches(bytes int64, tables int) Caches {
	return &caches{pebble.NewCache(bytes), pebble.NewFileCache(runtime.GOMAXPROCS(0), tables)}
}

type caches struct {
	blocks *pebble.Cache
	tables *pebble.FileCache
}

func (c *caches) Reserve(bytes int) func() { return c.blocks.Reserve(bytes) }

func (c *caches) Close() {
	c.tables.Unref()
	c.blocks.Unref()
}
