package client

import (
	"context"
	"fmt"
	"slices"

	"github.com/parleychat/parley"
)

// questionDistanceMax is how many messages before a reply without ReplyTo are searched for its question.
const questionDistanceMax = 50

// RetryReply sends the user's question to a failed reply again, as a new message. The question is the reply's
// ReplyTo, or else the user's last message before it. Another user's question is parley.NotAllowed.
func (c *Client) RetryReply(ctx context.Context, id parley.ConversationID, seq parley.Seq) (Draft, error) {
	reply, err := c.messageAt(ctx, id, seq)
	if err != nil {
		return Draft{}, err
	}
	if !reply.Failed {
		return Draft{}, fmt.Errorf("client: %w: message %d is not a failed reply", parley.BadRequest, seq)
	}
	q, err := c.ownQuestion(ctx, reply)
	if err != nil {
		return Draft{}, err
	}
	extras := q.Extras
	extras.Media, extras.MentionsEveryone = nil, false
	extras.Mentions = slices.DeleteFunc(slices.Clone(q.Mentions), func(user string) bool { return user == "" }) // erased users
	return c.sendCopy(ctx, q, id, extras)
}

func (c *Client) ownQuestion(ctx context.Context, reply *Message) (*Message, error) {
	within := parley.SeqRange{From: reply.ReplyTo, To: reply.ReplyTo}
	if reply.ReplyTo == 0 {
		within = parley.SeqRange{From: reply.Seq - min(reply.Seq-1, questionDistanceMax), To: reply.Seq}
	}
	messages, err := c.History(ctx, reply.Conversation, within)
	if err != nil {
		return nil, err
	}
	for _, m := range slices.Backward(messages) {
		if m.Seq < reply.Seq && m.From == c.User() && m.Kind != parley.KindSystem {
			return c.messageAt(ctx, m.Conversation, m.Seq)
		}
	}
	return nil, fmt.Errorf("client: %w: only the user who asked can retry a reply", parley.NotAllowed)
}
