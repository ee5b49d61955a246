// Code generated from wire/parley.proto by `make generate`. DO NOT EDIT.

package wire

func (m *Send) check() error {
	if err := checkConversation(m.Conversation); err != nil {
		return err
	}
	if m.Text != "" {
		if err := checkText(m.Text); err != nil {
			return err
		}
	}
	if m.Metadata != "" {
		if err := checkText(m.Metadata); err != nil {
			return err
		}
	}
	if m.Card != "" {
		if err := checkText(m.Card); err != nil {
			return err
		}
	}
	if err := checkLength(len(m.Mentions)); err != nil {
		return err
	}
	for _, v := range m.Mentions {
		if err := checkText(v); err != nil {
			return err
		}
	}
	if err := checkLength(len(m.Media)); err != nil {
		return err
	}
	return nil
}

func (m *Mark) check() error {
	if err := checkConversation(m.Conversation); err != nil {
		return err
	}
	return nil
}

func (m *Acknowledge) check() error {
	if err := checkLength(len(m.Marks)); err != nil {
		return err
	}
	for _, v := range m.Marks {
		if err := v.check(); err != nil {
			return err
		}
	}
	return nil
}

func (m *History) check() error {
	if err := checkConversation(m.Conversation); err != nil {
		return err
	}
	return nil
}

func (m *Create) check() error {
	if m.Peer != "" {
		if err := checkText(m.Peer); err != nil {
			return err
		}
	}
	if m.Title != "" {
		if err := checkText(m.Title); err != nil {
			return err
		}
	}
	if m.Key != "" {
		if err := checkText(m.Key); err != nil {
			return err
		}
	}
	if m.Metadata != "" {
		if err := checkText(m.Metadata); err != nil {
			return err
		}
	}
	if err := checkLength(len(m.Members)); err != nil {
		return err
	}
	for _, v := range m.Members {
		if err := checkText(v); err != nil {
			return err
		}
	}
	return nil
}

func (m *ListMembers) check() error {
	if err := checkConversation(m.Conversation); err != nil {
		return err
	}
	return nil
}

func (m *ChangeMembers) check() error {
	if err := checkConversation(m.Conversation); err != nil {
		return err
	}
	if err := checkLength(len(m.Add)); err != nil {
		return err
	}
	for _, v := range m.Add {
		if err := checkText(v); err != nil {
			return err
		}
	}
	if err := checkLength(len(m.Remove)); err != nil {
		return err
	}
	for _, v := range m.Remove {
		if err := checkText(v); err != nil {
			return err
		}
	}
	if err := checkLength(len(m.Ban)); err != nil {
		return err
	}
	for _, v := range m.Ban {
		if err := checkText(v); err != nil {
			return err
		}
	}
	if err := checkLength(len(m.Unban)); err != nil {
		return err
	}
	for _, v := range m.Unban {
		if err := checkText(v); err != nil {
			return err
		}
	}
	return nil
}

func (m *SetRole) check() error {
	if err := checkConversation(m.Conversation); err != nil {
		return err
	}
	if m.User != "" {
		if err := checkText(m.User); err != nil {
			return err
		}
	}
	return nil
}

func (m *Prefer) check() error {
	if err := checkConversation(m.Conversation); err != nil {
		return err
	}
	return nil
}

func (m *GetState) check() error {
	if len(m.Conversation) > 0 || m.ExternalId == "" {
		if err := checkConversation(m.Conversation); err != nil {
			return err
		}
	}
	if m.ExternalId != "" {
		if err := checkText(m.ExternalId); err != nil {
			return err
		}
	}
	return nil
}

func (m *FindSent) check() error {
	if err := checkConversation(m.Conversation); err != nil {
		return err
	}
	return nil
}

func (m *Rename) check() error {
	if err := checkConversation(m.Conversation); err != nil {
		return err
	}
	if m.Title != "" {
		if err := checkText(m.Title); err != nil {
			return err
		}
	}
	return nil
}

func (m *GetPresence) check() error {
	if err := checkLength(len(m.Users)); err != nil {
		return err
	}
	for _, v := range m.Users {
		if err := checkText(v); err != nil {
			return err
		}
	}
	return nil
}

func (m *Watch) check() error {
	if err := checkLength(len(m.Conversations)); err != nil {
		return err
	}
	for _, v := range m.Conversations {
		if err := checkConversation(v); err != nil {
			return err
		}
	}
	return nil
}

