package streaming

import (
	"errors"
	"strings"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
)

func TestTextInMemoryIsLimited(t *testing.T) {
	const size = fewBytes
	x, text, seq := New(Options{BodyMax: size}), strings.Repeat("x", size), parley.Seq(0)
	// fill adds replies of an author until one is refused, and returns their bytes.
	fill := func(author byte, backend bool) (bytes int) {
		for ; ; bytes += size {
			seq++
			id := chat.OpenReply{Seq: seq, Author: parley.UserID{author}}
			if err := x.add(id, x.entry(id), backend, 0, text); errors.Is(err, parley.Overloaded) {
				return bytes
			} else if err != nil {
				t.Fatal(err)
			}
		}
	}
	if user, backend := fill(1, false), fill(2, true); user != userBytesMax || backend != backendBytesMax {
		t.Errorf("a user holds %d bytes and the backend %d", user, backend)
	}
	for author := byte(3); fill(author, true) > 0; author++ {
	}
	const bytesMax = 128 << 20
	if x.bytes != bytesMax {
		t.Errorf("with one backend, all hold %d bytes, want %d", x.bytes, bytesMax)
	}
	for author := byte(100); fill(author, false) > 0; author++ {
	}
	if want := bytesMax + bytesMax/4; x.bytes != want {
		t.Errorf("all hold %d bytes, want %d", x.bytes, want)
	}
	for id := range x.open {
		x.forget(id)
	}
	if x.bytes != 0 || len(x.authors) != 0 || len(x.backends) != 0 {
		t.Errorf("without replies, %d bytes of %d authors are counted", x.bytes, len(x.authors))
	}
}
