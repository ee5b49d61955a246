package wsconform

import (
	"bytes"
	"compress/flate"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

const offer = "Sec-WebSocket-Extensions: permessage-deflate; client_max_window_bits"

// deflated is a payload as a client compresses it, for itself.
func deflated(payload string, level int) string {
	var b bytes.Buffer
	w, _ := flate.NewWriter(&b, level) // the level is known
	_, _ = w.Write([]byte(payload))
	_ = w.Flush()
	return strings.TrimSuffix(b.String(), "\x00\x00\xff\xff")
}

// material is what sections 12 and 13 of Autobahn send: a JSON file, a picture, a
// book, a page and a document, of which only the last does not get smaller. All of
// it is text here, without what JSON would write in another way.
func material(t testing.TB) (all []string) {
	read := func(file string) string {
		b, err := os.ReadFile("../../../" + file)
		if err != nil {
			t.Fatal(err)
		}
		return string(b)
	}
	random := rand.New(rand.NewPCG(1, 1))
	var picture, document strings.Builder
	level := 128
	for range 64 << 10 {
		level = min(max(level+random.IntN(7)-3, 0), 255)
		picture.WriteRune(rune(level + 0x100))
		document.WriteRune(rune(random.IntN(0xd000) + 0x100))
	}
	for _, s := range []string{read("deploy/grafana/parley.json"), picture.String(), read("docs/reference/protocol.md"), read("web/index.html") + read("CHANGELOG.md"), document.String()} {
		s = strings.Map(func(c rune) rune {
			if c < ' ' || c == '"' || c == '\\' {
				return ' '
			}
			return c
		}, s)
		all = append(all, strings.Repeat(s, 2+128<<10/len(s)))
	}
	return all
}

// sizes are those of Autobahn's messages, up to the longest that the server takes,
// and of the fragments that they are sent in.
var sizes = [][2]int{
	{16, 0}, {64, 0}, {256, 0}, {1 << 10, 0}, {4 << 10, 0}, {8 << 10, 0}, {16 << 10, 0}, {32 << 10, 0}, {48 << 10, 0}, {63 << 10, 0},
	{8 << 10, 256}, {16 << 10, 256}, {32 << 10, 256}, {48 << 10, 256}, {63 << 10, 256}, {63 << 10, 1 << 10}, {63 << 10, 4 << 10}, {63 << 10, 32 << 10},
}

// TestCompression is sections 12 and 13: messages that are compressed in both
// directions, for each offer that a client may make.
func TestCompression(t *testing.T) {
	const agreed = "permessage-deflate; server_no_context_takeover; client_no_context_takeover"
	data := material(t)
	for i := range data {
		compressed(t, fmt.Sprintf("12.%d", i+1), offer, agreed, data[i], i%2 == 1)
	}
	for i, c := range [][2]string{ // what is offered besides, and the answer
		{"", agreed},
		{"; server_no_context_takeover", agreed},
		{"; server_max_window_bits=9", agreed + "; server_max_window_bits=9"},
		{"; server_max_window_bits=15", agreed},
		{"; server_no_context_takeover; server_max_window_bits=9", agreed + "; server_max_window_bits=9"},
		{"; server_no_context_takeover; server_max_window_bits=15", agreed},
		{"; server_max_window_bits=7, permessage-deflate; server_no_context_takeover, permessage-deflate", agreed},
	} {
		compressed(t, fmt.Sprintf("13.%d", i+1), offer+c[0], c[1], data[0], false)
	}
}

// compressed sends several messages of each size through one session.
func compressed(t *testing.T, section, offer, agreed, data string, binary bool) {
	for i, size := range sizes {
		t.Run(fmt.Sprintf("%s.%d", section, i+1), func(t *testing.T) {
			protocol := exchange{binary: binary}.protocol()
			p := compressing.open(t, fmt.Sprintf("conform-%s.%d", section, i+1), protocol, offer)
			defer p.conn.Close()
			if p.extensions != agreed {
				t.Fatalf("%s is answered %q, want %q", offer, p.extensions, agreed)
			}
			// 63 KiB that do not compress count as 4,041 requests, so a fifth would exceed a session's burst of 20,000.
			for n := range testenv.Size(2, 2, 4) {
				name := letters(data[n*1000:], size[0]-min(size[0], 60))
				payload := deflated(ask(protocol, name), flate.DefaultCompression)
				step := size[1]
				if step == 0 {
					step = len(payload)
				}
				p.write(slices.Concat(fragments(rsv1|byte(protocol.Opcode()), payload, step)...))
				if said, err := p.next(); err != nil || said != "echo "+name {
					t.Fatalf("%d letters did not come back: %.100q, %v", len(name), said, err)
				}
			}
			if strings.Contains(agreed, "server_max_window_bits=9") && p.inflatedMax > 512 {
				t.Errorf("%d bytes were compressed for a window of 512", p.inflatedMax)
			} else if agreed == "permessage-deflate; server_no_context_takeover; client_no_context_takeover" && size[0] >= 4<<10 && section != "12.5" && p.inflatedMax == 0 {
				t.Error("nothing came compressed")
			}
		})
	}
}

// letters are whole ones, of at most so many bytes.
func letters(s string, size int) string {
	for !utf8.RuneStart(s[0]) {
		s = s[1:]
	}
	for !utf8.RuneStart(s[size]) {
		size--
	}
	return s[:size]
}

// TestCompressedFrames is what Autobahn does not try of RFC 7692.
func TestCompressedFrames(t *testing.T) {
	for _, e := range compressedFrames() {
		t.Run(e.number, func(t *testing.T) { e.run(t, compressing, offer) })
	}
}

func compressedFrames() []exchange {
	whole := ask(wire.JSON, strings.Repeat("hello ", 100))
	echo := []string{"echo " + strings.Repeat("hello ", 100)}
	small := deflated(whole, 9)
	last := func(s string) string { // its block says that it is the last
		var b bytes.Buffer
		w, _ := flate.NewWriter(&b, 9)
		_, _ = w.Write([]byte(s))
		_ = w.Close()
		return b.String()
	}
	bomb := deflated(strings.Repeat(" ", 64<<10), 9)
	return []exchange{
		{"deflate-whole", "a compressed message", "7692, 7.2.2", false, one(frame(fin|rsv1|opText, small)), echo, 0},
		{"deflate-plain", "one that is not", "7692, 6", false, one(frame(fin|opText, whole)), echo, 0},
		{"deflate-both", "one that is, one that is not", "7692, 6", false, [][]byte{frame(fin|rsv1|opText, small), nil, hello}, append(slices.Clone(echo), "echo hello"), 0},
		{"deflate-stored", "a block that is not compressed", "7692, 7.2.3.3", false, one(frame(fin|rsv1|opText, deflated(whole, 0))), echo, 0},
		{"deflate-last", "a block that says that it is the last", "7692, 7.2.3.4", false, one(frame(fin|rsv1|opText, last(whole)+"\x00")), echo, 0},
		{"deflate-two-last", "two that say so", "7692, 7.2.3.4", false, one(frame(fin|rsv1|opText, last(whole[:20])+last(whole[20:])+"\x00")), echo, 0},
		{"deflate-blocks", "two blocks", "7692, 7.2.3.5", false, one(frame(fin|rsv1|opText, deflated(whole[:20], 9)+"\x00\x00\xff\xff"+deflated(whole[20:], 9))), echo, 0},
		{"deflate-fragments", "fragments with a ping between", "7692, 6.1", false, one(frame(rsv1|opText, small[:5]), frame(fin|opPing, "p"), frame(fin|opMore, small[5:])), append([]string{"pong p"}, echo...), 0},
		{"deflate-empty", "an empty message", "7692, 7.2.3.6", false, one(frame(fin|rsv1|opText, "\x00")), nil, 4200},
		{"deflate-nothing", "no byte at all", "7692, 7.2.2", false, one(frame(fin|rsv1|opText, "")), nil, 1007},
		{"deflate-rsv1-later", "RSV1 on a later fragment", "7692, 6.1", false, one(frame(rsv1|opText, small[:5]), frame(fin|rsv1|opMore, small[5:])), nil, 1002},
		{"deflate-rsv1-only-later", "RSV1 on a later fragment alone", "7692, 6.1", false, one(frame(opText, "{"), frame(fin|rsv1|opMore, "}")), nil, 1002},
		{"deflate-rsv1-ping", "RSV1 on a ping", "7692, 6.1", false, one(frame(fin|rsv1|opPing, "")), nil, 1002},
		{"deflate-rsv1-close", "RSV1 on a close", "7692, 6.1", false, one(frame(fin|rsv1|opClose, "")), nil, 1002},
		{"deflate-rsv2", "RSV2", "5.2", false, one(frame(fin|rsv2|opText, whole)), nil, 1002},
		{"deflate-rsv12", "RSV1 and RSV2", "5.2", false, one(frame(fin|rsv1|rsv2|opText, small)), nil, 1002},
		{"deflate-rubbish", "what can not be inflated", "7692, 7.2.2", false, one(frame(fin|rsv1|opText, "\xff\xff\xff\xff")), nil, 1007},
		{"deflate-torn", "half of a message", "7692, 7.2.2", false, one(frame(fin|rsv1|opText, small[:len(small)/2])), nil, 1007},
		{"deflate-before", "what refers to the message before", "7692, 7.1.1.2", false, [][]byte{frame(fin|rsv1|opText, small), nil, frame(fin|rsv1|opText, "\xf2\x00\x11\x00\x00")}, echo, 1007},
		{"deflate-utf8", "text that is no UTF-8", "8.1", false, one(frame(fin|rsv1|opText, deflated(ask(wire.JSON, "\xff"), 9))), nil, 1007},
		{"deflate-full", "64 KiB of spaces", "7692, 7.2.2", false, one(frame(fin|rsv1|opText, bomb)), nil, 4200},
		{"deflate-long", "one byte more", "7.4.1", false, one(frame(fin|rsv1|opText, deflated(strings.Repeat(" ", 64<<10+1), 9))), nil, 1009},
		{"deflate-bomb", "8 MiB in 8 KiB", "7.4.1", false, one(frame(fin|rsv1|opText, deflated(strings.Repeat(" ", 8<<20), 9))), nil, 1009},
		{"deflate-long-header", "too long before it is inflated", "7.4.1", false, one(long(fin|rsv1|opText, 64<<10+1)), nil, 1009},
	}
}