func (m *Typing) check() error {
	if err := checkConversation(m.Conversation); err != nil {
		return err
	}
	if m.User != "" {
		if err := checkText(m.User); err != nil {
			return err
		}
	}
	return nil
}

func (m *RevokeDevice) check() error {
	if err := checkDevice(m.Device); err != nil {
		return err
	}
	return nil
}

func (m *GetProfiles) check() error {
	if err := checkLength(len(m.Users)); err != nil {
		return err
	}
	for _, v := range m.Users {
		if err := checkText(v); err != nil {
			return err
		}
	}
	return nil
}

func (m *SetProfile) check() error {
	if m.GetName() != "" {
		if err := checkText(m.GetName()); err != nil {
			return err
		}
	}
	if m.GetPicture() != "" {
		if err := checkText(m.GetPicture()); err != nil {
			return err
		}
	}
	return nil
}

func (m *Edit) check() error {
	if err := checkConversation(m.Conversation); err != nil {
		return err
	}
	if m.Text != "" {
		if err := checkText(m.Text); err != nil {
			return err
		}
	}
	if m.GetCard() != "" {
		if err := checkText(m.GetCard()); err != nil {
			return err
		}
	}
	return nil
}

func (m *Delete) check() error {
	if err := checkConversation(m.Conversation); err != nil {
		return err
	}
	if err := checkLength(len(m.Ranges)); err != nil {
		return err
	}
	return nil
}

func (m *React) check() error {
	if err := checkConversation(m.Conversation); err != nil {
		return err
	}
	if m.Emoji != "" {
		if err := checkText(m.Emoji); err != nil {
			return err
		}
	}
	return nil
}

func (m *GetAmendments) check() error {
	if err := checkConversation(m.Conversation); err != nil {
		return err
	}
	return nil
}

func (m *GetEdits) check() error {
	if err := checkConversation(m.Conversation); err != nil {
		return err
	}
	return nil
}

func (m *Describe) check() error {
	if err := checkConversation(m.Conversation); err != nil {
		return err
	}
	if m.GetDescription() != "" {
		if err := checkText(m.GetDescription()); err != nil {
			return err
		}
	}
	if m.GetPicture() != "" {
		if err := checkText(m.GetPicture()); err != nil {
			return err
		}
	}
	if m.GetMetadata() != "" {
		if err := checkText(m.GetMetadata()); err != nil {
			return err
		}
	}
	return nil
}

func (m *Invite) check() error {
	if err := checkConversation(m.Conversation); err != nil {
		return err
	}
	return nil
}

func (m *TakeBackInvite) check() error {
	if m.Code != "" {
		if err := checkText(m.Code); err != nil {
			return err
		}
	}
	return nil
}

func (m *ListInvites) check() error {
	if err := checkConversation(m.Conversation); err != nil {
		return err
	}
	return nil
}

func (m *LookAtInvite) check() error {
	if m.Code != "" {
		if err := checkText(m.Code); err != nil {
			return err
		}
	}
	return nil
}

func (m *Join) check() error {
	if m.Code != "" {
		if err := checkText(m.Code); err != nil {
			return err
		}
	}
	if m.ExternalId != "" {
		if err := checkText(m.ExternalId); err != nil {
			return err
		}
	}
	return nil
}

func (m *Block) check() error {
	if m.User != "" {
		if err := checkText(m.User); err != nil {
			return err
		}
	}
	return nil
}

func (m *Report) check() error {
	if err := checkConversation(m.Conversation); err != nil {
		return err
	}
	if m.Reason != "" {
		if err := checkText(m.Reason); err != nil {
			return err
		}
	}
	if err := checkLength(len(m.Seqs)); err != nil {
		return err
	}
	if err := checkLength(len(m.Quotes)); err != nil {
		return err
	}
	for _, v := range m.Quotes {
		if err := checkText(v); err != nil {
			return err
		}
	}
	return nil
}

func (m *Upload) check() error {
	if len(m.Conversation) > 0 {
		if err := checkConversation(m.Conversation); err != nil {
			return err
		}
	}
	if m.Type != "" {
		if err := checkText(m.Type); err != nil {
			return err
		}
	}
	return nil
}

func (m *Download) check() error {
	if len(m.Conversation) > 0 {
		if err := checkConversation(m.Conversation); err != nil {
			return err
		}
	}
	return nil
}

