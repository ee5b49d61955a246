package card

import (
	"encoding/binary"
	"encoding/json"
	"math/bits"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/text/plain"
)

// Poll is the type of a card that takes votes.
const Poll = "poll"

// PollTerms are the fields of a poll's card.
type PollTerms struct {
	Question   string    `json:"question"`
	Options    []string  `json:"options"`
	MaxChoices int       `json:"choices,omitempty"`
	Anonymous  bool      `json:"anonymous,omitempty"`
	Closes     time.Time `json:"closes,omitzero"`
}

// PollOf returns nil unless the card is a valid poll.
func PollOf(card string) *PollTerms {
	if Type(card) != Poll {
		return nil
	}
	p, _ := parsePoll(card) // Type has checked it
	return p
}

func parsePoll(card string) (*PollTerms, error) {
	p := &PollTerms{MaxChoices: 1}
	err := decode(card, map[string]any{
		"question": &p.Question, "options": &p.Options, "choices": &p.MaxChoices, "anonymous": &p.Anonymous, "closes": &p.Closes,
	})
	switch {
	case err != nil:
		return nil, err
	case p.Question == "" || utf8.RuneCountInString(p.Question) > parley.PollQuestionMax:
		return nil, bad("a poll's question must have 1 to %d characters", parley.PollQuestionMax)
	case len(p.Options) < parley.PollOptionsMin || len(p.Options) > parley.PollOptionsMax:
		return nil, bad("the poll has %d options, must have %d to %d", len(p.Options), parley.PollOptionsMin, parley.PollOptionsMax)
	case p.MaxChoices < 1 || p.MaxChoices > len(p.Options):
		return nil, bad("the poll allows %d choices, must allow 1 to %d", p.MaxChoices, len(p.Options))
	}
	for _, option := range p.Options {
		if option == "" || utf8.RuneCountInString(option) > parley.PollOptionMax {
			return nil, bad("a poll's option must have 1 to %d characters", parley.PollOptionMax)
		}
	}
	return p, nil
}

// checkNewPoll refuses a poll with a misspelt member, or that voters could not make sense of. A received one is shown
// anyway, because it may have votes.
func checkNewPoll(card string) error {
	var known struct {
		Type string `json:"type"`
		PollTerms
	}
	d := json.NewDecoder(strings.NewReader(card))
	d.DisallowUnknownFields()
	if err := d.Decode(&known); err != nil {
		return bad("invalid poll: %.100s", err.Error())
	}
	p := known.PollTerms
	if err := plain.CheckPoll(p.Question, p.Options); err != nil {
		return bad("%v", err)
	}
	return nil
}

// Allows reports whether a vote chooses only options of the poll, and not too many.
func (p *PollTerms) Allows(c Choices) bool {
	return c>>len(p.Options) == 0 && bits.OnesCount16(uint16(c)) <= p.MaxChoices
}

// OverAt reports whether the poll's closing time has passed.
func (p *PollTerms) OverAt(t time.Time) bool { return !p.Closes.IsZero() && !t.Before(p.Closes) }

// Choices is a vote, in which bit n is option n.
type Choices uint16

// ChoicesOf decodes a vote. A value of another length than two bytes chooses nothing.
func ChoicesOf(value []byte) Choices {
	if len(value) != 2 {
		return 0
	}
	return Choices(binary.LittleEndian.Uint16(value))
}

// Bytes encodes a vote.
func (c Choices) Bytes() []byte { return binary.LittleEndian.AppendUint16(nil, uint16(c)) }

// Has reports whether an option is chosen.
func (c Choices) Has(option int) bool { return c>>option&1 != 0 }
