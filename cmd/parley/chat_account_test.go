package main

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/test/testenv"
)

// device starts parley chat with a new store, and waits until the server has its keys.
func (s *chatServer) device(user string) (k *talker, store string) {
	store = s.t.TempDir()
	k = startTalker(s.t, chatFlags{as: user, url: s.url(), store: store})
	k.enters("/account")
	k.matches(`\* backup: .*`)
	return k, store
}

func (k *talker) enters(lines ...string) {
	k.t.Helper()
	for _, line := range lines {
		k.types(line)
	}
}

// fails ends the input, and expects an error.
func (k *talker) fails(cause string) {
	k.t.Helper()
	_ = k.in.Close()
	if err := <-k.done; err == nil || !strings.Contains(err.Error(), cause) {
		k.t.Errorf("ended with %v, want %q", err, cause)
	}
}

// lacks checks that a text was not shown so far.
func (k *talker) lacks(text string) {
	k.t.Helper()
	if strings.Contains(k.text(), text) {
		k.t.Errorf("%q was shown:\n%s", text, k.text())
	}
}

// encryptedPair returns ann's and bob's first devices, after bob has read message 2 from ann.
func encryptedPair(s *chatServer) (ann, bob *talker, bobStore string) {
	ann, _ = s.device("ann")
	bob, bobStore = s.device("bob")
	bob.enters("/to ann")
	bob.sees("[ann] open")
	ann.enters("/to bob", "/encrypt", "first")
	bob.sees("[ann] 2 ann: first")
	ann.ticked("bob", "2 ann: first", "✓✓ read")
	return ann, bob, bobStore
}

func TestChatResendsAfterLoggingOut(t *testing.T) {
	t.Parallel()
	s := newChatServer(t)
	ann, bob, store := encryptedPair(s)
	bob.enters("/logout", "yes", "/no", "/logout", "/yes")
	bob.sees("* error: not sent: answer the question with /yes or /no first")
	bob.sees("* logged out")
	bob.leaves()
	if left := chatMust(os.ReadDir(store))(t); len(left) > 0 {
		t.Errorf("the store still has %v", left)
	}
	ann.enters("second")
	ann.sees("[bob] 3 ann: second ✓")

	bob, _ = s.device("bob")
	bob.enters("/to ann", "/history")
	bob.sees("[ann] 3 ann: (waiting for this message)")
	ann.sees("[bob] bob has a new identity; check /safety bob")
	ann.sees("[bob] not delivered: bob has a new device; /resend bob sends it 3")
	if strings.Contains(ann.text(), "[bob] 3 ✓✓") {
		t.Errorf("a message that bob cannot read has a tick:\n%s", ann.text())
	}
	ann.enters("/resend cat", "/resend bob")
	ann.sees("* error: cat is not waiting for your approval in this conversation")
	bob.sees("[ann] 3 ann: second")
	ann.sees("[bob] 3 ✓✓ read")

	err := chatRun(t.Context(), chatFlags{as: "ann", url: s.url(), to: "bob", wait: time.Minute}, strings.NewReader("hello\n"), io.Discard)
	if !errors.Is(err, errNoKeyStore) {
		t.Errorf("a script without --store ended with %v", err)
	}
	ann.leaves()
	bob.leaves()
}

