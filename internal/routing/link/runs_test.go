package link

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/routing/runs"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// itemRecorder is a gateway that passes on the items of each call.
type itemRecorder struct {
	*sockets
	calls chan []byte
}

func (r itemRecorder) ReplyEncoded(_ wire.SessionID, items []byte) error {
	r.calls <- bytes.Clone(items)
	return nil
}

func (r itemRecorder) PushEncoded(_ []parley.UserID, _ wire.SessionID, items []byte) error {
	return r.ReplyEncoded(0, items)
}

func TestRunsReachTheGatewayWhole(t *testing.T) {
	for _, o := range []UplinkOptions{{}, {Hold: time.Minute}} {
		t.Run(fmt.Sprint(o.Hold), func(t *testing.T) { testenv.Simulate(t, func(t *testing.T) { testRun(t, o) }) })
	}
}

func testRun(t *testing.T, o UplinkOptions) {
	path, hub, ids := network.Address(), HubOptions{}, make(chan uint32, 2)
	if o.Hold > 0 {
		hub.Term = 1
	}
	p := startProcess(t, path, hub, &store{answer: func(_ wire.SessionID, r *wire.Request) { ids <- r.Id }})
	defer p.stop()
	o.Logger = quiet
	l, gateway := NewUplink(dialer(path), o), itemRecorder{newSockets(), make(chan []byte, 4)}
	l.Start(gateway)
	defer l.Close()
	testenv.Eventually(t, "the link", func() bool { return l.Err() == nil })
	ann := enter(t, l, session, "ann")
	l.Submit(session, ann, []*wire.Request{send(200, 1), send(300, 1)})

	receipt := func(id uint32, seq uint64) []byte { return runs.AppendReceipt(nil, id, seq, seq, 1) }
	receipts := slices.Concat(receipt(<-ids, 1), receipt(<-ids, 2))
	pushes := runs.AppendPushes(nil, &runs.Header{Seq: 1}, [][]byte{{1}, {2}})
	atHub := p.hub.Sessions(ann.User, nil)[0]
	err := errors.Join(p.hub.PushEncoded([]parley.UserID{ann.User}, 0, pushes), p.hub.ReplyEncoded(atHub, receipts))
	if owed := p.hub.owed.at(0).Load(); err != nil || owed != 0 {
		t.Fatalf("%v, with %d replies owed", err, owed)
	}
	p.hub.Flush()

	for i, want := range [][]byte{pushes, slices.Concat(receipt(200, 1), receipt(300, 2))} {
		if got := <-gateway.calls; !bytes.Equal(got, want) {
			t.Errorf("call %d has %x, want %x", i, got, want)
		}
	}
}

func FuzzCutReply(f *testing.F) {
	f.Add(uint32(0), uint64(0))
	f.Add(uint32(1<<32-1), uint64(300))
	f.Fuzz(func(t *testing.T, id uint32, seq uint64) {
		item := wire.AppendServerMessage(nil, wire.Binary, &wire.ServerMessage{ReplyTo: id, Sent: &wire.Sent{Seq: seq}})
		if got, body, err := cutReply(item); err != nil || got != id || !bytes.Equal(appendReply(nil, id, body), item) {
			t.Errorf("%x has ID %d and body %x: %v", item, got, body, err)
		}
	})
}