func (m *SearchUsers) check() error {
	if m.Query != "" {
		if err := checkText(m.Query); err != nil {
			return err
		}
	}
	return nil
}

func (m *SetPush) check() error {
	if m.Address != "" {
		if err := checkText(m.Address); err != nil {
			return err
		}
	}
	if m.Topic != "" {
		if err := checkText(m.Topic); err != nil {
			return err
		}
	}
	if m.TopicAddress != "" {
		if err := checkText(m.TopicAddress); err != nil {
			return err
		}
	}
	return nil
}

func (m *PublishKeys) check() error {
	if err := checkLength(len(m.OneTime)); err != nil {
		return err
	}
	return nil
}

func (m *DeviceKey) check() error {
	if m.User != "" {
		if err := checkText(m.User); err != nil {
			return err
		}
	}
	if err := checkDevice(m.Device); err != nil {
		return err
	}
	return nil
}

func (m *ClaimKeys) check() error {
	if err := checkConversation(m.Conversation); err != nil {
		return err
	}
	if err := checkLength(len(m.Devices)); err != nil {
		return err
	}
	for _, v := range m.Devices {
		if err := v.check(); err != nil {
			return err
		}
	}
	return nil
}

func (m *GetGroup) check() error {
	if err := checkConversation(m.Conversation); err != nil {
		return err
	}
	return nil
}

func (m *Commit) check() error {
	if err := checkConversation(m.Conversation); err != nil {
		return err
	}
	if err := checkLength(len(m.Add)); err != nil {
		return err
	}
	if err := checkLength(len(m.Remove)); err != nil {
		return err
	}
	return nil
}

func (m *GetGroupLog) check() error {
	if err := checkConversation(m.Conversation); err != nil {
		return err
	}
	return nil
}

func (m *PutUserFile) check() error {
	if m.Name != "" {
		if err := checkText(m.Name); err != nil {
			return err
		}
	}
	return nil
}

func (m *GetUserFile) check() error {
	if m.Name != "" {
		if err := checkText(m.Name); err != nil {
			return err
		}
	}
	return nil
}

func (m *ListUserFiles) check() error {
	if m.Prefix != "" {
		if err := checkText(m.Prefix); err != nil {
			return err
		}
	}
	if m.After != "" {
		if err := checkText(m.After); err != nil {
			return err
		}
	}
	return nil
}

func (m *DeleteUserFiles) check() error {
	if m.Name != "" {
		if err := checkText(m.Name); err != nil {
			return err
		}
	}
	return nil
}

func (m *GetDeviceLists) check() error {
	if len(m.Conversation) > 0 {
		if err := checkConversation(m.Conversation); err != nil {
			return err
		}
	}
	if err := checkLength(len(m.Users)); err != nil {
		return err
	}
	for _, v := range m.Users {
		if err := checkText(v); err != nil {
			return err
		}
	}
	return nil
}

func (m *SendNote) check() error {
	if err := checkConversation(m.Conversation); err != nil {
		return err
	}
	return nil
}

func (m *SearchMessages) check() error {
	if m.Query != "" {
		if err := checkText(m.Query); err != nil {
			return err
		}
	}
	if len(m.Conversation) > 0 {
		if err := checkConversation(m.Conversation); err != nil {
			return err
		}
	}
	if m.Sender != "" {
		if err := checkText(m.Sender); err != nil {
			return err
		}
	}
	if err := checkLength(len(m.Kinds)); err != nil {
		return err
	}
	return nil
}

func (m *ForwardFile) check() error {
	if err := checkConversation(m.Conversation); err != nil {
		return err
	}
	return nil
}

func (m *AppendText) check() error {
	if err := checkConversation(m.Conversation); err != nil {
		return err
	}
	if m.Text != "" {
		if err := checkText(m.Text); err != nil {
			return err
		}
	}
	return nil
}

func (m *FinishText) check() error {
	if err := checkConversation(m.Conversation); err != nil {
		return err
	}
	if m.Text != "" {
		if err := checkText(m.Text); err != nil {
			return err
		}
	}
	return nil
}

func (m *StopText) check() error {
	if err := checkConversation(m.Conversation); err != nil {
		return err
	}
	return nil
}

func (m *GetText) check() error {
	if err := checkConversation(m.Conversation); err != nil {
		return err
	}
	return nil
}

