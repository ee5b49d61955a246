package verify

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/tiering/segment"
	"github.com/parleychat/parley/wal"
)

// This file checks the stored group log and roster of an encrypted conversation against its
// messages and rows.

// The companions of an encrypted conversation.
const (
	isGroupLog = 'g'
	isRoster   = 'm'
)

// entry is a stored command of a group log.
type entry struct {
	*Command
	number, after parley.Seq
	erased        bool
}

// entryOf returns the conversation of a command that is stored in a group log.
func entryOf(c *Command) (id parley.ConversationID, ok bool) {
	switch b := c.Body.(type) {
	case *handshake:
		return b.conversation, true
	case *note:
		return b.conversation, true
	case *Edit:
		return b.Conversation, b.encrypted
	case *annotate:
		return b.Conversation, b.encrypted
	case *React:
		return b.Conversation, b.encrypted
	}
	return id, false
}

// foldGroupEntry keeps a message of a conversation's group log.
func (f *folder) foldGroupEntry(n int, m *segment.Placed, c *Command, id parley.ConversationID) {
	x := f.companion(m.Conversation, m.Partition)
	x.entries = append(x.entries, entry{c, parley.Seq(len(x.entries) + 1), parley.Seq(m.Ordinal), m.Erased})
	if m.Conversation != companionID(isGroupLog, id, [16]byte{}) || int(m.Seq) != len(x.entries) {
		f.report.flaw("%v/%d: %s stores entry %d of the group log of %v in the wrong place", m.Conversation, m.Seq, f.name(n), len(x.entries), id)
	}
}

// takeGroupState copies a row's group state into the model. It is checked once all segments are folded.
func (f *folder) takeGroupState(id parley.ConversationID, r *row, conv *Conversation) {
	switch e := conv.Encryption; {
	case (e != nil) != (r.group != nil):
		f.report.flaw("%v: row has encrypted %v, but the messages give %v", id, r.group != nil, e != nil)
	case e == nil:
	case e.Since != r.group.Since:
		f.report.flaw("%v: row is encrypted since message %d, but the messages give %d", id, r.group.Since, e.Since)
	default:
		e.GroupState = *r.group
	}
}

// checkHandshake checks what the proposer derived for a handshake in the log, which apply trusts.
func (f *folder) checkHandshake(lsn wal.LSN, c *Command, h *handshake) {
	conv, roster, code := h.decide(f.report.Model, c)
	if code != parley.OK {
		return
	}
	if err := h.checkDerived(conv.Encryption, roster); err != nil {
		f.report.flaw("log record %d: handshake in %v: %v", lsn, h.conversation, err)
	}
	if h.stale == clearsStale && conv.hasStranger(roster) {
		f.report.flaw("log record %d: handshake in %v clears the stale flag, but keeps a device of a user who is no member", lsn, h.conversation)
	}
}

func (h *handshake) checkDerived(before *Encryption, roster []leaf) error {
	switch {
	case h.digest != digestOf(roster):
		return errors.New("its roster digest does not match the roster")
	case h.kind != createsGroup && h.incarnation != before.incarnation:
		return fmt.Errorf("its incarnation is %x, but the group was created in %x", h.incarnation, before.incarnation)
	}
	return nil
}

func (conv *Conversation) hasStranger(roster []leaf) bool {
	return slices.ContainsFunc(roster, func(l leaf) bool { return conv.member(l.user) == nil })
}

// groupReplay merges a group log with its conversation's messages. Revocations are not stored,
// so its version is a lower limit, and the group can be stale when the replay is not.
type groupReplay struct {
	Encryption
	j *judge

	index  []parley.Seq // the entries that are handshakes
	newest *handshake
	// Erased handshakes hide the epoch until the next handshake, and the roster until the next create.
	epochUnknown, rosterUnknown bool
}

