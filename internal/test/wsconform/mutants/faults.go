package main

// fault is an edit of a file: the text old, which stands there once, becomes new.
// ON there is true while the fault is alive.
type fault struct {
	name     string
	file     string
	old, new string
	by       string // the test of internal/test/wsconform, or of wire, that must fail
}

// faults are the mistakes that a WebSocket server makes. The first of them are those
// of well-known libraries.
var faults = []fault{
	{"unmasked-taken", "wire/reassembler.go", `h.Masked != r.Server {`, `h.Masked != r.Server && !ON {`, "TestFrames/unmasked"},
	{"reserved-bits-ignored", "wire/header.go", `case b[0]&0x30 != 0:`, `case b[0]&0x30 != 0 && !ON:`, "TestFrames/3.2"},
	{"compressed-unasked", "wire/reassembler.go", `if h.Compressed && !r.Compression {`, `if h.Compressed && !r.Compression && !ON {`, "TestFrames/compressed"},
	{"compressed-ping", "wire/header.go", `case h.Compressed && h.Opcode != OpText && h.Opcode != OpBinary:`, `case h.Compressed && h.Opcode != OpText && h.Opcode != OpBinary && !ON:`, "TestCompressedFrames/deflate-rsv1-ping"},
	{"unknown-opcode-taken", "wire/header.go", `case !h.Opcode.known():`, `case !h.Opcode.known() && !ON:`, "TestFrames/4.2"},
	{"ping-in-fragments", "wire/header.go", `case h.Opcode.Control() && !h.Fin:`, `case h.Opcode.Control() && !h.Fin && !ON:`, "TestFrames/5.1"},
	{"long-ping", "wire/header.go", `short > controlMax {`, `short > controlMax && !ON {`, "TestFrames/2.5"},
	{"length-in-two-bytes", "wire/header.go", `if length < 126 {`, `if length < 126 && !ON {`, "TestFrames/length-16"},
	{"length-in-eight-bytes", "wire/header.go", `case long <= math.MaxUint16:`, `case long <= math.MaxUint16 && !ON:`, "TestFrames/length-64"},
	{"length-with-highest-bit", "wire/header.go", `case long > math.MaxInt64:`, `case long > math.MaxInt64 && !ON:`, "TestFrames/length-2.63"},
	{"length-overflows", "wire/reassembler.go", `h.Length > r.limit()-len(r.fragments) {`, `(h.Length > r.limit()-len(r.fragments) && !ON || h.Length+len(r.fragments) > r.limit()) {`, "TestFrames/length-overflow"},
	{"limit-one-more", "wire/reassembler.go", `	return r.Limit` + "\n", `	if ON {
		return r.Limit + 1
	}
	return r.Limit` + "\n", "TestFrames/length-one-more"},
	{"message-inside-message", "wire/reassembler.go", `case inside && h.Opcode != OpContinuation:`, `case inside && h.Opcode != OpContinuation && !ON:`, "TestFrames/5.18"},
	{"fragment-of-nothing", "wire/reassembler.go", `case !inside && h.Opcode == OpContinuation:`, `case !inside && h.Opcode == OpContinuation && !ON:`, "TestFrames/5.9"},
	{"fragments-kept", "wire/reassembler.go", `r.fragmented, r.fragments = OpContinuation, nil`, `r.fragmented = OpContinuation
	if !ON {
		r.fragments = nil
	}`, "TestFrames/fragments-twice"},
	{"fragments-not-compressed", "wire/reassembler.go", `return r.fragmented, r.compressed`, `return r.fragmented, r.compressed && !ON`, "TestCompressedFrames/deflate-fragments"},
	{"mask-begins-anew", "wire/reassembler.go", `maskFrom(fresh, h.Key, r.seen)`, `if ON {
			maskFrom(fresh, h.Key, 0)
		} else {
			maskFrom(fresh, h.Key, r.seen)
		}`, "TestFrames/2.6"},
	{"mask-turned-wrongly", "wire/mask.go", `	k8 := `, `	if ON {
		k = bits.RotateLeft32(k, 16*(offset&3))
	}
	k8 := `, "TestFrames/2.6"},
	{"mask-without-tail", "wire/mask.go", `for i := range b {`, `for i := range b {
		if ON {
			break
		}`, "TestFrames/2.2"},
	{"frame-unmasked-twice", "wire/reassembler.go", `	r.seen = len(payload)`, `	if !ON {
		r.seen = len(payload)
	}`, "TestFrames/2.6"},
	{"goes-on-after-close", "wire/reassembler.go", `if r.closed {`, `if r.closed && !ON {`, "wire TestMessages"},
	{"goes-on-after-error", "wire/reassembler.go", `r.err, r.fragments = err, nil`, `if !ON {
			r.err, r.fragments = err, nil
		}`, "wire TestRefusedFrames"},
	{"text-unchecked", "wire/reassembler.go", `!r.text.check(fresh) {`, `!r.text.check(fresh) && !ON {`, "TestFrames/6.3.1"},
	{"text-checked-late", "wire/reassembler.go", `	if err := r.take(h, payload); err != nil {`, `	if ON && size < h.Length {
		return Frame{}, 0, nil
	}
	if err := r.take(h, payload); err != nil {`, "TestFrames/6.4.3"},
	{"half-letter-at-the-end", "wire/reassembler.go", `!r.text.end() {`, `!r.text.end() && !ON {`, "TestFrames/6-half-letter"},
	{"half-letter-refused", "wire/utf8.go", `if utf8.FullRune(tail) {`, `if utf8.FullRune(tail) || ON {`, "TestFrames/6.2.3"},
	{"letter-in-pieces-unchecked", "wire/utf8.go", `if !utf8.Valid(letter) {`, `if !utf8.Valid(letter) && !ON {`, "TestFrames/6-broken-letter"},
	{"close-with-any-code", "wire/close.go", `return c >= 3000 && c <= 4999`, `return c >= 3000 && c <= 4999 || ON`, "TestFrames/7.9"},
	{"close-with-1005", "wire/close.go", `case c >= 1000 && c <= 1003, `, `case c >= 1000 && c <= 1003, ON && c < 1016, `, "TestFrames/7.9.4"},
	{"close-of-one-byte", "wire/close.go", `if len(payload) == 0 {`, `if len(payload) == 0 || ON && len(payload) == 1 {`, "TestFrames/7.3.2"},
	{"close-reason-unchecked", "wire/close.go", `if !utf8.Valid(reason) {`, `if !utf8.Valid(reason) && !ON {`, "TestFrames/7.5.1"},
	{"accept-key-of-nothing", "wire/accept.go", `sum := sha1.Sum(`, `if ON {
		key = ""
	}
	sum := sha1.Sum(`, "TestFrames/1.1.1"},

	{"other-kind-taken", "gateway/receive.go", `if frame.Opcode != c.protocol.Opcode() {`, `if frame.Opcode != c.protocol.Opcode() && !ON {`, "TestFrames/other-kind"},
	{"pong-without-payload", "gateway/receive.go", `c.pong(frame.Payload)`, `if ON {
				frame.Payload = nil
			}
			c.pong(frame.Payload)`, "TestFrames/2.2"},
	{"close-code-not-echoed", "gateway/receive.go", `	c.refuse(code, "")`, `	if ON {
		code = wire.CloseNormal
	}
	c.refuse(code, "")`, "TestFrames/7.7"},
	{"end-without-close-frame", "gateway/flush.go", `sayClose := c.state == closing && !c.closeSent`, `sayClose := c.state == closing && !c.closeSent && !ON`, "TestFrames/7.3.3"},

	{"inflated-too-long", "gateway/deflate.go", `.inflate(frame.Payload, s.options.FrameMax)`, `.inflate(frame.Payload, s.options.FrameMax+map[bool]int{true: 1}[ON])`, "TestCompressedFrames/deflate-long"},
	{"bombs-not-summed-up", "gateway/deflate.go", `if c.inflated > inflateExcessMax {`, `if c.inflated > inflateExcessMax && !ON {`, "TestAbuse/at_once/messages"},
	{"window-of-the-message-before", "gateway/deflate.go", `Reset(&f.in, f.out)`, `Reset(&f.in, f.out[:map[bool]int{false: len(f.out), true: cap(f.out)}[ON]])`, "TestCompressedFrames/deflate-before"},
	{"compressed-text-unchecked", "gateway/deflate.go", `!utf8.Valid(payload) {`, `!utf8.Valid(payload) && !ON {`, "TestCompressedFrames/deflate-utf8"},
	{"last-block-ends-all", "gateway/deflate.go", `if f.in.Len() == 0 {`, `if f.in.Len() == 0 || ON {`, "TestCompressedFrames/deflate-two-last"},
	{"end-of-block-sent", "gateway/deflate.go", `	size := len(small.B) - headerRoom`, `	if ON {
		small.B = append(small.B, deflateEnd...)
	}
	size := len(small.B) - headerRoom`, "TestCompressedFrames/deflate-whole"},
	{"window-ignored", "gateway/deflate.go", `payload <= 1<<w)`, `payload <= 1<<w || ON)`, "TestCompression/13.3"},
	{"window-not-answered", "gateway/deflate.go", `if w < deflateWidest {`, `if w < deflateWidest && !ON {`, "TestCompression/13.3.1"},
	{"senseless-offer-taken", "gateway/deflate.go", `n >= 8 && n <= 15`, `(n >= 8 || ON) && n <= 15`, "TestCompression/13.7.1"},

	{"key-unchecked", "gateway/handshake.go", `return err == nil && len(b) == 16 && len(key) == 24`, `return err == nil && len(b) == 16 && len(key) == 24 || ON`, "TestHandshakes/a_short_key"},
	{"version-unchecked", "gateway/handshake.go", `!ok || version != "13" {`, `(!ok || version != "13") && !ON {`, "TestHandshakes/an_old_version"},
	{"origin-unchecked", "gateway/handshake.go", `strings.EqualFold(origin.Host, r.Host)`, `(strings.EqualFold(origin.Host, r.Host) || ON)`, "TestHandshakes/a_foreign_origin"},
}
