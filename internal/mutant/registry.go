package mutant

// Faults in the connection registry.
const (
	RegistryHidesFailure Name = "registry-hides-failure"
	RegistryIgnoresLoss  Name = "registry-ignores-loss"
	RegistrySkipsAudit   Name = "registry-skips-audit"
)
