package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/client/e2ee"
)

const chatLock = "🔒"

// errNoKeyStore explains why there is no encryption without --store. Every run would be another
// device, which changes the user's safety numbers and takes its messages with it.
var errNoKeyStore = errors.New("end-to-end encryption needs --store DIRECTORY to keep this device's keys")

// chatEncryption is what was last shown about a conversation's encryption.
type chatEncryption struct {
	noticed map[string]time.Time // the newest device change by user
	absent  string               // the line about members without a device
	numbers map[string]string    // safety numbers by user

	requests   map[string][]e2ee.ResendRequest // resends that need approval, by user
	unverified string                          // the list of unverified devices
}

func (x *chatEncryption) markShown(n e2ee.Notice) {
	if x.noticed == nil {
		x.noticed = make(map[string]time.Time)
	}
	if n.At.After(x.noticed[n.User]) {
		x.noticed[n.User] = n.At
	}
}

// chatPrompt names a conversation in the prompt. A title cannot fake the lock.
func chatPrompt(v client.Conversation) string {
	name := strings.ReplaceAll(chatName(v), chatLock, "")
	if v.EncryptedSince > 0 {
		return chatLock + " " + name
	}
	return name
}

// text is chatText, or says why this device cannot decrypt a message.
func (s *chatSession) text(v client.Conversation, m *client.Message) string {
	switch {
	case m.Deleted:
	case m.Unreadable == client.UnreadableHistory:
		return "(encrypted before this device joined)"
	case m.Unreadable == client.UnreadableWaiting:
		return "(waiting for this message)"
	case m.Unreadable != "":
		return "(cannot be decrypted)"
	case s.keys == nil && m.Kind == parley.KindCiphertext && v.EncryptedSince > 0 && m.Seq > v.EncryptedSince:
		return "(encrypted; reading it needs --store)"
	case m.Seq < v.EncryptedSince && m.Poll() != nil:
		poll := m.Poll()
		poll.Closed = true // turning on encryption ends all earlier polls
		return chatPoll(poll) + chatMore(m)
	}
	return chatText(m)
}

// explain replaces the error for writing to an encrypted conversation without keys.
func (s *chatSession) explain(err error) error {
	if s.keys == nil && errors.Is(err, parley.Encrypted) {
		return errNoKeyStore
	}
	return err
}

// failWithoutKeys fails a script whose line was not sent because it has no keys.
func (s *chatSession) failWithoutKeys(err error) error {
	if errors.Is(s.explain(err), errNoKeyStore) {
		_ = s.fail(errNoKeyStore)
	}
	return err
}

// safety runs /safety or /verify.
func (s *chatSession) safety(ctx context.Context, command, user string) error {
	switch {
	case s.keys == nil:
		return errNoKeyStore
	case user == "":
		return fmt.Errorf("usage: %s USER", command)
	}
	number, err := s.keys.SafetyNumber(s.open, user)
	if err == nil && s.online {
		// A device may have logged out unnoticed, and then the two users would see different numbers.
		if err := s.keys.Wait(ctx, s.open); err != nil {
			s.say(fmt.Errorf("the safety number may be outdated: %w", err))
		}
		number, err = s.keys.SafetyNumber(s.open, user)
	}
	switch {
	case errors.Is(err, e2ee.ErrNotEncrypted):
		return errors.New("the conversation is not encrypted; /encrypt turns encryption on")
	case errors.Is(err, e2ee.ErrNoKeys):
		return fmt.Errorf("no safety number yet: %s or this device has no keys in the conversation", user)
	case err != nil:
		return err
	}
	obstacle, err := s.unverifiable(user)
	if err != nil {
		return err
	}
	x := &s.of(s.open).encryption
	if command == "/verify" {
		if shown := x.numbers[user]; shown != "" && shown != number {
			return fmt.Errorf("the safety number has changed since it was shown; compare it again with /safety %s", user)
		}
		if obstacle != "" {
			return errors.New(obstacle)
		}
		if err := s.keys.Verify(s.open, user, number); err != nil {
			return err
		}
	}
	verified, err := s.keys.Verified(s.open, user)
	if err != nil {
		return err
	}
	if x.numbers == nil {
		x.numbers = make(map[string]string)
	}
	x.numbers[user] = number
	if command == "/safety" && obstacle == "" {
		s.picture(e2ee.SafetyCode(number))
	}
	line := fmt.Sprintf("[%s] safety number with %s:", s.name(s.open), user)
	for digits := range slices.Chunk([]byte(number), 5) {
		line += " " + string(digits)
	}
	if verified {
		s.print(line + " (verified)")
	} else {
		s.print(line + " (not verified)")
	}
	if v, err := s.c.Conversation(s.open); err == nil {
		x.unverified = "" // repeat them, because they are part of the number
		s.showUnverified(v)
	}
	if obstacle != "" {
		s.print("* " + obstacle)
	}
	return nil
}

