package main

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/client/e2ee"
)

// chatSeqsMax limits the message numbers in one line.
const chatSeqsMax = 10

func chatSeqs(seqs []parley.Seq) string {
	var numbers []string
	for _, seq := range seqs[:min(len(seqs), chatSeqsMax)] {
		numbers = append(numbers, fmt.Sprint(seq))
	}
	text := strings.Join(numbers, ", ")
	if len(seqs) > chatSeqsMax {
		text += fmt.Sprintf(" and %d more", len(seqs)-chatSeqsMax)
	}
	return text
}

// showUnseen prints the first of the resent messages that are unread although the read mark has passed them.
func (s *chatSession) showUnseen(ctx context.Context, v client.Conversation) error {
	room := parley.Seq(client.MessagesMax)
	for _, r := range v.Unseen {
		if room == 0 {
			break
		}
		r.To = min(r.To, r.From+room-1)
		room -= r.To - r.From + 1
		messages, err := s.c.History(ctx, v.ID, r)
		if err != nil {
			return err
		}
		for i := range messages {
			s.message(v, &messages[i])
		}
	}
	return nil
}

// markSeen marks the resent ones of some printed messages as read, if their conversation is open.
func (s *chatSession) markSeen(v client.Conversation, printed []client.Message) {
	last := parley.Seq(0)
	for i := range printed {
		if seq := printed[i].Seq; slices.ContainsFunc(v.Unseen, func(r parley.SeqRange) bool { return r.Contains(seq) }) {
			last = max(last, seq)
		}
	}
	if s.of(v.ID).skipped {
		last = min(last, v.Marks.Read)
	}
	if last > 0 && v.ID == s.open {
		s.say(s.c.MarkRead(v.ID, last))
	}
}

// requests returns the requests that need approval, by user.
func (s *chatSession) requests(id parley.ConversationID) (map[string][]e2ee.ResendRequest, error) {
	all, err := s.keys.ResendRequests(id)
	byUser := make(map[string][]e2ee.ResendRequest)
	for _, r := range all {
		byUser[r.User] = append(byUser[r.User], r)
	}
	return byUser, err
}

// chatRequester returns the start of a requesting device's ID, or all of it if another's starts alike.
func chatRequester(r e2ee.ResendRequest, all []e2ee.ResendRequest) string {
	short := chatDeviceID(r.Device)
	if slices.ContainsFunc(all, func(o e2ee.ResendRequest) bool { return o.Device != r.Device && chatDeviceID(o.Device) == short }) {
		return hex.EncodeToString(r.Device[:])
	}
	return short
}

// showRequests prints the resends that wait for approval, unless they were the last ones shown.
func (s *chatSession) showRequests(v client.Conversation) {
	if s.keys == nil || v.EncryptedSince == 0 || v.Left {
		return
	}
	byUser, err := s.requests(v.ID)
	s.say(err)
	x := &s.of(v.ID).encryption
	same := func(a, b e2ee.ResendRequest) bool { return a.Device == b.Device && slices.Equal(a.Seqs, b.Seqs) }
	for user, asking := range byUser {
		if slices.EqualFunc(asking, x.requests[user], same) {
			continue
		}
		if len(asking) == 1 {
			s.print(fmt.Sprintf("[%s] not delivered: %s has a new device; /resend %[2]s sends it %s", chatName(v), user, chatSeqs(asking[0].Seqs)))
		} else {
			s.print(fmt.Sprintf("[%s] not delivered: %s has several new devices; ask which is theirs, then /resend %[2]s DEVICE", chatName(v), user))
		}
		for _, r := range asking {
			s.print(fmt.Sprintf("[%s] device %s of %s asks for %s", chatName(v), chatRequester(r, asking), user, chatSeqs(r.Seqs)))
		}
	}
	x.requests = byUser
}

// chatChooseRequest finds the one request that the argument of /resend names: a user, and perhaps the start of a device's ID.
func chatChooseRequest(byUser map[string][]e2ee.ResendRequest, argument string) (e2ee.ResendRequest, error) {
	user, prefix := argument, ""
	if i := strings.LastIndexByte(argument, ' '); i >= 0 && byUser[argument] == nil { // a user's name can have spaces
		user, prefix = argument[:i], strings.ToLower(argument[i+1:])
	}
	asking := byUser[user]
	if len(asking) == 0 {
		return e2ee.ResendRequest{}, fmt.Errorf("%s is not waiting for your approval in this conversation", user)
	}
	var matching []e2ee.ResendRequest
	var ids []string
	for _, r := range asking {
		ids = append(ids, chatRequester(r, asking))
		if strings.HasPrefix(hex.EncodeToString(r.Device[:]), prefix) {
			matching = append(matching, r)
		}
	}
	if len(matching) != 1 {
		return e2ee.ResendRequest{}, fmt.Errorf("name one device of %s with /resend %[1]s DEVICE; these are asking: %s",
			user, strings.Join(ids, ", "))
	}
	return matching[0], nil
}

// resend approves one device's request in the open conversation.
func (s *chatSession) resend(ctx context.Context, argument string) error {
	switch {
	case s.keys == nil:
		return errNoKeyStore
	case argument == "":
		return errors.New("usage: /resend USER [DEVICE]")
	}
	_, err := s.requests(s.open)
	if errors.Is(err, e2ee.ErrNotEncrypted) {
		return errors.New("the conversation is not encrypted; /retry resends failed messages")
	}
	if err := s.keys.Wait(ctx, s.open); err != nil { // a script has not seen the requests yet
		return err
	}
	byUser, err := s.requests(s.open)
	if err != nil {
		return err
	}
	r, err := chatChooseRequest(byUser, argument)
	if err != nil {
		return err
	}
	if err := s.keys.ApproveResendTo(ctx, s.open, r.User, r.Device); err != nil {
		return err
	}
	s.print(fmt.Sprintf("[%s] resending to %s: %s", s.name(s.open), r.User, chatSeqs(r.Seqs)))
	return s.keys.Wait(ctx, s.open) // nor does it end before they are sent
}
