package chat

import "testing"

// TestWhoHidesReadsIsKnownAgain looks after a change, after its replay, and after its row
// was read from the disk.
func TestWhoHidesReadsIsKnownAgain(t *testing.T) {
	w := open(t, Options{})
	ann, bob, carl := w.user("ann"), w.user("bob"), w.user("carl")
	hidden := func(when string, want bool) {
		t.Helper()
		if w.ReadsHidden(ann.User, bob.User) != want || w.ReadsHidden(bob.User, ann.User) != want || w.ReadsHidden(ann.User, carl.User) {
			t.Errorf("%s: what bob has read is hidden %v from ann; want %v, and nothing between ann and carl", when, !want, want)
		}
	}
	hidden("at first", false)
	hide, show := true, false
	_, err := w.SetProfile(t.Context(), bob.Identity, ProfileChange{HideReads: &hide})
	w.check(err)
	hidden("once he hides it", true)
	w.restart()
	hidden("after a replay", true)
	w.flush()
	w.restart()
	hidden("after a start from the disk", true)
	_, err = w.SetProfile(t.Context(), bob.Identity, ProfileChange{HideReads: &show})
	w.check(err)
	hidden("once he shows it again", false)
}
