package placement

import (
	"bytes"
	"compress/flate"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/shard"
)

// packed is the stored form of a plan whose JSON is too large for a log entry. Release 0.2.0 takes
// it for a completed plan.
type packed struct {
	Nodes       []Node             `json:"nodes"`
	Incarnation parley.Incarnation `json:"incarnation"`
	Fresh       []shard.ID         `json:"fresh"`
	Packed      []byte             `json:"packed"` // the JSON, deflated
}

// encode returns the plan in at most limit bytes. 0 stands for no limit.
func (p *plan) encode(limit int) ([]byte, error) {
	plain, err := json.Marshal(p)
	if err != nil || limit == 0 || len(plain) <= limit {
		return plain, err
	}
	var deflated bytes.Buffer
	w, _ := flate.NewWriter(&deflated, flate.DefaultCompression) // the level is valid
	_, err = w.Write(plain)
	if err := errors.Join(err, w.Close()); err != nil {
		return nil, err
	}
	encoded, err := json.Marshal(packed{p.Nodes, p.Incarnation, []shard.ID{}, deflated.Bytes()})
	if len(encoded) > limit {
		return nil, refuse("the plan takes %d bytes, but the cluster's --head-size allows %d; use fewer shards", len(encoded), limit)
	}
	return encoded, err
}

func decodePlan(stored []byte) (*plan, error) {
	p, outer := &plan{}, packed{}
	if stored == nil {
		return p, nil
	}
	err := json.Unmarshal(stored, &outer)
	if err == nil && outer.Packed != nil {
		err = json.NewDecoder(flate.NewReader(bytes.NewReader(outer.Packed))).Decode(p)
	} else if err == nil {
		err = json.Unmarshal(stored, p)
	}
	if err != nil {
		return nil, fmt.Errorf("decode the stored plan: %w", err)
	}
	return p, nil
}
