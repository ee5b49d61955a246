package rules

import "github.com/parleychat/parley"

// CallPhase says how far a call has come. The numbers are stored and sent; they never change.
type CallPhase uint8

// The phases of a call. The last three are final.
const (
	PhaseRinging  CallPhase = 1
	PhaseActive   CallPhase = 2
	PhaseMissed   CallPhase = 3
	PhaseDeclined CallPhase = 4
	PhaseEnded    CallPhase = 5
)

// String returns the name that events and the REST API use.
func (p CallPhase) String() string {
	return [...]string{"", "ringing", "active", "missed", "declined", "ended"}[p]
}

// Call is the value of a parley.AnnotationCall. Its times are microseconds since 1970, or 0.
//
//	phase (1)  flags (1)  started (8)  answered (8)  ended (8)  follows (8)
type Call struct {
	Phase CallPhase
	Video bool
	Moved bool // it has ended, and its participants are to start a successor

	Started, Answered, Ended int64

	Follows parley.Seq // the call whose successor it is, or 0
}

const (
	callVideo uint8 = 1 << iota
	callMoved
)

// Open reports whether the call rings or is active.
func (c Call) Open() bool { return c.Phase == PhaseRinging || c.Phase == PhaseActive }

// AppendTo appends the annotation's value.
func (c Call) AppendTo(b []byte) []byte {
	b = append(b, byte(c.Phase), flagIf(callVideo, c.Video)|flagIf(callMoved, c.Moved))
	b = AppendU64(AppendU64(b, uint64(c.Started)), uint64(c.Answered))
	return AppendU64(AppendU64(b, uint64(c.Ended)), uint64(c.Follows))
}

// CallOf reads an annotation's value. It returns the zero Call for an invalid one.
func CallOf(value []byte) Call {
	d := Decoder{Rest: value}
	phase, flags := CallPhase(d.U8()), d.U8()
	c := Call{Phase: phase, Video: flags&callVideo != 0, Moved: flags&callMoved != 0}
	c.Started, c.Answered, c.Ended, c.Follows = int64(d.U64()), int64(d.U64()), int64(d.U64()), parley.Seq(d.U64())
	if !d.Whole() || phase == 0 || phase > PhaseEnded || flags >= 2*callMoved {
		return Call{}
	}
	return c
}

// The options of a parley.AnnotationCallAnswer, which is stored as a vote.
const (
	AnswerJoined   = 0
	AnswerDeclined = 1
)

// CallAnswerTerms are the terms of every parley.AnnotationCallAnswer.
var CallAnswerTerms = Terms{Options: 2, Most: 1}

func isCall(t Terms, value []byte) bool { return t == Terms{} && CallOf(value).Phase != 0 }

func isFinalCall(value []byte) bool { return CallOf(value).Phase >= PhaseMissed }

func isCallAnswer(t Terms, value []byte) bool { return t == CallAnswerTerms && isVote(t, value) }

// callChanged reports a call's first and final values. AnnotationOf returns them.
func callChanged(x Change, a *Annotate, accepted accepted) Change {
	switch call := CallOf(a.Value); {
	case !call.Open():
		x.Type = CallEnded
	case call.Phase == PhaseRinging || call.Follows != 0:
		x.Type = CallStarted
	}
	x.Seq, x.User, x.annotation, x.hasAnnotation = a.Seq, a.Author, string(a.Value), true
	x.Blocked = accepted.blocked(&Change{Actor: a.Author, Seq: a.Seq})
	return x
}

// Finished returns the call after its end. One that still rang is missed.
func (c Call) Finished(now int64) Call {
	c.Ended = max(now, c.Started, c.Answered) // an earlier leader's clock may be ahead
	if c.Phase == PhaseRinging {
		c.Phase = PhaseMissed
	} else {
		c.Phase = PhaseEnded
	}
	return c
}

// CallState is what a reader sees of both annotations of a call.
type CallState struct {
	Call
	Participants     []parley.UserID // the first 20 who have joined
	Joined, Declined bool            // the reader's own answer
}

// CallStateOf returns the zero state for a message that is no call.
func CallStateOf(m *parley.Amended) (s CallState) {
	for _, a := range m.Annotations {
		switch a.Type {
		case parley.AnnotationCall:
			s.Call = CallOf(a.Value)
		case parley.AnnotationCallAnswer:
			s.Participants = a.Tallies[AnswerJoined].Users
			s.Joined, s.Declined = chooses(string(a.Value), AnswerJoined), chooses(string(a.Value), AnswerDeclined)
		}
	}
	return s
}

// OpenCall returns the message of the call that rings or is active, or 0.
func (c Conversation) OpenCall() parley.Seq {
	if open := c.Listed(parley.AnnotationCall); len(open) > 0 {
		return open[0]
	}
	return 0
}
