package verify_test

import (
	"bytes"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/tiering/segment"
)

// discuss replies to one of the last messages, annotates it, or reads or follows its thread.
func (x *lockstep) discuss() {
	id, user := pick(x, x.ids...), pick(x, x.people[1:]...)
	conv := x.model.Conversations[id]
	if conv == nil || len(conv.Messages) == 0 {
		return
	}
	seq := parley.Seq(max(1, len(conv.Messages)-x.IntN(pick(x, 3, 20))))
	m, root := conv.Messages[seq-1], seq
	if m.Root() != 0 && x.IntN(10) > 0 {
		root = m.Root()
	}
	target := rules.Target{Conversation: id, Actor: pick(x, user, pick(x, x.people...)), Seq: seq, Author: m.From, At: m.At, Kind: m.Kind}
	switch n := x.IntN(20); {
	case n < 9:
		x.send(id, user, root)
	case n < 16:
		x.annotate(target)
	case n == 16:
		x.apply(rules.KindUnannotate, rules.AppendTarget(nil, &target))
	case n == 17:
		x.apply(rules.KindMarkThread, rules.AppendMarkThread(nil, id, user, root, seq))
	case n == 18:
		target.Seq, target.Author = root, conv.RootAuthor(root)
		x.apply(rules.KindFollowThread, rules.AppendFollowThread(nil, &target, x.IntN(2) == 0))
	case conv.Kind != parley.Channel:
		mark := rules.Mark{Conversation: id, User: user, Read: seq, Scope: parley.ReadScope(x.IntN(3))}
		mark.Ordinal, mark.Own, mark.Gone, mark.Deletions = conv.MarkFacts(user, seq)
		x.apply(rules.KindMark, rules.AppendMark(nil, mark))
	}
}

func (x *lockstep) annotate(target rules.Target) {
	a := rules.Annotate{Target: target, Type: pick[parley.AnnotationType](x, 1, 1, 1, 2, 2, 2, 2, 2, 3, 4, 5, 5, 5, 6), Value: []byte{1}}
	if a.Type == parley.AnnotationVote {
		a.Terms = rules.Terms{Options: pick[uint8](x, 3, 3, 3, 4), Most: 2, Anonymous: target.Seq%2 == 0, Closes: pick(x, 0, target.At+10e6)}
		a.Value = []byte{byte(x.IntN(9)), 0}
	}
	if a.Type == parley.AnnotationCall {
		a.Value = rules.Call{Phase: rules.CallPhase(x.IntN(5)), Started: target.At}.AppendTo(nil)
	}
	if a.Type == parley.AnnotationCallAnswer {
		a.Terms, a.Value = rules.CallAnswerTerms, []byte{byte(x.IntN(4)), 0}
	}
	if x.IntN(4) == 0 {
		a.Value = nil
	}
	x.apply(rules.KindAnnotate, a.AppendTo(nil))
}

func TestEncryptedAnnotationsAreSound(t *testing.T) {
	x, ctx := newEncrypted(t), t.Context()
	draft := parley.Draft{Conversation: x.c, Stream: 99 << 32, Number: 1, Kind: parley.KindCiphertext, Body: x.seal("the poll")}
	poll, err := x.Service.Send(ctx, x.ann, draft)
	must(t, err, x.Service.PinMessage(ctx, x.ann, x.c, poll.Seq, true),
		x.Annotate(ctx, x.bob, x.c, poll.Seq, parley.AnnotationVote, x.seal("replaced vote")),
		x.Annotate(ctx, x.bob, x.c, poll.Seq, parley.AnnotationVote, x.seal("vote of bob")),
		x.Annotate(ctx, x.ann, x.c, poll.Seq, parley.AnnotationVote, x.seal("vote of ann")),
		x.Annotate(ctx, x.ann, x.c, poll.Seq, parley.AnnotationPollClosed, x.seal("final counts")))
	x.sound("after the votes", 2, false)

	x.must(x.Service.EraseAgain(ctx, []parley.Erasure{{User: x.bob.User, Messages: true}}, nil))
	x.erase("replaced vote", "vote of bob")
	x.sound("after the erasure of a voter", 2, true)

	x.must(x.Service.Delete(ctx, x.ann, x.c, poll.Seq))
	x.erase("the poll", "vote of ann", "final counts")
	x.sound("after the deletion", 2, true)
}

// discussion is a group in which the first user writes to the second.
type discussion struct {
	*timed
	group parley.ConversationID
}

func newDiscussion(t *testing.T) *discussion {
	x := newTimed(t, engine.Options{Manual: true})
	group, err := x.s.CreateGroup(t.Context(), x.users[0].Identity, "group", []parley.UserID{x.users[1].User})
	must(t, err)
	return &discussion{x, group}
}

func (x *discussion) send(c parley.ConversationID, extras parley.Extras) (seq parley.Seq) {
	x.sent[c]++
	d := parley.Draft{Conversation: c, Stream: 1, Number: x.sent[c], Kind: parley.KindText, Body: []byte("text"), Extras: extras}
	x.do(func() error {
		r, err := x.s.Send(x.t.Context(), x.users[0].Identity, d)
		seq = r.Seq
		return err
	})
	return seq
}

