package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
)

// do does what was typed.
func (s *chatSession) do(line string) error {
	line = strings.TrimSpace(line)
	words := strings.Fields(line)
	if len(words) == 0 {
		return nil
	}
	if taken, err := s.answer(line); taken {
		return err
	}
	if !strings.HasPrefix(line, "/") || strings.HasPrefix(line, "//") {
		if chatIsSecret(line) {
			return s.refuseSecret(line)
		}
		return s.send(strings.TrimPrefix(line, "/"))
	}
	ctx, cancel := context.WithTimeout(s.ctx, chatCallMax)
	defer cancel()
	rest := words[1:]
	switch words[0] {
	case "/to", "/group", "/join":
		s.closeOpen()
	case "/add", "/leave", "/history", "/retry", "/rename", "/encrypt", "/safety", "/verify", "/resend",
		"/pins", "/poll", "/preview", "/threads":
		if s.open.IsZero() {
			return errNothingOpen
		}
	}
	switch words[0] {
	case "/help":
		for line := range strings.SplitSeq(chatCommands, "\n") {
			s.print("* " + strings.TrimSpace(line))
		}
		return nil
	case "/quit":
		return errQuit
	case "/to":
		return s.toOnceKnown(strings.Join(rest, " "))
	case "/group":
		if len(rest) == 0 {
			return errors.New("usage: /group TITLE USER...") //nolint:staticcheck // the dots mean more users
		}
		v, err := s.c.CreateGroup(ctx, rest[0], rest[1:]...)
		if err != nil {
			return err
		}
		return s.enter(v)
	case "/add":
		return s.c.AddMembers(ctx, s.open, rest...)
	case "/leave":
		return s.c.Leave(ctx, s.open)
	case "/list":
		s.list()
		return nil
	case "/history":
		return s.history(ctx, rest)
	case "/search", "/find":
		return s.search(ctx, words[0], strings.Join(rest, " "))
	case "/more":
		return s.showHits(ctx)
	case "/retry":
		return s.retry()
	case "/rename":
		return s.c.Rename(ctx, s.open, strings.Join(rest, " "))
	case "/who":
		return s.who(ctx)
	case "/devices":
		return s.devices(ctx)
	case "/revoke":
		return s.revoke(ctx, strings.Join(rest, ""))
	case "/edit", "/delete", "/react", "/reply", "/pin", "/unpin", "/vote", "/close-poll", "/thread", "/follow", "/unfollow":
		return s.amend(ctx, words[0], rest)
	case "/pins":
		return s.showPins(ctx)
	case "/poll":
		return s.sendPoll(strings.Join(rest, " "))
	case "/preview":
		return s.sendWithPreview(ctx, rest)
	case "/threads":
		return s.showThreads(ctx)
	case "/encrypt":
		return s.encrypt(ctx, strings.Join(rest, " "))
	case "/safety", "/verify":
		return s.safety(ctx, words[0], strings.Join(rest, " "))
	case "/resend":
		return s.resend(ctx, strings.Join(rest, " "))
	case "/account", "/link", "/backup", "/restore", "/reset-identity", "/logout":
		return s.accountError(s.account(ctx, words[0], strings.Join(rest, " ")))
	case "/yes", "/no":
		return errors.New("there is no question to answer")
	case "/cancel":
		return s.cancelJob()
	case "/invite":
		return s.invite(ctx)
	case "/join":
		return s.join(ctx, strings.Join(rest, ""))
	}
	return fmt.Errorf("unknown command %s; /help lists the commands", words[0])
}

func (s *chatSession) send(text string) error {
	if err := s.openToAnswer(); err != nil {
		return err
	}
	s.of(s.open)
	_, err := s.c.SendText(s.open, text)
	s.showAbsent(s.open, false)
	return err
}

// enter shows a conversation, and takes what is typed to it.
func (s *chatSession) enter(v client.Conversation) error {
	s.open = v.ID
	s.watchOpen()
	s.of(v.ID).unread, s.of(v.ID).skipped = 0, false
	s.title(chatPrompt(v))
	s.print("[" + chatName(v) + "] open")
	s.showLock(v)
	if v.Unread() > 0 {
		ctx, cancel := context.WithTimeout(s.ctx, chatCallMax)
		defer cancel()
		if err := s.showUnseen(ctx, v); err != nil {
			return err
		}
		if n := v.Counts.Unread(); n > 0 {
			if v.HasThreads { // thread-only replies are among them, and do not count
				n = max(n, uint64(v.Last-v.Marks.Read))
			}
			s.say(s.history(ctx, []string{strconv.FormatUint(min(n, client.MessagesMax), 10)}))
		}
	}
	if err := s.showUnreadThreads(v); err != nil {
		return err
	}
	return s.c.MarkRead(v.ID, 0)
}

func (s *chatSession) list() {
	for _, v := range s.c.Conversations() {
		if !v.Left {
			s.print(fmt.Sprintf("[%s] %d unread%s", chatName(v), v.Unread(), chatUnreadThreads(v)))
		}
	}
}

// history shows the last messages of what is open.
func (s *chatSession) history(ctx context.Context, words []string) error {
	n := uint64(20)
	if len(words) > 0 {
		var err error
		n, err = strconv.ParseUint(words[0], 10, 16)
		if err != nil || n == 0 {
			return errors.New("usage: /history [N]")
		}
	}
	v, err := s.c.Conversation(s.open)
	if err != nil || v.Last == 0 {
		return err
	}
	from := v.Last - min(v.Last-1, parley.Seq(min(n, client.MessagesMax))-1)
	messages, err := s.c.History(ctx, s.open, parley.SeqRange{From: from, To: v.Last})
	if err != nil {
		return err
	}
	notices := s.notices(v)
	for i := range messages {
		s.message(v, &messages[i])
		for _, n := range notices {
			if n.After == messages[i].Seq {
				s.showNotice(v, n)
			}
		}
	}
	return nil
}

// retry sends the failed drafts of what is open again.
func (s *chatSession) retry() error {
	for _, d := range s.c.Drafts(s.open) {
		if d.Status == client.Failed {
			if _, err := s.c.Resend(d.ID); err != nil {
				return err
			}
		}
	}
	return nil
}
