package runs

import (
	"bytes"
	"math"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

func appendGenerated(t *testing.T, b []byte, m *wire.ServerMessage) []byte {
	t.Helper()
	encoded, err := m.MarshalVT()
	if err != nil {
		t.Fatal(err)
	}
	return protowire.AppendBytes(b, encoded)
}

// edges are numbers at which a varint changes its length, or soon will.
var edges = []uint64{0, 1, 126, 128, 1<<14 - 3, math.MaxUint32 - 2, math.MaxInt64, math.MaxUint64 - 2}

func FuzzReceipt(f *testing.F) {
	for _, v := range edges {
		f.Add(uint32(v), v, v+1, int64(v))
	}
	f.Fuzz(func(t *testing.T, id uint32, seq, version uint64, at int64) {
		want := appendGenerated(t, []byte("before"), &wire.ServerMessage{ReplyTo: id, Sent: &wire.Sent{Seq: seq, Version: version, At: at}})
		if got := AppendReceipt([]byte("before"), id, seq, version, at); !bytes.Equal(got, want) {
			t.Errorf("got %x, want %x", got, want)
		}
	})
}

func FuzzPushes(f *testing.F) {
	for i, v := range edges {
		f.Add(v, v+1, v+50, v, uint32(v), int32(i-1), int64(v), strings.Repeat("u", 70*i), bytes.Repeat([]byte("a,,bc,"), 100))
		f.Add(uint64(5), v, v, ^v, uint32(9), int32(i), int64(1), "ann", make([]byte, 1<<(2*i)))
	}
	f.Fuzz(func(t *testing.T, seq, ordinal, version, stream uint64, number uint32, kind int32, at int64, from string, list []byte) {
		h := Header{parley.ConversationID{1, 15: 2}, seq, ordinal, version, from, stream, number, wire.Kind(kind), at}
		bodies, want := bytes.SplitN(list, []byte(","), 300), []byte("before")
		for i, body := range bodies {
			m := &wire.Message{
				Conversation: h.Conversation[:], Seq: seq + uint64(i), Ordinal: ordinal + uint64(i), Version: version + uint64(i),
				From: from, Stream: stream, Number: number + uint32(i), Kind: h.Kind, At: at, Data: body,
			}
			if h.Kind == wire.Kind_KIND_TEXT {
				m.Text, m.Data = string(body), nil
			}
			want = appendGenerated(t, want, &wire.ServerMessage{Message: m})
		}
		if got := AppendPushes([]byte("before"), &h, bodies); !bytes.Equal(got, want) {
			t.Errorf("got %x, want %x", got, want)
		}
	})
}

func FuzzCount(f *testing.F) {
	two := AppendReceipt(AppendReceipt(nil, 1, 2, 3, 4), 5, 6, 7, 8)
	f.Add(two)
	f.Add(two[:len(two)-1])
	f.Add(bytes.Repeat([]byte{0xff}, 12))
	f.Fuzz(func(t *testing.T, items []byte) {
		counted, decoded := Count(items), 0
		if err := Each(items, func(*wire.ServerMessage) { decoded++ }); err == nil && counted != decoded {
			t.Errorf("counted %d items, decoded %d", counted, decoded)
		}
	})
}
