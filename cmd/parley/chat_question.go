package main

import (
	"errors"
	"fmt"
	"strings"
)

// This file takes the lines that answer a question or continue a code. None is sent as a message.

// ask prints a question, and leaves the action to /yes.
func (s *chatSession) ask(question string, action func() error) error {
	s.print("* " + question + " Type /yes or /no")
	s.onYes = action
	return nil
}

// chatCodeKind describes the text of a link code or a recovery code; see docs/internals/format/archive.md.
type chatCodeKind struct {
	name, prefix string
	length       int
}

var (
	chatLinkCode     = chatCodeKind{"link code", "PARLEY-LINK-", 210}
	chatRecoveryCode = chatCodeKind{"recovery code", "PARLEY-RECOVERY-", 123}
)

// chatCode is a code that is being entered, possibly on several lines.
type chatCode struct {
	chatCodeKind
	text string
	use  func(code string) error
}

// readCode passes a code to use once it is complete, or cannot become a code of its kind.
func (s *chatSession) readCode(c *chatCode, line string) error {
	c.text += strings.ToUpper(strings.Join(strings.Fields(line), ""))
	begun := strings.HasPrefix(c.text, c.prefix) || strings.HasPrefix(c.prefix, c.text)
	if !begun || len(c.text) >= c.length {
		s.code = nil
		return c.use(c.text)
	}
	s.code = c
	if c.text == "" {
		s.print("* enter the " + c.name + ", or /cancel")
	} else {
		s.print(fmt.Sprintf("* the %s has %d of %d characters; enter the rest, or /cancel", c.name, len(c.text), c.length))
	}
	return nil
}

// answer takes a line if a question or a code is pending. Any other command withdraws them.
func (s *chatSession) answer(line string) (taken bool, err error) {
	command, action := strings.HasPrefix(line, "/"), s.onYes
	switch {
	case s.code == nil && action == nil:
		return false, nil
	case s.code != nil && !command:
		return true, s.accountError(s.readCode(s.code, line))
	case !command:
		return true, errors.New("not sent: answer the question with /yes or /no first")
	case line == "/yes" && action != nil:
		s.onYes = nil
		return true, s.accountError(action())
	case line == "/no" || line == "/cancel":
		s.code, s.onYes = nil, nil
		s.print("* cancelled")
		return true, nil
	}
	s.say(s.unanswered())
	return false, nil
}

// unanswered withdraws a pending question or code, and returns that as an error.
func (s *chatSession) unanswered() (err error) {
	switch {
	case s.code != nil:
		err = fmt.Errorf("the %s is incomplete: it has %d of %d characters", s.code.name, len(s.code.text), s.code.length)
	case s.onYes != nil:
		err = errors.New("cancelled, because the question was not answered with /yes")
	}
	s.code, s.onYes = nil, nil
	return s.accountError(err)
}

// chatIsSecret reports a recovery code that was pasted without its command.
func chatIsSecret(line string) bool {
	line = strings.ToUpper(line)
	return strings.HasPrefix(line, chatRecoveryCode.prefix) || strings.HasPrefix(line, "* RECOVERY CODE: "+chatRecoveryCode.prefix)
}
