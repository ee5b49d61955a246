package chat

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/parleychat/parley"
)

// Complaint is a report as its user submits it.
type Complaint struct {
	Conversation parley.ConversationID
	Messages     []parley.Seq
	Reason       string

	// Quotes has no element, or one for each of Messages: the decrypted text of an encrypted
	// message, and otherwise "". A quote is stored as the message's copy; see Report.Copies.
	Quotes []string
}

// reportedMessages returns the messages to copy, with each quote in the place of its ciphertext.
// Forwarded is set on exactly the quotes. A system message that sets a title becomes that text, and keeps its Event.
func (q *Complaint) reportedMessages(ctx context.Context, s *Service, by parley.Identity) ([]parley.Message, error) {
	if len(q.Quotes) != 0 && len(q.Quotes) != len(q.Messages) {
		return nil, fmt.Errorf("%w: report has %d quotes for %d messages; send none, or one for each",
			parley.BadRequest, len(q.Quotes), len(q.Messages))
	}
	reported := make([]parley.Message, len(q.Messages))
	for i, seq := range q.Messages {
		f, err := s.targetOf(ctx, by, q.Conversation, seq)
		if err != nil && !errors.Is(err, errSystemMessage) {
			return nil, err
		}
		m := &reported[i]
		*m = f.Message
		switch {
		case m.Kind == parley.KindCiphertext:
			m.Media = nil // a moderator has no key for them
		case m.Kind == parley.KindText && len(m.Body) == 0: // Streaming is unset once the reporter has left, or blocks the author
			m.Body = s.liveText(by.Tenant, q.Conversation, seq)
		case m.Event != nil && m.Event.Title != "":
			m.Kind, m.Body = parley.KindText, []byte(m.Event.Title)
		}
		m.Forwarded = len(q.Quotes) > 0 && q.Quotes[i] != "" && !m.Deleted
		if !m.Forwarded {
			continue
		}
		if m.Kind != parley.KindCiphertext {
			return nil, fmt.Errorf("%w: message %d is not encrypted, so its quote must be empty", parley.BadRequest, seq)
		}
		m.Kind, m.Body = parley.KindText, []byte(q.Quotes[i])
	}
	for i, seq := range q.Messages { // a second copy of a message would count as an earlier version
		reported[i] = reported[slices.Index(q.Messages, seq)]
	}
	return reported, nil
}
