package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
)

// amend changes a message of what is open: the first word is its sequence.
func (s *chatSession) amend(ctx context.Context, command string, words []string) error {
	if command == "/reply" || command == "/react" {
		if err := s.openToAnswer(); err != nil {
			return err
		}
	}
	if s.open.IsZero() {
		return errNothingOpen
	}
	if len(words) == 0 {
		return fmt.Errorf("usage: %s N …, where N is the number shown before the message", command)
	}
	n, err := strconv.ParseUint(words[0], 10, 64)
	if err != nil || n == 0 {
		return fmt.Errorf("%s is not a message number", words[0])
	}
	seq, rest := parley.Seq(n), strings.Join(words[1:], " ")
	switch command {
	case "/delete":
		return s.c.Delete(ctx, s.open, seq)
	case "/react":
		return s.c.React(ctx, s.open, seq, rest)
	case "/pin", "/unpin":
		return s.c.PinMessage(ctx, s.open, seq, command == "/pin")
	case "/vote":
		return s.vote(ctx, seq, words[1:])
	case "/close-poll":
		return s.c.ClosePoll(ctx, s.open, seq)
	case "/follow", "/unfollow":
		return s.follow(ctx, seq, command == "/follow")
	case "/thread":
		if rest == "" {
			return s.showThreadOf(ctx, seq)
		}
		return s.sendWith(rest, client.Extras{Thread: seq, ThreadOnly: true})
	}
	if rest == "" {
		return fmt.Errorf("usage: %s %d TEXT", command, n)
	}
	if command == "/edit" {
		return s.c.EditText(ctx, s.open, seq, rest)
	}
	return s.sendWith(rest, client.Extras{ReplyTo: seq})
}

// lookUp returns a message of the open conversation, or the zero value if the user cannot see it.
func (s *chatSession) lookUp(ctx context.Context, seq parley.Seq) (client.Message, error) {
	messages, err := s.c.History(ctx, s.open, parley.SeqRange{From: seq, To: seq})
	if err != nil || len(messages) == 0 {
		return client.Message{}, err
	}
	return messages[0], nil
}

func (s *chatSession) sendWith(text string, extras client.Extras) error {
	if chatIsSecret(text) {
		return s.refuseSecret(text)
	}
	s.of(s.open)
	_, err := s.c.SendWith(s.open, parley.KindText, []byte(text), extras)
	return err
}

func (s *chatSession) showPins(ctx context.Context) error {
	pins, err := s.c.PinnedMessages(ctx, s.open)
	if err != nil {
		return err
	}
	s.print(fmt.Sprintf("* pinned messages: %d", len(pins)))
	return s.showListed(pins...)
}

// showListed prints messages of the open conversation that a command has asked for.
func (s *chatSession) showListed(messages ...client.Message) error {
	v, err := s.c.Conversation(s.open)
	if err != nil {
		return err
	}
	for i := range messages {
		m := &messages[i]
		s.print(fmt.Sprintf("* [%s] %d %s: %s", chatName(v), m.Seq, chatFrom(m), chatClean(s.text(v, m))))
	}
	return nil
}

// amended shows messages that were changed.
func (s *chatSession) amended(v client.Conversation, e client.Amended) {
	for i := range e.Messages {
		m := &e.Messages[i]
		s.of(v.ID).onScreen = true
		if line, changed := s.noteLine(v, m); changed {
			s.print(line)
		}
	}
	s.markSeen(v, e.Messages)
}

// chatLinesMax limits the printed lines that are remembered for a conversation.
const chatLinesMax = 200

// noteLine returns a message's line, and whether it differs from its previous one. The client can report
// one change several times, because it is both pushed and fetched.
func (s *chatSession) noteLine(v client.Conversation, m *client.Message) (line string, changed bool) {
	x := s.of(v.ID)
	line = fmt.Sprintf("[%s] %d %s: %s", chatName(v), m.Seq, chatFrom(m), chatClean(s.text(v, m)))
	changed = x.lines[m.Seq] != line
	if x.lines == nil || len(x.lines) == chatLinesMax {
		x.lines = make(map[parley.Seq]string)
	}
	x.lines[m.Seq] = line
	return line, changed
}

// chatMore is what there is to a message besides what it says.
func chatMore(m *client.Message) string {
	more := chatThread(m)
	if m.ReplyTo > 0 && m.ReplyTo != m.Thread {
		more += fmt.Sprintf(" (answers %d)", m.ReplyTo)
	}
	if m.Forwarded {
		more += " (forwarded)"
	}
	if m.MentionsEveryone {
		more += " (mentions everyone)"
	}
	more += chatCard(m)
	if m.Pinned() {
		more += " (pinned)"
	}
	if !m.EditedAt.IsZero() {
		more += " (edited)"
	}
	for _, r := range m.Reactions {
		more += fmt.Sprintf(" %s %d", r.Emoji, r.Count)
	}
	return more
}

// invite makes a code for what is open.
func (s *chatSession) invite(ctx context.Context) error {
	if s.open.IsZero() {
		return errNothingOpen
	}
	i, err := s.c.Invite(ctx, s.open, time.Time{}, 0)
	if err != nil {
		return err
	}
	s.print("[" + s.name(s.open) + "] join by " + i.Code)
	return nil
}

// join comes by a code, and opens what it leads to.
func (s *chatSession) join(ctx context.Context, code string) error {
	if code == "" {
		return errors.New("usage: /join CODE")
	}
	v, err := s.c.Join(ctx, code)
	if err != nil {
		return err
	}
	return s.enter(v)
}
