package mls

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestLifecycle(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		t.Run(fmt.Sprint("restarts=", restarts), func(t *testing.T) {
			alice, bob, carol, dave := newDevice(t, "alice"), newDevice(t, "bob"), newDevice(t, "carol"), newDevice(t, "dave")
			for _, d := range []*device{alice, bob, carol, dave} {
				d.restarts = restarts
			}
			equal(t, "info without a group", must(alice.Info(room)), Info{})
			h, _ := group(room, alice, bob)
			if !bytes.HasPrefix(h.Group, room[:]) || h.Commit != nil || h.Epoch != 1 {
				t.Fatalf("created %+v", h)
			}
			agree(t, alice, bob)
			info := must(bob.Info(room))
			equal(t, "info", info, Info{Group: h.Group, Epoch: 1, Authenticator: info.Authenticator, Roster: h.Roster, Sent: 1, Since: now})

			h, _ = bob.commit(room, Proposal{Type: Commit, Add: []Add{carol.offer(false)}})
			alice.process(h, Applied)
			carol.welcome(room, h)
			equal(t, "sent in a new epoch", must(bob.Info(room)).Sent, 0)
			agree(t, alice, bob, carol)

			h, _ = dave.commit(room, joining(h))
			for _, d := range []*device{alice, bob, carol} {
				d.process(h, Applied)
			}
			agree(t, alice, bob, carol, dave)

			// Carol misses a commit and joins again, in place of her old leaf.
			h, _ = alice.commit(room, Proposal{Type: Commit, Remove: [][]byte{dave.key, make([]byte, 32)}})
			equal(t, "removed", h.Removed, [][]byte{dave.key})
			bob.process(h, Applied)
			dave.process(h, Removed)
			h, _ = carol.commit(room, joining(h))
			alice.process(h, Applied)
			bob.process(h, Applied)
			agree(t, alice, bob, carol)

			group(room, carol, alice, bob)
			agree(t, alice, bob, carol)
			check(bob.Drop(room))
			bob.save()
			_, err := bob.Encrypt(room, nil)
			wantError(t, err, ErrNoGroup)
		})
	}
}

func TestDigests(t *testing.T) {
	alice, bob := newDevice(t, "alice"), newDevice(t, "bob")
	h, _ := group(room, alice, bob)
	user := sha256.Sum256([]byte("parley user\x00alice"))
	equal(t, "device", must(alice.Device()), Leaf{User: UserHash(user[:16]), Device: alice.id, Key: alice.key})

	var entries [][]byte
	for _, leaf := range must(bob.Leaves(room)) {
		entries = append(entries, slices.Concat(leaf.Key, leaf.User[:], leaf.Device[:]))
	}
	slices.SortFunc(entries, bytes.Compare)
	roster := sha256.Sum256(slices.Concat(entries...))
	equal(t, "roster", h.Roster, roster[:])

	ciphertext := alice.encrypt("hello")
	sum := sha256.Sum256(ciphertext)
	equal(t, "digest", must(alice.Digest(ciphertext)), [16]byte(sum[:16]))
	id, epoch, err := alice.Header(ciphertext)
	equal(t, "header", []any{id, epoch, err}, []any{h.Group, h.Epoch, nil})
}

func TestPendingCommit(t *testing.T) {
	alice, bob := newDevice(t, "alice"), newDevice(t, "bob")
	alice.restarts = true
	h, _ := group(room, alice, bob)
	for _, p := range []Proposal{{Type: Create}, {Type: Commit}, joining(h)} {
		must(alice.Commit(room, p, now))
		alice.save()
		equal(t, "pending", must(alice.Info(room)).Pending, true)
		_, err := alice.Commit(room, p, now)
		wantError(t, err, ErrState)
		agree(t, alice, bob)
		check(alice.Abandon(room))
		alice.save()
		_, err = alice.Confirm(room, now)
		wantError(t, err, ErrState)
	}

	// Alice loses a race.
	must(alice.Commit(room, Proposal{Type: Commit}, now))
	h, _ = bob.commit(room, Proposal{Type: Commit})
	alice.process(h, Applied)
	equal(t, "pending", must(alice.Info(room)).Pending, false)
	agree(t, alice, bob)

	// A commit must not forget ratchets that were not flushed yet.
	ciphertext := bob.encrypt("once")
	must(alice.Decrypt(room, ciphertext))
	must(alice.Commit(room, Proposal{Type: Commit}, now))
	_, err := alice.Decrypt(room, ciphertext)
	wantError(t, err, ErrInvalid)
}

