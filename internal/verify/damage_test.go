package verify_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/verify"
	"github.com/parleychat/parley/tiering/segment"
)

func TestSoundFolder(t *testing.T) {
	strict.Test(t)
	x := newSound(t)
	r, err := verify.Folder(x.copy(), dir, nil)
	if err != nil || len(r.Flaws) > 0 {
		t.Fatalf("%v, %q", err, r.Flaws)
	}
	// The fifth conversation holds the copies of reported messages.
	if r.Segments < 2 || r.Replayed == 0 || r.Messages == 0 || len(r.Model.Conversations) != 5 || len(r.Model.Users) != 4 || r.Torn != "" {
		t.Fatalf("%+v", r)
	}
	if conv := r.Model.Conversations[x.direct]; len(conv.Messages) != 60 || conv.CountUnread(x.users[1].User) != 15 {
		t.Errorf("%d messages, %d unread", len(conv.Messages), conv.CountUnread(x.users[1].User))
	}
}

// A folder that no server has had open yet, as a restore leaves it, has no locks, and gets none: they could be root's.
func TestNoLockIsMade(t *testing.T) {
	fs := newSound(t).copy()
	for _, name := range []string{"LOCK", "catalogue/LOCK"} {
		if err := fs.RemoveAll(fs.PathJoin(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	if flaws := judge(fs); flaws != "" {
		t.Error(flaws)
	}
	for _, folder := range []string{"", "catalogue"} {
		if made := files(t, fs, folder, "LOCK"); len(made) > 0 {
			t.Errorf("%q are there", made)
		}
	}
}

// A conversation's row stands in its segment behind last (8) and newest (8).
const rowAt = 16

// Each kind of damage is named.
func TestDamageIsNamed(t *testing.T) {
	x := newSound(t)
	tableOf := func(table byte) func(key []byte) bool { return func(k []byte) bool { return k[3] == table } }
	row := func(table byte, change func(v []byte) []byte) func(*testing.T, vfs.FS) {
		is := tableOf(table)
		return func(t *testing.T, fs vfs.FS) {
			edit(t, fs, "r", func(k, v []byte) ([]byte, bool) {
				if !is(k) {
					return nil, false
				}
				return change(v), true
			})
		}
	}
	// image changes a row in the newest segment.
	image := func(of parley.ConversationID, change func(v []byte) []byte) func(*testing.T, vfs.FS) {
		return func(t *testing.T, fs vfs.FS) {
			forge(t, fs, -1, func(k *segment.Key, v []byte) []byte {
				if k.Conversation == of {
					return change(v)
				}
				return v
			}, nil)
		}
	}
	direct := func(change func(v []byte) []byte) func(*testing.T, vfs.FS) { return image(x.direct, change) }
	// A direct conversation has neither texts nor invites: two places follow, and the first
	// one's part, which is an interval and a stream.
	const ordinalAt = rowAt + 35
	const memberAt = rowAt + rowSize
	const partAt = memberAt + 2*placeSize
	ann, bob := x.users[0].User, x.users[1].User
	group := func(change func(v []byte) []byte) func(*testing.T, vfs.FS) { return image(x.group, change) }
	// of changes the place of a member of the group.
	of := func(u parley.UserID, at int, by byte) func(v []byte) []byte {
		return func(v []byte) []byte { v[placeOf(v, u)+at] += by; return v }
	}
	// everywhere changes a row in all segments that have one.
	everywhere := func(of parley.ConversationID, change func(v []byte) []byte) func(*testing.T, vfs.FS) {
		return func(t *testing.T, fs vfs.FS) {
			for i := range files(t, fs, "segments", "") {
				forge(t, fs, i, func(k *segment.Key, v []byte) []byte {
					if k.Conversation == of {
						return change(v)
					}
					return v
				}, nil)
			}
		}
	}
	beside := func(what byte, c parley.ConversationID, whose [16]byte, change func(v []byte) []byte) func(*testing.T, vfs.FS) {
		return everywhere(companion(what, c, whose), change)
	}
	add := func(at, n int) func(v []byte) []byte {
		return func(v []byte) []byte {
			binary.LittleEndian.PutUint64(v[at:], binary.LittleEndian.Uint64(v[at:])+uint64(n))
			return v
		}
	}
	gone := func([]byte) []byte { return nil }
	first := func(folder, suffix string, change func([]byte) []byte) func(*testing.T, vfs.FS) {
		return func(t *testing.T, fs vfs.FS) { file(t, fs, files(t, fs, folder, suffix)[0], change) }
	}
	value := func(prefix string, change func(v []byte) []byte) func(*testing.T, vfs.FS) {
		return func(t *testing.T, fs vfs.FS) {
			edit(t, fs, prefix, func(_, v []byte) ([]byte, bool) { return change(v), true })
		}
	}
	for _, c := range []struct {
		what   string
		damage func(*testing.T, vfs.FS)
		named  string
	}{
		{"a summary is cut short", func(t *testing.T, fs vfs.FS) {
			catalogue(t, fs, func(db *pebble.DB) {
				_ = db.Set(append([]byte("w"), ann[:]...), append([]byte{1, 16: 0}, ann[:]...), pebble.Sync)
			})
		}, "summary (33-byte value"},
		{"a segment is gone", first("segments", "", gone), "segment 0"},
		{"a segment is cut short", first("segments", "", func(b []byte) []byte { return b[:len(b)-40] }), "segment 0"},
		{"a bit of a segment is flipped", first("segments", "", func(b []byte) []byte { b[len(b)/3] ^= 1; return b }), "segment 0"},
		{"a segment is another's", func(t *testing.T, fs vfs.FS) {
			paths := files(t, fs, "segments", "")
			file(t, fs, paths[0], func([]byte) []byte { return read(t, fs, paths[1]) })
		}, "but the catalogue has"},
		{"a bit of a row is flipped", first("segments", "", func(b []byte) []byte { b[4096+100] ^= 1; return b }), "bad block at 000000000001.seg:4096"},
		{"a segment is not named", value("s", gone), "expected head 1"},
		{"the newest segment is not named", func(t *testing.T, fs vfs.FS) {
			newest := uint64(len(files(t, fs, "segments", "")))
			catalogue(t, fs, func(db *pebble.DB) { _ = db.Delete(segmentKey(newest, newest), pebble.Sync) })
		}, "at or before the checkpoint"},
		{"a segment is named by other heads", func(t *testing.T, fs vfs.FS) {
			edit(t, fs, "s", func(_, v []byte) ([]byte, bool) { return nil, true })
			catalogue(t, fs, func(db *pebble.DB) { _ = db.Set(segmentKey(1, 2), make([]byte, 29), pebble.Sync) })
		}, "heads 1 to 2 at level 0 is out of sequence, expected head 1"},
		{"a segment is named larger", value("s", add(1, 1)), "but the catalogue has"},
		{"a segment is named with more messages", value("s", add(9, 1)), "but the catalogue has"},
		{"a segment is named with another level", value("s", func(v []byte) []byte { v[0]++; return v }), "level 1"},
		{"a segment's line is short", value("s", func(v []byte) []byte { return v[:20] }), "segment entry (16-byte key, 20-byte value)"},
		{"a run names another before it", func(t *testing.T, fs vfs.FS) {
			forge(t, fs, -1, nil, func(r *segment.Run) { r.Previous-- })
		}, ", expected segment"},
		{"a run goes on too far", func(t *testing.T, fs vfs.FS) {
			forge(t, fs, -1, nil, func(r *segment.Run) { r.First++ })
		}, "according to replay"},

		{"the log is gone", func(t *testing.T, fs vfs.FS) {
			for _, path := range files(t, fs, "wal", ".wal") {
				file(t, fs, path, gone)
			}
		}, ".wal is missing"},
		{"the log ends before the cut", value("c", add(0, 10_000)), "before the checkpoint"},
		{"a bit of the log is flipped", flipLog, "log:"},
		{"the cut's indexes are lower", value("c", func(v []byte) []byte {
			for at := 8; at < len(v); at += 16 {
				if v[at] > 0 {
					v[at]--
				}
			}
			return v
		}), "found index"},
		{"the cut is short", value("c", func(v []byte) []byte { return v[:9] }), "invalid checkpoint (9 bytes"},

		{"a row is gone", direct(gone), "has its messages but not its row"},
		{"all rows of a conversation are gone", everywhere(x.direct, gone), "without a creation event"},
		{"a group's row is gone", image(x.group, gone), "has its messages but not its row"},
		{"a row is short", direct(func(v []byte) []byte { return v[:40] }), "left after decoding"},
		{"a row is shorter than its head", direct(func(v []byte) []byte { return v[:9] }), "too short to contain a row"},
		{"a row is long", direct(func(v []byte) []byte { return append(v, 0) }), "left after decoding"},
		{"a row is of another version", direct(func(v []byte) []byte { v[rowAt] = 9; return v }), "version 9"},
		{"a row is of another partition", func(t *testing.T, fs vfs.FS) {
			forge(t, fs, -1, func(k *segment.Key, v []byte) []byte { k.Partition += 4; return v }, nil)
		}, "is in partition"},
		{"a conversation is in the catalogue", func(t *testing.T, fs vfs.FS) {
			catalogue(t, fs, func(db *pebble.DB) {
				_ = db.Set(append([]byte{'r', 0, 0, 1}, make([]byte, 32)...), []byte{1}, pebble.Sync)
			})
		}, "table 1"},
		{"the scrubber's hand is short", func(t *testing.T, fs vfs.FS) {
			catalogue(t, fs, func(db *pebble.DB) { _ = db.Set([]byte("h"), make([]byte, 23), pebble.Sync) })
		}, "scrubber position (0-byte key, 23-byte value)"},
		{"a key is unknown", func(t *testing.T, fs vfs.FS) {
			catalogue(t, fs, func(db *pebble.DB) { _ = db.Set([]byte("tea"), nil, pebble.Sync) })
		}, "unknown key 746561"},
		{"a row of an unknown table", func(t *testing.T, fs vfs.FS) {
			catalogue(t, fs, func(db *pebble.DB) {
				_ = db.Set(append([]byte{'r', 0, 0, 77}, make([]byte, 32)...), []byte{1}, pebble.Sync)
			})
		}, "table 77"},
		{"the last sequence is higher", direct(add(0, 1)), "row has last"},
		{"the segment is another", direct(add(8, 1)), "for its newest messages, but they are in segment"},
		{"the ordinal is higher", direct(add(ordinalAt, 1)), "row has ordinal"},
		{"a member is another", direct(func(v []byte) []byte { v[memberAt+3] ^= 1; return v }), "does not match its two members"},
		{"a role is another", direct(func(v []byte) []byte { v[memberAt+16] = 3; return v }), "row has role"},
		{"a read mark is lower", direct(lowerRead(memberAt, x)), "row has ordinal at the read mark"},
		{"a read mark is beyond the last", direct(add(memberAt+31, 1000)), "past the last message"},
		{"a fact of a mark is higher", direct(add(memberAt+36, 1)), "row has ordinal at the read mark"},
		{"own is lower", direct(add(memberAt+46, -1)), "row has own"},
		{"an own message is another", direct(add(memberAt+51, -1)), "row has last own"},
		{"a part is elsewhere", direct(add(memberAt+placeSize+68, 1)), "data of member 1"},
		{"fewer are present", direct(add(rowAt+61, -1)), "row has present"},
		{"an interval begins later", direct(add(partAt, 9)), "invalid membership intervals"},
		{"a stream's number is higher", direct(func(v []byte) []byte { v[partAt+10+8]++; return v }), "row has streams"},

		{"the time of the newest message is another", direct(add(rowAt+23, 1)), "row has active"},
		{"the policy is another", group(func(v []byte) []byte { v[rowAt+6] ^= 4; return v }), "row has policy"},
		{"the description is another", group(func(v []byte) []byte { v[rowAt+rowSize+2+5+2] ^= 1; return v }), "row has description"},
		{"a current member is erased", group(of(bob, 17, 0x80)), "has invalid flags"},
		{"a member conceals reads in a group", group(of(bob, 17, 0x20)), "has invalid flags"},
		{"a silent member took part", group(of(x.users[3].User, 17, 0x40)), "row has took-part flag"},
		{"a member blocks a group", group(of(bob, 17, 8)), "has invalid flags"},

		{"the count of deletions is higher", group(add(rowAt+50, 1)), "row has deletions 3"},
		{"the newest deleted is another", group(add(rowAt+54, 1)), "row has newest deleted message 12"},
		{"an amendment is newer", group(add(rowAt+45, 1)), "row has last amendment version"},
		{"fewer are deleted behind a mark", group(of(ann, 61, 255)), "row has deleted messages after the read mark of"},
		{"a member is mentioned elsewhere", group(func(v []byte) []byte { v[mentionOf(v, bob)]--; return v }), "row has mentions of"},
		{"who has hidden messages is another", group(of(ann, 17, 16)), "their list is missing"},
		{"nobody has hidden messages", group(of(bob, 17, 240)), "no conversation refers to it"},
		{"what was changed is gone", beside('a', x.group, [16]byte{}, gone), "has its messages but not its row"},
		{"what was hidden is gone", beside('h', x.group, bob, gone), "their list is missing"},
		{"a message beyond the read mark is hidden", beside('h', x.group, bob, func(v []byte) []byte { v[len(v)-5] = 99; return v }), "invalid list of hidden messages"},
		{"a message has another edit", beside('a', x.group, [16]byte{}, add(rowAt+17, 1)), "is recorded with edit 3"},
		{"an edit has another hash", beside('a', x.group, [16]byte{}, add(rowAt+22, 1)), "with hash"},
		{"a message is deleted no longer", beside('a', x.group, [16]byte{}, undelete), "row has deletions 2, but the companions give 1"},
		{"an amendment is another message's", beside('a', x.group, [16]byte{}, add(rowAt+1, 1)), "is recorded with edit"},
		{"an amendment is of another kind", beside('a', x.group, [16]byte{}, func(v []byte) []byte { v[rowAt+3]++; return v }), "has an invalid amendment (kind"},
		{"a companion is short", beside('a', x.group, [16]byte{}, func(v []byte) []byte { return v[:len(v)-1] }), "left after decoding"},
		{"a companion is another", beside('a', x.group, [16]byte{}, func(v []byte) []byte { v[rowAt] = 'h'; return v }), "has no row of type"},
		{"a companion has more messages", beside('a', x.group, [16]byte{}, add(0, 1)), "row has last"},

		{"a channel has more followers", image(x.channel, add(rowAt+67, 1)), "row has followers"},
		{"a follower is gone", beside('f', x.channel, bob, gone), "follows=false"},
		{"a follower has read less", beside('f', x.channel, bob, add(rowAt+18, -1)), "invalid follower row"},
		{"a follower has left", beside('f', x.channel, bob, func(v []byte) []byte { v[rowAt+1] = 0; return v }), "follows=false"},
		{"a follower has answered otherwise", beside('f', x.channel, bob, func(v []byte) []byte { v[len(v)-1] ^= 1; return v }), "the follower rows give"},
		{"a line of a channel's list is gone", value("u"+string(x.channel[:])+string(bob[:]), gone), "row has followers 2, but the companions give 1"},
		{"an interval is open while he blocks", image(x.blocked, of(x.users[2].User, 17, 8)), "invalid membership intervals"},

		{"a subject's row is gone", row(3, gone), "no subject row points to user"},
		{"a subject leads elsewhere", row(3, func(v []byte) []byte { v[1] ^= 1; return v }), "who has no row"},
		{"a user's row is gone", row(4, gone), "who has no row"},
		{"a user has another subject", row(4, func(v []byte) []byte { v[len(v)-1] ^= 1; return v }), "who has a different subject"},
		{"a user's row is short", row(4, func(v []byte) []byte { return v[:len(v)-1] }), "left after decoding"},
		{"settings are short", row(2, func(v []byte) []byte { return v[:len(v)-1] }), "left after decoding"},

		{"a line of a list is gone", value("u"+string(ann[:]), gone), "is missing from the conversation list of"},
		{"a line of a list says left", value("u"+string(ann[:]), func(v []byte) []byte { v[4] ^= 1; return v }), "has left="},
		{"a line of a list says pinned", value("u"+string(ann[:]), func(v []byte) []byte { v[4] ^= 4; return v }), ", with flags"},
		{"a line of a list is short", value("u", func(v []byte) []byte { return v[:3] }), "list entry (32-byte key, 3-byte value)"},
		{"a line of a list is a stranger's", func(t *testing.T, fs vfs.FS) {
			catalogue(t, fs, func(db *pebble.DB) {
				key := append([]byte("u"), bytes.Repeat([]byte{9}, 16)...)
				_ = db.Set(append(key, x.group[:]...), make([]byte, 5), pebble.Sync)
			})
		}, "which the user never joined"},

		{"the store's record is of another format", value("m", func(v []byte) []byte { v[0] = 9; return v }), "unknown format"},
		{"the store says no partitions", value("m", func(v []byte) []byte { clear(v[4:]); return v }), "partition count 0"},
		{"the store says too many", value("m", func(v []byte) []byte { v[7] = 0xff; return v }), "partition count"},
		{"the store has more partitions", value("m", func(v []byte) []byte { v[4]++; return v }), "invalid checkpoint"},
		{"the store's record is gone", value("m", gone), "store record is missing"},
		{"the incarnation is damaged", first("", "INCARNATION", func(b []byte) []byte { b[20] ^= 1; return b }), "INCARNATION: corrupt"},
		{"the incarnation is short", first("", "INCARNATION", func(b []byte) []byte { return b[:20] }), "INCARNATION: too short"},
		{"the catalogue's manifest is gone", func(t *testing.T, fs vfs.FS) {
			for _, path := range files(t, fs, "catalogue", "") {
				if strings.Contains(path, "MANIFEST") {
					file(t, fs, path, gone)
				}
			}
		}, "catalogue"},
	} {
		t.Run(c.what, func(t *testing.T) {
			fs := x.copy()
			c.damage(t, fs)
			got := judge(fs)
			if !strings.Contains(got, c.named) {
				t.Errorf("named %q, want %q", got, c.named)
			}
		})
	}
}

// lowerRead lowers the read mark of the member who reads.
func lowerRead(memberAt int, x *sound) func(v []byte) []byte {
	return func(v []byte) []byte {
		at := memberAt
		if !bytes.Equal(v[at:at+16], x.users[1].User[:]) { // he is the second
			at += placeSize
		}
		v[at+31]--
		return v
	}
}

// The sizes of a conversation's row up to its texts, and of a member's place in it.
const (
	rowSize   = 71
	placeSize = 72
)

// placeOf is where the place of a member is.
func placeOf(v []byte, u parley.UserID) int {
	at := rowAt + rowSize + int(binary.LittleEndian.Uint16(v[rowAt+64:])) + 44*int(v[rowAt+66])
	for !bytes.Equal(v[at:at+16], u[:]) {
		at += placeSize
	}
	return at
}

// mentionOf is where the last mention of a member is: at the end of his part.
func mentionOf(v []byte, u parley.UserID) int {
	at, members := placeOf(v, u), int(binary.LittleEndian.Uint16(v[rowAt+59:]))
	first := rowAt + rowSize + int(binary.LittleEndian.Uint16(v[rowAt+64:])) + 44*int(v[rowAt+66])
	part := first + members*placeSize + int(binary.LittleEndian.Uint32(v[at+68:]))
	return part + 10*int(v[at+65]) + 21*int(v[at+66]) + 5*(int(v[at+67])-1)
}

// undelete has the first message that was deleted be there again, with the bytes that it
// would have.
func undelete(v []byte) []byte {
	at := rowAt + 1
	for v[at+1]&1 == 0 { // behind what has one size there are earlier edits, reactions and counts
		size := 25
		if v[at+1]&4 != 0 {
			size += 1 + 5*int(v[at+25])
		}
		n := int(binary.LittleEndian.Uint16(v[at+size:]))
		for at += size + 2; n > 0; n-- {
			at += 16 + 1 + int(v[at+16])
		}
		at++
	}
	v[at+1] = 0
	clear(v[at+8 : at+16])                // when
	return slices.Delete(v, at+25, at+41) // whose
}

// flipLog flips a bit in a frame that two others follow: it was durable, so it is
// not the torn end of the log.
func flipLog(t *testing.T, fs vfs.FS) {
	for _, path := range slices.Backward(files(t, fs, "wal", ".wal")) {
		var frames []int // each begins with its magic at a multiple of 512 bytes
		b := read(t, fs, path)
		for at := 512; at+4 <= len(b); at += 512 {
			if string(b[at:at+4]) == "PWF1" && b[at+12] != 0 { // not the empty frame of an idle log
				frames = append(frames, at)
			}
		}
		if n := len(frames); n >= 3 {
			file(t, fs, path, func(b []byte) []byte { b[frames[n-3]+40] ^= 1; return b })
			return
		}
	}
	t.Fatal("no log file holds three frames")
}

// Records that never stood in a log of the server's are named too.
func TestForgedRecordsAreNamed(t *testing.T) {
	// A second history: the folder as its log would be if a mark had lied.
	x := newSound(t)
	e, err := engine.Open(x.disk, dir, liar{}, engine.Options{HeadSize: 64 << 10})
	if err != nil {
		t.Fatal(err)
	}
	mark := append(append([]byte(nil), x.direct[:]...), x.users[0].User[:]...)
	for _, v := range []uint64{0, 12, 11, 3} { // delivered, read, ordinal, own
		mark = binary.AppendUvarint(mark, v)
	}
	p := e.Partition(parley.DefaultTenant, x.direct)
	if _, err := e.AppendWait(t.Context(), engine.Command{Partition: p, Kind: 8, Version: 1, Body: mark}); err != nil {
		t.Fatal(err)
	}
	left := x.disk.CrashClone(vfs.CrashCloneCfg{})
	if err := e.Close(); err != nil {
		t.Fatal(err)
	}
	if got := judge(left); !strings.Contains(got, "has 11 counted and 3 own messages, expected 12 and 6") {
		t.Errorf("named %q", got)
	}
}

// liar is a machine that applies nothing.
type liar struct{}

func (liar) Apply(*engine.Tx, *engine.Command) engine.Result { return engine.Result{} }

func (liar) Conversation(*engine.Command) (id parley.ConversationID, ok bool) { return id, false }
func (liar) NewestRules() uint32                                              { return chat.NewestRules }
func (liar) Repeats(*engine.Command) int                                      { return 0 }
func (liar) Stays(c *engine.Command) int                                      { return len(c.Body) }
func (liar) CheckConversation([]byte) error                                   { return nil }

func (liar) DecodeRow(_ engine.Key, b []byte) (engine.Row, error) {
	return opaque(slices.Clone(b)), nil
}

type opaque []byte

func (o opaque) AppendTo(b []byte) []byte { return append(b, o...) }

// Whatever the bytes are, there is a report or an error. PARLEY_SEEDS is how
// many folders are damaged at random.
func TestRandomDamage(t *testing.T) {
	x := newSound(t)
	n := 60
	if s := os.Getenv("PARLEY_SEEDS"); s != "" {
		n, _ = strconv.Atoi(s)
	}
	silent := 0
	for seed := range n {
		rng := rand.New(rand.NewPCG(uint64(seed), 0))
		fs := x.copy()
		what := randomDamage(t, rng, fs)
		func() {
			defer func() {
				if p := recover(); p != nil {
					t.Fatalf("seed %d, %s: panic: %v", seed, what, p)
				}
			}()
			if judge(fs) == "" {
				silent++ // padding, or what the log's end would also look like
			}
		}()
	}
	t.Logf("%d of %d damaged folders are sound all the same", silent, n)
}

// randomDamage changes bytes of a file, or of a value of the catalogue, where no
// checksum would tell.
func randomDamage(t *testing.T, rng *rand.Rand, fs vfs.FS) (what string) {
	scramble := func(b []byte) []byte {
		switch rng.IntN(4) {
		case 0:
			return b[:rng.IntN(len(b)+1)]
		case 1:
			return append(b, byte(rng.Uint32()), byte(rng.Uint32()))
		}
		for range 1 + rng.IntN(4) {
			if len(b) > 0 {
				b[rng.IntN(len(b))] = byte(rng.Uint32())
			}
		}
		return b
	}
	if rng.IntN(3) == 0 {
		var paths []string
		for _, folder := range []string{"wal", "segments", "catalogue"} {
			paths = append(paths, files(t, fs, folder, "")...)
		}
		path := paths[rng.IntN(len(paths))]
		file(t, fs, path, scramble)
		return path
	}
	n, seen := rng.IntN(40), 0
	prefix := string("rrusmc"[rng.IntN(6)])
	catalogue(t, fs, func(db *pebble.DB) {
		it, err := db.NewIter(&pebble.IterOptions{LowerBound: []byte(prefix), UpperBound: []byte{prefix[0] + 1}})
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = it.Close() }()
		for ok := it.First(); ok; ok = it.Next() {
			if seen++; seen < n && it.Next() {
				it.Prev()
				continue
			}
			key, value := slices.Clone(it.Key()), slices.Clone(it.Value())
			_ = db.Set(key, scramble(value), pebble.Sync)
			what = fmt.Sprintf("%x", key)
			return
		}
	})
	return what
}