// poll sends a poll, in which the second user votes.
func (x *discussion) poll(c parley.ConversationID) parley.Seq {
	seq := x.send(c, parley.Extras{Card: `{"type":"poll","question":"?","options":["a","b"]}`})
	x.do(func() error { return x.s.Vote(x.t.Context(), x.users[1].Identity, c, seq, []int{1}) })
	return seq
}

func (x *discussion) reply(root parley.Seq) {
	x.send(x.group, parley.Extras{Thread: root, ThreadOnly: true, Mentions: []parley.UserID{x.users[1].User}})
}

// checkpoint verifies the store in the log and in segments, which must give the same annotations and threads.
func (x *timed) checkpoint(when string) {
	x.t.Helper()
	logged := x.check("in the log " + when).Model.FormatAnnotations()
	must(x.t, x.s.Engine().Checkpoint(x.t.Context()))
	sameLines(x.t, logged, x.check("in segments "+when).Model.FormatAnnotations())
}

func sameLines(t *testing.T, logged, stored []string) {
	t.Helper()
	for i := range max(len(logged), len(stored)) {
		if i >= min(len(logged), len(stored)) || logged[i] != stored[i] {
			t.Fatalf("the log gives %q, but the rows give %q", logged[i:min(i+1, len(logged))], stored[i:min(i+1, len(stored))])
		}
	}
}

func TestLimitsOfAnnotationsAndThreadsAreDecidedAlike(t *testing.T) {
	x, ctx := newDiscussion(t), t.Context()
	ann := x.users[0].Identity
	channel, err := x.s.CreateChannel(ctx, ann, "channel")
	must(t, err, x.s.Add(ctx, ann, channel, x.users[1].User))
	for i := range parley.UnreadThreadsMax + 2 {
		root := x.send(x.group, parley.Extras{})
		x.reply(root)
		_ = x.s.PinMessage(ctx, ann, x.group, root, true) // those above the limit are refused
		x.poll(channel)
		x.poll(channel)
		if i == parley.PinsMax-2 || i == parley.PinsMax+2 || i == parley.UnreadThreadsMax-2 {
			x.checkpoint("near a limit")
		}
	}
	x.checkpoint("above all limits")
}

func TestDamageToAnnotationsAndThreadsIsNamed(t *testing.T) {
	x := newDiscussion(t)
	root := x.poll(x.group)
	x.send(x.group, parley.Extras{Thread: root, ThreadOnly: true, MentionsEveryone: true})
	must(t, x.s.PinMessage(t.Context(), x.users[0].Identity, x.group, root, true))
	x.checkpoint("before the damage")

	const mention = 33        // the size of the row's last entry
	const mark, vote = 14, 19 // the sizes of the block's last set, and of the value before it
	block, thread := companion('a', x.group, [16]byte{}), companion('t', x.group, [16]byte{byte(root)})
	for _, c := range []struct {
		row   parley.ConversationID // zero for the stored reply
		at    int                   // from the end if negative
		named string
	}{
		{x.group, rowAt + 71 + 2 + 3 + 1, "row has listed annotations"},
		{x.group, -2, "has a mention in reply 3"},
		{x.group, -7, "has a mention in reply 3"},
		{x.group, -mention - 2, "row has unread threads"},
		{x.group, -mention - 7, "row has unread threads"},
		{x.group, -mention - 17, "does not follow it"},
		{block, -mark, "has the mark of a root=false"},
		{block, -mark - 1, "has the invalid value"},
		{block, -mark - 2, "but a recount gives"},
		{block, -mark - vote, "was never a member"},
		{block, -mark - vote - 6, "but a recount gives"},
		{thread, -1, "does not match reply 3"},
		{thread, rowAt + 3, "has invalid followers"},
		{at: 50, named: "ordinal is 1, expected 2"},
		{at: 51, named: "gives root 2 the author"},
	} {
		fs := x.disk.CrashClone(vfs.CrashCloneCfg{})
		forgeIn(t, fs, "segments", -1, func(k *segment.Key, image []byte) []byte {
			if k.Conversation == c.row {
				image[(c.at+len(image))%len(image)] ^= 1
			}
			return image
		}, nil, func(m *segment.Placed) {
			if c.row.IsZero() && m.Seq == root+1 {
				m.Body = bytes.Clone(m.Body)
				m.Body[c.at] ^= 1
			}
		})
		if got := judge(fs); !strings.Contains(got, c.named) {
			t.Errorf("byte %d: named %q, want %q", c.at, got, c.named)
		}
	}
}

func TestCallsAreSound(t *testing.T) {
	x, ctx := newDiscussion(t), t.Context()
	ann, seq := x.users[0].Identity, x.send(x.group, parley.Extras{Card: `{"type":"call"}`})
	ringing := rules.Call{Phase: rules.PhaseRinging, Started: 1}.AppendTo(nil)
	x.do(func() error { return x.s.AnnotateCall(ctx, ann, x.group, seq, parley.AnnotationCall, ringing) })
	x.do(func() error {
		return x.s.AnnotateCall(ctx, ann, x.group, seq, parley.AnnotationCallAnswer, []byte{1, 0})
	})
	x.do(func() error { return x.s.PinMessage(ctx, ann, x.group, seq, true) })
	x.checkpoint("with an open call")
	x.do(func() error { return x.s.EndCall(ctx, ann.Tenant, x.group) })
	x.checkpoint("after its end")
}
