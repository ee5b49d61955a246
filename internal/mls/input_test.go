package mls

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"slices"
	"testing"

	"github.com/parleychat/parley/internal/test/testenv"
)

// damaged returns truncated and altered copies of a valid input, and some garbage.
func damaged(valid []byte) [][]byte {
	blanks := append(binary.BigEndian.AppendUint32(nil, 1<<31|1<<20), make([]byte, 1<<20)...)
	inputs := [][]byte{append(slices.Clone(valid), 0), bytes.Repeat([]byte{0xff}, 100), {0}, {1, 0}, blanks}
	for i := 0; i < len(valid); i += testenv.Depth(23, 7, 1) {
		flipped := slices.Clone(valid)
		flipped[i] ^= 1 << (i % 8)
		// 0xbfffffff is the largest length of a vector.
		inputs = append(inputs, valid[:i], flipped, slices.Concat(valid[:i], []byte{0xbf, 0xff, 0xff, 0xff}, valid[i:]))
	}
	return inputs
}

func TestDamagedInput(t *testing.T) {
	alice, bob, carol := newDevice(t, "alice"), newDevice(t, "bob"), newDevice(t, "carol")
	group(room, alice, bob)
	ciphertext := alice.encrypt("hello")
	for _, input := range damaged(ciphertext) {
		_, err := bob.Decrypt(room, input)
		if _, _, headerErr := bob.Header(input); headerErr != nil {
			wantError(t, headerErr, ErrInvalid)
			wantError(t, err, ErrInvalid)
		} else if !errors.Is(err, ErrInvalid) && !errors.Is(err, ErrWrongEpoch) {
			t.Fatalf("decrypting %x: %v", input, err)
		}
	}
	bob.unchanged()
	bob.read(ciphertext, alice, "hello")

	h, _ := alice.commit(room, Proposal{Type: Commit, Add: []Add{carol.offer(false)}})
	for _, input := range damaged(h.Commit) {
		equal(t, "outcome", must(bob.Process(room, input, h.Roster, now)).Outcome, Invalid)
	}
	for _, input := range damaged(h.Welcome) {
		_, err := carol.Welcome(room, input, h.Tree, h.Roster, now)
		wantError(t, err, ErrInvalid)
	}
	for _, input := range damaged(h.Tree) {
		_, err := carol.Welcome(room, h.Welcome, input, h.Roster, now)
		wantError(t, err, ErrInvalid)
		_, err = carol.Commit(room, Proposal{Type: Join, GroupInfo: h.GroupInfo, Tree: input, Roster: h.Roster}, now)
		wantError(t, err, ErrInvalid)
	}
	for _, input := range damaged(h.GroupInfo) {
		_, err := carol.Commit(room, Proposal{Type: Join, GroupInfo: input, Tree: h.Tree, Roster: h.Roster}, now)
		wantError(t, err, ErrInvalid)
	}
	bob.unchanged()
	carol.unchanged()
	bob.process(h, Applied)
	carol.welcome(room, h)
	agree(t, alice, bob, carol)
}

// signedPackage builds a correctly signed key package with the given HPKE keys and cipher suite
// capability (RFC 9420, sections 7.2 and 10).
func signedPackage(user UserHash, initKey, leafKey []byte, suite byte) Add {
	vector := func(b []byte) []byte {
		if len(b) < 64 {
			return append([]byte{byte(len(b))}, b...)
		}
		return append(binary.BigEndian.AppendUint16(nil, 1<<14|uint16(len(b))), b...)
	}
	private := ed25519.NewKeyFromSeed(randomKey())
	public := []byte(private[ed25519.SeedSize:])
	signed := func(label string, content []byte) []byte {
		return slices.Concat(content, vector(ed25519.Sign(private, slices.Concat(vector([]byte("MLS 1.0 "+label)), vector(content)))))
	}
	lifetime := binary.BigEndian.AppendUint64(make([]byte, 8), uint64(now.Add(day).Unix()))
	list := func(first ...byte) []byte { return vector(append(first, 0x1a, 0x1a, 0xf1, 0x23)) } // with a GREASE and a private value
	capabilities := slices.Concat(vector([]byte{0, 1}), list(0, suite), list(), list(), list(0, 1))
	leaf := signed("LeafNodeTBS", slices.Concat(vector(leafKey), vector(public), []byte{0, 1}, vector(append(user[:], make([]byte, 16)...)),
		capabilities, []byte{1}, lifetime, []byte{0}))
	body := signed("KeyPackageTBS", slices.Concat([]byte{0, 1, 0, 1}, vector(initKey), leaf, []byte{0}))
	return Add{User: "mallory", Key: public, Package: slices.Concat([]byte{0, 1, 0, 5}, body)}
}

