// Code generated from wire/parley.proto by `make generate`. DO NOT EDIT.

package request

import (
	"context"

	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/wire"
)

// call runs the handler of a job's request.
func (h *handlers) call(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	switch q := j.Request; {
	case q.History != nil:
		return h.HandleHistory(ctx, j)
	case q.Sync != nil:
		return h.HandleSync(ctx, j)
	case q.Create != nil:
		return h.HandleCreate(ctx, j)
	case q.Members != nil:
		return h.HandleMembers(ctx, j)
	case q.ChangeMembers != nil:
		return h.HandleChangeMembers(ctx, j)
	case q.SetRole != nil:
		return h.HandleSetRole(ctx, j)
	case q.Prefer != nil:
		return h.HandlePrefer(ctx, j)
	case q.State != nil:
		return h.HandleState(ctx, j)
	case q.FindSent != nil:
		return h.HandleFindSent(ctx, j)
	case q.Rename != nil:
		return h.HandleRename(ctx, j)
	case q.Presence != nil:
		return h.HandlePresence(ctx, j)
	case q.Devices != nil:
		return h.HandleDevices(ctx, j)
	case q.RevokeDevice != nil:
		return h.HandleRevokeDevice(ctx, j)
	case q.Profiles != nil:
		return h.HandleProfiles(ctx, j)
	case q.SetProfile != nil:
		return h.HandleSetProfile(ctx, j)
	case q.Edit != nil:
		return h.HandleEdit(ctx, j)
	case q.Delete != nil:
		return h.HandleDelete(ctx, j)
	case q.React != nil:
		return h.HandleReact(ctx, j)
	case q.Amendments != nil:
		return h.HandleAmendments(ctx, j)
	case q.Edits != nil:
		return h.HandleEdits(ctx, j)
	case q.Describe != nil:
		return h.HandleDescribe(ctx, j)
	case q.Invite != nil:
		return h.HandleInvite(ctx, j)
	case q.TakeBackInvite != nil:
		return h.HandleTakeBackInvite(ctx, j)
	case q.Invites != nil:
		return h.HandleInvites(ctx, j)
	case q.LookAtInvite != nil:
		return h.HandleLookAtInvite(ctx, j)
	case q.Join != nil:
		return h.HandleJoin(ctx, j)
	case q.List != nil:
		return h.HandleList(ctx, j)
	case q.Badge != nil:
		return h.HandleBadge(ctx, j)
	case q.Block != nil:
		return h.HandleBlock(ctx, j)
	case q.Report != nil:
		return h.HandleReport(ctx, j)
	case q.Upload != nil:
		return h.HandleUpload(ctx, j)
	case q.Download != nil:
		return h.HandleDownload(ctx, j)
	case q.SearchUsers != nil:
		return h.HandleSearchUsers(ctx, j)
	case q.SetPush != nil:
		return h.HandleSetPush(ctx, j)
	case q.Push != nil:
		return h.HandlePush(ctx, j)
	case q.PublishKeys != nil:
		return h.HandlePublishKeys(ctx, j)
	case q.ClaimKeys != nil:
		return h.HandleClaimKeys(ctx, j)
	case q.Group != nil:
		return h.HandleGroup(ctx, j)
	case q.Commit != nil:
		return h.HandleCommit(ctx, j)
	case q.GroupLog != nil:
		return h.HandleGroupLog(ctx, j)
	case q.PutUserFile != nil:
		return h.HandlePutUserFile(ctx, j)
	case q.GetUserFile != nil:
		return h.HandleGetUserFile(ctx, j)
	case q.ListUserFiles != nil:
		return h.HandleListUserFiles(ctx, j)
	case q.DeleteUserFiles != nil:
		return h.HandleDeleteUserFiles(ctx, j)
	case q.WithdrawDevice != nil:
		return h.HandleWithdrawDevice(ctx, j)
	case q.SetDeviceList != nil:
		return h.HandleSetDeviceList(ctx, j)
	case q.GetDeviceLists != nil:
		return h.HandleGetDeviceLists(ctx, j)
	case q.SendNote != nil:
		return h.HandleSendNote(ctx, j)
	case q.SearchMessages != nil:
		return h.HandleSearchMessages(ctx, j)
	case q.ForwardFile != nil:
		return h.HandleForwardFile(ctx, j)
	case q.AppendText != nil:
		return h.HandleAppendText(ctx, j)
	case q.FinishText != nil:
		return h.HandleFinishText(ctx, j)
	case q.StopText != nil:
		return h.HandleStopText(ctx, j)
	case q.GetText != nil:
		return h.HandleGetText(ctx, j)
	case q.SendDirectNote != nil:
		return h.HandleSendDirectNote(ctx, j)
	case q.DirectNotes != nil:
		return h.HandleDirectNotes(ctx, j)
	case q.Control != nil:
		return h.HandleControl(ctx, j)
	case q.Silence != nil:
		return h.HandleSilence(ctx, j)
	case q.Annotate != nil:
		return h.HandleAnnotate(ctx, j)
	case q.PinnedMessages != nil:
		return h.HandlePinnedMessages(ctx, j)
	case q.Voters != nil:
		return h.HandleVoters(ctx, j)
	case q.Thread != nil:
		return h.HandleThread(ctx, j)
	case q.Threads != nil:
		return h.HandleThreads(ctx, j)
	case q.FollowThread != nil:
		return h.HandleFollowThread(ctx, j)
	case q.Call != nil:
		return h.HandleCall(ctx, j)
	case q.ReadBatch != nil:
		return h.HandleReadBatch(ctx, j)
	case q.SearchMembers != nil:
		return h.HandleSearchMembers(ctx, j)
	}
	return nil, errUnknown
}
