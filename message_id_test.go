package parley

import "testing"

// Applications store these IDs, so the derivation must never change.
func TestMessageID(t *testing.T) {
	c, err := ParseConversationID("3f2b8c1e-5a47-4d09-9b6e-0123456789ab")
	if err != nil {
		t.Fatal(err)
	}
	for seq, want := range map[Seq]string{
		1:         "3f2b8c1e-5a47-8d09-9b6e-0123456789aa",
		256:       "3f2b8c1e-5a47-8d09-9b6e-0123456788ab",
		1<<40 - 1: "3f2b8c1e-5a47-8d09-9b6e-01dcba987654",
	} {
		if got := MessageIDOf(c, seq).String(); got != want {
			t.Errorf("message %d has ID %s, want %s", seq, got, want)
		}
	}
}