func TestRemovedDeviceReadsNothing(t *testing.T) {
	alice, bob, eve := newDevice(t, "alice"), newDevice(t, "bob"), newDevice(t, "eve")
	group(room, alice, bob, eve)
	old, kept := bob.encrypt("old"), eve.clone()
	h, _ := alice.commit(room, Proposal{Type: Commit, Remove: [][]byte{eve.key}})
	bob.process(h, Applied)
	eve.process(h, Removed)
	secret := alice.encrypt("secret")

	_, err := eve.Decrypt(room, secret)
	wantError(t, err, ErrNoGroup)
	equal(t, "records of a removed device", len(eve.stored[room]), 2)
	_, err = kept.Decrypt(room, secret)
	wantError(t, err, ErrWrongEpoch)
	const epochEnd = 2 + 2 + 1 + 32 + 8 // version, wire format, group ID, epoch
	secret[epochEnd-1]--
	_, err = kept.Decrypt(room, secret)
	wantError(t, err, ErrInvalid)
	_, err = alice.Decrypt(room, old)
	wantError(t, err, ErrWrongEpoch)
	_, err = alice.Commit(room, Proposal{Type: Commit, Remove: [][]byte{alice.key}}, now)
	wantError(t, err, ErrInvalid)
}

func TestMessages(t *testing.T) {
	alice, bob := newDevice(t, "alice"), newDevice(t, "bob")
	group(room, alice, bob)
	sizes := map[int]bool{}
	for n := range 64 {
		sizes[len(alice.encrypt(strings.Repeat("x", 100+n)))] = true
	}
	if len(sizes) > 3 {
		t.Fatalf("64 lengths of plaintext have these lengths of ciphertext: %v", sizes)
	}
	for n := range 32 {
		if size := len(alice.encrypt(strings.Repeat("x", 60_000+n))); size > 60_000+n+Overhead {
			t.Fatalf("the overhead is %d bytes", size-60_000-n)
		}
	}

	var sent [][]byte
	for range 4100 {
		sent = append(sent, must(alice.Encrypt(room, nil)))
	}
	equal(t, "records changed by a batch", alice.save(), []string{"ratchets"})
	const last = 4000 - 96 // the generation 4,000
	for _, step := range []struct {
		index int
		want  error
	}{{last + 1, ErrInvalid}, {last, nil}, {last, ErrInvalid}, {last - 127, nil}, {last - 127, ErrInvalid}, {last - 128, ErrInvalid}} {
		_, err := bob.Decrypt(room, sent[step.index])
		wantError(t, err, step.want)
	}
	equal(t, "records changed by a batch", bob.save(), []string{"ratchets"})
	_, err := alice.Decrypt(room, sent[0])
	wantError(t, err, ErrInvalid)
}

