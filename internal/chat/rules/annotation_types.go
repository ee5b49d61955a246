package rules

import "github.com/parleychat/parley"

// annotationType defines one type of annotation. Deletion, expiry, erasure, blocks and sync work
// from this table, and name no type. docs/internals/format/annotations.md is the specification.
type annotationType struct {
	since uint32 // the rules version that adds it, if that is later than the commands

	personal  bool // each user has a value; otherwise the message has one
	permanent bool // a shared value cannot be changed or removed
	secret    bool // in an encrypted conversation, the value can be an entry of the group log; a personal one must
	survives  bool // it outlasts the deletion of its message

	// accepts checks the terms and the plain value, which may be empty. It is nil if only the server sets the type.
	accepts func(t Terms, value []byte) bool
	// refusal returns OK if a user with a role may write the value. The backend may write any shared one.
	refusal func(row Conversation, a *Annotate, role parley.Role, now int64) parley.Code
	// endedBy is a shared type after which no value changes, or 0.
	endedBy parley.AnnotationType

	// final reports whether a shared value ends the listing and can no longer be changed. It may be nil.
	final func(value []byte) bool

	listed int // how many messages with a shared value the conversation's row can list; 0 if it lists none

	set, removed outcome
}

// outcome is how a change of a value is reported. Both parts are optional.
type outcome struct {
	change ChangeType       // in the outbox
	system parley.EventType // in the history; only for a shared value that is not secret
}

var annotationTypes = map[parley.AnnotationType]*annotationType{
	parley.AnnotationPin: {
		accepts: isSwitch,
		refusal: needs(parley.MayPin),
		listed:  parley.PinsMax,
		set:     outcome{MessagePinned, parley.EventPinned},
		removed: outcome{MessageUnpinned, parley.EventUnpinned},
	},
	parley.AnnotationVote: {
		personal: true,
		secret:   true,
		accepts:  isVote,
		refusal:  needs(parley.MayReact),
		endedBy:  parley.AnnotationPollClosed,
		set:      outcome{change: PollVoted},
		removed:  outcome{change: PollVoted},
	},
	parley.AnnotationPollClosed: {
		permanent: true,
		secret:    true,
		accepts:   isSwitch,
		refusal:   closingRefusal,
		set:       outcome{change: PollClosed},
	},
	parley.AnnotationThread: {survives: true}, // see markRoot
	parley.AnnotationCall: {
		since:   Version7,
		accepts: isCall,
		refusal: needs(parley.MayCall),
		final:   isFinalCall,
		listed:  1,
	},
	parley.AnnotationCallAnswer: {
		since:    Version7,
		personal: true,
		accepts:  isCallAnswer,
		refusal:  needs(parley.MayRead),
	},
}

func (t *annotationType) isFinal(value []byte) bool { return t.final != nil && t.final(value) }

func (t *annotationType) outcomeOf(value []byte) outcome {
	if len(value) == 0 {
		return t.removed
	}
	return t.set
}

// switchedOn is the value of a type that is either set or not.
const switchedOn = "\x01"

func isSwitch(t Terms, value []byte) bool {
	return t == Terms{} && (len(value) == 0 || string(value) == switchedOn)
}

func needs(p parley.Permission) func(Conversation, *Annotate, parley.Role, int64) parley.Code {
	return func(row Conversation, a *Annotate, role parley.Role, now int64) parley.Code {
		return row.refusal(a.Actor, role, p, now)
	}
}
