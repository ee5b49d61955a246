package rest

import (
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
)

func (a *API) registerThreads() {
	const root = "/conversations/{conversation}/messages/{seq}"
	thread := toConversation.get(root+"/thread", "get-thread", "Get a thread's root, its summary and a page of its replies")
	thread.Description = "Without `before` or `after`, the page has the oldest replies. To reply, send a message with `thread`."
	forBoth(a, thread, auth.ScopeRead, a.thread)
	list := toConversation.get("/conversations/{conversation}/threads", "list-threads", "List the roots of threads, the newest first")
	forBoth(a, list, auth.ScopeRead, a.threads)
	forUsers(a, toConversation.put(root+"/follow", "follow-thread", "Follow a thread"), a.followThread)
	forUsers(a, toConversation.delete(root+"/follow", "unfollow-thread", "Stop following a thread"), a.unfollowThread)
}

// ThreadSummary describes the replies of a thread that the caller can read.
type ThreadSummary struct {
	Count     int       `json:"count"`
	Last      uint64    `json:"last,omitempty" doc:"Sequence number of the newest reply."`
	LastAt    time.Time `json:"last_at,omitzero"`
	Authors   []string  `json:"authors,omitempty" doc:"Up to three authors of the newest replies, the newest first."`
	Following bool      `json:"following,omitempty"`
}

func (a *API) threadSummary(s *parley.ThreadSummary) *ThreadSummary {
	if s == nil {
		return nil
	}
	return &ThreadSummary{s.Replies, uint64(s.Newest), s.NewestAt, a.subjects(s.Authors), s.Following}
}

// UnreadThread is a followed thread with unread thread-only replies.
type UnreadThread struct {
	Root  uint64 `json:"root"`
	First uint64 `json:"first" doc:"Sequence number of the first unread reply."`
	Last  uint64 `json:"last" doc:"Sequence number of the newest unread reply."`
	Count int    `json:"count"`

	Mentions int `json:"mentions,omitempty" doc:"Number of the unread replies that mention the user."`
}

func unreadThreadsOf(threads []parley.UnreadThread) *[]UnreadThread {
	if len(threads) == 0 {
		return nil
	}
	out := make([]UnreadThread, len(threads))
	for i, t := range threads {
		out[i] = UnreadThread{uint64(t.Root), uint64(t.First), uint64(t.Newest), t.Count, t.Mentions}
	}
	return &out
}

type threadInput struct {
	OfMessage
	Before bound `query:"before" doc:"Return the replies immediately before this sequence number."`
	After  bound `query:"after" doc:"Return the replies immediately after this sequence number."`
	Limit  int   `query:"limit" minimum:"1" maximum:"200" default:"100"`
}

// ThreadPage is a part of a thread.
type ThreadPage struct {
	Version uint64        `json:"version" doc:"Version of the conversation. See list-amendments."`
	Root    *Message      `json:"root,omitempty" doc:"Absent if it has expired, or the user cannot see it."`
	Summary ThreadSummary `json:"summary"`
	Replies []Message     `json:"replies" nullable:"false" doc:"The oldest first."`
	More    bool          `json:"more" doc:"There are further replies in the requested direction."`
}

func (a *API) thread(ctx context.Context, who parley.Identity, in *threadInput) (*content[ThreadPage], error) {
	if in.Before.given && in.After.given {
		return nil, errBeforeAndAfter
	}
	want := parley.SeqRange{From: parley.Seq(min(in.After.Seq, math.MaxInt64)) + 1, To: math.MaxInt64}
	if in.Before.given {
		want.To = min(want.To, parley.Seq(max(in.Before.Seq, 1))-1)
	}
	page, err := a.service.Thread(ctx, who, in.id(), parley.Seq(in.Seq), want, in.Limit, in.Before.given)
	out := ThreadPage{
		Version: uint64(page.Version), Summary: *a.threadSummary(&page.Summary), Replies: a.eachMessage(page.Replies), More: page.More,
	}
	if page.Root != nil {
		out.Root = new(a.message(page.Root))
	}
	return answer(out, err)
}

type threadsInput struct {
	OfConversation
	Cursor string `query:"cursor" doc:"Pagination cursor from the previous page. Omit it for the first page."`
	Limit  int    `query:"limit" minimum:"1" maximum:"100" default:"20"`
}

func (a *API) threads(ctx context.Context, who parley.Identity, in *threadsInput) (*content[MessageList], error) {
	cursor, err := listCursorOf(in.Cursor)
	if err != nil {
		return nil, err
	}
	list, err := a.service.Threads(ctx, who, in.id(), cursor, in.Limit)
	return answer(a.messageList(&list), err)
}

func (a *API) followThread(ctx context.Context, who parley.Identity, in *OfMessage) (*nothing, error) {
	return done(a.service.FollowThread(ctx, who, in.id(), parley.Seq(in.Seq), true))
}

func (a *API) unfollowThread(ctx context.Context, who parley.Identity, in *OfMessage) (*nothing, error) {
	return done(a.service.FollowThread(ctx, who, in.id(), parley.Seq(in.Seq), false))
}

// timeline applies timeline_only. The page keeps its range, so paging works as without it. A reply stays if the
// reader cannot see its root, because nothing else would lead to it. A root that cannot be read in time counts as
// unseen, so that an outage of the archive fails no page of recent messages.
func (a *API) timeline(ctx context.Context, who parley.Identity, in *historyInput, page Messages) Messages {
	if !in.TimelineOnly {
		return page
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	seesRoot := map[uint64]bool{}
	for i := range page.Messages {
		m := &page.Messages[i]
		seesRoot[m.Seq] = true
		if _, known := seesRoot[m.Thread]; known || !m.ThreadOnly {
			continue
		}
		noReplies := parley.SeqRange{From: 1}
		thread, err := a.service.Thread(ctx, who, in.id(), parley.Seq(m.Thread), noReplies, 1, false)
		seesRoot[m.Thread] = err == nil && thread.Root != nil
	}
	page.Messages = slices.DeleteFunc(page.Messages, func(m Message) bool { return m.ThreadOnly && seesRoot[m.Thread] })
	return page
}

// scope says which threads a mark clears. Unlike an SDK, a caller of the REST API sends read only when it means it.
func (in *markInput) scope() (parley.ReadScope, error) {
	switch b := in.Body; {
	case b.Thread != 0 && (b.TimelineOnly || b.Delivered != 0 || b.Read == 0):
		return 0, fmt.Errorf("%w: a mark with thread needs read, and takes neither delivered nor timeline_only", parley.BadRequest)
	case b.Thread != 0 || b.Read == 0:
		return parley.ReadFlat, nil
	case b.TimelineOnly:
		return parley.ReadTimeline, nil
	}
	return parley.ReadAll, nil
}
