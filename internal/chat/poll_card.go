package chat

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/text/plain"
	"github.com/parleychat/parley/internal/chat/rules"
)

// pollCard is the card of a poll.
type pollCard struct {
	Type      string       `json:"type"`
	Question  string       `json:"question"`
	Options   []string     `json:"options"`
	Choices   int          `json:"choices"`
	Anonymous bool         `json:"anonymous"`
	Closes    *closingTime `json:"closes"`
}

type closingTime struct{ time.Time }

// UnmarshalJSON implements json.Unmarshaler. The error of time.Time does not name the field.
func (t *closingTime) UnmarshalJSON(text []byte) error {
	if t.Time.UnmarshalJSON(text) != nil {
		return fmt.Errorf("the card's closes: expected a time such as 2030-01-31T12:00:00Z, got %.40s", text)
	}
	return nil
}

// parsePoll decodes a poll's card, and checks its limits.
func parsePoll(card string) (pollCard, error) {
	poll := pollCard{Choices: 1}
	if err := decodeCard(card, &poll); err != nil {
		return poll, err
	}
	err := checkCardText("the poll's question", poll.Question, parley.PollQuestionMax)
	for i, option := range poll.Options {
		err = cmp.Or(err, checkCardText(fmt.Sprint("the poll's option ", i), option, parley.PollOptionMax))
	}
	options := len(poll.Options)
	switch {
	case options < parley.PollOptionsMin || options > parley.PollOptionsMax:
		err = fmt.Errorf("%w: the poll has %d options, must have %d to %d", parley.BadCard, options, parley.PollOptionsMin, parley.PollOptionsMax)
	case poll.Choices < 1 || poll.Choices > options:
		err = fmt.Errorf("%w: the poll's choices is %d, must be 1 to %d", parley.BadCard, poll.Choices, options)
	}
	return poll, err
}

// terms returns what each vote carries.
func (poll pollCard) terms() rules.Terms {
	terms := rules.Terms{Options: uint8(len(poll.Options)), Most: uint8(poll.Choices), Anonymous: poll.Anonymous}
	if poll.Closes != nil {
		terms.Closes = max(poll.Closes.UnixMicro(), 1) // 0 would be never
	}
	return terms
}

func checkPollCard(card string, kind parley.Kind) error {
	if kind != parley.KindText {
		return fmt.Errorf("%w: a poll must be a text message, and this one is of kind %v", parley.BadCard, kind)
	}
	poll, err := parsePoll(card)
	if err != nil {
		return err
	}
	if err := cmp.Or(plain.CheckPoll(poll.Question, poll.Options), checkPollMembers(card)); err != nil {
		return fmt.Errorf("%w: %w", parley.BadCard, err)
	}
	return nil
}

// checkPollMembers refuses an unknown member. A poll cannot be edited, so a misspelt "anonymous" would name its voters permanently.
func checkPollMembers(card string) error {
	d := json.NewDecoder(strings.NewReader(card))
	d.DisallowUnknownFields()
	if err := d.Decode(new(pollCard)); err != nil {
		return fmt.Errorf("a poll has only type, question, options, choices, anonymous and closes: %.100s",
			strings.TrimPrefix(err.Error(), "json: "))
	}
	return nil
}
