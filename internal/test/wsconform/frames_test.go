package wsconform

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// exchange is a case: what a client says once it has its session, and what the
// server must say to that, to the end of the connection.
type exchange struct {
	number string // as Autobahn has it, or a name of ours
	name   string
	clause string   // of RFC 6455
	binary bool     // the subprotocol
	say    [][]byte // each in a write of its own; nil waits for one word more
	hear   []string
	close  int // with which code the server closes; 0: it does not, before the client does
}

func (e exchange) protocol() wire.Subprotocol {
	if e.binary {
		return wire.Binary
	}
	return wire.JSON
}

func (e exchange) run(t *testing.T, s *target, fields ...string) {
	t.Helper()
	p := s.open(t, "conform-"+e.number, e.protocol(), fields...)
	defer p.conn.Close()
	said, err := e.talk(p)
	want := append(slices.Clone(e.hear), fmt.Sprintf("close %d", cmp.Or(e.close, 1000)), "end")
	if err != nil || !sameWords(said, want) {
		t.Errorf("%s %s (RFC 6455, %s): %v\ngot  %.300q\nwant %.300q", e.number, e.name, e.clause, err, said, want)
	}
}

// talk says everything, and returns what was heard.
func (e exchange) talk(p *peer) (said []string, err error) {
	waits := 0
	for _, b := range e.say {
		if b != nil {
			p.write(b)
			continue
		}
		waits++
		said, err = p.listen(said, func(said []string) bool { return len(said) >= waits })
		if err != nil || len(said) > 0 && said[len(said)-1] == "end" {
			return said, err
		}
	}
	if e.close == 0 {
		if said, err = p.listen(said, func(said []string) bool { return sameWords(said, e.hear) }); err != nil {
			return said, err
		}
		p.write(closing(1000, ""))
	}
	return p.listen(said, func([]string) bool { return false })
}

// TestFrames plays all exchanges, one after the other.
func TestFrames(t *testing.T) {
	for _, e := range exchanges() {
		t.Run(e.number, func(t *testing.T) { e.run(t, plain) })
	}
}

func exchanges() []exchange {
	return slices.Concat(framing(), pings(), reserved(), fragmentation(), texts(), closes(), limits(), forbidden())
}

// A message that comes back, as a frame and as the server's word.
var (
	hello     = frame(fin|opText, ask(wire.JSON, "hello"))
	echoHello = []string{"echo hello"}
)

// wait has a client wait for one word more.
var wait = [][]byte{nil}

// one is all of it in one write.
func one(b ...[]byte) [][]byte { return [][]byte{slices.Concat(b...)} }

// framing is section 1: messages of any length, in both kinds.
func framing() (all []exchange) {
	for kind, binary := range []bool{false, true} {
		opcode, p := byte(fin|opText), wire.JSON
		if binary {
			opcode, p = fin|opBinary, wire.Binary
		}
		number := func(i int) string { return fmt.Sprintf("1.%d.%d", kind+1, i) }
		// It arrives, but holds no request.
		all = append(all, exchange{number(1), "an empty message", "5.6", binary, one(frame(opcode, "")), nil, 4200})
		for i, size := range []int{125, 126, 127, 128, 65535, 65536} {
			payload, name := askLong(p, size)
			if len(payload) < size && !binary {
				panic("no message of that length")
			}
			all = append(all, exchange{number(i + 2), fmt.Sprintf("%d bytes", size), "5.2", binary, one(frame(opcode, payload)), []string{"echo " + name}, 0})
		}
		payload, name := askLong(p, 65536)
		all = append(all, exchange{number(8), "65536 bytes, 997 at a time", "5.2", binary, chops(frame(opcode, payload), 997), []string{"echo " + name}, 0})
	}
	return all
}

