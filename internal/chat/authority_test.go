package chat

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/test/strict"
)

// attempt is somebody who tries something in a conversation.
type attempt struct {
	*world
	actor  Login
	other  Login // who belongs there without a role; of a channel he follows it
	fresh  Login // who belongs nowhere
	c      parley.ConversationID
	own    parley.Seq // a message of the actor's, if he could send one; else of another
	others parley.Seq // a message of another
	code   string     // that is good; of a direct conversation there is none
}

// try appends a command, as the service does for what it does not refuse itself.
func (x *attempt) try(kind uint8, body []byte) error {
	return x.appendTo(x.t.Context(), x.actor.Identity, x.c, kind, body)
}

// annotate appends a command about another user's message.
func (x *attempt) annotate(t parley.AnnotationType, terms rules.Terms, value ...byte) error {
	target := rules.Target{Conversation: x.c, Actor: x.actor.User, Seq: x.others, Author: x.other.User, Kind: parley.KindText}
	return x.try(rules.KindAnnotate, (&rules.Annotate{Target: target, Type: t, Terms: terms, Value: value}).AppendTo(nil))
}

// A column of the matrix for each kind of actor, in the order of the letters there.
const (
	directActors  = "peer blocked blocker stranger far"
	groupActors   = "owner admin member returned removed stranger far"
	channelActors = "owner admin follower left stranger far"
)

// What each letter of the matrix stands for.
var matrixCodes = map[rune]parley.Code{
	'+': parley.OK, '-': parley.NotAllowed, '0': parley.NotMember, '?': parley.BadRequest, 'i': parley.BadInvite,
}