func TestReplayedHandshakes(t *testing.T) {
	alice, bob := newDevice(t, "alice"), newDevice(t, "bob")
	bob.restarts = true
	offer := bob.offer(true)
	first, _ := alice.commit(room, Proposal{Type: Create, Add: []Add{offer}})
	_, err := bob.Welcome(other, first.Welcome, first.Tree, first.Roster, now)
	wantError(t, err, ErrInvalid)
	_, err = bob.Commit(other, joining(first), now)
	wantError(t, err, ErrInvalid)
	bob.welcome(room, first)
	h, _ := alice.commit(room, Proposal{Type: Commit})
	bob.process(h, Applied)
	bob.process(h, Invalid)

	// The last-resort package opens another welcome, and the old group is still remembered.
	h, _ = alice.commit(room, Proposal{Type: Create, Add: []Add{offer}})
	bob.welcome(room, h)
	check(bob.Drop(room))
	bob.save()
	for _, h := range []Handshake{first, h} {
		_, err = bob.Welcome(room, h.Welcome, h.Tree, h.Roster, now)
		wantError(t, err, ErrReplay)
	}
	_, err = bob.Commit(room, joining(first), now)
	wantError(t, err, ErrReplay)
	bob.unchanged()
}

func TestRosterMismatch(t *testing.T) {
	alice, bob, carol := newDevice(t, "alice"), newDevice(t, "bob"), newDevice(t, "carol")
	before, _ := group(room, alice, bob)
	h, _ := alice.commit(room, Proposal{Type: Commit, Add: []Add{carol.offer(false)}})
	lie := h
	lie.Roster = before.Roster
	bob.process(lie, Invalid)
	_, err := carol.Welcome(room, lie.Welcome, lie.Tree, lie.Roster, now)
	wantError(t, err, ErrInvalid)
	_, err = carol.Commit(room, joining(lie), now)
	wantError(t, err, ErrInvalid)
	carol.unchanged()

	bob.process(h, Applied)
	carol.welcome(room, h)
	agree(t, alice, bob, carol)
}

func TestKeyPackageSecrets(t *testing.T) {
	alice, bob := newDevice(t, "alice"), newDevice(t, "bob")
	oneTime, lastResort := bob.offer(false), bob.offer(true)
	if len(lastResort.Package) > 1024 {
		t.Fatalf("a package has %d bytes", len(lastResort.Package))
	}
	open := func(add Add) error {
		defer bob.save()
		h, _ := alice.commit(room, Proposal{Type: Create, Add: []Add{add}})
		_, err := bob.Welcome(room, h.Welcome, h.Tree, h.Roster, now)
		return err
	}
	wantError(t, open(oneTime), nil)
	wantError(t, open(oneTime), ErrInvalid)
	must(bob.KeyPackages(0, false, now.Add(119*day)))
	wantError(t, open(lastResort), nil)
	must(bob.KeyPackages(0, false, now.Add(120*day)))
	wantError(t, open(lastResort), ErrInvalid)

	oldest := bob.offer(true)
	must(bob.KeyPackages(31, true, now.Add(time.Minute)))
	wantError(t, open(oldest), nil)
	must(bob.KeyPackages(1, true, now.Add(time.Minute)))
	wantError(t, open(oldest), ErrInvalid)
	_, err := bob.KeyPackages(201, false, now)
	wantError(t, err, ErrInvalid)
}

func TestExpiredLeaves(t *testing.T) {
	alice, bob, carol, dave := newDevice(t, "alice"), newDevice(t, "bob"), newDevice(t, "carol"), newDevice(t, "dave")
	group(room, alice, bob)
	later := now.Add(365 * day)
	add := Add{User: "carol", Device: carol.id, Key: carol.key, Package: must(carol.KeyPackages(1, false, later))[0]}
	h := must(alice.Commit(room, Proposal{Type: Commit, Add: []Add{add, dave.offer(false)}}, later))
	equal(t, "skipped", h.Skipped, [][]byte{dave.key})
	must(alice.Confirm(room, later))
	must(carol.Welcome(room, h.Welcome, h.Tree, h.Roster, later))
	join := must(dave.Commit(room, joining(h), later))
	must(dave.Confirm(room, later))
	equal(t, "outcome", must(bob.Process(room, h.Commit, h.Roster, later)).Outcome, Applied)
	for _, d := range []*device{alice, bob, carol} {
		equal(t, "outcome", must(d.Process(room, join.Commit, join.Roster, later)).Outcome, Applied)
	}
	agree(t, alice, bob, carol, dave)
}
