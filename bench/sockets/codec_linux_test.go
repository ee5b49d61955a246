package sockets

import (
	"bytes"
	"testing"

	"github.com/klauspost/compress/zstd"

	"github.com/parleychat/parley/wire"
)

func TestBodiesDoNotCompress(t *testing.T) {
	encoder, err := zstd.NewWriter(nil)
	if err != nil {
		t.Fatal(err)
	}
	defer encoder.Close()
	const messages = 1000
	for name, conversations := range map[string]uint32{"one conversation": 1, "many conversations": messages} {
		c := &clients{Options: Options{Size: 200}, pool: newPool()}
		var all []byte
		for i := range uint32(messages) {
			all = c.appendBody(all, &conversation{index: int32(i % conversations), flights: make([]flight, 1)}, i/conversations)
		}
		if packed := len(encoder.EncodeAll(all, nil)); len(all) != messages*c.Size || packed < len(all) {
			t.Errorf("%s: %d bytes, compressed to %d", name, len(all), packed)
		}
	}
}

func FuzzSendMatchesWire(f *testing.F) {
	f.Add(uint32(idSends), uint32(1), uint64(7), uint16(200))
	f.Add(^uint32(0), ^uint32(0), ^uint64(0), uint16(SizeMax))
	pool := newPool()
	f.Fuzz(func(t *testing.T, id, number uint32, stream uint64, size uint16) {
		id, number, stream = max(id, 1), max(number, 1), max(stream, 1) // package wire omits zeros
		c := &clients{Options: Options{Size: min(max(int(size), SizeMin), SizeMax)}, pool: pool}
		talk := &conversation{stream: stream, flights: make([]flight, 1)}
		want := wire.AppendRequest(nil, wire.Binary, &wire.Request{Id: id, Send: &wire.Send{
			Conversation: talk.id[:], Stream: stream, Number: number, Kind: wire.Kind_KIND_CIPHERTEXT, Data: c.appendBody(nil, talk, number),
		}})
		if got := c.appendSend(nil, id, talk, number); !bytes.Equal(got, want) {
			t.Errorf("got %x, want %x", got, want)
		}
	})
}

func FuzzReadMatchesWire(f *testing.F) {
	for m, common := range map[*wire.ServerMessage]bool{
		{ReplyTo: idSends + 1, Sent: &wire.Sent{Seq: 300, Version: 4, At: 1 << 50}}:       true,
		{Message: &wire.Message{Seq: 300, From: "ann", Stream: 9, Data: []byte("hello")}}: true,
		{Message: &wire.Message{Seq: 1, Silent: true}}:                                    false,
		{ReplyTo: idSends + 1, Error: &wire.Error{Code: 1}}:                               false,
	} {
		b := wire.AppendServerMessage(nil, wire.Binary, m)
		for n := range len(b) + 1 {
			if _, size := readCommon(b[:n], new(wire.Message)); (size > 0) != (common && n == len(b)) {
				f.Errorf("%v: read %d of its first %d bytes", m, size, n)
			}
		}
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		var got wire.Message
		id, size := readCommon(b, &got)
		all, err := new(wire.ServerMessageDecoder).Decode(wire.Binary, b[:size])
		if err != nil { // another item, or an invalid field that the generator does not read
			return
		}
		want := all[0]
		if id != want.ReplyTo || got.Seq != want.Sent.GetSeq()+want.Message.GetSeq() || (id == 0 && !bytes.Equal(got.Data, want.Message.Data)) {
			t.Errorf("got %d and %v, want %v", id, &got, want)
		}
	})
}
