package clustertest

import (
	"bytes"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/strict"
)

// check stops the load, and compares what the users saw with what the cluster has.
func (c *cluster) check(l *load) {
	total := c.stopLoad(l)
	shards := c.settleShards()
	c.awaitHealthy()
	for _, s := range shards {
		c.compareDigests(s)
	}
	c.checkStored(l, total)
	for i := 1; i < 3 && !c.gentle; i++ { // only a leader serves reads
		for _, s := range shards {
			c.leadShard(s.From, s.Replicas[i])
		}
		c.checkStored(l, total)
	}
	for _, u := range l.users {
		c.checkReceipts(u, len(l.rooms))
	}
	for _, room := range l.rooms {
		c.checkHistory(l, room)
	}
}

// stopLoad stops the load, waits until all users have all messages, and returns their number.
func (c *cluster) stopLoad(l *load) (total int) {
	c.await("every kind of request to succeed", l.complete)
	return c.drainLoad(l)
}

// drainLoad is stopLoad for a load that only sends.
func (c *cluster) drainLoad(l *load) (total int) {
	defer strict.Check(c.t)
	l.cancel()
	l.running.Wait()
	for _, u := range l.users {
		c.await("all acknowledgements for "+u.name, func() bool { return locked(u, func() bool { return len(u.pending) == 0 }) })
		total += len(u.sends)
	}
	for _, u := range l.users {
		c.await(u.name+" to receive everything", func() bool { return locked(u, func() bool { return len(u.received) >= total }) })
	}
	return total
}

// complete reports whether each user has had an edit, an attachment, a read and a receipt in every room acknowledged.
func (l *load) complete() bool {
	return !slices.ContainsFunc(l.users, func(u *user) bool {
		return !locked(u, func() bool {
			return len(u.reads) > 0 && slices.ContainsFunc(u.sends, func(s *send) bool { return s.edited }) &&
				slices.ContainsFunc(u.sends, func(s *send) bool { return len(s.media) > 0 }) &&
				!slices.ContainsFunc(l.rooms, func(room parley.ConversationID) bool { return u.marked[room] == 0 })
		})
	})
}

func (c *cluster) newDevice(u *user, rooms int) *client.Client {
	device := c.openDevice(u, u.address)
	c.await("a new device to sync", func() bool { return len(device.Conversations()) == rooms })
	return device
}

// persist repeats a read while its error is retryable, because a busy machine can cause an election.
func persist(read func() error) error {
	for began := time.Now(); ; time.Sleep(100 * time.Millisecond) {
		if err := read(); err == nil || isFinal(err) || time.Since(began) > patience {
			return err
		}
	}
}

// checkStored reads all messages and attachments on a new device.
func (c *cluster) checkStored(l *load, total int) {
	defer strict.Check(c.t)
	ctx, device, stored := c.t.Context(), c.newDevice(l.users[1], len(l.rooms)), make(map[place]client.Message)
	for _, room := range device.Conversations() {
		for from := parley.Seq(1); from <= room.Last; from += 200 {
			var page []client.Message
			c.must(persist(func() (err error) {
				page, err = device.History(ctx, room.ID, parley.SeqRange{From: from, To: from + 199})
				return err
			}))
			for _, m := range page {
				if m.Kind == parley.KindText {
					stored[place{room.ID, m.Seq}] = m
				}
			}
		}
	}
	var downloads sync.WaitGroup
	defer downloads.Wait()
	turns := make(chan struct{}, 8)
	if len(stored) != total {
		c.t.Errorf("%d messages were acknowledged, but %d are stored", total, len(stored))
	}
	for _, u := range l.users {
		last := make(map[parley.ConversationID]parley.Seq)
		for _, s := range u.sends {
			m, name := stored[s.place], summary(u.name, s.text)
			if text := m.Text(); m.From != u.name || !slices.Equal(m.Media, s.media) ||
				((text != s.text || s.edited) && (text != s.text+editMark || !s.editing)) {
				c.t.Fatalf("%s was acknowledged as %+v, but the cluster has %+v", name, *s, m)
			}
			if s.seq <= last[s.room] {
				c.t.Fatalf("%s is stored at %d, before an earlier message at %d", name, s.seq, last[s.room])
			}
			last[s.room] = s.seq
			for _, reader := range l.users {
				if got := locked(reader, func() string { return reader.received[s.place] }); got != name {
					c.t.Fatalf("%s received %q instead of %s", reader.name, got, name)
				}
			}
			for _, id := range s.media {
				turns <- struct{}{}
				downloads.Go(func() {
					defer func() { <-turns }()
					var file bytes.Buffer
					err := persist(func() error {
						url, err := device.MediaURL(ctx, s.room, id)
						if err != nil {
							return err
						}
						return server.Request(ctx, web, http.MethodGet, url, "", "", &file)
					})
					if err != nil || !bytes.Equal(file.Bytes(), attachment) {
						c.t.Errorf("the attachment of %s has %d bytes: %v", name, file.Len(), err)
					}
				})
			}
		}
	}
	downloads.Wait()
	c.must(device.Close())
}

