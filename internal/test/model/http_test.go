package model

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/parleychat/parley/wire"
)

// call is a request over HTTP, as docs/backend/rest.md and docs/openapi.json have it.
type call struct {
	method, path string // below /v1
	body         any
	key          string // for Idempotency-Key
}

// object is one in JSON.
type object map[string]any

// withMetadata adds metadata, unless it is empty.
func (o object) withMetadata(text string) object {
	if text != "" {
		o["metadata"] = json.RawMessage(text)
	}
	return o
}

// overHTTP asks for the same as a request on a socket, if HTTP has it; else it returns nil.
func (s *instance) overHTTP(user string, q *wire.Request) (*wire.ServerMessage, error) {
	c := callOf(q)
	if c == nil {
		return nil, nil
	}
	status, b, err := s.call(user, c)
	if err != nil {
		return nil, err
	}
	if q.Block != nil && status < 300 { // which says nothing; the socket has the conversation
		return s.stateWith(user, q.Block.User)
	}
	m, err := answerOf(q, status, b)
	if err != nil {
		return nil, fmt.Errorf("%s over HTTP: %d %s: %w", text(q), status, b, err)
	}
	return m, nil
}

// stateWith finds a direct conversation by a sync. Creating it would show it to the peer.
func (s *instance) stateWith(user, peer string) (*wire.ServerMessage, error) {
	var all struct{ Conversations []conversationJSON }
	if err := s.decode(user, &call{method: "GET", path: "/sync"}, &all); err != nil {
		return nil, err
	}
	for _, c := range all.Conversations {
		if c.Peer != nil && c.Peer.User == peer {
			return &wire.ServerMessage{State: c.wire()}, nil
		}
	}
	return nil, fmt.Errorf("%s has no conversation with %s", user, peer)
}

// decode makes a call that must succeed, and decodes the response.
func (s *instance) decode(user string, c *call, into any) error {
	status, b, err := s.call(user, c)
	if err != nil {
		return err
	}
	if status >= 300 {
		return fmt.Errorf("%s %s: %d %s", c.method, c.path, status, b)
	}
	return json.Unmarshal(b, into)
}

// call returns the status and body of the response. The backend calls the admin routes.
func (s *instance) call(user string, c *call) (int, []byte, error) {
	token, err := s.token(user)
	if err != nil {
		return 0, nil, err
	}
	var body io.Reader
	if c.body != nil {
		b, err := json.Marshal(c.body)
		if err != nil {
			return 0, nil, err
		}
		body = bytes.NewReader(b)
	}
	base := s.URL() + "/v1"
	if user == backend {
		base += "/admin"
	}
	r, err := http.NewRequest(c.method, base+c.path, body)
	if err != nil {
		return 0, nil, err
	}
	r.Header.Set("Authorization", "Bearer "+token)
	if c.key != "" {
		r.Header.Set("Idempotency-Key", c.key)
	}
	a, err := http.DefaultClient.Do(r)
	if err != nil {
		return 0, nil, err
	}
	defer func() { _ = a.Body.Close() }()
	b, err := io.ReadAll(a.Body)
	return a.StatusCode, b, err
}

// put brings a file to where a ticket says.
func (s *instance) put(at string, file []byte) error {
	r, err := http.NewRequest("PUT", s.URL()+at, bytes.NewReader(file))
	if err != nil {
		return err
	}
	r.Header.Set("Content-Type", "text/plain")
	a, err := http.DefaultClient.Do(r)
	if err != nil {
		return err
	}
	defer func() { _ = a.Body.Close() }()
	if b, _ := io.ReadAll(a.Body); a.StatusCode >= 300 {
		return fmt.Errorf("a file is refused: %d %s", a.StatusCode, b)
	}
	return nil
}

func id(b []byte) string {
	h := hex.EncodeToString(b)
	return h[:8] + "-" + h[8:12] + "-" + h[12:16] + "-" + h[16:20] + "-" + h[20:]
}

func in(conversation []byte, rest string, args ...any) string {
	return "/conversations/" + id(conversation) + fmt.Sprintf(rest, args...)
}

