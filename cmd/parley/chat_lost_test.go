package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client/e2ee"
)

func TestChatRevokesALostPhoneAndRestores(t *testing.T) {
	t.Parallel()
	s := newChatServer(t)
	ann, lost, _ := encryptedPair(s)
	lost.enters("/backup on", "/yes", "/devices")
	old := lost.matches(`\* recovery code: (\S+)`)[0]
	id := lost.matches(`\* device (\w+): .*this one`)[0]
	ann.enters("last minute")
	lost.sees("[ann] 3 ann: last minute")
	lost.leaves()

	phone, _ := s.device("bob")
	phone.matches(`\* if you have lost a device.*`)
	phone.enters("/revoke " + id)
	phone.matches(`\* your backup is kept.*`)
	phone.enters("/restore "+old[:len(old)-1], "/yes")
	// The last group is 25, and has two characters. If the code ends with a repeated character, the error names where that run starts.
	repeats := len(old) - len(strings.TrimRight(old, old[len(old)-1:]))
	phone.matches(fmt.Sprintf(`\* error: the code is mistyped or incomplete: check group %d,.*`, 25-(repeats+1)/4))
	groups := e2ee.GroupCode(old)
	phone.enters("/restore \u201c"+strings.ReplaceAll(strings.Join(groups[:12], " "), "-", "\u2013"), strings.Join(groups[12:], " ")+"\u201d.")
	if renewed := phone.matches(`\* recovery code: (\S+)`)[0]; renewed == old {
		t.Error("the recovery code is the old one")
	}
	phone.enters("/to ann", "/history")
	phone.sees("[ann] 2 ann: first")
	phone.sees("[ann] 3 ann: last minute")
	phone.fails("mistyped")
	ann.leaves()
}

func TestChatResendsToOneDeviceWhereItIsUnread(t *testing.T) {
	t.Parallel()
	s := newChatServer(t)
	ann, lost, _ := encryptedPair(s)
	lost.leaves()
	ann.enters("missed")
	ann.sees("[bob] 3 ann: missed ✓")
	phone, _ := s.device("bob")
	phone.enters("/devices")
	id := phone.matches(`\* device (\w+): .*this one`)[0]
	stranger, _ := s.device("bob")
	ann.matches(`\[bob\] not delivered: bob has several new devices.*`)
	ann.sees("[bob] device " + id + " of bob asks for 3")

	phone.enters("/to ann")
	ann.enters("later")
	ann.sees("[bob] 4 ✓✓ read, except 3", "[bob] 4 ann: later ✓✓ read")
	phone.enters("/to nobody") // this closes the conversation
	phone.matches(`\* error: .*unknown_user.*`)
	ann.enters("/verify bob", "/resend bob", "/resend bob "+id)
	ann.matches(`\* error: bob cannot be verified until they link or revoke device .*`)
	ann.matches(`\* error: name one device of bob .*`)
	phone.matches(`\[ann\] open(?s:.*)\n\[ann\] 1 unread`)
	if strings.Contains(ann.text(), "[bob] 3 ✓✓ read") {
		t.Errorf("read before bob opened the conversation:\n%s", ann.text())
	}
	phone.enters("/to ann")
	phone.matches(`\[ann\] open(?s:.*)\n\[ann\] open(?s:.*)\n\[ann\] 3 ann: missed`)
	ann.sees("[bob] 3 ✓✓ read")
	if strings.Contains(stranger.text(), "missed") {
		t.Errorf("the other device got the message:\n%s", stranger.text())
	}
	for _, k := range []*talker{ann, phone, stranger} {
		k.leaves()
	}
}

func TestChatMarksAResentMessageReadInTheOpenConversation(t *testing.T) {
	t.Parallel()
	s := newChatServer(t)
	ann, lost, _ := encryptedPair(s)
	lost.leaves()
	ann.enters("missed")
	ann.sees("[bob] 3 ann: missed ✓")
	phone, _ := s.device("bob")
	phone.enters("/to ann")
	ann.matches(`\[bob\] not delivered: .*`)
	ann.enters("later")
	ann.sees("[bob] 4 ✓✓ read, except 3", "[bob] 4 ann: later ✓✓ read")
	ann.enters("/resend bob")
	phone.sees("[ann] 3 ann: missed")
	ann.sees("[bob] 3 ✓✓ read")
	ann.leaves()
	phone.leaves()
}

func TestChatTellsApartDevicesWhoseIDsStartAlike(t *testing.T) {
	own, imitation := parley.DeviceID{1, 2, 3, 4, 5}, parley.DeviceID{1, 2, 3, 4, 6}
	byUser := map[string][]e2ee.ResendRequest{"bob b": {{User: "bob b", Device: own}, {User: "bob b", Device: imitation}}}
	for _, argument := range []string{"bob b", "bob b 01020304", "bob b ff"} {
		if _, err := chatChooseRequest(byUser, argument); err == nil || !strings.Contains(err.Error(), "0102030405000000") {
			t.Errorf("/resend %s: %v", argument, err)
		}
	}
	if r, err := chatChooseRequest(byUser, "bob b 0102030405"); err != nil || r.Device != own {
		t.Errorf("chose %v, %v", r.Device, err)
	}
}

func TestChatSendsNoPartOfARecoveryCode(t *testing.T) {
	groups := e2ee.GroupCode("PARLEY-RECOVERY-" + strings.Repeat("A", 32) + "-AGE-SECRET-KEY-1" + strings.Repeat("Q", 58))
	whole := strings.Join(groups, " ")
	for _, lines := range [][]string{
		{"my code: \u201c" + strings.ReplaceAll(whole, "-", "\u2013") + "\u201d"},
		{"\ufeff/restore " + whole},
		{"* recovery code: " + strings.Join(groups[:5], " "), strings.Join(groups[5:], " ")},
	} {
		s := newChatSession(nil, 0) // sending would need a client
		for _, line := range lines {
			if err := s.do(line); err == nil || !strings.Contains(err.Error(), "that is a recovery code") {
				t.Errorf("%q: %v", line, err)
			}
		}
	}
	if chatIsSecret("Parley recovery worked for me") {
		t.Error("an ordinary sentence counts as a code")
	}
}

func TestChatScriptOpensAGroupBeforeItsSync(t *testing.T) {
	t.Parallel()
	s := newChatServer(t)
	first := startTalker(t, chatFlags{as: "ann", url: s.url()})
	first.enters("/group hikers", "first")
	first.matches(`\[hikers\] \d+ ann: first.*`)
	second := startTalker(t, chatFlags{as: "ann", url: s.url()})
	second.enters("/to hikers", "second")
	second.leaves()
	first.matches(`\[hikers\] \d+ ann: second.*`)
	first.leaves()
}
