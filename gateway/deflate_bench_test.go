package gateway

import (
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"

	"github.com/parleychat/parley/wire"
)

// bodies cuts the prose of this project into messages as long as those of a real
// chat: half of them below 40 letters, a tenth above 118, one in a hundred above
// 264 (Ubuntu's IRC).
func bodies(b *testing.B, n int) (all []string) {
	text, err := os.ReadFile("../docs/reference/protocol.md")
	if err != nil {
		b.Fatal(err)
	}
	words := strings.Fields(string(text))
	random := rand.New(rand.NewPCG(1, 1))
	for range n {
		length := int(14 + 32*random.ExpFloat64()*random.ExpFloat64()*1.2)
		at, body := random.IntN(len(words)-200), ""
		for len(body) < length {
			body += words[at] + " "
			at++
		}
		all = append(all, strings.TrimSpace(body))
	}
	return all
}

// chatMessages are pushed messages of a group of eight people.
func chatMessages(b *testing.B, n int) (all []*wire.Message) {
	random := rand.New(rand.NewPCG(2, 2))
	people := []string{"ann", "bob", "cem", "dora", "eva", "finn", "gül", "hans"}
	outboxOf := make(map[string]uint64)
	for i, text := range bodies(b, n) {
		from := people[random.IntN(len(people))]
		outboxOf[from]++
		all = append(all, &wire.Message{
			Seq: uint64(4711 + i), Ordinal: uint64(4700 + i), Stream: uint64(from[0]) * 0x9e3779b97f4a7c15, Number: uint32(outboxOf[from]),
			At:   1795500000123456 + int64(i)*31_234_567 + random.Int64N(1e7),
			From: from, Kind: wire.Kind_KIND_TEXT, Text: text,
		})
	}
	return all
}

// chatPayload is what a session is written: pushes that gathered, and pages that it
// asked for.
func chatPayload(b *testing.B, p wire.Subprotocol, kind string, n int) (payload []byte) {
	conversation := []byte("0123456789abcdef")
	messages := chatMessages(b, n)
	if kind == "push" {
		for _, m := range messages {
			m.Conversation, m.Version = conversation, m.Seq+9
			payload = wire.AppendServerMessage(payload, p, &wire.ServerMessage{Message: m})
		}
		return payload
	}
	page := &wire.Page{Conversation: conversation, Last: 9999, Version: 10020, From: messages[0].Seq, To: messages[n-1].Seq}
	for _, m := range messages {
		page.Items = append(page.Items, &wire.Item{Message: m})
	}
	return wire.AppendServerMessage(payload, p, &wire.ServerMessage{ReplyTo: 7, Page: page})
}

// BenchmarkDeflate measures what compression costs, and what it saves.
func BenchmarkDeflate(b *testing.B) {
	for _, p := range []wire.Subprotocol{wire.Binary, wire.JSON} {
		for _, c := range []struct {
			kind string
			n    int
		}{{"push", 1}, {"push", 4}, {"push", 16}, {"page", 20}, {"page", 50}, {"page", 200}} {
			payload := chatPayload(b, p, c.kind, c.n)
			b.Run(fmt.Sprintf("%v/%s-%d", p, c.kind, c.n), func(b *testing.B) {
				var d deflater
				size := 0
				for b.Loop() {
					w := sealed{buffer: outboxes.sized(0), start: headerRoom, payload: len(payload)}
					w.buffer.B = append(append(w.buffer.B[:0], headerSpace[:]...), payload...)
					w = d.shrink(w, p.Opcode())
					size = w.payload
					outboxes.Put(w.buffer)
				}
				b.ReportMetric(float64(len(payload)), "B/plain")
				b.ReportMetric(float64(size), "B/sent")
			})
		}
	}
}

// BenchmarkInflate measures what it costs to read a compressed message.
func BenchmarkInflate(b *testing.B) {
	for _, n := range []int{1, 10, 100} {
		var payload []byte
		for i, text := range bodies(b, n) {
			payload = wire.AppendRequest(payload, wire.JSON, &wire.Request{Id: uint32(i), Send: &wire.Send{Conversation: conversation, Stream: 7, Number: uint32(i), Text: text}})
		}
		small := deflated(payload)
		b.Run(fmt.Sprintf("%d-sends", n), func(b *testing.B) {
			var f inflater
			for b.Loop() {
				if _, err := f.inflate(small, 1<<20); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(float64(len(payload)), "B/plain")
			b.ReportMetric(float64(len(small)), "B/sent")
		})
	}
}
