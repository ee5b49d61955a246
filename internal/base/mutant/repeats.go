package mutant

// Faults in who inherits a conversation, and in how repeated requests are recognised.
const (
	JoinNotDated           Name = "join-not-dated"            // with open history, nothing records when a member joined
	RepeatRefusedAsInvalid Name = "repeat-refused-as-invalid" // a repeated send is validated like a new one
)