// pings is section 2.
func pings() []exchange {
	full := "\x00\xff\xfe\xfd\xfc\xfb\x00\xff" + strings.Repeat("\xfe", 117)
	var ten [][]byte
	var pongs []string
	for i := range 10 {
		ten = append(ten, frame(fin|opPing, fmt.Sprintf("payload-%d", i)))
		pongs = append(pongs, fmt.Sprintf("pong payload-%d", i))
	}
	return []exchange{
		{"2.1", "a ping", "5.5.2", false, one(frame(fin|opPing, "")), []string{"pong "}, 0},
		{"2.2", "a ping that carries text", "5.5.3", false, one(frame(fin|opPing, "Hello, world!")), []string{"pong Hello, world!"}, 0},
		{"2.3", "a ping that carries bytes", "5.5.3", false, one(frame(fin|opPing, full[:8])), []string{"pong " + full[:8]}, 0},
		{"2.4", "a ping of 125 bytes", "5.5", false, one(frame(fin|opPing, full)), []string{"pong " + full}, 0},
		{"2.5", "a ping of 126 bytes", "5.5", false, one(frame(fin|opPing, full+"x")), nil, 1002},
		{"2.6", "a ping, byte by byte", "5.5.2", false, chops(frame(fin|opPing, full), 1), []string{"pong " + full}, 0},
		{"2.7", "a pong that nobody asked for", "5.5.3", false, one(frame(fin|opPong, "")), nil, 0},
		{"2.8", "the same with a payload", "5.5.3", false, one(frame(fin|opPong, "unsolicited")), nil, 0},
		{"2.9", "a pong, then a ping", "5.5.3", false, one(frame(fin|opPong, "x"), frame(fin|opPing, "y")), []string{"pong y"}, 0},
		{"2.10", "ten pings", "5.5.3", false, one(ten...), pongs, 0},
		{"2.11", "ten pings, byte by byte", "5.5.3", false, chops(slices.Concat(ten...), 1), pongs, 0},
	}
}

// reserved is sections 3 and 4: bits and opcodes that mean nothing yet.
func reserved() []exchange {
	ping := frame(fin|opPing, "")
	all := []exchange{
		{"3.1", "RSV3", "5.2", false, one(frame(fin|rsv3|opText, "x")), nil, 1002},
		{"3.2", "a message, one with RSV2, a ping", "5.2", false, [][]byte{hello, nil, slices.Concat(frame(fin|rsv2|opText, "x"), ping)}, echoHello, 1002},
		{"3.3", "the same with RSV2 and RSV3, frame by frame", "5.2", false, [][]byte{hello, nil, frame(fin|rsv2|rsv3|opText, "x"), ping}, echoHello, 1002},
		{"3.4", "the same with RSV1, byte by byte", "5.2", false, slices.Concat(chops(hello, 1), wait, chops(slices.Concat(frame(fin|rsv1|opText, "x"), ping), 1)), echoHello, 1002},
		{"3.5", "RSV1 and RSV3", "5.2", true, one(frame(fin|rsv1|rsv3|opBinary, "x")), nil, 1002},
		{"3.6", "RSV1 and RSV2 on a ping", "5.2", false, one(frame(fin|rsv1|rsv2|opPing, "x")), nil, 1002},
		{"3.7", "all three on a close", "5.2", false, one(frame(fin|rsv1|rsv2|rsv3|opClose, "")), nil, 1002},
	}
	for i, opcode := range []byte{3, 4, 5, 6, 7, 11, 12, 13, 14, 15} {
		number := fmt.Sprintf("4.%d.%d", i/5+1, i%5+1)
		e := exchange{number, fmt.Sprintf("opcode %d", opcode), "5.2", false, one(frame(fin|opcode, "reserved")), nil, 1002}
		switch i % 5 {
		case 2, 3:
			e.say, e.hear = [][]byte{hello, nil, slices.Concat(e.say[0], ping)}, echoHello
		case 4:
			e.say, e.hear = slices.Concat(chops(hello, 1), wait, chops(slices.Concat(e.say[0], ping), 1)), echoHello
		}
		all = append(all, e)
	}
	return all
}