// groupLog checks the conversation's group, and completes the model. It returns the encrypted
// edits, reactions and annotations by message.
func (j *judge) groupLog() map[parley.Seq][]entry {
	e := j.conv.Encryption
	if e == nil {
		return nil
	}
	var entries []entry
	if x := j.take(companionID(isGroupLog, j.id, [16]byte{}), isGroupLog); x != nil {
		entries = x.entries
		j.notes(x.row, entries)
	}
	r := &groupReplay{Encryption: Encryption{GroupState: newGroupState(e.Since), stored: e.stored}, j: j}
	amendments := make(map[parley.Seq][]entry)
	for _, x := range entries {
		all, n := j.conv.Messages, int(x.after)
		if x.after < e.Since || n > len(all) || all[n-1].Index >= x.Index || (n < len(all) && all[n].Index <= x.Index) {
			j.flaw("group log entry %d does not follow message %d", x.number, x.after)
		}
		r.messagesThrough(x.after)
		switch b := x.Body.(type) {
		case *handshake:
			r.handshake(x, b)
		case *note:
			r.note(x, b)
		case *Edit:
			r.amendment(x, &b.Target, b.data)
			amendments[b.Seq] = append(amendments[b.Seq], x)
		case *annotate:
			r.amendment(x, &b.Target, b.data)
			amendments[b.Seq] = append(amendments[b.Seq], x)
		case *React:
			r.amendment(x, &b.Target, b.data)
			amendments[b.Seq] = append(amendments[b.Seq], x)
		}
	}
	r.messagesThrough(j.conv.last())
	r.end.entries, e.Epochs, e.stored = parley.Seq(len(entries)), r.Epochs, nil
	r.compareState(e)
	r.compareRoster(e, entries)
	return amendments
}

// messagesThrough replays the conversation's messages up to a sequence.
func (r *groupReplay) messagesThrough(seq parley.Seq) {
	for ; len(r.stored) > 0 && r.stored[0].seq <= seq; r.stored = r.stored[1:] {
		switch x := &r.stored[0]; {
		case x.members:
			r.Version, r.Stale = r.Version+1, true
		case x.reset != nil:
			if !r.epochUnknown && (!r.resetDue || x.reset.Group != r.Epoch.Group) {
				r.j.flaw("message %d announces a reset that the group log does not have", x.seq)
			}
			r.resetDue = false
		default:
			if r.ciphertext("message", x.seq, x.data); x.last > seq {
				x.seq = x.last // checked again after the entries that precede it
				return
			}
		}
	}
}

func (r *groupReplay) ciphertext(what string, number parley.Seq, x ciphertext) {
	if code := r.checkEpoch(r.j.id, x); code == parley.BadRequest {
		r.j.flaw("%s %d is not an MLS private message", what, number)
	} else if code != parley.OK && !r.epochUnknown {
		r.j.flaw("%s %d has epoch %d of group %x, but group %x was in epoch %d with stale=%v",
			what, number, x.epoch.Number, x.epoch.Group, r.Epoch.Group, r.Epoch.Number, r.Stale)
	}
}

func (r *groupReplay) amendment(x entry, t *Target, data ciphertext) {
	if !x.erased {
		r.ciphertext("group log entry", x.number, data)
	}
	if all := r.j.conv.Messages; t.Seq == 0 || t.Seq > min(x.after, r.j.conv.last()) ||
		all[t.Seq-1].From != t.Author || all[t.Seq-1].At != t.At || all[t.Seq-1].Kind != t.Kind {
		r.j.flaw("group log entry %d does not match its message %d", x.number, t.Seq)
	}
}

func (r *groupReplay) handshake(x entry, h *handshake) {
	r.index, r.newest = append(r.index, x.number), h
	if h.erased {
		r.Epochs, r.end.handshakes = append(r.Epochs, GroupEpoch{}), r.end.handshakes+1
		r.Stale, r.epochUnknown, r.rosterUnknown = false, true, true
		return
	}
	if int(h.count) != len(r.index) || h.version < r.Version || (!r.epochUnknown && !h.follows(r.Epoch)) {
		r.j.flaw("handshake %d (count %d, version %d, epoch %d) does not follow version %d and epoch %d",
			len(r.index), h.count, h.version, h.epoch.Number, r.Version, r.Epoch.Number)
	}
	roster, code := h.change(r.roster)
	r.epochUnknown, r.rosterUnknown = false, r.rosterUnknown && h.kind != createsGroup
	if r.rosterUnknown {
		roster = nil
	} else if code != parley.OK {
		r.j.flaw("handshake %d makes an invalid change to the roster (%v)", len(r.index), code)
	} else if err := h.checkDerived(&r.Encryption, roster); err != nil {
		r.j.flaw("handshake %d: %v", len(r.index), err)
	}
	r.begin(h, roster)
}

