package rules

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

func goldenAnnotations() map[string][]byte {
	terms := Terms{Options: 3, Most: 2, Anonymous: true, Closes: goldenEnd}
	block := AmendedBlock{{Place: 7, Kind: parley.KindText, annotations: []annotationSet{
		{typ: parley.AnnotationPin, version: 30, count: 1, values: []annotationValue{{user: goldenAnn, value: switchedOn}}},
		{parley.AnnotationVote, setAnonymous, 31, 1, []uint32{1, 0, 1}, []annotationValue{{user: goldenBob, value: "\x05\x00"}}},
		{typ: parley.AnnotationThread, version: 32},
	}}, {Place: 9, Kind: parley.KindCiphertext, annotations: []annotationSet{
		{parley.AnnotationPollClosed, setEncrypted, 33, 1, nil, []annotationValue{{goldenAnn, string(goldenCode[:]), 4}}},
	}}}
	follower := Follower{
		Flags: FlagFollows, Reacted: []Reacted{{7, "👍"}},
		annotationsSettled: 3, Annotated: []OwnAnnotation{{7, parley.AnnotationVote, "\x05\x00"}},
	}
	voted := Change{Type: PollVoted, Conversation: goldenRoom, Actor: goldenBob, Seq: 7, annotation: "\x05\x00", hasAnnotation: true}
	retracted := voted
	retracted.annotation = ""
	return map[string][]byte{
		"command annotate":           (&Annotate{goldenTarget, parley.AnnotationVote, terms, []byte{5, 0}}).AppendTo(nil),
		"command encrypted-annotate": (&Annotate{goldenTarget, parley.AnnotationVote, Terms{}, []byte("data")}).AppendTo(nil),
		"command unannotate":         AppendTarget(nil, &Target{Conversation: goldenRoom, Actor: goldenBob, Seq: 7}),
		"companion amendments":       block.encode(),
		"companion follower":         follower.encode(),
		"row listed":                 goldenConversation().withField(fieldListed, append40([]byte{byte(parley.AnnotationPin)}, 7)),
		"change voted":               voted.appendTo(nil),
		"change retracted":           retracted.appendTo(nil),
	}
}

func goldenThreads() map[string][]byte {
	d := parley.Draft{Conversation: goldenRoom, Stream: 0x0102030405060708, Number: 1, Kind: parley.KindText, Body: []byte("body")}
	d.Extras = parley.Extras{Thread: 2, ThreadOnly: true, ReplyTo: 2}
	reply := AppendSend(nil, goldenAnn, &d)
	SetRoot(reply, goldenBob)
	expiry := Expiry{Conversation: goldenRoom, Messages: parley.SeqRange{From: 7}, Seen: 20}
	expiry.Add(&engine.Message{Seq: 7, Command: engine.Command{Kind: KindSend, Body: reply}})
	followers := threadFollowers(nil).set(goldenBob, false).set(goldenAnn, true)
	row := goldenConversation().withField(fieldThreads, AppendU16(nil, 1))
	return map[string][]byte{
		"command send":          reply,
		"command delete":        AppendDelete(nil, &goldenTarget, 2),
		"command expire":        expiry.AppendTo(nil),
		"command mark":          AppendMark(nil, Mark{Conversation: goldenRoom, User: goldenAnn, Read: 7, Scope: parley.ReadAll}),
		"command mark-thread":   AppendMarkThread(nil, goldenRoom, goldenAnn, 2, 7),
		"command follow-thread": AppendFollowThread(nil, &goldenTarget, true),
		"command purge-thread":  AppendPurgeThread(nil, goldenRoom, 2),
		"companion thread":      newThread(followers, ThreadReply{7, goldenBob, goldenEnd, true}.encode()),
		"row unread":            appendUnreadEntry(row, goldenAnn, parley.UnreadThread{Root: 2, First: 7, Newest: 9, Count: 2}),
	}
}

func TestGoldenAnnotations(t *testing.T) {
	checkSamples(t, "testdata/annotations.golden", goldenAnnotations())
}
func TestGoldenThreads(t *testing.T) { checkSamples(t, "testdata/threads.golden", goldenThreads()) }

// checkSamples compares encodings with a golden file, and reads its rows and changes back.
func checkSamples(t *testing.T, path string, samples map[string][]byte) {
	var now []byte
	for _, name := range slices.Sorted(maps.Keys(samples)) {
		now = fmt.Appendf(now, "%s %x\n", name, samples[name])
		switch strings.Fields(name)[0] {
		case "row", "companion":
			same(t, (&Machine{}).CheckConversation(samples[name]), nil)
		case "change":
			var c Change
			if _, ok := DecodeChange(&c, samples[name]); !ok || !bytes.Equal(c.appendTo(nil), samples[name]) {
				t.Errorf("%s reads back as %+v", name, c)
			}
		}
	}
	if *update {
		same(t, os.WriteFile(path, now, 0o600), nil)
	}
	if golden, err := os.ReadFile(path); err != nil || !bytes.Equal(golden, now) {
		t.Errorf("the encodings differ from %s (%v):\n%s", path, err, now)
	}
}

// A companion that passes the check can be read, and has one encoding.
func FuzzCompanions(f *testing.F) {
	f.Add(goldenAnnotations()["companion amendments"])
	f.Add(goldenAnnotations()["companion follower"])
	f.Add(goldenThreads()["companion thread"])
	f.Add(goldenThreads()["row unread"])
	f.Fuzz(func(t *testing.T, b []byte) {
		if (&Machine{}).CheckConversation(b) != nil {
			return
		}
		switch b[0] {
		case rowAmendments:
			list, _ := DecodeAmendments(b)
			for i := range list {
				list[i].Amended(goldenAnn)
			}
			same(t, list.encode(), b)
		case rowFollower:
			follower, _ := DecodeFollower(b)
			same(t, follower.encode(), b)
		case rowThread:
			same(t, Thread(b).Summary(goldenAnn, func(ThreadReply) bool { return true }).Replies, Thread(b).Len())
		}
	})
}

// Each prefix of a sample is refused or applied, under the newest rules, and leaves a valid row.
func TestTruncatedCommands(t *testing.T) {
	r := newRig(t, parley.Group)
	r.do(KindAdd, AppendAdd(nil, r.id, ann, []parley.UserID{goldenAnn, goldenBob}))
	samples := goldenAnnotations()
	maps.Copy(samples, goldenThreads())
	for kind := range commands {
		body := samples["command "+commands[kind].name]
		for n := range body {
			r.try(uint8(kind), body[:n+1])
		}
	}
}
