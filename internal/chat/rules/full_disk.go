package rules

import "github.com/parleychat/parley/engine"

// UsesReserve tells the engine which commands it still accepts when the disk is nearly full. It does not affect apply.
// Once that space is scarce, it refuses the changes that a user can undo and repeat, so that nobody can crowd out deletions.
func (*Machine) UsesReserve(c *engine.Command, scarce bool) bool {
	switch c.Kind {
	case KindDelete, KindExpire, KindExpireAudit,
		KindDeleteConversation, KindPurgeMessages, KindPurgeFollower, KindPurgeThread, KindEndPurge:
		return true // they free space
	case KindRetire, KindEvict, KindUnreact, KindUnannotate, KindRetract, KindErase, KindEraseKeys, KindEraseNotes, KindEraseDeviceLists:
		return true // they erase a user
	case KindProfile: // so does one that sets no text
		d := Decoder{Rest: c.Body}
		_, what, _, name, picture := d.User(), d.U8(), d.U8(), d.Text(), d.LongText()
		clearsText := what == ChangeName|ChangePicture
		return (clearsText || !scarce) && what&ChangeMetadata == 0 && name == "" && picture == ""
	case KindRevoke, KindWithdraw, KindKeyRemoved, KindEndRevocation, KindRemove, KindUninvite, KindSuspend:
		return true // they take access away
	case KindHold:
		return true // or a full disk would let deletions pass, and not what stops them
	case KindTimer, KindRole, KindBan, KindSilence, KindFreeze:
		return !scarce
	case KindSettings, KindRules, KindOutbox, KindEpoch, KindAudit:
		return true // the others must follow them in the log
	}
	return false
}