// compareState compares the row's group state with the result of the replay.
func (r *groupReplay) compareState(row *Encryption) {
	j := r.j
	j.same("group log entries", row.end.entries, r.end.entries)
	j.same("handshakes", row.end.handshakes, r.end.handshakes)
	j.same("epoch", row.Epoch, r.Epoch)
	if !r.rosterUnknown {
		j.same("reset due", row.resetDue, r.resetDue)
	}
	if row.Version < r.Version || (r.Stale && !row.Stale) {
		j.flaw("row has group version %d and stale=%v, but the group log gives at least version %d and stale=%v",
			row.Version, row.Stale, r.Version, r.Stale)
	}
	for _, end := range row.frozen {
		handshakes, _ := slices.BinarySearch(r.index, end.entries+1)
		if end.entries > r.end.entries || end.handshakes != uint64(handshakes) || (end.entries > 0 && j.conv.Kind != parley.Direct) {
			j.flaw("row has an invalid frozen end of the group log (%d entries, %d handshakes)", end.entries, end.handshakes)
		}
	}
}

// compareRoster compares the roster's row with the result of the replay, and copies it into the model.
func (r *groupReplay) compareRoster(e *Encryption, entries []entry) {
	j := r.j
	x := j.take(companionID(isRoster, j.id, [16]byte{}), isRoster)
	if (x == nil) != (r.newest == nil) {
		j.flaw("the group log has %d handshakes, but roster exists=%v", len(r.index), x != nil)
	}
	if x == nil || r.newest == nil {
		return
	}
	row, err := decodeRoster(x.row)
	if err != nil {
		j.flaw("invalid roster: %v", err)
		return
	}
	e.roster, e.incarnation = row.leaves, row.incarnation
	kept := r.index[max(len(r.index)-handshakesKept, 0):]
	if !slices.Equal(row.index, kept) || row.count != r.end.handshakes || row.incarnation != r.incarnation {
		j.flaw("the roster's index, count (%d) or incarnation (%x) does not match the group log", row.count, row.incarnation)
	}
	if i := slices.IndexFunc(kept, func(n parley.Seq) bool { return entries[n-1].erased && !j.conv.purges(n) }); i >= 0 {
		j.flaw("group log entry %d is erased, but is one of the last %d handshakes", kept[i], handshakesKept)
	}
	sorted := slices.IsSortedFunc(row.leaves, func(a, b leaf) int { return bytes.Compare(a.key[:], b.key[:]) })
	if !sorted || digestOf(row.leaves) != r.newest.digest || (!r.rosterUnknown && !slices.Equal(row.leaves, r.roster)) {
		j.flaw("the roster's %d devices are not those of the newest handshake", len(row.leaves))
	}
	if !e.Stale && j.conv.hasStranger(row.leaves) {
		j.flaw("the roster has a device of a user who is no member, but the group is not stale")
	}
}

// encryptedEdits returns the edits among the entries of one message.
func encryptedEdits(entries []entry) (list []edit) {
	for _, x := range entries {
		if b, ok := x.Body.(*Edit); ok {
			list = append(list, edit{b.Target, b.Hash, x.Time, x.erased, x.number, false, nil})
		}
	}
	return list
}

// encryptedReactions checks the reactions to a message that is not deleted against its
// entries, and returns the flag that its amendment must have.
func (j *judge) encryptedReactions(s parley.Seq, a *rowAmendment, entries []entry) (flag uint8) {
	newest := make(map[parley.UserID]entry)
	for _, x := range entries {
		if b, ok := x.Body.(*React); ok {
			newest[b.Actor], flag = x, flagEncryptedReactions
		}
	}
	for u, emoji := range a.reactions {
		x, encrypted := newest[u]
		unexpectedPlaintext := !encrypted && j.conv.isEncrypted(s)
		if a.entries[u] != x.number || (encrypted && (x.erased || x.Body.(*React).Emoji != emoji)) || unexpectedPlaintext {
			j.flaw("the reaction of %v to message %d does not match the group log (entry %d, expected %d)", u, s, a.entries[u], x.number)
		}
	}
	return flag
}

// isEncrypted reports whether a message was sent after encryption was turned on.
func (conv *Conversation) isEncrypted(s parley.Seq) bool {
	return conv.Encryption != nil && s > conv.Encryption.Since
}