// callOf is the call for a request, nil where there is none.
func callOf(q *wire.Request) *call {
	if c := callForMessages(q); c != nil {
		return c
	}
	if c := callForMembers(q); c != nil {
		return c
	}
	switch {
	case q.Create != nil:
		return &call{method: "POST", path: "/conversations", body: newConversation(q.Create)}
	case q.State != nil:
		return &call{method: "GET", path: in(q.State.Conversation, "")}
	case q.Members != nil:
		return &call{method: "GET", path: in(q.Members.Conversation, "/members")}
	case q.Control != nil:
		return controlCall(q.Control)
	case q.Silence != nil:
		return silenceCall(q.Silence)
	case q.Badge != nil:
		return &call{method: "GET", path: "/badge"}
	case q.Prefer != nil:
		return &call{method: "PATCH", path: in(q.Prefer.Conversation, "/preferences"), body: preferences(q.Prefer)}
	case q.Rename != nil:
		return &call{method: "PATCH", path: in(q.Rename.Conversation, ""), body: object{"title": q.Rename.Title}}
	case q.Describe != nil:
		return &call{method: "PATCH", path: in(q.Describe.Conversation, ""), body: description(q.Describe)}
	case q.SetProfile != nil:
		return &call{method: "PATCH", path: "/profile", body: profile(q.SetProfile)}
	case q.Block != nil && q.Block.Off:
		return &call{method: "DELETE", path: "/blocks/" + q.Block.User}
	case q.Block != nil:
		return &call{method: "PUT", path: "/blocks/" + q.Block.User}
	}
	return nil
}

func callForMessages(q *wire.Request) *call {
	switch {
	case q.Send != nil && !q.Send.Streaming && q.Send.Kind != wire.Kind_KIND_UNSPECIFIED:
		return sendCall(q.Send)
	case q.Edit != nil:
		body := object{"text": q.Edit.Text}
		if len(q.Edit.Data) > 0 {
			body = object{"data": q.Edit.Data}
		}
		return &call{method: "PATCH", path: in(q.Edit.Conversation, "/messages/%d", q.Edit.Seq), body: body.withCard(q.Edit.Card)}
	case q.Delete != nil && len(q.Delete.Ranges) == 1 && q.Delete.Ranges[0].From == q.Delete.Ranges[0].To:
		return &call{method: "DELETE", path: in(q.Delete.Conversation, "/messages/%d?everyone=%v", q.Delete.Ranges[0].From, q.Delete.ForEveryone)}
	case q.React != nil && q.React.Emoji == "":
		return &call{method: "DELETE", path: in(q.React.Conversation, "/messages/%d/reaction", q.React.Seq)}
	case q.React != nil:
		return &call{method: "PUT", path: in(q.React.Conversation, "/messages/%d/reaction", q.React.Seq), body: object{"emoji": q.React.Emoji}}
	case q.Edits != nil:
		return &call{method: "GET", path: in(q.Edits.Conversation, "/messages/%d/edits", q.Edits.Seq)}
	case q.Report != nil:
		return &call{method: "POST", path: in(q.Report.Conversation, "/reports"), body: object{"messages": q.Report.Seqs, "reason": q.Report.Reason}}
	case q.Acknowledge != nil && len(q.Acknowledge.Marks) == 1:
		return markCall(q.Acknowledge.Marks[0])
	case q.Annotate != nil:
		return annotateCall(q.Annotate)
	case q.FollowThread != nil:
		return putOrDelete(!q.FollowThread.Off, in(q.FollowThread.Conversation, "/messages/%d/follow", q.FollowThread.Root))
	case q.History != nil && q.History.To == 0 && !q.History.Backward && q.History.Limit > 0:
		return &call{method: "GET", path: in(q.History.Conversation, "/messages?after=%d&limit=%d", q.History.From-1, q.History.Limit)}
	case q.History != nil && q.History.To > 0 && q.History.From == 1 && q.History.Backward && q.History.Limit > 0:
		return &call{method: "GET", path: in(q.History.Conversation, "/messages?before=%d&limit=%d", q.History.To+1, q.History.Limit)}
	}
	return nil
}

func callForMembers(q *wire.Request) *call {
	switch {
	case q.ChangeMembers != nil && len(q.ChangeMembers.Remove) == 0:
		body := object{"users": q.ChangeMembers.Add, "share_history": q.ChangeMembers.ShareHistory}
		return &call{method: "POST", path: in(q.ChangeMembers.Conversation, "/members"), body: body}
	case q.ChangeMembers != nil && len(q.ChangeMembers.Add) == 0 && len(q.ChangeMembers.Remove) == 1:
		return &call{method: "DELETE", path: in(q.ChangeMembers.Conversation, "/members/%s", q.ChangeMembers.Remove[0])}
	case q.SetRole != nil:
		return &call{method: "PUT", path: in(q.SetRole.Conversation, "/members/%s/role", q.SetRole.User), body: object{"role": roles[q.SetRole.Role]}}
	case q.Invite != nil:
		return &call{method: "POST", path: in(q.Invite.Conversation, "/invitations"), body: object{"uses": q.Invite.Uses}}
	case q.Invites != nil:
		return &call{method: "GET", path: in(q.Invites.Conversation, "/invitations")}
	case q.TakeBackInvite != nil:
		return &call{method: "DELETE", path: "/invitations/" + url.PathEscape(q.TakeBackInvite.Code)}
	case q.LookAtInvite != nil:
		return &call{method: "GET", path: "/invitations/" + url.PathEscape(q.LookAtInvite.Code)}
	case q.Join != nil:
		return &call{method: "POST", path: "/invitations/" + url.PathEscape(q.Join.Code) + "/join"}
	}
	return nil
}

