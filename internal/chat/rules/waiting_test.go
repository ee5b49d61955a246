package rules

import (
	"fmt"
	"testing"

	"github.com/parleychat/parley"
)

// inVersions6And7 runs a test in a group under both versions, because logs of version 6 must replay as before.
func inVersions6And7(t *testing.T, name string, test func(r *rig, version7 bool)) {
	for _, version := range []uint32{Version6, Version7} {
		t.Run(fmt.Sprint(name, " in ", version), func(t *testing.T) { test(newRigAt(t, parley.Group, version), version == Version7) })
	}
}

func (r *rig) growTo(members int) {
	var users []parley.UserID
	for i := r.row().Present(); i < members; i++ {
		users = append(users, parley.UserID{0xff, byte(i >> 8), byte(i)})
	}
	r.do(KindAdd, AppendAdd(nil, r.id, ann, users))
}

func TestWhoFollowsTheThreadOfANotice(t *testing.T) {
	for name, c := range map[string]struct {
		members                      int
		setting, unfollowed, follows bool
	}{
		"small":               {members: 8, follows: true},
		"small, unfollowed":   {members: 8, unfollowed: true},
		"large":               {members: 9},
		"setting":             {members: 9, setting: true, follows: true},
		"setting, unfollowed": {members: 9, setting: true, unfollowed: true},
	} {
		inVersions6And7(t, name, func(r *rig, version7 bool) {
			r.growTo(c.members)
			set := r.try(KindControl, ControlChange(nil).WithFollowThreads(c.setting).AppendTo(AppendActor(nil, r.id, backend)))
			same(r.T, set.Code == parley.OK, version7)
			root := r.expect(parley.OK, r.trySend(parley.UserID{9}, parley.Extras{Notice: true}))
			if c.unfollowed {
				r.expect(parley.OK, r.follow(cat, root, false))
			}
			reply := r.expect(parley.OK, r.reply(bob, root))
			same(r.T, r.row().Member(cat).Waiting().Has(root, reply), c.follows && version7)
		})
	}
}

func TestPermissionsForThreadsAndPollsNeedVersion7(t *testing.T) {
	for p, x := range map[parley.Permission]parley.Extras{parley.MayThread: {Thread: 2}, parley.MayPoll: {Card: `{"type":"poll"}`}} {
		inVersions6And7(t, p.String(), func(r *rig, version7 bool) {
			r.send(ann)
			r.try(KindControl, ControlChange(nil).WithPermission(p, nobody).AppendTo(AppendActor(nil, r.id, backend)))
			same(r.T, r.trySend(ann, x).Code == parley.NotAllowed, version7)
			notice := x
			notice.Notice = true
			r.expect(parley.OK, r.trySend(bob, notice))
		})
	}
}

func TestMentionInAThreadCountsUntilItIsRead(t *testing.T) {
	const root, reply, last = 2, 3, 4
	for name, ends := range map[string]func(r *rig){
		"thread read": func(r *rig) { r.do(KindMarkThread, AppendMarkThread(nil, r.id, cat, root, reply)) },
		"all read":    func(r *rig) { r.markLast(cat, last, parley.ReadAll) },
		"plain mark":  func(r *rig) { r.markLast(cat, r.send(bob), parley.ReadFlat) },
		"unfollowed":  func(r *rig) { r.follow(cat, root, false) },
		"deleted":     func(r *rig) { r.delete(reply) },
		"left":        func(r *rig) { r.rejoin(cat) },
	} {
		for _, x := range []parley.Extras{{Mentions: []parley.UserID{cat}}, {MentionsEveryone: true}, {MentionsEveryone: true, Notice: true}} {
			inVersions6And7(t, name, func(r *rig, version7 bool) {
				x.Thread, x.ThreadOnly = r.send(bob), true
				same(r.T, r.trySend(ann, x).Seq, reply)
				r.trySend(bob, parley.Extras{Mentions: []parley.UserID{cat}})
				same(r.T, r.row().Member(cat).UnreadMentions(), 2)
				r.markLast(cat, last, parley.ReadTimeline)
				same(r.T, r.row().Member(cat).UnreadMentions(), int(one(version7)))
				ends(r)
				same(r.T, len(r.row().Member(cat).ownEntries())+r.row().Member(cat).UnreadMentions(), 0)
			})
		}
	}
}

func TestEachMemberHasAShareOfUnreadThreads(t *testing.T) {
	inVersions6And7(t, "500 members", func(r *rig, version7 bool) {
		r.growTo(500)
		first := r.send(ann)
		named := r.reply(ann, first, bob).Seq
		for range 35 {
			r.expect(parley.OK, r.trySend(ann, parley.Extras{Thread: r.send(ann), ThreadOnly: true, MentionsEveryone: true}))
		}
		root := r.send(cat)
		reply := r.reply(ann, root, bob).Seq
		same(r.T, r.engine.Checkpoint(r.Context()), nil)
		r.crash()
		same(r.T, r.row().Member(bob).Waiting().Has(root, reply), version7)
		same(r.T, r.row().Member(cat).Waiting().Has(root, reply), version7)
		same(r.T, r.row().Member(bob).isMentionedBy(named), true)
		same(r.T, r.unread(bob)[0].Root, first)
		same(r.T, len(r.unread(bob)) == UnreadEntriesMax/500, version7)
	})
}

func TestMentionByNameOutlastsThoseOfEveryone(t *testing.T) {
	r := newRig(t, parley.Group)
	root := r.send(ann)
	named := r.reply(ann, root, bob).Seq
	for range parley.UnreadThreadsMax {
		r.trySend(ann, parley.Extras{Thread: root, ThreadOnly: true, MentionsEveryone: true})
	}
	same(t, r.row().Member(bob).ThreadMentions()[:2], []ThreadMention{{root, named, true}, {root, named + 2, false}})
}

func TestGoldenWaiting(t *testing.T) {
	own := memberUnread{unreadThreads{{Root: 2, First: 7, Newest: 9, Count: 2}}, []ThreadMention{{2, 7, true}, {2, 9, false}}}
	row := goldenConversation().withControls(parley.Controls{FollowThreads: true}).withField(fieldThreads, AppendU16(nil, 3)).
		withField(fieldReminders, userValues(nil).with(goldenAnn, 7, nil)).
		withField(fieldReminderThreads, userValues(nil).with(goldenAnn, 2, nil))
	unread := Change{Type: ConversationUnread, Conversation: goldenRoom, User: goldenAnn, Seq: 7, last: 9, thread: 2, replies: 2}
	checkSamples(t, "testdata/waiting.golden", map[string][]byte{
		"command control":        ControlChange(nil).WithFollowThreads(true).AppendTo(AppendActor(nil, goldenRoom, backend)),
		"command remind":         AppendRemind(nil, &goldenTarget, BlockedCounts{}, 2),
		"command remind blocked": AppendRemind(nil, &goldenTarget, BlockedCounts{3, 1}, 2),
		"row mentions":           own.appendTo(row, goldenAnn),
		"change unread":          unread.appendTo(nil),
	})
}
