package crashtest

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/wire"
)

// party is devices that come back by themselves. They talk in pairs, each with an
// outbox of its own, whatever becomes of the server.
type party struct {
	t     *testing.T
	pairs []*pair

	stop    atomic.Bool
	talking sync.WaitGroup
}

// pair is who talks and who listens.
type pair struct {
	from, to *device
	room     parley.ConversationID
	said     int
	err      error // why it ended

	cuts [2]atomic.Int64 // times that a device lost its connection
}

func newParty(t *testing.T, s *server.Process, dir string, pairs int) *party {
	t.Helper()
	p := &party{t: t}
	for i := range pairs {
		k := &pair{from: openDevice(t, s, dir, fmt.Sprintf("talker-%d", i), "phone"), to: openDevice(t, s, dir, fmt.Sprintf("listener-%d", i), "phone")}
		v, err := k.from.CreateDirect(t.Context(), k.to.user)
		if err != nil {
			t.Fatal(err)
		}
		k.room = v.ID
		p.pairs = append(p.pairs, k)
		for i, d := range []*device{k.from, k.to} {
			go countCuts(d, &k.cuts[i]) // until it is closed, with the test
		}
		p.talking.Go(func() { k.err = k.talk(&p.stop) })
	}
	return p
}

// countCuts counts how often a device loses its connection.
func countCuts(d *device, n *atomic.Int64) {
	for online := true; ; {
		e, err := d.Next(context.Background())
		if err != nil {
			return
		}
		if c, ok := e.(client.Connection); ok {
			if online && !c.Online {
				n.Add(1)
			}
			online = c.Online
		}
	}
}

// unanswered is how many messages of a talker are on their way.
const unanswered = 16

func (k *pair) talk(stop *atomic.Bool) error {
	var flying []uint64
	for !stop.Load() || len(flying) > 0 {
		if !stop.Load() && len(flying) < unanswered {
			k.said++
			d, err := k.from.SendText(k.room, k.text(k.said))
			if err != nil {
				return err
			}
			flying = append(flying, d.ID)
			continue
		}
		switch d, err := k.from.Draft(flying[0]); {
		case err != nil:
			return err
		case d.Status == client.Failed:
			return fmt.Errorf("refused for good: %v", d)
		case d.Status == client.Queued:
			time.Sleep(time.Millisecond)
		default:
			flying = flying[1:]
		}
	}
	return nil
}

func (k *pair) text(i int) string { return fmt.Sprintf("message %d", i) }

// cut says how many devices have lost their connection.
func (p *party) cut() (n int) {
	for _, k := range p.pairs {
		for i := range k.cuts {
			if k.cuts[i].Load() > 0 {
				n++
			}
		}
	}
	return n
}

// end has all stop talking, and finds everything that was said: once, and in order.
func (p *party) end(s *server.Process, dir string) (said int) {
	p.t.Helper()
	defer strict.Check(p.t)
	p.stop.Store(true)
	p.talking.Wait()
	for _, k := range p.pairs {
		if k.err != nil {
			p.t.Fatalf("%s: %v\n%s", k.from.name, k.err, &s.Log)
		}
		want := make([]string, k.said)
		for i := range want {
			want[i] = fmt.Sprintf("%d %s: %s", i+1, k.from.user, k.text(i+1))
		}
		if got := openLine(p.t, s, dir, k.to.user, wire.Binary).texts(k.room); !slices.Equal(got, want) {
			p.t.Fatalf("%s said %d messages, %d are there:\n%s", k.from.user, len(want), len(got), &s.Log)
		}
		said += k.said
	}
	return said
}
