package parley

// AnnotationType names a kind of state on a message. A type is shared, with one value for the
// message, or personal, with one value for each user.
type AnnotationType uint8

// The types of annotation. Their numbers are stored and sent; they never change.
const (
	AnnotationPin        AnnotationType = 1 // shared: the byte 1
	AnnotationVote       AnnotationType = 2 // personal: two little-endian bytes, in which bit n is option n
	AnnotationPollClosed AnnotationType = 3 // shared: the byte 1
	AnnotationThread     AnnotationType = 4 // set by the server on a root; readers get a ThreadSummary instead
	AnnotationCall       AnnotationType = 5 // shared, set by the server: a call's phase and times
	AnnotationCallAnswer AnnotationType = 6 // personal, set by the server: a vote for option 0, joined, or 1, declined
)

// The limits of pins and polls.
const (
	PinsMax         = 50 // in a conversation
	PollOptionsMin  = 2
	PollOptionsMax  = 12
	PollQuestionMax = 300 // characters
	PollOptionMax   = 100 // characters
)

// Annotation is what one reader sees of a message's annotations of one type.
type Annotation struct {
	Type  AnnotationType
	Value []byte // the shared value, or the reader's own; empty if there is none or it is encrypted
	By    UserID // who set the shared value; zero for the backend

	Count   int     // the users who have a personal value
	Tallies []Tally // by option, if the server counts the values

	// Encrypted lists all values that are entries of the group log. Devices count those.
	Encrypted []EncryptedAnnotation
}

// Tally is the result for one option.
type Tally struct {
	Count int
	Users []UserID // the first 20; none in an anonymous poll or a channel
}

// EncryptedAnnotation identifies the ciphertext of a user's current value.
type EncryptedAnnotation struct {
	User   UserID
	Digest [16]byte // the start of its SHA-256
}
