package events

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"math/rand/v2"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
)

// randomComposite has a shard for each partition, at positions that differ by up to spread.
func randomComposite(shards int, spread uint64) composite {
	random, c := rand.New(rand.NewPCG(1, spread)), composite{}
	state := chat.OutboxState{Epochs: []chat.Epoch{{Incarnation: 0x1234567890abcdef}}}
	for p := range shards {
		c[parley.PartitionID(p)] = cursorAt(&state, chat.Position(1+random.Uint64N(spread)))
	}
	return c
}

func TestPackedCursorFitsProxies(t *testing.T) {
	for _, c := range []struct {
		shards int
		spread uint64
		most   int
	}{{1024, 1 << 10, 2400}, {1024, 1 << 36, 7000}, {4096, 1 << 36, 28_000}, {3, 1<<64 - 1, 100}} {
		want := randomComposite(c.shards, c.spread)
		want[1] = Oldest
		text := want.pack(c.shards)
		got, err := parseComposite(text, c.shards)
		if err != nil || got.text(c.shards) != want.text(c.shards) || len(text) > c.most {
			t.Errorf("%d shards, positions up to %d: %d characters, %v", c.shards, c.spread, len(text), err)
		}
	}
}

func TestPackedCursorIsStable(t *testing.T) {
	const text = "0.ARI0VniQq83vAAAAAAAAA-g~2.oldest~4.ARI0VniQq83vAAAAAAAAA-s~7.AQAAAAAAAAAJAAAAAAAAAAU"
	const packed = "p.ECsJARI0VniQq83vfQERm9sZGVzdOAxEEgIAAAAAAAAAEvlgz5OVhw"
	if got := must(parseComposite(text, 8)).pack(8); got != packed {
		t.Errorf("packed as %s", got)
	}
	if got := must(parseComposite(packed, 8)).text(8); got != text {
		t.Errorf("unpacked as %s", got)
	}
}

func TestDamagedPackedCursorIsRefused(t *testing.T) {
	text := randomComposite(16, 1<<20).pack(16)
	for n := len(packedPrefix); n < len(text); n++ {
		if _, err := parseComposite(text[:n], 16); !errors.Is(err, parley.BadRequest) {
			t.Fatalf("the first %d characters: %v", n, err)
		}
	}
	if _, err := parseComposite(text, 8); !errors.Is(err, parley.BadRequest) {
		t.Errorf("the cursor of a larger cluster: %v", err)
	}
	random := rand.New(rand.NewPCG(3, 4))
	for range 20_000 { // with a valid checksum, it is refused or covers every partition
		b := must(base64.RawURLEncoding.DecodeString(text[len(packedPrefix):]))
		b = b[:1+random.IntN(len(b)-4)]
		b[random.IntN(len(b))] = byte(random.Uint32())
		c, err := parseComposite(packedPrefix+base64.RawURLEncoding.EncodeToString(binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(b))), 16)
		if err == nil && c[0] == "" {
			t.Fatalf("%x is accepted as %v", b, c)
		}
	}
}