func randomKey() []byte {
	key := make([]byte, 32)
	must(rand.Read(key))
	return key
}

func TestBadPackagesAreSkipped(t *testing.T) {
	alice, bob, carol := newDevice(t, "alice"), newDevice(t, "bob"), newDevice(t, "carol")
	group(room, alice, bob)
	mallory, taken := must(alice.UserHash("mallory")), randomKey()
	sound, offer := signedPackage(mallory, randomKey(), taken, 1), carol.offer(false)
	adds := []Add{
		sound,
		signedPackage(mallory, randomKey(), taken, 1),
		signedPackage(mallory, make([]byte, 32), randomKey(), 1),
		signedPackage(mallory, randomKey(), append([]byte{1}, make([]byte, 31)...), 1),
		signedPackage(mallory, randomKey(), randomKey()[:31], 1),
		signedPackage(mallory, randomKey(), randomKey(), 2),
		bob.offer(false),
		{User: "bob", Device: carol.id, Key: carol.key, Package: offer.Package},
		{User: "carol", Device: bob.id, Key: carol.key, Package: offer.Package},
		{User: "carol", Device: carol.id, Key: randomKey(), Package: offer.Package},
	}
	for _, input := range damaged(offer.Package) {
		adds = append(adds, Add{User: "carol", Device: carol.id, Key: carol.key, Package: input})
	}
	adds = append(adds, offer, carol.offer(false))
	h, _ := alice.commit(room, Proposal{Type: Commit, Add: adds})
	equal(t, "added", h.Added, [][]byte{sound.Key, carol.key})
	equal(t, "skipped", len(h.Skipped), len(adds)-2)
	bob.process(h, Applied)
	carol.welcome(room, h)
}

func TestChangedIdentity(t *testing.T) {
	alice, bob := newDevice(t, "alice"), newDevice(t, "bob")
	h, _ := group(room, alice, bob)
	// The impostor has Bob's signature key, under another device ID.
	impostor := bob.clone()
	identity := impostor.stored[DeviceScope]["identity"]
	impostor.stored[DeviceScope]["identity"] = bytes.Replace(identity, bob.id[:], make([]byte, 16), 1)
	impostor.reload()
	_, err := impostor.Commit(room, joining(h), now)
	wantError(t, err, ErrInvalid)

	// It also rewrites its own leaf, so that its commit and roster are consistent.
	impostor.stored[room]["epoch"] = bytes.Replace(impostor.stored[room]["epoch"], bob.id[:], make([]byte, 16), 1)
	impostor.reload()
	h, _ = impostor.commit(room, Proposal{Type: Commit})
	equal(t, "result", must(alice.Process(room, h.Commit, h.Roster, now)), Processed{
		Outcome: Invalid,
		Reason:  "the commit changes its sender's identity",
	})
	agree(t, alice, bob)
}

func TestMisuse(t *testing.T) {
	m := must(New(t.TempDir()))
	_, err := m.Device()
	wantError(t, err, ErrState)
	check(m.Load(DeviceScope, nil))
	wantError(t, m.Load(DeviceScope, nil), ErrState)
	equal(t, "device", must(m.Device()), Leaf{})
	_, err = m.KeyPackages(1, false, now)
	wantError(t, err, ErrState)
	_, err = m.Info(room)
	wantError(t, err, ErrState)
	check(m.Close())
	_, err = m.Device()
	wantError(t, err, ErrTrap)

	alice := newDevice(t, "alice")
	_, err = alice.CreateDevice("alice", alice.id)
	wantError(t, err, ErrState)
	_, err = alice.Commit(room, Proposal{}, now)
	wantError(t, err, ErrInvalid)
	_, err = alice.Process(room, nil, nil, now)
	wantError(t, err, ErrNoGroup)
}

func TestCorruptRecords(t *testing.T) {
	alice := newDevice(t, "alice")
	group(room, alice)
	for _, key := range []string{"epoch", "ratchets"} {
		c := alice.clone()
		c.stored[room][key] = c.stored[room][key][:50]
		c.reload()
		_, err := c.Encrypt(room, nil)
		wantError(t, err, ErrCorrupt)
		check(c.Drop(room))
		group(room, c)
	}
	check(alice.Unload(DeviceScope))
	wantError(t, alice.Load(DeviceScope, []Record{{Key: "identity", Value: []byte("x")}}), ErrCorrupt)
}

func TestTrap(t *testing.T) {
	alice := newDevice(t, "alice")
	// No input causes a trap, so this makes the allocator fail in the middle of a call.
	if _, err := alice.reserve.Call(context.Background(), 1<<31); err == nil {
		t.Fatal("the module reserved 2 GiB")
	}
	for range 2 {
		_, err := alice.Device()
		wantError(t, err, ErrTrap)
	}
	newDevice(t, "bob")
}
