package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
)

func (s *chatSession) sendPoll(line string) error {
	parts := strings.Split(line, "|")
	if len(parts) == 1 {
		return errors.New("usage: /poll QUESTION | OPTION | OPTION")
	}
	for i := range parts {
		parts[i] = strings.TrimSpace(parts[i])
	}
	text, extras, err := client.PollMessage(client.NewPoll{Question: parts[0], Options: parts[1:]})
	if err != nil {
		return err
	}
	return s.sendWith(text, extras)
}

// vote takes the options as they are shown, from 1.
func (s *chatSession) vote(ctx context.Context, seq parley.Seq, words []string) error {
	m, err := s.lookUp(ctx, seq)
	if err != nil {
		return err
	}
	poll := m.Poll() // without one, Vote reports the cause
	var options []int
	for _, word := range words {
		n, err := strconv.Atoi(word)
		if err != nil || n < 1 || n > parley.PollOptionsMax {
			return fmt.Errorf("%s is not an option number", word)
		}
		if poll != nil && n > len(poll.Options) {
			return fmt.Errorf("the poll has no option %d; choose from 1 to %d", n, len(poll.Options))
		}
		options = append(options, n-1)
	}
	return s.c.Vote(ctx, s.open, seq, options...)
}

// sendWithPreview also sends the text if its link gives no preview.
func (s *chatSession) sendWithPreview(ctx context.Context, words []string) error {
	i := slices.IndexFunc(words, func(word string) bool {
		return strings.HasPrefix(word, "https://") || strings.HasPrefix(word, "http://")
	})
	if i < 0 {
		return errors.New("usage: /preview TEXT, where the text has an http or https link")
	}
	var extras client.Extras
	preview, err := s.c.PreviewLink(ctx, s.open, strings.TrimRight(words[i], ".,;:!?"), client.PreviewOptions{})
	if err == nil {
		extras.Card, err = preview.Card()
	}
	if err != nil {
		s.print("* no preview: " + strings.TrimPrefix(err.Error(), "client: "))
	}
	return s.sendWith(strings.Join(words, " "), extras)
}

// chatPoll returns a poll with its totals as one line.
func chatPoll(p *client.Poll) string {
	parts := []string{p.Question}
	for i, option := range p.Options {
		part := fmt.Sprintf("%d. %s: %d", i+1, option.Text, option.Count)
		if option.Mine {
			part += " (yours)"
		}
		parts = append(parts, part)
	}
	notes := []string{"poll"}
	if p.MaxChoices > 1 {
		notes = append(notes, fmt.Sprintf("choose up to %d", p.MaxChoices))
	}
	if p.Anonymous {
		notes = append(notes, "names are hidden")
	}
	pastDeadline := !p.Closes.IsZero() && time.Now().After(p.Closes)
	if p.Closed || pastDeadline {
		notes = append(notes, "closed")
	}
	if p.Incomplete {
		notes = append(notes, "this device lacks some votes")
	}
	return strings.Join(parts, " | ") + " (" + strings.Join(notes, ", ") + ")"
}

// chatCard describes a card other than a poll.
func chatCard(m *client.Message) string {
	if link := m.Link(); link != nil {
		return fmt.Sprintf(" (%s: %s)", link.Host(), link.Title)
	}
	if call := m.CallSummary(); call != "" {
		return " (" + call + ")"
	}
	if m.Card == "" || m.Poll() != nil || m.CardType() == "call" {
		return ""
	}
	return " (card " + m.CardType() + ")"
}
