package mutant

// Faults that leave a backend's copy wrong.
const (
	HeirNotReported       Name = "heir-not-reported"       // a member becomes the owner without an event
	BlockNotMarked        Name = "block-not-marked"        // an event does not say that a block hides its message
	UserEventDropped      Name = "user-event-dropped"      // new users and profiles have no events
	DirectSettingsDropped Name = "direct-settings-dropped" // a direct conversation begins without its settings
)
