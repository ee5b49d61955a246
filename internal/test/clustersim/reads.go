package clustersim

import (
	"context"
	"slices"
	"strconv"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/shard"
)

// believedLeader is like leader, but may return a paused one, which takes a request when it
// wakes, before it hears of its successor.
func (w *world) believedLeader(id shard.ID) *member {
	var leading []*member
	for _, n := range w.nodes {
		if p := n.running(id); p != nil && p.led != nil {
			leading = append(leading, p)
		}
	}
	return pick(w, leading)
}

// acked is the last acknowledged sequence of a room at some time.
type acked struct {
	room *room
	last parley.Seq
}

func (w *world) acked(match func(*room) bool) (list []acked) {
	for _, r := range w.clients.rooms {
		if match(r) {
			list = append(list, acked{r, r.last})
		}
	}
	return list
}

// confirm calls read if a majority confirms a leader whose services still run. That leader must
// be the only owner of its partitions, and have the value that was acknowledged before.
func (w *world) confirm(p *member, read func(*chat.Service)) {
	c, led, shards := &w.clients, p.led, w.shards
	value := c.valueSet[p.shard]
	confirmed := func() {
		if p.node.running(p.shard) != p || p.led != led {
			return
		}
		if !slices.Contains(shards, p.serves) {
			w.fail("two owners: %v is confirmed for the partitions %v, but the shards were %v before", p, p.serves, shards)
		}
		if got := w.valueOf(p); got < value {
			w.fail("%v: a confirmed read returns value %d, but %d was acknowledged before it", p, got, value)
		}
		read(led)
		w.counts["confirmed reads"]++
	}
	p.term.Confirm(func(err error) {
		if err == nil {
			c.reads = append(c.reads, confirmed)
		} else {
			w.counts["reads refused by a deposed leader"]++
		}
	})
	p.busy = true
}

// probe reads a leader's conversations, which must have all that was acknowledged before.
func (w *world) probe(p *member) {
	before := w.acked(func(r *room) bool { return p.serves.Has(r.partition) })
	w.confirm(p, func(led *chat.Service) {
		for _, a := range before {
			s, err := led.State(context.Background(), a.room.members[0].Identity, a.room.id)
			if p.checkRead(err); err == nil && s.Last < a.last {
				w.fail("%v: a confirmed read ends at sequence %d, but %d was acknowledged before it", p, s.Last, a.last)
			}
		}
	})
}

// checkRead fails the run if no fault explains the error of a read.
func (p *member) checkRead(err error) {
	if err != nil && !p.node.impaired() && !p.mount.dead {
		p.w.fail("%v: read: %w", p, err)
	}
}

const valueKey = "counter"

func (w *world) valueOf(p *member) int { return w.numberAt(p, valueKey) }

func (w *world) numberAt(p *member, key string) int {
	b, err := engine.ValuesOf(p.engine).Get(key)
	if err != nil && !p.mount.dead {
		w.fail("%v: read a value: %w", p, err)
	}
	n, _ := strconv.Atoi(string(b)) // 0 without one
	return n
}
