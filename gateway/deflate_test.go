package gateway

import (
	"bytes"
	"encoding/hex"
	"errors"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/klauspost/compress/flate"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// Offers that can be kept are answered as RFC 7692, section 7.1, says; others are
// passed over, and what is no list of offers is refused.
func TestCompressionIsAgreed(t *testing.T) {
	const both = "permessage-deflate; server_no_context_takeover; client_no_context_takeover"
	for offered, want := range map[string]string{
		"":                   "",
		"permessage-deflate": both,
		"permessage-deflate; client_max_window_bits":                                          both,
		"permessage-deflate;client_max_window_bits=9":                                         both,
		"permessage-deflate; server_no_context_takeover; client_no_context_takeover":          both,
		"permessage-deflate; server_max_window_bits=10":                                       both + "; server_max_window_bits=10",
		`permessage-deflate; server_max_window_bits="8"`:                                      both + "; server_max_window_bits=8",
		`permessage-deflate; server_max_window_bits="1\2"`:                                    both + "; server_max_window_bits=12",
		"permessage-deflate; server_max_window_bits=15":                                       both,
		"permessage-deflate; server_max_window_bits=16, permessage-deflate":                   both,
		"x-unknown; a=b; c, permessage-deflate; server_max_window_bits=7, permessage-deflate": both,
		", permessage-deflate ,":                                                              both,
		"permessage-deflate; server_max_window_bits":                                          "",
		"permessage-deflate; server_max_window_bits=7":                                        "",
		"permessage-deflate; server_max_window_bits=010":                                      "",
		"permessage-deflate; server_max_window_bits=+9":                                       "",
		"permessage-deflate; server_no_context_takeover=1":                                    "",
		"permessage-deflate; client_no_context_takeover=true":                                 "",
		"permessage-deflate; client_max_window_bits=16":                                       "",
		"permessage-deflate; client_max_window_bits=0":                                        "",
		"permessage-deflate; unknown":                                                         "",
		"permessage-deflate; client_max_window_bits; client_max_window_bits":                  "",
		"x-webkit-deflate-frame":                                                              "",
		"permessage-deflate;":                                                                 "refused",
		"permessage-deflate x":                                                                "refused",
		"; a":                                                                                 "refused",
		"a; b=":                                                                               "refused",
		`a; b="`:                                                                              "refused",
		`a; b=""`:                                                                             "refused",
		`a; b="c d"`:                                                                          "refused",
		`a; b="c" d`:                                                                          "refused",
		"a=b":                                                                                 "refused",
	} {
		offers, ok := readExtensions([]string{offered})
		got := "refused"
		if ok {
			got = strings.TrimPrefix(string(chooseDeflate(offers).appendTo(nil)), "\r\nSec-WebSocket-Extensions: ")
		}
		if got != want {
			t.Errorf("%q is answered %q, want %q", offered, got, want)
		}
	}
}

// bitWriter writes as DEFLATE is read: the lowest bit first.
type bitWriter struct {
	b []byte
	n int
}

func (w *bitWriter) put(value, bits int) {
	for i := range bits {
		if w.n%8 == 0 {
			w.b = append(w.b, 0)
		}
		w.b[w.n/8] |= byte(value>>i&1) << (w.n % 8)
		w.n++
	}
}

// codeTables is a compressed message of blocks that are empty, each with tables of
// codes that are to be built.
func codeTables(size int) []byte {
	var w bitWriter
	for len(w.b) < size-16 {
		w.put(0b100, 3) // not the last; with tables
		w.put(0, 10)    // for 257 letters and one distance,
		w.put(14, 4)    // told by a code of which 18 lengths follow:
		for i := range 18 {
			w.put(map[int]int{2: 1, 17: 1}[i], 3) // "many zeros" and "1"
		}
		w.put(1|127<<1, 8) // 138 zeros
		w.put(1|107<<1, 8) // 118 zeros
		w.put(0, 3)        // one bit for the end, one for the distance; the end
	}
	w.put(0, 3)
	return w.b
}

// deflated is a message as a client compresses it.
func deflated(payload []byte) []byte {
	var b bytes.Buffer
	w, _ := flate.NewWriter(&b, 9)
	_, _ = w.Write(payload)
	_ = w.Flush()
	return bytes.TrimSuffix(b.Bytes(), []byte(deflateEnd))
}

func TestInflate(t *testing.T) {
	fromHex := func(s string) []byte {
		b, err := hex.DecodeString(strings.ReplaceAll(s, " ", ""))
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	const limit = 64 << 10
	full := strings.Repeat("x", limit)
	var f inflater
	for name, c := range map[string]struct {
		in   []byte
		want string
		code wire.CloseCode
	}{
		// RFC 7692, sections 7.2.3.1 to 7.2.3.6.
		"one block":          {fromHex("f2 48 cd c9 c9 07 00"), "Hello", 0},
		"not compressed":     {fromHex("00 05 00 fa ff 48 65 6c 6c 6f 00"), "Hello", 0},
		"a last block":       {fromHex("f3 48 cd c9 c9 07 00 00"), "Hello", 0},
		"two blocks":         {fromHex("f2 48 05 00 00 00 ff ff ca c9 c9 07 00"), "Hello", 0},
		"an empty message":   {fromHex("00"), "", 0},
		"two last blocks":    {fromHex("f3 48 cd c9 c9 07 00 f3 48 cd c9 c9 07 00 00"), "HelloHello", 0},
		"another's window":   {fromHex("f2 00 11 00 00"), "", 1007},
		"no block":           {nil, "", 1007},
		"a torn block":       {fromHex("f2 48 cd"), "", 1007},
		"a reserved block":   {fromHex("ff ff ff ff"), "", 1007},
		"many last blocks":   {append(bytes.Repeat([]byte{3, 0}, 17), 0), "", 1007},
		"as long as allowed": {deflated([]byte(full)), full, 0},
		"one byte longer":    {deflated([]byte(full + "x")), "", 1009},
		"a thousand times":   {deflated(make([]byte, 4<<20)), "", 1009},
		"tables and no text": {codeTables(4 << 10), "", 0},
	} {
		for range 2 { // nothing stays of the message before
			got, err := f.inflate(c.in, limit)
			var p *wire.ProtocolError
			if errors.As(err, &p); c.code != 0 && (p == nil || p.Code != c.code) || c.code == 0 && (err != nil || string(got) != c.want) {
				t.Errorf("%s: %.40q, %v; want %.40q, %d", name, got, err, c.want, c.code)
			}
		}
	}
	if c := cap(f.out); c > 2*limit {
		t.Errorf("%d bytes are kept", c)
	}
}

// connectDeflate opens a session that has agreed on compression.
func connectDeflate(t testing.TB, s *Server, p wire.Subprotocol, window deflateWindow) *fake {
	t.Helper()
	f := connect(t, s, "ann", p, time.Time{})
	f.do(func() {
		f.session.mu.Lock() // the flusher reads it behind this lock
		defer f.session.mu.Unlock()
		f.session.deflate, f.session.frames.Compression, f.frames.Compression = window, true, true
	})
	return f
}

func compressedFrame(p wire.Subprotocol, payload []byte) []byte {
	b := clientFrame(p.Opcode(), true, payload)
	b[0] |= 0x40
	return b
}

// What is long is written compressed, if it gets smaller, and what a client
// compressed is read.
func TestCompressedSession(t *testing.T) {
	for _, p := range []wire.Subprotocol{wire.Binary, wire.JSON} {
		s, b := newFakeServer(t, Options{Heartbeat: time.Hour})
		f := connectDeflate(t, s, p, deflateWidest)
		narrow := connectDeflate(t, s, p, 10)
		text := strings.Repeat("as long as it is wide, ", 90)
		push := func(text string) []*wire.ServerMessage {
			s.Push([]parley.UserID{user("ann")}, 0, &wire.ServerMessage{Message: &wire.Message{Conversation: conversation, Seq: 1, Text: text}})
			s.Flush()
			var got []*wire.ServerMessage
			eventually(t, "a push", func() bool {
				for _, m := range f.got() {
					if m.Check == nil { // one comes where this takes long
						got = append(got, m)
					}
				}
				return len(got) > 0
			})
			eventually(t, "a push", func() bool { return len(narrow.got()) > 0 })
			return got
		}
		for _, text := range []string{"short", text, "short again"} {
			if got := push(text); len(got) != 1 || got[0].Message.GetText() != text {
				t.Errorf("%v: pushed %v", p, got)
			}
		}
		stats := s.Stats()
		if f.inflated != 1 || narrow.inflated != 0 || stats.Compressed != 1 || stats.Saved < uint64(len(text))/2 {
			t.Errorf("%v: %d messages came compressed, %d in the small window; counted %d, %d bytes saved", p, f.inflated, narrow.inflated, stats.Compressed, stats.Saved)
		}
		var payload []byte
		for id := range uint32(3) {
			payload = wire.AppendRequest(payload, p, getState(id+1))
		}
		f.receive(compressedFrame(p, deflated(payload)))
		replies := 0
		eventually(t, "three replies", func() bool { replies += len(f.unchecked()); return replies == 3 })
		closeFake(t, s, b, f, narrow)
	}
}

// A client that inflates what it has little of is closed, and one that does so
// now and then is not.
func TestInflationIsBounded(t *testing.T) {
	testenv.SkipSlow(t)
	s, b := newFakeServer(t, Options{Heartbeat: time.Hour, RequestsPerSecond: 1 << 30})
	whole := func(n int) []byte { // one request, of n bytes
		return wire.AppendRequest(nil, wire.JSON, &wire.Request{Id: 1, Send: &wire.Send{Conversation: conversation, Text: strings.Repeat("x", n-200)}})
	}
	bomb, fair := compressedFrame(wire.JSON, deflated(whole(64<<10))), []byte(nil)
	for i := range 200 {
		fair = wire.AppendRequest(fair, wire.JSON, getState(uint32(i*7919)))
	}
	fair = compressedFrame(wire.JSON, deflated(fair))
	f := connectDeflate(t, s, wire.JSON, deflateWidest)
	for range 100 {
		f.receive(bytes.Clone(bomb))
		f.receive(bytes.Clone(fair))
	}
	if code := f.closeCode(); code != 0 {
		t.Errorf("closed with %v", code)
	}
	n := 0
	for ; n < 100 && !f.session.ending.Load(); n++ {
		f.receive(bytes.Clone(bomb))
	}
	eventually(t, "a close frame", func() bool { return f.closeCode() != 0 })
	if code := f.closeCode(); code != wire.ClosePolicy || n < 10 || n > 30 || s.Stats().Refused.Bombs != 1 {
		t.Errorf("closed with %v after %d messages; %d counted", code, n, s.Stats().Refused.Bombs)
	}
	f.close()
	closeFake(t, s, b, f)
}

// Reading compressed tables is dear, so they count as requests.
func TestCompressedBytesCount(t *testing.T) {
	s, b := newFakeServer(t, Options{Heartbeat: time.Hour, RequestsPerSecond: 1})
	f := connectDeflate(t, s, wire.JSON, deflateWidest)
	message := compressedFrame(wire.JSON, slices.Concat(codeTables(60<<10), []byte(deflateEnd), deflated(wire.AppendRequest(nil, wire.JSON, getState(1)))))
	n := 0
	for ; n < 10 && !f.session.ending.Load(); n++ {
		f.receive(bytes.Clone(message))
	}
	eventually(t, "a close frame", func() bool { return f.closeCode() != 0 })
	if code := f.closeCode(); code != wire.CloseTooManyRequests || n != 3 {
		t.Errorf("closed with %v after %d messages", code, n)
	}
	closeFake(t, s, b, f)
}

// What a compressed message becomes counts as the bytes of a session: it is what the
// backend has to take.
func TestInflatedBytesCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, b := newFakeServer(t, Options{Heartbeat: time.Hour, BytesPerSecond: 10 * wire.FrameMax, UserBytesPerSecond: 1 << 30})
		f := connectDeflate(t, s, wire.Binary, deflateWidest)
		dense := make([]byte, 500) // so that the ratio is one that is allowed
		for i := range dense {
			dense[i] = "0123456789abcdef"[rand.IntN(16)]
		}
		text := string(dense) + strings.Repeat("x", 32<<10)
		message := compressedFrame(wire.Binary, deflated(wire.AppendRequest(nil, wire.Binary, &wire.Request{Id: 1, Create: &wire.Create{Title: text}})))
		for range 25 {
			f.receive(bytes.Clone(message))
		}
		synctest.Wait()
		if refused, done := refusals(f); done != 19 || refused != 6 {
			t.Errorf("%d messages were taken and %d refused", done, refused)
		}
		closeFake(t, s, b, f)
	})
}

