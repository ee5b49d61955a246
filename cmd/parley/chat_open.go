package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
)

// This file decides where typed text goes. In doubt, nothing is sent.

// to opens a conversation by its ID, its peer or its title, in that order. The peer comes
// before the title because anybody can name a group after a user.
func (s *chatSession) to(name string) error {
	if name == "" {
		return errors.New("usage: /to NAME")
	}
	id, _ := parley.ParseConversationID(name) // zero for a name, which matches nothing
	var groups []client.Conversation
	for _, v := range s.c.Conversations() {
		switch {
		case v.Left:
		case v.ID == id, v.Peer() == name:
			return s.enter(v)
		case v.Kind != parley.Direct && v.Title == name:
			groups = append(groups, v)
		}
	}
	ctx, cancel := context.WithTimeout(s.ctx, chatCallMax)
	defer cancel()
	v, err := s.c.CreateDirect(ctx, name)
	switch {
	case err == nil:
		return s.enter(v)
	case len(groups) == 0, !chatNoDirect(err):
		return err
	case len(groups) == 1:
		return s.enter(groups[0])
	}
	var choices []string
	for i := range groups {
		choices = append(choices, fmt.Sprintf("%v (%d members)", groups[i].ID, groups[i].Present))
	}
	return fmt.Errorf("%d groups are titled %q; open one with /to ID: %s", len(groups), name, strings.Join(choices, ", "))
}

// chatNoDirect reports an error of CreateDirect after which the name is tried as a title: there is
// no such user, the client is offline, or only the backend may create conversations.
func chatNoDirect(err error) bool {
	return errors.Is(err, parley.UnknownUser) || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, parley.NotAllowed)
}

// closeOpen precedes every attempt to open a conversation. If the attempt fails, the lines
// meant for the new conversation must not go to the previous one.
func (s *chatSession) closeOpen() {
	s.open, s.explicit = parley.ConversationID{}, true
	s.title("")
}

// openToAnswer makes sure that a conversation is open. If the user has never named one, it
// opens the only one whose messages are on the screen.
func (s *chatSession) openToAnswer() error {
	if !s.open.IsZero() {
		return nil
	}
	if s.explicit {
		return errNothingOpen
	}
	var ids []parley.ConversationID
	var names []string
	for id, x := range s.shown {
		if x.onScreen {
			ids, names = append(ids, id), append(names, s.name(id))
		}
	}
	switch len(ids) {
	case 0:
		// The next lines of a script are no answers either, whatever arrives meanwhile.
		s.explicit = !s.tty
		return errNothingOpen
	case 1:
		v, err := s.c.Conversation(ids[0])
		if err != nil {
			return err
		}
		return s.enter(v)
	}
	slices.Sort(names)
	return fmt.Errorf("not sent: there are messages in %s; open one with /to NAME", strings.Join(names, ", "))
}
