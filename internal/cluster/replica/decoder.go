package replica

import (
	"bytes"

	"github.com/parleychat/parley/internal/shard"
)

// Decoder decodes the messages of one connection. An idle member repeats its report until it rests,
// and decoding all of those would delay the heartbeats behind them when many groups are awake.
type Decoder struct {
	Cluster ID
	Address string // of the sender

	reports map[shard.ID]decoded // the last of each
}

type decoded struct {
	from    []byte
	message *Message
}

// Decode is the function Decode for a message of a shard.
func (d *Decoder) Decode(id shard.ID, b []byte) (*Message, error) {
	if len(b) == 0 || b[0] != kindReport {
		return Decode(b, d.Cluster, d.Address)
	}
	last := d.reports[id]
	if bytes.Equal(b, last.from) {
		return last.message, nil
	}
	m, err := Decode(b, d.Cluster, d.Address)
	if d.reports == nil {
		d.reports = make(map[shard.ID]decoded)
	}
	if err == nil {
		d.reports[id] = decoded{append(last.from[:0], b...), m}
	}
	return m, err
}