// fragmentation is section 5.
func fragmentation() []exchange {
	whole := ask(wire.JSON, "hello")
	a, b := frame(opText, whole[:9]), frame(fin|opMore, whole[9:])
	ping, again := frame(fin|opPing, "p"), slices.Concat(echoHello, echoHello)
	pongs := []string{"pong p", "echo hello"}
	cut := func(from, to int) []byte { return frame(opMore, whole[from:to]) }
	five := [][]byte{frame(opText, whole[:3]), cut(3, 6), frame(fin|opPing, "pongme 1!"), cut(6, 9), cut(9, 12), frame(fin|opPing, "pongme 2!"), frame(fin|opMore, whole[12:])}
	fivePongs := []string{"pong pongme 1!", "pong pongme 2!", "echo hello"}
	return []exchange{
		{"5.1", "a ping in fragments", "5.4", false, one(frame(opPing, "a"), frame(fin|opMore, "b")), nil, 1002},
		{"5.2", "a pong in fragments", "5.4", false, one(frame(opPong, "a"), frame(fin|opMore, "b")), nil, 1002},
		{"5.3", "two fragments", "5.4", false, one(a, b), echoHello, 0},
		{"5.4", "two fragments, one by one", "5.4", false, [][]byte{a, b}, echoHello, 0},
		{"5.5", "two fragments, byte by byte", "5.4", false, chops(slices.Concat(a, b), 1), echoHello, 0},
		{"5.6", "a ping between two fragments", "5.4", false, one(a, ping, b), pongs, 0},
		{"5.7", "the same, one by one", "5.4", false, [][]byte{a, ping, b}, pongs, 0},
		{"5.8", "the same, byte by byte", "5.4", false, chops(slices.Concat(a, ping, b), 1), pongs, 0},
		{"5.9", "the end of no message, then one", "5.4", false, one(b, hello), nil, 1002},
		{"5.10", "the same, one by one", "5.4", false, [][]byte{b, hello}, nil, 1002},
		{"5.11", "the same, byte by byte", "5.4", false, chops(slices.Concat(b, hello), 1), nil, 1002},
		{"5.12", "the middle of no message, then one", "5.4", false, one(cut(0, 3), hello), nil, 1002},
		{"5.13", "the same, one by one", "5.4", false, [][]byte{cut(0, 3), hello}, nil, 1002},
		{"5.14", "the same, byte by byte", "5.4", false, chops(slices.Concat(cut(0, 3), hello), 1), nil, 1002},
		{"5.15", "a message, the middle of none, a message", "5.4", false, [][]byte{a, b, nil, cut(0, 3), hello}, echoHello, 1002},
		{"5.16", "a middle first, then two fragments", "5.4", false, one(cut(0, 3), a, b), nil, 1002},
		{"5.17", "an end first, then two fragments", "5.4", false, one(b, a, b), nil, 1002},
		{"5.18", "a beginning inside a message", "5.4", false, one(a, frame(fin|opText, whole[9:])), nil, 1002},
		{"5.19", "five fragments with pings between", "5.4", false, one(five...), fivePongs, 0},
		{"5.20", "the same, one by one", "5.4", false, five, fivePongs, 0},

		{"fragments-of-nothing", "a thousand empty fragments in a message", "5.4", false, one(a, slices.Concat(slices.Repeat([][]byte{cut(0, 0)}, 1000)...), b), echoHello, 0},
		{"fragments-binary", "binary in fragments", "5.4", true, fragments(opBinary, ask(wire.Binary, "hello"), 2), echoHello, 0},
		{"binary-in-text", "a binary message inside one of text", "5.4", false, one(a, frame(fin|opBinary, "x")), nil, 1002},
		{"fragments-twice", "two messages in fragments", "5.4", false, one(a, b, a, b), again, 0},
	}
}