// Text is UTF-8, compressed or not.
func TestCompressedTextIsChecked(t *testing.T) {
	s, b := newFakeServer(t, Options{Heartbeat: time.Hour})
	f := connectDeflate(t, s, wire.JSON, deflateWidest)
	f.receive(compressedFrame(wire.JSON, deflated([]byte("{\"id\":1,\"\xff\":2}"))))
	eventually(t, "a close frame", func() bool { return f.closeCode() != 0 })
	if code := f.closeCode(); code != wire.CloseNotUTF8 {
		t.Errorf("closed with %v", code)
	}
	closeFake(t, s, b, f)
}

// FuzzInflate reads any bytes as a compressed message: it is at most as long as
// allowed, and says the same twice.
func FuzzInflate(f *testing.F) {
	f.Add(deflated([]byte("Hello")))
	f.Add([]byte{0xf3, 0x48, 0xcd, 0xc9, 0xc9, 0x07, 0x00, 0x00})
	f.Add(codeTables(200))
	f.Add(deflated(make([]byte, 100_000)))
	var one, other inflater
	f.Fuzz(func(t *testing.T, b []byte) {
		const limit = 10_000
		got, err := one.inflate(b, limit)
		again, errAgain := other.inflate(b, limit)
		if len(got) > limit || !bytes.Equal(got, again) || (err == nil) != (errAgain == nil) {
			t.Errorf("%d bytes, %v; again %d bytes, %v", len(got), err, len(again), errAgain)
		}
		if err == nil {
			if back, err := other.inflate(deflated(got), limit); err != nil || !bytes.Equal(got, back) {
				t.Errorf("compressed again it is another: %v", err)
			}
		}
	})
}