// matrix says for each operation what every kind of actor is told, in each kind of
// conversation. A stranger, and whoever is of another tenant (far), is always told the same
// as where there is no conversation.
var matrix = []struct {
	kind                   uint8 // of the command; 0 for what only reads
	name                   string
	direct, group, channel string
	do                     func(ctx context.Context, x *attempt) error
}{
	{rules.KindSend, "send", "++-00", "++++000", "++0000", func(ctx context.Context, x *attempt) error {
		_, err := x.Send(ctx, x.actor.Identity, x.draft(x.actor, x.c, "x"))
		return err
	}},
	{rules.KindMark, "read", "+++00", "++++000", "+++000", func(ctx context.Context, x *attempt) error {
		return x.Acknowledge(ctx, x.actor.Identity, acknowledgement(x.c, 9, 9))
	}},
	{rules.KindAdd, "add", "---00", "++--000", "??0000", func(_ context.Context, x *attempt) error {
		return x.try(rules.KindAdd, rules.AppendAdd(nil, x.c, x.actor.User, []parley.UserID{x.fresh.User}))
	}},
	{rules.KindFollow, "have follow", "?????", "???????", "++0000", func(_ context.Context, x *attempt) error {
		return x.try(rules.KindFollow, append(rules.AppendActor(nil, x.c, x.actor.User), x.fresh.User[:]...))
	}},
	{rules.KindRemove, "remove", "---00", "++--000", "++0000", func(ctx context.Context, x *attempt) error {
		return x.Remove(ctx, x.actor.Identity, x.c, x.other.User)
	}},
	{rules.KindRemove, "leave", "---00", "++++000", "+++000", func(ctx context.Context, x *attempt) error {
		return x.Leave(ctx, x.actor.Identity, x.c)
	}},
	{rules.KindRole, "promote", "---00", "+---000", "+-0000", func(ctx context.Context, x *attempt) error {
		return x.SetRole(ctx, x.actor.Identity, x.c, x.other.User, parley.RoleAdmin)
	}},
	{rules.KindPrefer, "pin", "+++00", "++++000", "+++000", func(ctx context.Context, x *attempt) error {
		return x.Pin(ctx, x.actor.Identity, x.c, true)
	}},
	{rules.KindPrefer, "block", "+++00", "????000", "???000", func(ctx context.Context, x *attempt) error {
		return x.Service.prefer(ctx, x.actor.Identity, x.c, rules.PreferBlock, 1)
	}},
	{rules.KindTimer, "set the timer", "++-00", "++--000", "++0000", func(ctx context.Context, x *attempt) error {
		return x.SetTimer(ctx, x.actor.Identity, x.c, TimerMin)
	}},
	{rules.KindRename, "rename", "---00", "++--000", "++0000", func(ctx context.Context, x *attempt) error {
		return x.Rename(ctx, x.actor.Identity, x.c, "another")
	}},
	{rules.KindDescribe, "describe", "---00", "++--000", "++0000", func(ctx context.Context, x *attempt) error {
		return x.Describe(ctx, x.actor.Identity, x.c, "another")
	}},
	{rules.KindGovern, "govern", "---00", "++--000", "--0000", func(ctx context.Context, x *attempt) error {
		return x.Govern(ctx, x.actor.Identity, x.c, parley.AdminsSend)
	}},
	{rules.KindInvite, "invite", "---00", "++--000", "++0000", func(ctx context.Context, x *attempt) error {
		_, err := x.Invite(ctx, x.actor.Identity, x.c, time.Time{}, 0)
		return err
	}},
	{rules.KindUninvite, "take an invitation back", "---00", "++--000", "++0000", func(ctx context.Context, x *attempt) error {
		return x.Uninvite(ctx, x.actor.Identity, x.code)
	}},
	{rules.KindJoin, "join by an invitation", "+++ii", "++++++i", "+++++i", func(ctx context.Context, x *attempt) error {
		_, err := x.Join(ctx, x.actor.Identity, x.code)
		return err
	}},
	{rules.KindJoin, "join by none", "+++ii", "++++iii", "+++iii", func(ctx context.Context, x *attempt) error {
		_, err := x.Join(ctx, x.actor.Identity, codeOf(x.c, [16]byte{1}))
		return err
	}},
	{rules.KindEdit, "edit one's own", "++-00", "++++000", "++0000", func(ctx context.Context, x *attempt) error {
		return x.Edit(ctx, x.actor.Identity, x.c, x.own, []byte("another"))
	}},
	{rules.KindEdit, "edit another's", "---00", "----000", "--0000", func(ctx context.Context, x *attempt) error {
		return x.Edit(ctx, x.actor.Identity, x.c, x.others, []byte("another"))
	}},
	{rules.KindDelete, "delete one's own", "++-00", "++++000", "++0000", func(ctx context.Context, x *attempt) error {
		return x.Delete(ctx, x.actor.Identity, x.c, x.own)
	}},
	{rules.KindDelete, "delete another's", "---00", "++--000", "++0000", func(ctx context.Context, x *attempt) error {
		return x.Delete(ctx, x.actor.Identity, x.c, x.others)
	}},
	{rules.KindReact, "react", "++-00", "++++000", "+++000", func(ctx context.Context, x *attempt) error {
		return x.React(ctx, x.actor.Identity, x.c, x.others, "👍")
	}},
	{rules.KindHide, "hide", "+++00", "++++000", "++0000", func(ctx context.Context, x *attempt) error {
		return x.Hide(ctx, x.actor.Identity, x.c, parley.SeqRange{From: 1, To: 1})
	}},
	{rules.KindReport, "report", "+++00", "+++++00", "+++000", func(ctx context.Context, x *attempt) error {
		return x.Report(ctx, x.actor.Identity, x.c, []parley.Seq{x.others}, "rude")
	}},
	{rules.KindAnnotate, "pin a message", "++-00", "++--000", "++-000", func(ctx context.Context, x *attempt) error {
		return x.PinMessage(ctx, x.actor.Identity, x.c, x.others, true)
	}},
	{rules.KindAnnotate, "vote", "++-00", "++++000", "+++000", func(_ context.Context, x *attempt) error {
		return x.annotate(parley.AnnotationVote, rules.Terms{Options: 2, Most: 1}, 1, 0)
	}},
	{rules.KindAnnotate, "close another's poll", "---00", "++--000", "++-000", func(_ context.Context, x *attempt) error {
		return x.annotate(parley.AnnotationPollClosed, rules.Terms{}, 1)
	}},
	{rules.KindFollowThread, "follow a thread", "++-00", "++++000", "???000", func(ctx context.Context, x *attempt) error {
		return x.FollowThread(ctx, x.actor.Identity, x.c, x.others, true)
	}},
	{rules.KindMarkThread, "mark a thread", "+++00", "++++000", "++0000", func(_ context.Context, x *attempt) error {
		return x.try(rules.KindMarkThread, rules.AppendMarkThread(nil, x.c, x.actor.User, x.others, 9))
	}},

	{0, "read a thread", "+++00", "+++++00", "???000", func(ctx context.Context, x *attempt) error {
		_, err := x.Thread(ctx, x.actor.Identity, x.c, x.others, parley.SeqRange{From: 1, To: 9}, 0, false)
		return err
	}},
	{0, "read pins", "+++00", "+++++00", "+++000", func(ctx context.Context, x *attempt) error {
		_, err := x.PinnedMessages(ctx, x.actor.Identity, x.c, 0)
		return err
	}},
	{0, "read messages", "+++00", "+++++00", "+++000", func(ctx context.Context, x *attempt) error {
		_, err := x.History(ctx, x.actor.Identity, x.c, parley.SeqRange{From: 1, To: 9}, false)
		return err
	}},
	{0, "read amendments", "+++00", "+++++00", "+++000", func(ctx context.Context, x *attempt) error {
		_, err := x.Amendments(ctx, x.actor.Identity, x.c, parley.SeqRange{From: 1, To: 9}, 0)
		return err
	}},
	{0, "read edits", "+++00", "+++++00", "+++000", func(ctx context.Context, x *attempt) error {
		_, _, err := x.Edits(ctx, x.actor.Identity, x.c, x.others)
		return err
	}},
	{0, "look at the state", "+++00", "++++000", "+++000", func(ctx context.Context, x *attempt) error {
		_, err := x.State(ctx, x.actor.Identity, x.c)
		return err
	}},
	{0, "list members", "+++00", "++++000", "+++000", func(ctx context.Context, x *attempt) error {
		_, err := x.Members(ctx, x.actor.Identity, x.c)
		return err
	}},
	{0, "read the description", "+++00", "++++000", "+++000", func(ctx context.Context, x *attempt) error {
		_, err := x.Description(ctx, x.actor.Identity, x.c)
		return err
	}},
	{0, "list invitations", "---00", "++--000", "++-000", func(ctx context.Context, x *attempt) error {
		_, err := x.Invitations(ctx, x.actor.Identity, x.c)
		return err
	}},
	{0, "look at an invitation", "iiiii", "++++++i", "+++++i", func(ctx context.Context, x *attempt) error {
		_, err := x.LookAt(ctx, x.actor.Identity, x.code)
		return err
	}},
}

