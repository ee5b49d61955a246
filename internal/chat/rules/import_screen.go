package rules

import (
	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// ScreenImport predicts the result of an imported send in a conversation, which may be nil. In a channel, the author's
// follower row must be in memory. It checks neither reply_to nor a thread, which can depend on sends that are not applied yet.
//
// Unlike apply, it reports a refusal by the rules ahead of parley.RetryInOrder, because the earlier numbers may be in the same batch.
func ScreenImport(v *engine.View, at *engine.Conversation, tenant parley.TenantID, body []byte, now int64) engine.Result {
	row, ok := RowOf(at, tenant)
	if !ok {
		return refuse(parley.NotMember)
	}
	if IsNotice(body) {
		return screenImportedNotice(v, row, body)
	}
	sender := importSender(v, at, body)
	if sender.None() {
		return refuse(parley.NotMember)
	}
	extras, content, ok := ContentOf(body)
	if !ok {
		return refuse(parley.BadRequest)
	}
	_, stream, number, kind := SendOf(body)
	numbered := sender.Streams().Decide(stream, number, SendHash(body))
	if numbered.Repeat || (numbered.Code != parley.OK && numbered.Code != parley.RetryInOrder) {
		return numbered
	}
	settings, refusal := SettingsIn(v), parley.OK
	if sender.Role() != 0 {
		refusal = sender.SendRefusal(kind, &extras, now)
	}
	switch {
	case len(content)+len(extras.Card) > int(settings.BodyMax):
		refusal = parley.TooLarge
	case row.Closed():
		refusal = parley.UnknownUser
	case row.Full():
		refusal = parley.NotAllowed
	case refusal != parley.OK:
	case settings.RefuseBlocked && sender.IsBlocked():
		refusal = parley.Blocked
	case row.Encrypted():
		refusal = row.Group().CheckSend(body)
	}
	if refusal != parley.OK {
		return refuse(refusal)
	}
	return numbered
}

func screenImportedNotice(v *engine.View, row Conversation, body []byte) engine.Result {
	extras, content, ok := ContentOf(body)
	if !ok {
		return refuse(parley.BadRequest)
	}
	_, stream, number, _ := SendOf(body)
	_, streams := row.Notices()
	numbered := streams.Decide(stream, number, SendHash(body))
	switch code := row.NoticeRefusal(); {
	case numbered.Repeat || (numbered.Code != parley.OK && numbered.Code != parley.RetryInOrder):
	case len(content)+len(extras.Card) > int(SettingsIn(v).BodyMax):
		return refuse(parley.TooLarge)
	case code != parley.OK:
		return refuse(code)
	case extras.MentionsEveryone && row.Kind() != parley.Group:
		return refuse(parley.NotAllowed)
	}
	return numbered
}

// importSender returns the member, follower or former member who is the author of an imported send, or none.
func importSender(v *engine.View, at *engine.Conversation, body []byte) Member {
	row, from := Conversation(at.Row()), parley.UserID(body[16:])
	sender := row.Member(from)
	if sender.None() && row.Kind() == parley.Channel {
		if own := v.Conversation(FollowerOf(at.ID(), from)); own != nil {
			follower, _ := DecodeFollower(own.Row()) // the engine has checked the row
			sender = row.SendingFollower(&follower, body)
		}
	}
	if sender.None() {
		return ImportedAuthor(row, body)
	}
	return sender
}