// checkReceipts checks on a new device that the cluster has the user's acknowledged read marks, and
// that it ends with all marks of the user's device, which may still be resending some.
func (c *cluster) checkReceipts(u *user, rooms int) {
	defer strict.Check(c.t)
	marked := locked(u, func() map[parley.ConversationID]parley.Seq { return maps.Clone(u.marked) })
	device := c.newDevice(u, rooms)
	for _, room := range device.Conversations() {
		if room.Confirmed.Read < marked[room.ID] {
			c.t.Errorf("%s's read receipt for message %d was acknowledged, but the cluster has %d", u.name, marked[room.ID], room.Confirmed.Read)
		}
	}
	for _, room := range u.Conversations() {
		c.await(fmt.Sprintf("%s's read mark %d in %v to reach the cluster", u.name, room.Marks.Read, room.ID), func() bool {
			stored, err := device.Conversation(room.ID)
			return err == nil && stored.Confirmed.Read >= room.Marks.Read
		})
	}
}

// checkHistory checks that a room's sends and reads are linearizable. The state is the last
// sequence number: a send returns the next one, and a read the current one.
func (c *cluster) checkHistory(l *load, room parley.ConversationID) {
	defer strict.Check(c.t)
	var history []porcupine.Operation
	first, epoch := ^parley.Seq(0), time.Now()
	add := func(p place, increase parley.Seq, called, returned time.Time) {
		if p.room == room {
			first = min(first, p.seq-increase)
			history = append(history, porcupine.Operation{
				Input:  increase,
				Output: p.seq,
				Call:   int64(called.Sub(epoch)),
				Return: int64(returned.Sub(epoch)),
			})
		}
	}
	for _, u := range l.users {
		for _, s := range u.sends {
			add(s.place, 1, s.called, s.returned)
		}
		for _, r := range u.reads {
			add(r.place, 0, r.called, r.returned)
		}
	}
	model := porcupine.Model{
		Init: func() any { return first },
		Step: func(state, input, output any) (bool, any) {
			return output == state.(parley.Seq)+input.(parley.Seq), output
		},
	}
	if result := porcupine.CheckOperationsTimeout(model, history, patience); result != porcupine.Ok {
		c.t.Errorf("linearizability of the %d operations in %v: %s", len(history), room, result)
	}
}

// report logs what was checked, and the share of sends that were acknowledged within two seconds.
func (c *cluster) report(l *load) {
	for _, balanced := range []bool{true, false} {
		var sends, fast, edits, attachments, reads int
		var slowest time.Duration
		for _, u := range l.users {
			if balanced != (u.node == nil) {
				continue
			}
			sends, reads = sends+len(u.sends), reads+len(u.reads)
			for _, s := range u.sends {
				attachments, slowest = attachments+len(s.media), max(slowest, s.returned.Sub(s.called))
				if s.returned.Sub(s.called) <= 2*time.Second {
					fast++
				}
				if s.edited {
					edits++
				}
			}
		}
		who := map[bool]string{true: "users of the load balancer", false: "users of a single node"}[balanced]
		c.t.Logf("%s: %d sends, %.3f %% acknowledged within 2 s, slowest %v; %d edits, %d attachments, %d reads",
			who, sends, 100*float64(fast)/float64(sends), slowest.Round(time.Millisecond), edits, attachments, reads)
	}
}