func (m *SendDirectNote) check() error {
	if err := checkConversation(m.Conversation); err != nil {
		return err
	}
	if m.User != "" {
		if err := checkText(m.User); err != nil {
			return err
		}
	}
	if err := checkDevice(m.Device); err != nil {
		return err
	}
	return nil
}

func (m *GetDirectNotes) check() error {
	if err := checkLength(len(m.Delete)); err != nil {
		return err
	}
	return nil
}

func (m *Control) check() error {
	if err := checkConversation(m.Conversation); err != nil {
		return err
	}
	if err := checkLength(len(m.Permissions)); err != nil {
		return err
	}
	return nil
}

func (m *Silence) check() error {
	if err := checkConversation(m.Conversation); err != nil {
		return err
	}
	if m.User != "" {
		if err := checkText(m.User); err != nil {
			return err
		}
	}
	return nil
}

func (m *Annotate) check() error {
	if err := checkConversation(m.Conversation); err != nil {
		return err
	}
	return nil
}

func (m *GetPinnedMessages) check() error {
	if err := checkConversation(m.Conversation); err != nil {
		return err
	}
	return nil
}

func (m *GetVoters) check() error {
	if err := checkConversation(m.Conversation); err != nil {
		return err
	}
	return nil
}

func (m *GetThread) check() error {
	if err := checkConversation(m.Conversation); err != nil {
		return err
	}
	return nil
}

func (m *GetThreads) check() error {
	if err := checkConversation(m.Conversation); err != nil {
		return err
	}
	return nil
}

func (m *FollowThread) check() error {
	if err := checkConversation(m.Conversation); err != nil {
		return err
	}
	return nil
}

func (m *Call) check() error {
	if err := checkConversation(m.Conversation); err != nil {
		return err
	}
	return nil
}

func (m *Read) check() error {
	if m.History != nil {
		if err := m.History.check(); err != nil {
			return err
		}
	}
	if m.Members != nil {
		if err := m.Members.check(); err != nil {
			return err
		}
	}
	if m.Amendments != nil {
		if err := m.Amendments.check(); err != nil {
			return err
		}
	}
	return nil
}

func (m *ReadBatch) check() error {
	if err := checkLength(len(m.Reads)); err != nil {
		return err
	}
	for _, v := range m.Reads {
		if err := v.check(); err != nil {
			return err
		}
	}
	return nil
}

func (m *SearchMembers) check() error {
	if m.Query != "" {
		if err := checkText(m.Query); err != nil {
			return err
		}
	}
	return nil
}