var (
	roles = []string{"none", "member", "admin", "owner"}
	kinds = []string{"", "text", "image", "video", "audio", "document", "ciphertext", "system"}
	types = []string{"", "direct", "group", "channel"}

	audiences = []string{"shared", "everybody", "nobody"}
)

func sendCall(q *wire.Send) *call {
	body := object{"kind": kinds[q.Kind], "forwarded": q.Forwarded, "reply_to": q.ReplyTo, "mentions": q.Mentions}
	if q.Text != "" || q.Kind == wire.Kind_KIND_TEXT {
		body["text"] = q.Text
	}
	if len(q.Data) > 0 {
		body["data"] = q.Data
	}
	var media []string
	for _, m := range q.Media {
		media = append(media, id(m))
	}
	body["media"], body["mentions_everyone"], body["markdown"] = media, q.MentionsEveryone, q.Markdown
	body["thread"], body["thread_only"] = q.Thread, q.ThreadOnly
	if q.Card != "" {
		body.withCard(&q.Card)
	}
	c := &call{method: "POST", path: in(q.Conversation, "/messages"), body: body.withMetadata(q.Metadata)}
	if q.Stream == 0 {
		c.key = fmt.Sprint("key ", q.Number)
	} else {
		body["stream"], body["number"] = fmt.Sprint(q.Stream), q.Number
	}
	return c
}

func newConversation(q *wire.Create) object {
	switch {
	case q.Peer != "":
		return object{"kind": "direct", "peer": q.Peer}.withMetadata(q.Metadata)
	case q.Channel:
		return object{"kind": "channel", "title": q.Title}.withMetadata(q.Metadata)
	}
	return object{"kind": "group", "title": q.Title, "members": q.Members, "open_history": q.OpenHistory}.withMetadata(q.Metadata)
}

func preferences(q *wire.Prefer) object {
	o := object{}
	if q.MuteUntil != nil {
		o["muted_until"] = time.UnixMicro(*q.MuteUntil).UTC()
	}
	if q.MarkUnread != nil {
		o["marked_unread"] = *q.MarkUnread
	}
	if q.Archive != nil {
		o["archived"] = *q.Archive
	}
	if q.Pin != nil {
		o["pinned"] = *q.Pin
	}
	return o
}

func description(q *wire.Describe) object {
	o := object{}
	if q.Description != nil {
		o["description"] = *q.Description
	}
	if q.Picture != nil {
		o["picture"] = *q.Picture
	}
	if q.Metadata != nil {
		o.withMetadata(cmp.Or(*q.Metadata, "{}"))
	}
	if q.Timer != nil {
		o["timer"] = *q.Timer
	}
	if p := q.Policy; p != nil {
		o["policy"] = object{"admins_send": p.AdminsSend, "members_add": p.MembersAdd, "members_edit": p.MembersEdit, "open_history": p.OpenHistory}
	}
	return o
}

func profile(q *wire.SetProfile) object {
	o := object{}
	if q.Name != nil {
		o["name"] = *q.Name
	}
	if q.Picture != nil {
		o["picture"] = *q.Picture
	}
	if q.LastSeenTo != nil {
		o["last_seen_to"] = audiences[*q.LastSeenTo]
	}
	if q.HideReads != nil {
		o["hide_reads"] = *q.HideReads
	}
	return o
}

// fromHTTP is what HTTP tells of an answer on a socket: not the numbers from which the
// unread count follows, and of some changes only that they were made.
func fromHTTP(want *wire.ServerMessage) *wire.ServerMessage {
	m := proto.Clone(want).(*wire.ServerMessage)
	if s := m.State; s != nil {
		s.Ordinal, s.ReadOrdinal, s.Own, s.OwnAtRead, s.Gone, s.MayAfterSilence = 0, 0, 0, 0, 0, 0
		s.MentionedIn = nil
	}
	for _, i := range m.GetPage().GetItems() {
		if i.Message != nil {
			i.Message.Ordinal = 0
		}
	}
	return m
}