// unverifiable returns why a member of the open conversation cannot be verified, if that is so.
func (s *chatSession) unverifiable(user string) (string, error) {
	status, err := s.keys.Status(s.open)
	for _, d := range status.Unverified {
		if d.User == user {
			return fmt.Sprintf("%s cannot be verified until they link or revoke device %s: the numbers would match even if it were someone else's",
				user, chatDeviceID(d.ID)), nil
		}
	}
	return "", err
}

// encrypt turns encryption on. If that fails it closes the conversation, so that the lines that
// follow are not sent as plaintext.
func (s *chatSession) encrypt(ctx context.Context, argument string) error {
	var err error
	switch {
	case s.keys == nil:
		err = errNoKeyStore
	case argument != "":
		err = errors.New("usage: /encrypt, without arguments")
	default:
		err = s.c.Describe(ctx, s.open, client.GroupChange{Encrypt: true})
	}
	if err != nil {
		s.closeOpen()
		return fmt.Errorf("%w; no conversation is open", err)
	}
	s.print("[" + s.name(s.open) + "] " + chatLock + " end-to-end encrypted")
	return nil
}

// showLock says that a conversation that was just opened is encrypted.
func (s *chatSession) showLock(v client.Conversation) {
	if v.EncryptedSince == 0 {
		return
	}
	s.print("[" + chatName(v) + "] " + chatLock + " end-to-end encrypted")
	if s.keys == nil {
		s.say(errNoKeyStore)
	}
	x := &s.of(v.ID).encryption
	x.requests, x.unverified = nil, ""
	s.showUnverified(v)
	s.showRequests(v)
}

// showUnverified lists the devices that no account key vouches for, if that has changed.
func (s *chatSession) showUnverified(v client.Conversation) {
	if s.keys == nil || v.EncryptedSince == 0 || v.Left {
		return
	}
	status, err := s.keys.Status(v.ID)
	if s.say(err); err != nil || !status.Joined {
		return
	}
	var devices []string
	for _, d := range status.Unverified {
		devices = append(devices, d.User+" "+chatDeviceID(d.ID))
	}
	slices.Sort(devices)
	if status.Strangers > 0 {
		devices = append(devices, fmt.Sprintf("%d of users who are not members", status.Strangers))
	}
	if x, list := &s.of(v.ID).encryption, strings.Join(devices, ", "); list != x.unverified {
		x.unverified = list
		s.print("[" + chatName(v) + "] unverified devices: " + cmp.Or(list, "none"))
	}
}

// notices returns the stored device changes of a conversation.
func (s *chatSession) notices(v client.Conversation) []e2ee.Notice {
	if s.keys == nil || v.EncryptedSince == 0 {
		return nil
	}
	notices, err := s.keys.Notices(v.ID)
	s.say(err)
	return notices
}

// useKeys enables encryption, and leaves the device changes of earlier runs to /history.
func (s *chatSession) useKeys(keys *e2ee.Encryption) error {
	s.keys = keys
	for _, v := range s.c.Conversations() {
		if keys == nil || v.EncryptedSince == 0 {
			continue
		}
		notices, err := keys.Notices(v.ID)
		if err != nil {
			return err
		}
		for _, n := range notices {
			s.of(v.ID).encryption.markShown(n)
		}
	}
	return nil
}

func (s *chatSession) showNewNotices(v client.Conversation) {
	for _, n := range s.notices(v) {
		if n.At.After(s.of(v.ID).encryption.noticed[n.User]) {
			s.showNotice(v, n)
		}
	}
}

func (s *chatSession) showNotice(v client.Conversation, n e2ee.Notice) {
	s.of(v.ID).encryption.markShown(n)
	switch own, identity := n.User == s.c.User(), n.Kind == e2ee.NoticeIdentity; {
	case own && identity:
		s.print("[" + chatName(v) + "] another device gave you a new identity; check /devices and /account")
	case own:
		s.print("[" + chatName(v) + "] your devices changed; /devices lists them")
	case identity:
		s.print(fmt.Sprintf("[%s] %s has a new identity; check /safety %[2]s", chatName(v), n.User))
	default:
		s.print(fmt.Sprintf("[%s] %s's devices changed; check /safety %[2]s", chatName(v), n.User))
	}
}

// showAbsent names the members who have no device in the group: when drafts wait for them, and
// when a message was just sent without them.
func (s *chatSession) showAbsent(id parley.ConversationID, sent bool) {
	v, err := s.c.Conversation(id)
	if err != nil || s.keys == nil || v.EncryptedSince == 0 {
		return
	}
	status, err := s.keys.Status(id)
	s.say(err)
	users, line := strings.Join(status.WaitingFor, ", "), ""
	switch all := len(status.WaitingFor) >= v.Present-1; {
	case users == "":
	case all && status.HoldsDrafts && slices.ContainsFunc(s.c.Drafts(id), func(d client.Draft) bool { return d.Status == client.Queued }):
		line = "messages stay queued until a device with encryption signs in: " + users
	case !all && sent:
		line = "cannot read new messages without a device with encryption: " + users
	default:
		return
	}
	if x := &s.of(id).encryption; line != x.absent {
		x.absent = line
		if line != "" {
			s.print("[" + chatName(v) + "] " + line)
		}
	}
}