// FuzzExtensions reads any offers: what is agreed on is what can be kept.
func FuzzExtensions(f *testing.F) {
	f.Add(`permessage-deflate; client_max_window_bits; server_max_window_bits="10", x; y=z`)
	f.Fuzz(func(t *testing.T, text string) {
		offers, ok := readExtensions([]string{text})
		w := chooseDeflate(offers)
		if !ok && len(offers) > 0 || w != 0 && (w < 8 || w > 15 || !strings.Contains(text, deflateName)) {
			t.Errorf("%q: %v, %d", text, offers, w)
		}
	})
}

// A compressed write owns what it is made of: nobody else's outbox may have the
// buffer that its control frames are copied from. The race detector sees it.
func TestCompressedWriteOwnsItsBytes(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // the pool of one processor
	s := New(quiet(Options{SessionsMax: 1}))
	other := make(chan struct{})
	go func() {
		defer close(other)
		for range 2000 {
			o := outboxes.sized(0)
			o.B = append(o.B[:0], make([]byte, 4<<10)...)
			outboxes.Put(o)
			runtime.Gosched()
		}
	}()
	var d deflater
	want := wire.AppendHeader(nil, wire.Header{Fin: true, Opcode: wire.OpPing})
	for range 2000 {
		o := outbox{ping: true}
		o.addEncoded(s, bytes.Repeat([]byte("text"), 500), 1)
		w := d.shrink(o.seal(s, wire.Binary), wire.OpBinary)
		if got := w.bytes(); !bytes.HasSuffix(got, want) {
			t.Fatalf("a write ends with %x", got[len(got)-2:])
		}
		outboxes.Put(w.buffer)
		runtime.Gosched()
	}
	<-other
}
