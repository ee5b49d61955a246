package chat

import (
	"cmp"
	"context"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// screenNotice keeps a notice that apply would refuse out of the log, which must not hold plaintext
// for an encrypted conversation. The retry of a stored one is still a repeat.
func screenNotice(row rules.Conversation, body []byte) engine.Result {
	code := row.NoticeRefusal()
	if code == parley.OK {
		return engine.Result{}
	}
	_, stream, number, _ := rules.SendOf(body)
	_, streams := row.Notices()
	if r := streams.Decide(stream, number, rules.SendHash(body)); r.Repeat || r.Code == parley.ResendUnknown {
		return r
	}
	return engine.Result{Code: code}
}

// mayNotice returns the refusal that a notice would get.
func (s *Service) mayNotice(ctx context.Context, tenant parley.TenantID, c parley.ConversationID) error {
	code := parley.OK
	err := s.lookRow(ctx, tenant, c, func(row rules.Conversation, _ parley.Seq) { code = row.NoticeRefusal() })
	return cmp.Or(err, explain(ctx, rules.KindSend, code))
}

// UnlessErased runs send, which stores a notice, unless the erasure of its author has begun. An erasure that begins
// meanwhile waits for send, and so finds the notice. It must run on the conversation's shard, and send must do nothing else.
func (a Admin) UnlessErased(author parley.UserID, send func() error) error {
	return a.Service.pass([]parley.UserID{author}, send)
}
