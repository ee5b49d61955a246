package mls

import (
	"regexp"
	"testing"
)

func safety(t *testing.T, d *device, user string, want Trust) string {
	t.Helper()
	number, trust, err := d.SafetyNumber(room, user)
	if err != nil || trust != want || !regexp.MustCompile(`^\d{60}$`).MatchString(number) {
		t.Fatalf("%s's safety number with %s: %q, trust %d, %v; want trust %d", d.user, user, number, trust, err, want)
	}
	return number
}

func TestSafetyNumber(t *testing.T) {
	alice, bob, carol := newDevice(t, "alice"), newDevice(t, "bob"), newDevice(t, "carol")
	alice.restarts = true
	group(room, alice, bob)
	number := safety(t, alice, "bob", Unverified)
	equal(t, "Bob's number", safety(t, bob, "alice", Unverified), number)
	_, _, err := alice.SafetyNumber(room, "carol")
	wantError(t, err, ErrNoUser)
	wantError(t, alice.Verify(room, "carol", true), ErrNoUser)
	check(alice.Verify(room, "bob", true))
	alice.save()

	group(room, bob, alice, carol)
	equal(t, "number after a reset", safety(t, alice, "bob", Verified), number)

	// A server substitutes its own key for Bob's.
	_, changed := group(room, alice, newDevice(t, "bob"))
	wantChanged(t, changed, bob)
	if safety(t, alice, "bob", Changed) == number {
		t.Fatal("the safety number did not change")
	}
	check(alice.Verify(room, "bob", false))
	safety(t, alice, "bob", Unverified)
}

func TestChangedKeys(t *testing.T) {
	alice, bob, carol := newDevice(t, "alice"), newDevice(t, "bob"), newDevice(t, "carol")
	alice2, bob2, carol2 := newDevice(t, "alice"), newDevice(t, "bob"), newDevice(t, "carol")
	alice.restarts = true
	h, changed := group(room, alice, bob)
	wantChanged(t, changed)
	step := func(d *device, p Proposal, want ...*device) {
		t.Helper()
		h, _ = d.commit(room, p)
		wantChanged(t, alice.process(h, Applied), want...)
	}
	step(bob, Proposal{Type: Commit, Add: []Add{carol.offer(false)}})
	step(bob, Proposal{Type: Commit, Remove: [][]byte{carol.key}})
	step(bob, Proposal{Type: Commit, Add: []Add{carol.offer(false)}})
	step(bob, Proposal{Type: Commit, Add: []Add{bob2.offer(false), alice2.offer(false)}}, alice, bob)
	step(bob, Proposal{Type: Commit, Remove: [][]byte{bob2.key, carol.key}}, bob)
	step(carol2, joining(h), carol)
	step(bob, joining(h))

	// Alice is away while Bob adds a device.
	check(alice.Drop(room))
	h, _ = bob.commit(room, Proposal{Type: Commit, Add: []Add{bob2.offer(false)}})
	_, changed = alice.commit(room, joining(h))
	wantChanged(t, changed, bob)

	// In a new conversation, only keys that she has seen nowhere count.
	h, _ = bob2.commit(other, Proposal{
		Type: Create,
		Add:  []Add{alice.offer(false), newDevice(t, "carol").offer(false), newDevice(t, "dave").offer(false)},
	})
	wantChanged(t, alice.welcome(other, h), carol)
}
