// Code generated from wire/parley.proto by `make generate`. DO NOT EDIT.

package requests

import "github.com/parleychat/parley/wire"

// Target returns where a request goes, and the conversation that it names. The ID may be invalid.
func Target(q *wire.Request) (to Shard, conversation []byte) {
	switch {
	case q.Send != nil:
		return Conversation, q.Send.Conversation
	case q.Acknowledge != nil:
		return Several, nil
	case q.History != nil:
		return Conversation, q.History.Conversation
	case q.Sync != nil:
		return Several, nil
	case q.Create != nil:
		return Home, nil
	case q.Members != nil:
		return Conversation, q.Members.Conversation
	case q.ChangeMembers != nil:
		return Conversation, q.ChangeMembers.Conversation
	case q.SetRole != nil:
		return Conversation, q.SetRole.Conversation
	case q.Prefer != nil:
		return Conversation, q.Prefer.Conversation
	case q.State != nil:
		return ConversationOrHome, q.State.Conversation
	case q.FindSent != nil:
		return Conversation, q.FindSent.Conversation
	case q.Rename != nil:
		return Conversation, q.Rename.Conversation
	case q.Presence != nil:
		return Home, nil
	case q.Watch != nil:
		return Several, nil
	case q.Typing != nil:
		return Conversation, q.Typing.Conversation
	case q.Devices != nil:
		return Home, nil
	case q.RevokeDevice != nil:
		return Home, nil
	case q.Profiles != nil:
		return Home, nil
	case q.SetProfile != nil:
		return Home, nil
	case q.Edit != nil:
		return Conversation, q.Edit.Conversation
	case q.Delete != nil:
		return Conversation, q.Delete.Conversation
	case q.React != nil:
		return Conversation, q.React.Conversation
	case q.Amendments != nil:
		return Conversation, q.Amendments.Conversation
	case q.Edits != nil:
		return Conversation, q.Edits.Conversation
	case q.Describe != nil:
		return Conversation, q.Describe.Conversation
	case q.Invite != nil:
		return Conversation, q.Invite.Conversation
	case q.TakeBackInvite != nil:
		return Invitation, invited(q.TakeBackInvite.Code)
	case q.Invites != nil:
		return Conversation, q.Invites.Conversation
	case q.LookAtInvite != nil:
		return Invitation, invited(q.LookAtInvite.Code)
	case q.Join != nil:
		return Invitation, invited(q.Join.Code)
	case q.List != nil:
		return Several, nil
	case q.Badge != nil:
		return Several, nil
	case q.Block != nil:
		return Home, nil
	case q.Report != nil:
		return Conversation, q.Report.Conversation
	case q.Upload != nil:
		return ConversationOrHome, q.Upload.Conversation
	case q.Download != nil:
		return ConversationOrHome, q.Download.Conversation
	case q.SearchUsers != nil:
		return Home, nil
	case q.SetPush != nil:
		return Home, nil
	case q.Push != nil:
		return Home, nil
	case q.PublishKeys != nil:
		return Home, nil
	case q.ClaimKeys != nil:
		return Conversation, q.ClaimKeys.Conversation
	case q.Group != nil:
		return Conversation, q.Group.Conversation
	case q.Commit != nil:
		return Conversation, q.Commit.Conversation
	case q.GroupLog != nil:
		return Conversation, q.GroupLog.Conversation
	case q.PutUserFile != nil:
		return Home, nil
	case q.GetUserFile != nil:
		return Home, nil
	case q.ListUserFiles != nil:
		return Home, nil
	case q.DeleteUserFiles != nil:
		return Home, nil
	case q.WithdrawDevice != nil:
		return Home, nil
	case q.SetDeviceList != nil:
		return Home, nil
	case q.GetDeviceLists != nil:
		return ConversationOrHome, q.GetDeviceLists.Conversation
	case q.SendNote != nil:
		return Conversation, q.SendNote.Conversation
	case q.SearchMessages != nil:
		return ConversationOrHome, q.SearchMessages.Conversation
	case q.ForwardFile != nil:
		return Conversation, q.ForwardFile.Conversation
	case q.AppendText != nil:
		return Conversation, q.AppendText.Conversation
	case q.FinishText != nil:
		return Conversation, q.FinishText.Conversation
	case q.StopText != nil:
		return Conversation, q.StopText.Conversation
	case q.GetText != nil:
		return Conversation, q.GetText.Conversation
	case q.SendDirectNote != nil:
		return Conversation, q.SendDirectNote.Conversation
	case q.DirectNotes != nil:
		return Home, nil
	case q.Control != nil:
		return Conversation, q.Control.Conversation
	case q.Silence != nil:
		return Conversation, q.Silence.Conversation
	case q.Annotate != nil:
		return Conversation, q.Annotate.Conversation
	case q.PinnedMessages != nil:
		return Conversation, q.PinnedMessages.Conversation
	case q.Voters != nil:
		return Conversation, q.Voters.Conversation
	case q.Thread != nil:
		return Conversation, q.Thread.Conversation
	case q.Threads != nil:
		return Conversation, q.Threads.Conversation
	case q.FollowThread != nil:
		return Conversation, q.FollowThread.Conversation
	case q.Call != nil:
		return Conversation, q.Call.Conversation
	case q.ReadBatch != nil:
		return Home, nil
	case q.SearchMembers != nil:
		return Home, nil
	}
	return Unknown, nil
}

// Repeatable reports whether a request is idempotent and cannot undo a later change.
func Repeatable(q *wire.Request) bool {
	return q.Send != nil ||
		q.Acknowledge != nil ||
		q.History != nil ||
		q.Sync != nil ||
		q.Members != nil ||
		q.State != nil ||
		q.FindSent != nil ||
		q.Presence != nil ||
		q.Watch != nil ||
		q.Typing != nil ||
		q.Devices != nil ||
		q.Profiles != nil ||
		q.Amendments != nil ||
		q.Edits != nil ||
		q.Invites != nil ||
		q.LookAtInvite != nil ||
		q.List != nil ||
		q.Badge != nil ||
		q.Download != nil ||
		q.SearchUsers != nil ||
		q.Push != nil ||
		q.Group != nil ||
		q.Commit != nil ||
		q.GroupLog != nil ||
		q.GetUserFile != nil ||
		q.ListUserFiles != nil ||
		q.GetDeviceLists != nil ||
		q.SearchMessages != nil ||
		q.AppendText != nil ||
		q.FinishText != nil ||
		q.StopText != nil ||
		q.GetText != nil ||
		q.DirectNotes != nil ||
		q.PinnedMessages != nil ||
		q.Voters != nil ||
		q.Thread != nil ||
		q.Threads != nil ||
		q.Call != nil ||
		q.ReadBatch != nil ||
		q.SearchMembers != nil
}