// limits is sections 9 and 10. The longest message that the server takes is of 64
// KiB; Autobahn's go up to 16 MiB.
func limits() (all []exchange) {
	sizes := []int{16, 64, 256, 1024, 4096}
	for kind, binary := range []bool{false, true} {
		opcode, p := byte(opText), wire.JSON
		if binary {
			opcode, p = opBinary, wire.Binary
		}
		payload, name := askLong(p, 64<<10)
		echo := []string{"echo " + name}
		add := func(section, i int, name, clause string, say [][]byte, hear []string, code int) {
			all = append(all, exchange{fmt.Sprintf("9.%d.%d", section+kind, i), name, clause, binary, say, hear, code})
		}
		add(1, 1, "64 KiB", "10.4", one(frame(fin|opcode, payload)), echo, 0)
		for i, size := range []int{256 << 10, 1 << 20, 4 << 20, 8 << 20, 16 << 20} {
			add(1, i+2, fmt.Sprintf("%d KiB, refused by the header alone", size>>10), "7.4.1", one(long(fin|opcode, uint64(size))), nil, 1009)
		}
		for i, size := range []int{64, 256, 1 << 10, 4 << 10, 16 << 10, 64 << 10} {
			add(3, i+1, fmt.Sprintf("64 KiB in fragments of %d", size), "5.4", one(fragments(opcode, payload, size)...), echo, 0)
		}
		for i, size := range []int{1 << 10, 16 << 10, 64 << 10} {
			add(3, i+7, fmt.Sprintf("128 KiB in fragments of %d", size), "7.4.1", one(fragments(opcode, strings.Repeat(" ", 128<<10), size)...), nil, 1009)
		}
		for i := range 6 {
			size := 64 << i
			add(5, i+1, fmt.Sprintf("64 KiB, %d bytes at a time", size), "5.2", chops(frame(fin|opcode, payload), size), echo, 0)
		}
		add(7, 1, "an empty message behind others", "5.6", [][]byte{frame(fin|opcode, ask(p, "hello")), nil, frame(fin|opcode, "")}, echoHello, 4200)
		count := testenv.Depth(50, 50, 1000)
		for i, size := range sizes {
			payload, name := askLong(p, max(size, 45))
			add(7, i+2, fmt.Sprintf("%d messages of %d bytes", count, len(payload)), "5.4", slices.Repeat([][]byte{frame(fin|opcode, payload), nil}, count), slices.Repeat([]string{"echo " + name}, count), 0)
		}
	}
	payload, name := askLong(wire.JSON, 64<<10)
	return append(all, exchange{"10.1.1", "64 KiB in fragments of 1300", "5.4", false, one(fragments(opText, payload, 1300)...), []string{"echo " + name}, 0})
}

// forbidden is what Autobahn does not try: frames whose header alone is wrong.
func forbidden() []exchange {
	length := func(b ...byte) []byte { return b }
	short := ask(wire.JSON, "x")
	return []exchange{
		{"unmasked", "a message that is not masked", "5.1", false, one(append([]byte{fin | opText, byte(len(short))}, short...)), nil, 1002},
		{"unmasked-ping", "a ping that is not masked", "5.1", false, one([]byte{fin | opPing, 0}), nil, 1002},
		{"unmasked-close", "a close frame that is not masked", "5.1", false, one([]byte{fin | opClose, 0}), nil, 1002},
		{"unmasked-later", "a fragment that is not masked", "5.1", false, one(frame(opText, short), []byte{fin | opMore, 0}), nil, 1002},
		{"length-16", "a length below 126 in two bytes", "5.2", false, one(raw(fin|opText, length(0x80|126, 0, byte(len(short))), short)), nil, 1002},
		{"length-64", "a length below 65536 in eight bytes", "5.2", false, one(raw(fin|opText, length(0x80|127, 0, 0, 0, 0, 0, 0, 0xff, 0xff), "")), nil, 1002},
		{"length-2^63", "a length with the highest bit", "5.2", false, one(long(fin|opText, 1<<63)), nil, 1002},
		{"length-2^64", "the highest length", "5.2", false, one(long(fin|opBinary, 1<<64-1)), nil, 1002},
		{"length-max", "a length of 2^63-1", "7.4.1", false, one(long(fin|opText, 1<<63-1)), nil, 1009},
		{"length-overflow", "a fragment, then one of 2^63-1 bytes", "7.4.1", true, one(frame(opBinary, "x"), long(fin|opMore, 1<<63-1)), nil, 1009},
		{"length-one-more", "one byte more than allowed", "7.4.1", false, one(long(fin|opText, 64<<10+1)), nil, 1009},
		{"length-one-more-fragment", "one byte more than allowed, in the last fragment", "7.4.1", false, one(frame(opText, strings.Repeat(" ", 64<<10)), frame(fin|opMore, " ")), nil, 1009},
		{"close-16", "a close frame with its length in two bytes", "5.5", false, one(raw(fin|opClose, length(0x80|126, 0, 2), "\x03\xe8")), nil, 1002},
		{"close-64", "a close frame with its length in eight", "5.5", false, one(long(fin|opClose, 2)), nil, 1002},
		{"compressed", "a compressed message that was not agreed on", "9.1", false, one(frame(fin|rsv1|opText, "\xf2\x48\xcd\xc9\xc9\x07\x00")), nil, 1002},
		{"other-kind-json", "a binary message in the subprotocol of text", "7.4.1", false, one(frame(fin|opBinary, short)), nil, 1003},
		{"other-kind-binary", "text in the binary subprotocol", "7.4.1", true, one(frame(fin|opText, short)), nil, 1003},
	}
}
