package client

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client/internal/card"
	"github.com/parleychat/parley/wire"
)

// NewPoll describes a poll. None of it can change after it is sent.
type NewPoll struct {
	Question   string
	Options    []string  // 2 to 12
	MaxChoices int       // how many options a voter can choose; 0 means 1
	Anonymous  bool      // hides who chose what; parley.Encrypted in an encrypted conversation
	Closes     time.Time // zero for never
}

// Poll is a poll with its totals.
type Poll struct {
	Question   string
	Options    []PollOption
	MaxChoices int
	Anonymous  bool
	Closes     time.Time
	Voters     int
	Closed     bool // by Client.ClosePoll or the backend; passing Closes does not set it

	// Incomplete says that the totals of an encrypted poll lack votes that this device cannot decrypt.
	Incomplete bool
}

// PollOption is an option with its votes.
type PollOption struct {
	Text string
	Mine bool // the user has chosen it
	Tally
}

// PollMessage returns the text and the extras with which Client.SendWith sends a poll. The text lists the question
// and the options, for clients that show no polls. An invalid poll is parley.BadCard.
func PollMessage(p NewPoll) (text string, extras Extras, err error) {
	encoded, err := json.Marshal(struct {
		Type string `json:"type"`
		card.PollTerms
	}{card.Poll, card.PollTerms(p)})
	if err != nil {
		return "", Extras{}, fmt.Errorf("client: encode poll: %w: %w", err, parley.BadCard)
	}
	if err := card.Check(string(encoded)); err != nil {
		return "", Extras{}, err
	}
	lines := []string{p.Question}
	for i, option := range p.Options {
		lines = append(lines, fmt.Sprintf("%d. %s", i+1, option))
	}
	return strings.Join(lines, "\n"), Extras{Card: string(encoded)}, nil
}

// Poll returns the message's poll, or nil.
func (m Message) Poll() *Poll {
	terms := card.PollOf(m.Card)
	if terms == nil {
		return nil
	}
	votes, _ := m.annotation(parley.AnnotationVote)
	_, closed := m.annotation(parley.AnnotationPollClosed)
	p := &Poll{
		Question: terms.Question, MaxChoices: terms.MaxChoices, Anonymous: terms.Anonymous, Closes: terms.Closes,
		Voters: votes.Count, Closed: closed, Incomplete: votes.Incomplete,
	}
	for i, text := range terms.Options {
		option := PollOption{Text: text, Mine: card.ChoicesOf(votes.Mine).Has(i)}
		if i < len(votes.Tallies) {
			option.Tally = votes.Tallies[i]
		}
		p.Options = append(p.Options, option)
	}
	return p
}

// Vote replaces the user's vote with options, which count from 0. Without any, it retracts the vote.
// A closed poll is parley.TooLate. It returns when the device shows the change.
func (c *Client) Vote(ctx context.Context, id parley.ConversationID, seq parley.Seq, options ...int) error {
	if len(options) == 0 {
		return c.annotate(ctx, id, seq, parley.AnnotationVote, nil)
	}
	var choices card.Choices
	for _, option := range options {
		if err := checkOption(option); err != nil {
			return err
		}
		choices |= 1 << option
	}
	return c.annotate(ctx, id, seq, parley.AnnotationVote, choices.Bytes())
}

// ClosePoll ends the voting permanently. The poll's author and admins can do that.
func (c *Client) ClosePoll(ctx context.Context, id parley.ConversationID, seq parley.Seq) error {
	return c.annotate(ctx, id, seq, parley.AnnotationPollClosed, []byte{1})
}

// RefreshPoll fetches the totals of a poll that the device holds. Only a channel needs it, because votes are not pushed there.
func (c *Client) RefreshPoll(ctx context.Context, id parley.ConversationID, seq parley.Seq) error {
	return c.fetchAmendments(ctx, id, seq)
}

// Voters fetches a page of the users who chose an option. The cursor is nil for the first page, and next is empty
// after the last. An anonymous poll or a channel is parley.NotAllowed.
func (c *Client) Voters(
	ctx context.Context, id parley.ConversationID, seq parley.Seq, option int, cursor []byte,
) (users []string, next []byte, err error) {
	if err := checkOption(option); err != nil {
		return nil, nil, err
	}
	q := &wire.GetVoters{Conversation: id[:], Seq: uint64(seq), Option: uint32(option), Cursor: cursor}
	err = c.call(ctx, &wire.Request{Voters: q}, true, func(m *wire.ServerMessage) {
		users, next = textsOf(m.Voters.GetUsers()), bytes.Clone(m.Voters.GetCursor())
	})
	return users, next, err
}

func checkOption(option int) error {
	if option < 0 || option >= parley.PollOptionsMax {
		return fmt.Errorf("client: the poll has no option %d: %w", option, parley.BadRequest)
	}
	return nil
}
