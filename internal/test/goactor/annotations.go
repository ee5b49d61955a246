package main

import (
	"context"
	"strconv"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
)

// annotationMethods are about pins, polls and threads.
func (d *device) annotationMethods() map[string]any {
	c := d.client
	return map[string]any{
		"pinMessage": c.PinMessage, "pinnedMessages": c.PinnedMessages,
		"sendPoll": d.sendPoll, "vote": c.Vote, "closePoll": c.ClosePoll, "voters": d.voters,
		"threads": d.threads, "followThread": c.FollowThread, "markThreadRead": c.MarkThreadRead, "markRead": d.markRead,
		"thread": d.thread,
	}
}

type pollOptions struct {
	sendOptions
	MaxChoices int
	Anonymous  bool
	Closes     int64
}

func (d *device) sendPoll(id parley.ConversationID, question string, options []string, o pollOptions) (client.Draft, error) {
	text, extras, err := client.PollMessage(client.NewPoll{
		Question: question, Options: options, MaxChoices: o.MaxChoices, Anonymous: o.Anonymous, Closes: timeOf(o.Closes),
	})
	if err != nil {
		return client.Draft{}, err
	}
	o.Card = extras.Card
	return d.send(id, text, o.sendOptions)
}

func (d *device) voters(ctx context.Context, id parley.ConversationID, seq parley.Seq, option int, after []byte) (object, error) {
	users, next, err := d.client.Voters(ctx, id, seq, option, after)
	page := object{"users": d.encode(users)}
	if len(next) > 0 {
		page["next"] = next
	}
	return page, err
}

func (d *device) threads(ctx context.Context, id parley.ConversationID, after string) (object, error) {
	cursor, _ := strconv.ParseUint(after, 10, 64) // 0 without one
	roots, next, err := d.client.Threads(ctx, id, cursor)
	page := object{"roots": d.encode(roots)}
	if next > 0 {
		page["next"] = strconv.FormatUint(next, 10)
	}
	return page, err
}

// thread returns a root and the first page of its replies. The other SDKs have a timeline for that.
func (d *device) thread(ctx context.Context, id parley.ConversationID, root parley.Seq) ([]client.Message, error) {
	page, err := d.client.Thread(ctx, id, root, 0)
	if page.Root == nil {
		return page.Replies, err
	}
	return append([]client.Message{*page.Root}, page.Replies...), err
}

func (d *device) markRead(id parley.ConversationID, seq parley.Seq, o struct{ TimelineOnly bool }) error {
	if o.TimelineOnly {
		return d.client.MarkTimelineRead(id, seq)
	}
	return d.client.MarkRead(id, seq)
}

func (d *device) encodePoll(p *client.Poll) object {
	if p == nil {
		return nil
	}
	var options []object
	for _, o := range p.Options {
		options = append(options, object{"text": o.Text, "count": o.Count, "mine": o.Mine, "users": d.encode(o.Users)})
	}
	return object{
		"question": p.Question, "options": options, "maxChoices": p.MaxChoices, "anonymous": p.Anonymous,
		"voters": p.Voters, "closed": p.Closed, "closes": d.encode(p.Closes), "incomplete": p.Incomplete,
	}
}

func (d *device) encodeSummary(s client.ThreadSummary) object {
	if s.Count == 0 && !s.Following {
		return nil
	}
	return object{"count": s.Count, "last": s.Last, "authors": d.encode(s.Authors), "following": s.Following}
}

func encodeLink(p *client.LinkPreview) object {
	if p == nil {
		return nil
	}
	return object{"url": p.URL, "host": p.Host(), "title": p.Title, "description": p.Description}
}

func encodeUnreadThreads(threads []parley.UnreadThread) (list []object) {
	for _, t := range threads {
		list = append(list, object{"root": t.Root, "first": t.First, "last": t.Newest, "count": t.Count})
	}
	return list
}
