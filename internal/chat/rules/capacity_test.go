package rules

import (
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/testenv"
)

// fill adds members until the rig's group has the default maximum, and returns the new ones.
func (r *rig) fill() (users []parley.UserID) {
	for i := range int(DefaultSettings.GroupMax) - r.row().Present() {
		users = append(users, parley.UserID{0xff, byte(i >> 8), byte(i)})
	}
	r.do(KindAdd, AppendAdd(nil, r.id, ann, users))
	return users
}

func TestFullThreadTakesNoReply(t *testing.T) {
	testenv.LongOnly(t)
	r := newRig(t, parley.Group)
	root := r.send(ann)
	for range parley.ThreadRepliesMax {
		r.expect(parley.OK, r.reply(bob, root))
	}
	r.expect(parley.TooLarge, r.reply(bob, root))
	same(t, r.unread(ann)[0].Count, parley.ThreadRepliesMax)
	r.expect(parley.OK, r.delete(root+1))
	r.expect(parley.OK, r.reply(bob, root))
}

func TestUnreadEntriesOfAConversationAreLimited(t *testing.T) {
	r := newRigAt(t, parley.Group, Version6)
	users := r.fill()
	for range UnreadEntriesMax/len(users) + 2 {
		r.expect(parley.OK, r.trySend(ann, parley.Extras{Thread: r.send(ann), ThreadOnly: true, MentionsEveryone: true}))
	}
	same(t, r.row().unreadCount(), UnreadEntriesMax)
	r.expect(parley.OK, r.reply(ann, r.unread(bob)[0].Root))
	same(t, r.unread(bob)[0].Count, 2)
	own := len(r.unread(cat))
	r.rejoin(cat)
	same(t, r.row().unreadCount(), UnreadEntriesMax-own)
}

func TestUnreadEntriesLeaveTheSpaceForJoinsAndMentions(t *testing.T) {
	r := newRig(t, parley.Group)
	settings := DefaultSettings
	settings.GroupMax = PlacesMax
	r.do(KindSettings, settings.AppendBody(nil))
	for i := range 25 {
		var users []parley.UserID
		for k := range 256 {
			users = append(users, parley.UserID{0xff, byte(i), byte(k)})
		}
		r.do(KindAdd, AppendAdd(nil, r.id, ann, users))
	}
	for range 4 {
		r.expect(parley.OK, r.trySend(ann, parley.Extras{Thread: r.send(ann), ThreadOnly: true, MentionsEveryone: true}))
	}
	same(t, len(r.row()) > growMax, true)
	r.expect(parley.OK, r.trySend(ann, parley.Extras{Mentions: []parley.UserID{bob}}))
	same(t, r.row().Member(bob).UnreadMentions(), 1+UnreadEntriesMax/r.row().Present())
	r.rejoin(cat)
}

func TestVotesLeaveTheSpaceForEdits(t *testing.T) {
	r := newRig(t, parley.Group)
	users, poll := r.fill(), r.send(ann)
	withoutAnnotations := func() int {
		row := r.look(AmendmentsOf(r.id, poll))
		list, _ := DecodeAmendments(row)
		return len(row) - list.annotationsSize()
	}
	r.expect(parley.OK, r.vote(ann, poll, 1))
	before := withoutAnnotations()
	for _, u := range users {
		r.expect(parley.OK, r.vote(u, poll, 2))
	}
	same(t, withoutAnnotations(), before)
	same(t, r.amendment(poll).annotationsSize*AmendedTogether < annotationsMax, true) // a block of such polls fits
	same(t, r.votes(ann, poll).Tallies[1], parley.Tally{Count: len(users), Users: users[:reactionUsersMax]})
	all, _ := r.amendment(poll).Choosers(parley.AnnotationVote, 1)
	same(t, all, users)
}
