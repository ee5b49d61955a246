// Code generated from wire/parley.proto by `make generate`. DO NOT EDIT.

package wire

import "bytes"

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Request) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Send) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Edit) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Delete) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *SeqRange) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *React) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *GetAmendments) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *GetEdits) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Acknowledge) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Mark) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *History) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Sync) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Create) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *ListMembers) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *ChangeMembers) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *SetRole) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Prefer) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Describe) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Policy) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Invite) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *TakeBackInvite) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *ListInvites) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *LookAtInvite) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Join) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *GetList) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *GetBadge) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Block) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Report) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Upload) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *PutUserFile) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *GetUserFile) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *ListUserFiles) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *DeleteUserFiles) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Download) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *GetState) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *FindSent) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Rename) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *GetPresence) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Watch) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Typing) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *ListDevices) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *RevokeDevice) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *WithdrawDevice) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *SetPush) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *GetPush) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *PushSettings) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *GetProfiles) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *SearchUsers) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *SetProfile) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *ServerMessage) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Error) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Sent) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Done) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Message) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Reaction) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Amendment) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Body) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Amendments) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Expired) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Edits) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *InviteCode) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Invites) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Invited) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *ListPage) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Badge) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Ticket) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *UserFiles) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *UserFile) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Event) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *MarksChanged) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Page) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Item) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Withheld) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *State) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Member) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Members) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Presence) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Presences) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Device) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Devices) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Profile) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Profiles) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *SyncPage) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Welcome) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Check) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *GoingAway) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *TokenExpiring) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *SearchMessages) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *SearchPage) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Hit) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *ForwardFile) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *AppendText) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Appended) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *FinishText) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *StopText) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *GetText) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *TextPart) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *PublishKeys) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *KeyStatus) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *DeviceKey) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *ClaimKeys) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *KeyPackages) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *GetGroup) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Group) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Part) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Handshake) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Commit) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *GetGroupLog) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *GroupLog) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Entry) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *SendNote) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *SendDirectNote) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *GetDirectNotes) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *DirectNotes) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *DirectNote) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *SetDeviceList) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *GetDeviceLists) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *DeviceLists) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *DeviceList) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Content) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *FileKey) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Span) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Note) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Resend) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *ArchiveRecord) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *ArchiveHeader) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *ArchiveBackup) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *ArchivePart) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *ArchiveConversation) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *ArchiveMessage) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *ArchiveAmendment) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Control) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Silence) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Controls) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Override) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Annotate) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Annotation) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Tally) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *EncryptedValue) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *GetPinnedMessages) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *MessageList) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *GetVoters) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Voters) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *ThreadSummary) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *UnreadThread) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *GetThread) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *ThreadPage) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *GetThreads) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *FollowThread) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Call) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *CallStatus) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Deletions) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *ReactionTotals) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *ReadBatch) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *Read) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *ReadResults) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *ReadResult) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *SearchMembers) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *FoundMembers) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }

// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.
func (m *FoundMember) UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }
