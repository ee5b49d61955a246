package rules

import (
	"crypto/sha256"
	"slices"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/test/mlstest"
)

var twoOfThree = Terms{Options: 3, Most: 2}

func (r *rig) vote(by parley.UserID, seq parley.Seq, options byte) engine.Result {
	return r.annotate(by, seq, parley.AnnotationVote, twoOfThree, options, 0)
}

func (r *rig) closePoll(by parley.UserID, seq parley.Seq) engine.Result {
	return r.annotate(by, seq, parley.AnnotationPollClosed, Terms{}, 1)
}

func (r *rig) votes(reader parley.UserID, seq parley.Seq) parley.Annotation {
	return r.amendment(seq).Amended(reader).Annotations[0]
}

func chosenBy(users ...parley.UserID) parley.Tally {
	return parley.Tally{Count: len(users), Users: users}
}

func TestOnlyTheLatestVotesCount(t *testing.T) {
	r := newRig(t, parley.Group)
	poll := r.send(bob)
	r.do(KindReact, AppendText(AppendTarget(nil, r.target(cat, poll)), "👍"))
	r.expect(parley.OK, r.vote(ann, poll, 0b001))
	r.expect(parley.OK, r.vote(bob, poll, 0b001))
	r.expect(parley.OK, r.vote(cat, poll, 0b110))
	r.expect(parley.OK, r.vote(ann, poll, 0b100))
	r.expect(parley.OK, r.annotate(bob, poll, parley.AnnotationVote, twoOfThree))
	same(t, r.votes(ann, poll), parley.Annotation{
		Type: parley.AnnotationVote, Value: []byte{0b100, 0}, Count: 2, Tallies: []parley.Tally{{}, chosenBy(cat), chosenBy(cat, ann)},
	})
	r.do(KindUnannotate, AppendTarget(nil, &Target{Conversation: r.id, Actor: cat, Seq: poll}))
	same(t, r.votes(ann, poll).Tallies, []parley.Tally{{}, {}, chosenBy(ann)})
	same(t, len(r.amendment(poll).Reactions), 1)
	r.expect(parley.OK, r.delete(poll))
	same(t, r.amendment(poll).annotations, nil)
}

func TestVoteRefusals(t *testing.T) {
	r := newRig(t, parley.Group)
	poll := r.send(bob)
	for _, options := range []byte{0, 0b111, 0b1000} {
		r.expect(parley.BadRequest, r.vote(ann, poll, options))
	}
	r.expect(parley.BadRequest, r.annotate(ann, poll, parley.AnnotationVote, Terms{Options: 13, Most: 1}, 1, 0))
	r.expect(parley.TooLate, r.annotate(ann, poll, parley.AnnotationVote, Terms{Options: 3, Most: 2, Closes: 1}, 1, 0))
	r.expect(parley.NotMember, r.vote(backend, poll, 1))
	same(t, r.look(AmendmentsOf(r.id, poll)), nil)

	r.expect(parley.OK, r.vote(cat, poll, 1))
	r.expect(parley.NotAllowed, r.closePoll(cat, poll))
	r.expect(parley.OK, r.closePoll(bob, poll))
	same(t, r.closePoll(ann, poll).Repeat, true)
	same(t, r.vote(cat, poll, 1).Repeat, true)
	r.expect(parley.TooLate, r.vote(cat, poll, 2))
	r.expect(parley.TooLate, r.annotate(cat, poll, parley.AnnotationVote, twoOfThree))
	r.expect(parley.BadRequest, r.annotate(bob, poll, parley.AnnotationPollClosed, Terms{}))
}

func TestAnonymousVoteNamesNobody(t *testing.T) {
	r := newRig(t, parley.Group)
	poll := r.send(ann)
	vote := Annotate{*r.target(bob, poll), parley.AnnotationVote, Terms{Options: 2, Most: 1, Anonymous: true}, []byte{2, 0}}
	r.do(KindAnnotate, vote.AppendTo(nil))
	own, others := r.told[0], r.told[1]
	same(t, own.To, []parley.UserID{bob})
	same(t, own.Amendment.Annotations[0].Value, vote.Value)
	same(t, others.To, []parley.UserID{ann, cat})
	same(t, others.Amendment.By, backend)
	same(t, others.Amendment.Annotations, []parley.Annotation{{Type: vote.Type, Count: 1, Tallies: []parley.Tally{{}, {Count: 1}}}})
	_, named := r.amendment(poll).Choosers(vote.Type, 1)
	same(t, named, false)
	command := accepted{Command: &engine.Command{Kind: KindAnnotate, Body: vote.AppendTo(nil)}, row: r.row()}
	same(t, annotationChanged(Change{Actor: bob}, command), Change{Type: PollVoted, Seq: poll})
}