// notInMatrix are the commands that are about no conversation that there is.
var notInMatrix = map[uint8]string{
	rules.KindSettings: "the server's own", rules.KindUser: "a login", rules.KindCreate: "nobody belongs yet",
	rules.KindConnect: "one's own device", rules.KindSeen: "one's own device", rules.KindRevoke: "one's own device",
	rules.KindProfile: "one's own profile", rules.KindBeat: "the server's own", rules.KindBlock: "one's own account",
	rules.KindErase: "the operator's", rules.KindExpire: "the server's own", rules.KindRules: "the server's own",
	rules.KindRetire: "the operator's", rules.KindEvict: "the operator's", rules.KindUnreact: "the operator's", rules.KindRetract: "the operator's",
	rules.KindAudit: "the server's own", rules.KindExpireAudit: "the server's own",
	rules.KindCloseReport: "the operator's", rules.KindBan: "the operator's",
	rules.KindOutbox: "the server's own", rules.KindEpoch: "the server's own", rules.KindPosition: "the server's own", rules.KindTrim: "the server's own",
	rules.KindSetPush: "one's own device", rules.KindDropPush: "the server's own",
	rules.KindPublishKeys: "one's own device", rules.KindClaimKey: "see TestClaimAuthority", rules.KindEraseKeys: "the operator's", rules.KindEndRevocation: "the server's own",
	rules.KindEncrypt: "see TestEncryptAuthority", rules.KindKeyRemoved: "the server's own", rules.KindHandshake: "any member's; see TestHandshakeInApply",
	rules.KindReset: "follows a handshake", rules.KindEncryptedEdit: "as edit", rules.KindEncryptedReact: "as react",
	rules.KindNote: "any member's; see TestNoteAuthority", rules.KindEraseNotes: "the server's own",
	rules.KindWithdraw: "one's own device", rules.KindSetDeviceList: "one's own account", rules.KindEraseDeviceLists: "the operator's",
	rules.KindFreeze: "see TestStateSaysWhatIsAccepted in apitest", rules.KindControl: "as freeze", rules.KindSilence: "as freeze",
	rules.KindRemind: "the server's own", rules.KindRevise: "as edit", rules.KindFail: "as finish",
	rules.KindEncryptedAnnotate: "as annotate", rules.KindUnannotate: "the operator's",
	rules.KindRetime: "the operator's",
	rules.KindFinish: "the author's or the server's; see the streaming tests of package node",

	rules.KindSuspend: "the operator's", rules.KindDeleteConversation: "the operator's",
	rules.KindPurgeMessages: "the server's own", rules.KindPurgeFollower: "the server's own", rules.KindEndPurge: "the server's own",
	rules.KindPurgeThread: "the server's own", rules.KindHold: "the operator's",
}