func TestChatLinksBacksUpAndRevokes(t *testing.T) {
	t.Parallel()
	s := newChatServer(t)
	ann, bob, _ := encryptedPair(s)
	bob.enters("/backup on", "/yes")
	bob.sees("* uploaded 1 of 1 messages")
	old := bob.matches(`\* recovery code: (\S+)`)[0]

	laptop, _ := s.device("bob")
	laptop.sees(chatUnlinked)
	laptop.enters("/to ann", "/link")
	code := laptop.matches(`\* link code: (\S+)`)[0]
	if len(code) != chatLinkCode.length || len(old) != chatRecoveryCode.length {
		t.Fatalf("the codes have %d and %d characters", len(code), len(old))
	}
	id := ann.matches(`\[bob\] unverified devices: bob (\w+)`)[0]
	ann.enters("/link "+code, old)
	ann.sees("* error: the link code belongs to another user")
	ann.matches(`\* error: not sent: that is a recovery code.*`)
	bob.enters("/link "+strings.ToLower(code[:70]), code[70:100]+" "+code[100:140], code[140:], "/yes")
	bob.sees("* device " + id + ": linked")
	laptop.sees("* linked: your history is on this device")
	laptop.matches(`\* imported \d+ of \d+ messages`)
	laptop.enters("/history")
	laptop.sees("[ann] 2 ann: first")
	ann.sees("[bob] unverified devices: none")

	bob.enters("/link "+code, "/revoke "+id)
	bob.matches(`\* error: the link code was already used.*`)
	recovery := bob.matches(`\* the backup was replaced.*(?s:.*)\n\* recovery code: (\S+)`)[0]
	testenv.Eventually(t, "the revoked device to exit", func() bool { return len(laptop.done) > 0 })
	laptop.fails(client.ErrRevoked.Error())
	bob.enters("/backup", "/logout", "/yes")
	bob.sees("* backup: up to date")
	bob.sees("* logged out")
	bob.fails("already used")
	bob.lacks("key store")

	phone, _ := s.device("bob")
	wrong := "A"
	if recovery[20] == 'A' {
		wrong = "B"
	}
	phone.enters("/restore "+old, "/restore "+recovery[:20]+wrong+recovery[21:], "/restore", recovery, "/to ann", "/history")
	phone.matches(`\* error: no backup for this code.*`)
	phone.matches(`\* error: the code is mistyped or incomplete.*`)
	phone.sees("* this device is linked, and can link others")
	phone.sees("[ann] 2 ann: first")
	phone.enters("/backup off", "/yes", "/reset-identity", "/yes")
	phone.sees("* backup: deleted")
	phone.sees("* you have a new identity")
	phone.fails("no backup")
	ann.fails("another user")
}

func TestChatTicksLeaveOutWhatAMemberLacks(t *testing.T) {
	var lines []string
	s := newChatSession(nil, time.Second)
	s.print = func(line string) { lines = append(lines, line) }
	v := client.Conversation{ID: parley.ConversationID{1}, Title: "bob"}
	s.noteOwn(v, 2)
	s.noteOwn(v, 5)
	v.Ticks = parley.Watermarks{Delivered: 5, Read: 5}
	for _, lacking := range [][]parley.SeqRange{{{From: 2, To: 5}}, {{From: 2, To: 2}}, {{From: 2, To: 2}}, nil, nil} {
		v.Lacking = lacking
		s.changed(v)
	}
	if want := []string{"[bob] 5 ✓✓ read, except 2", "[bob] 2 ✓✓ read"}; !slices.Equal(lines, want) {
		t.Errorf("printed %q, want %q", lines, want)
	}
}

func TestChatPrintsACauseOnce(t *testing.T) {
	log := chatMust(os.Create(filepath.Join(t.TempDir(), "log")))(t)
	defer func() { _ = log.Close() }()
	s := newChatSession(nil, time.Second)
	_ = s.fail(errNoKeyStore)
	if err := chatOnce(errors.Join(s.failure, nil), log, log); err == nil || strings.Contains(err.Error(), "--store") {
		t.Errorf("with one file for output and errors: %v", err)
	}
	if err := chatOnce(s.failure, io.Discard, log); !errors.Is(err, errNoKeyStore) {
		t.Errorf("with two: %v", err)
	}
}

func TestChatQRStartsWithItsMarginAndFinderPattern(t *testing.T) {
	rows := chatMust(chatQR(strings.Repeat("A", chatLinkCode.length)))(t)
	if len(rows) != 27 || rows[1] != strings.Repeat(" ", 53) || !strings.HasPrefix(rows[2], "    █▀▀▀▀▀█ ") {
		t.Errorf("drew\n%s", strings.Join(rows, "\n"))
	}
}