func TestBlockerSeesNoLaterVote(t *testing.T) {
	r := newRig(t, parley.Direct)
	poll := r.send(ann)
	r.expect(parley.OK, r.vote(bob, poll, 1))
	before := r.amendment(poll).Amended(bob).Annotations
	r.block(bob, true)
	r.expect(parley.OK, r.vote(ann, poll, 2))
	r.expect(parley.OK, r.closePoll(ann, poll))
	same(t, r.amendment(poll).Until(r.row().Member(bob).Left(), bob, ann, true).Amended(bob).Annotations, before)
}

func TestChannelKeepsVotesWithTheFollower(t *testing.T) {
	r := newRig(t, parley.Channel)
	poll := r.send(ann)
	r.do(KindReact, AppendText(AppendTarget(nil, r.target(bob, poll)), "👍"))
	r.expect(parley.OK, r.vote(ann, poll, 1))
	r.expect(parley.OK, r.vote(bob, poll, 2))
	r.expect(parley.OK, r.vote(bob, poll, 5))
	same(t, r.told[0].Public, false)
	r.expect(parley.NotMember, r.vote(cat, poll, 1))
	r.expect(parley.NotAllowed, r.pin(bob, poll))
	r.expect(parley.NotAllowed, r.closePoll(bob, poll))

	seen := r.amendment(poll).Amended(bob)
	f, _ := DecodeFollower(r.look(FollowerOf(r.id, bob)))
	f.AddOwn(poll, &seen)
	same(t, seen.Reactions[0].Mine, true)
	same(t, seen.Annotations[0].Value, []byte{5, 0})
	same(t, seen.Annotations[0].Tallies, []parley.Tally{{Count: 2}, {}, {Count: 1}})
	r.do(KindUnannotate, AppendTarget(nil, r.target(ann, poll)))

	for range OwnAnnotationsMax {
		r.expect(parley.OK, r.vote(bob, r.send(ann), 1))
	}
	r.expect(parley.TooLate, r.vote(bob, poll, 1))
	r.expect(parley.TooLate, r.annotate(bob, poll, parley.AnnotationVote, twoOfThree))
	same(t, r.votes(cat, poll).Tallies, []parley.Tally{{Count: 1}, {}, {Count: 1}})
}

func TestEncryptedVotesAreEntriesOfTheGroupLog(t *testing.T) {
	r := newRig(t, parley.Group)
	plain := r.send(ann)
	r.do(KindEncrypt, AppendActor(nil, r.id, ann))
	create := Handshake{
		Conversation: r.id, By: Leaf{User: ann}, Kind: HandshakeCreate, Stale: StaleCleared, Version: r.row().Group().Version(),
		Group: goldenCode, Epoch: 1, Count: 1, Tree: Part{Data: []byte("tree")}, GroupInfo: []byte("info"),
	}
	r.do(KindHandshake, create.AppendTo(nil))
	seal := func(text string) []byte {
		return mlstest.PrivateMessage(slices.Concat(r.id[:], goldenCode[:]), 1, []byte(text))
	}
	put := func(by parley.UserID, seq parley.Seq, typ parley.AnnotationType, text string) engine.Result {
		return r.try(KindEncryptedAnnotate, (&Annotate{Target: *r.target(by, seq), Type: typ, Value: seal(text)}).AppendTo(nil))
	}
	draft := parley.Draft{Conversation: r.id, Stream: 1, Number: 1, Kind: parley.KindCiphertext, Body: seal("poll")}
	poll := r.do(KindSend, AppendSend(nil, bob, &draft))

	r.expect(parley.Encrypted, r.vote(cat, poll, 1))
	r.expect(parley.TooLate, r.vote(cat, plain, 1))
	r.expect(parley.BadRequest, put(ann, poll, parley.AnnotationPin, "pin"))
	r.expect(parley.OK, put(cat, poll, parley.AnnotationVote, "first"))
	r.expect(parley.OK, put(cat, poll, parley.AnnotationVote, "second"))
	same(t, put(cat, poll, parley.AnnotationVote, "second").Repeat, true)
	same(t, []bool{r.amendment(poll).HasEntry(2), r.amendment(poll).HasEntry(3)}, []bool{false, true})
	sum := sha256.Sum256(seal("second"))
	same(t, r.votes(cat, poll), parley.Annotation{
		Type: parley.AnnotationVote, Count: 1, Encrypted: []parley.EncryptedAnnotation{{User: cat, Digest: [16]byte(sum[:])}},
	})
	r.expect(parley.NotAllowed, put(ann, poll, parley.AnnotationPollClosed, "counts"))
	r.expect(parley.OK, put(bob, poll, parley.AnnotationPollClosed, "counts"))
	r.expect(parley.TooLate, put(cat, poll, parley.AnnotationVote, "third"))
	r.expect(parley.OK, r.delete(poll))
	same(t, r.amendment(poll).HasEntry(3), false)
}