func TestEveryCommandIsInTheMatrix(t *testing.T) {
	in := make(map[uint8]bool)
	for _, row := range matrix {
		in[row.kind] = true
	}
	for kind := uint8(1); kind != 0; kind++ {
		if _, not := notInMatrix[kind]; in[kind] == not && rules.CommandName(kind) != "" {
			t.Errorf("command %d: in the matrix %v, and in notInMatrix %v", kind, in[kind], not)
		}
	}
}

// The answers are the same for what is in memory and for what is on the disk.
func TestMatrix(t *testing.T) {
	t.Run("hot", func(t *testing.T) { holdToMatrix(t, false) })
	t.Run("flushed", func(t *testing.T) { holdToMatrix(t, true) })
}

func holdToMatrix(t *testing.T, flushed bool) {
	defer strict.Check(t)
	w := open(t, Options{Engine: engine.Options{Partitions: 1, HeadSize: 16 << 20}})
	u := w.users(5)
	for _, row := range matrix {
		for _, k := range []struct {
			kind          string
			actors, codes string
			set           func(x *attempt, actor string)
		}{
			{"direct", directActors, row.direct, (*attempt).setDirect},
			{"group", groupActors, row.group, (*attempt).setGroup},
			{"channel", channelActors, row.channel, (*attempt).setChannel},
		} {
			actors, codes := strings.Fields(k.actors), []rune(k.codes)
			if len(actors) != len(codes) {
				t.Fatalf("%s: %d codes for %d kinds of actor in a %s", row.name, len(codes), len(actors), k.kind)
			}
			for i, actor := range actors {
				x := &attempt{world: w, actor: u[2], other: u[1], fresh: u[4]}
				k.set(x, actor)
				if flushed {
					w.flush()
				}
				if actor == "far" {
					x.actor.Tenant = 7
				}
				if err := row.do(t.Context(), x); !is(err, matrixCodes[codes[i]]) {
					t.Errorf("%s in a %s as %s: %v, want %v", row.name, k.kind, actor, err, matrixCodes[codes[i]])
				}
			}
		}
	}
}

func is(err error, code parley.Code) bool {
	return code == parley.OK && err == nil || code != parley.OK && errors.Is(err, code)
}

func (x *attempt) setDirect(actor string) {
	peer := x.user("peer " + actor + x.randomText())
	if actor == "stranger" {
		x.c = x.direct(peer, x.other)
		x.own, x.others = x.say(peer, x.c, "x").Seq, 1
	} else {
		x.c = x.direct(peer, x.actor)
		x.others, x.own = x.say(peer, x.c, "x").Seq, x.say(x.actor, x.c, "x").Seq
		x.mark(x.actor, x.c, 2, 2)
	}
	x.code = codeOf(x.c, [16]byte{2})
	switch actor {
	case "blocked":
		x.check(x.Block(x.t.Context(), peer.Identity, x.actor.User, true))
	case "blocker":
		x.check(x.Block(x.t.Context(), x.actor.Identity, peer.User, true))
	}
}

