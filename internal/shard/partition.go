package shard

import (
	"encoding/binary"

	"github.com/parleychat/parley"
)

// Partition returns the partition of a conversation or another key, as engine.Engine.Partition
// does, for a process without a store. For a user, pass parley.DefaultTenant.
func Partition(tenant parley.TenantID, id [16]byte, partitions int) parley.PartitionID {
	h := mix(binary.LittleEndian.Uint64(id[:]) + uint64(tenant))
	h = mix(h ^ binary.LittleEndian.Uint64(id[8:]))
	return parley.PartitionID(h % uint64(partitions))
}

// mix is the finaliser of MurmurHash3 (Appleby 2011).
func mix(h uint64) uint64 {
	h ^= h >> 33
	h *= 0xff51afd7ed558ccd
	h ^= h >> 33
	h *= 0xc4ceb9fe1a85ec53
	return h ^ h>>33
}