// checkBodies counts the bodies of a request, and checks the shape of the last one.
func (r *Request) checkBodies() (bodies int, err error) {
	if r.Send != nil {
		bodies++
		err = r.Send.check()
	}
	if r.Acknowledge != nil {
		bodies++
		err = r.Acknowledge.check()
	}
	if r.History != nil {
		bodies++
		err = r.History.check()
	}
	if r.Sync != nil {
		bodies++
	}
	if r.Create != nil {
		bodies++
		err = r.Create.check()
	}
	if r.Members != nil {
		bodies++
		err = r.Members.check()
	}
	if r.ChangeMembers != nil {
		bodies++
		err = r.ChangeMembers.check()
	}
	if r.SetRole != nil {
		bodies++
		err = r.SetRole.check()
	}
	if r.Prefer != nil {
		bodies++
		err = r.Prefer.check()
	}
	if r.State != nil {
		bodies++
		err = r.State.check()
	}
	if r.FindSent != nil {
		bodies++
		err = r.FindSent.check()
	}
	if r.Rename != nil {
		bodies++
		err = r.Rename.check()
	}
	if r.Presence != nil {
		bodies++
		err = r.Presence.check()
	}
	if r.Watch != nil {
		bodies++
		err = r.Watch.check()
	}
	if r.Typing != nil {
		bodies++
		err = r.Typing.check()
	}
	if r.Devices != nil {
		bodies++
	}
	if r.RevokeDevice != nil {
		bodies++
		err = r.RevokeDevice.check()
	}
	if r.Profiles != nil {
		bodies++
		err = r.Profiles.check()
	}
	if r.SetProfile != nil {
		bodies++
		err = r.SetProfile.check()
	}
	if r.Edit != nil {
		bodies++
		err = r.Edit.check()
	}
	if r.Delete != nil {
		bodies++
		err = r.Delete.check()
	}
	if r.React != nil {
		bodies++
		err = r.React.check()
	}
	if r.Amendments != nil {
		bodies++
		err = r.Amendments.check()
	}
	if r.Edits != nil {
		bodies++
		err = r.Edits.check()
	}
	if r.Describe != nil {
		bodies++
		err = r.Describe.check()
	}
	if r.Invite != nil {
		bodies++
		err = r.Invite.check()
	}
	if r.TakeBackInvite != nil {
		bodies++
		err = r.TakeBackInvite.check()
	}
	if r.Invites != nil {
		bodies++
		err = r.Invites.check()
	}
	if r.LookAtInvite != nil {
		bodies++
		err = r.LookAtInvite.check()
	}
	if r.Join != nil {
		bodies++
		err = r.Join.check()
	}
	if r.List != nil {
		bodies++
	}
	if r.Badge != nil {
		bodies++
	}
	if r.Block != nil {
		bodies++
		err = r.Block.check()
	}
	if r.Report != nil {
		bodies++
		err = r.Report.check()
	}
	if r.Upload != nil {
		bodies++
		err = r.Upload.check()
	}
	if r.Download != nil {
		bodies++
		err = r.Download.check()
	}
	if r.SearchUsers != nil {
		bodies++
		err = r.SearchUsers.check()
	}
	if r.SetPush != nil {
		bodies++
		err = r.SetPush.check()
	}
	if r.Push != nil {
		bodies++
	}
	if r.PublishKeys != nil {
		bodies++
		err = r.PublishKeys.check()
	}
	if r.ClaimKeys != nil {
		bodies++
		err = r.ClaimKeys.check()
	}
	if r.Group != nil {
		bodies++
		err = r.Group.check()
	}
	if r.Commit != nil {
		bodies++
		err = r.Commit.check()
	}
	if r.GroupLog != nil {
		bodies++
		err = r.GroupLog.check()
	}
	if r.PutUserFile != nil {
		bodies++
		err = r.PutUserFile.check()
	}
	if r.GetUserFile != nil {
		bodies++
		err = r.GetUserFile.check()
	}
	if r.ListUserFiles != nil {
		bodies++
		err = r.ListUserFiles.check()
	}
	if r.DeleteUserFiles != nil {
		bodies++
		err = r.DeleteUserFiles.check()
	}
	if r.WithdrawDevice != nil {
		bodies++
	}
	if r.SetDeviceList != nil {
		bodies++
	}
	if r.GetDeviceLists != nil {
		bodies++
		err = r.GetDeviceLists.check()
	}
	if r.SendNote != nil {
		bodies++
		err = r.SendNote.check()
	}
	if r.SearchMessages != nil {
		bodies++
		err = r.SearchMessages.check()
	}
	if r.ForwardFile != nil {
		bodies++
		err = r.ForwardFile.check()
	}
	if r.AppendText != nil {
		bodies++
		err = r.AppendText.check()
	}
	if r.FinishText != nil {
		bodies++
		err = r.FinishText.check()
	}
	if r.StopText != nil {
		bodies++
		err = r.StopText.check()
	}
	if r.GetText != nil {
		bodies++
		err = r.GetText.check()
	}
	if r.SendDirectNote != nil {
		bodies++
		err = r.SendDirectNote.check()
	}
	if r.DirectNotes != nil {
		bodies++
		err = r.DirectNotes.check()
	}
	if r.Control != nil {
		bodies++
		err = r.Control.check()
	}
	if r.Silence != nil {
		bodies++
		err = r.Silence.check()
	}
	if r.Annotate != nil {
		bodies++
		err = r.Annotate.check()
	}
	if r.PinnedMessages != nil {
		bodies++
		err = r.PinnedMessages.check()
	}
	if r.Voters != nil {
		bodies++
		err = r.Voters.check()
	}
	if r.Thread != nil {
		bodies++
		err = r.Thread.check()
	}
	if r.Threads != nil {
		bodies++
		err = r.Threads.check()
	}
	if r.FollowThread != nil {
		bodies++
		err = r.FollowThread.check()
	}
	if r.Call != nil {
		bodies++
		err = r.Call.check()
	}
	if r.ReadBatch != nil {
		bodies++
		err = r.ReadBatch.check()
	}
	if r.SearchMembers != nil {
		bodies++
		err = r.SearchMembers.check()
	}
	return bodies, err
}