// randomText makes a name that nobody has.
func (x *attempt) randomText() string {
	id := parley.UserID(x.randomUUID())
	return id.String()
}

func (x *attempt) setGroup(actor string) {
	ctx, owner := x.t.Context(), x.user("user-0")
	if actor == "owner" {
		owner = x.actor
	}
	x.c = x.group(owner, x.other)
	if actor != "owner" && actor != "stranger" {
		x.check(x.Add(ctx, owner.Identity, x.c, x.actor.User))
	}
	x.others = x.say(x.other, x.c, "x").Seq
	if x.own = x.others; actor != "stranger" {
		x.own = x.say(x.actor, x.c, "x").Seq
	}
	switch actor {
	case "admin":
		x.check(x.SetRole(ctx, owner.Identity, x.c, x.actor.User, parley.RoleAdmin))
	case "removed", "returned":
		x.check(x.Remove(ctx, owner.Identity, x.c, x.actor.User))
	}
	if actor == "returned" {
		x.check(x.Add(ctx, owner.Identity, x.c, x.actor.User))
	}
	x.invite(owner)
}

func (x *attempt) invite(by Login) {
	i, err := x.Invite(x.t.Context(), by.Identity, x.c, time.Time{}, 0)
	x.check(err)
	x.code = i.Code
}

func (x *attempt) setChannel(actor string) {
	ctx, owner := x.t.Context(), x.user("user-0")
	if actor == "owner" {
		owner = x.actor
	}
	writer := x.user("user-3")
	x.c = x.channelOf(owner, x.other, writer)
	x.check(x.SetRole(ctx, owner.Identity, x.c, writer.User, parley.RoleAdmin))
	x.others = x.say(writer, x.c, "x").Seq
	x.own = x.others
	if actor != "owner" && actor != "stranger" {
		x.check(x.Add(ctx, owner.Identity, x.c, x.actor.User))
	}
	switch actor {
	case "admin":
		x.check(x.SetRole(ctx, owner.Identity, x.c, x.actor.User, parley.RoleAdmin))
	case "left":
		x.check(x.Leave(ctx, x.actor.Identity, x.c))
	}
	if actor == "owner" || actor == "admin" {
		x.own = x.say(x.actor, x.c, "x").Seq
	}
	x.invite(owner)
}

// A companion of a conversation is none itself, though it stands among them and its id can
// be worked out.
func TestCompanionsAreNoConversations(t *testing.T) {
	w := open(t, Options{Engine: engine.Options{Partitions: 1}})
	u := w.users(3)
	ctx := t.Context()
	c, channel := w.group(u[0], u[1]), w.channelOf(u[0], u[1])
	w.say(u[0], c, "x")
	w.check(w.Edit(ctx, u[0].Identity, c, 2, []byte("y")))
	w.check(w.Hide(ctx, u[0].Identity, c, parley.SeqRange{From: 1, To: 1}))
	w.check(w.Leave(ctx, u[1].Identity, channel)) // his row begins with zeros
	for what, id := range map[string]parley.ConversationID{
		"amendments": rules.AmendmentsOf(c, 2), "hidden": rules.HiddenOf(c, u[0].User), "follower": rules.FollowerOf(channel, u[1].User),
	} {
		for name, err := range attempts(w, u[0], id) {
			if !errors.Is(err, parley.NotMember) {
				t.Errorf("%s of %s: %v", name, what, err)
			}
		}
		for _, row := range matrix {
			x := &attempt{world: w, actor: u[0], other: u[1], fresh: u[2], c: id, own: 1, others: 1, code: codeOf(id, [16]byte{})}
			if err := row.do(ctx, x); err == nil {
				t.Errorf("%s of %s is taken", row.name, what)
			}
		}
	}
}
