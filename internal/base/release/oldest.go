package release

import (
	"errors"
	"fmt"
	"slices"
)

// Oldest is the oldest release whose processes work together with this one's: the previous release.
// Stored data has no such limit.
const Oldest = "v0.7.0"

// Unnamed is the last release whose gateways, stores and tools do not name their release.
const Unnamed = "v0.7.0"

// ErrIncompatible is the error for a process that cannot work together with this one.
var ErrIncompatible = errors.New("incompatible release")

// Check returns TooOld unless version, the result of Version in another process, is at least Oldest. Only the major
// and minor numbers count, because the commit of a release still calls itself "-dev".
func Check(process, version string) error {
	if slices.Compare(majorMinor(version), majorMinor(Oldest)) < 0 {
		return TooOld(fmt.Sprintf("%s (%s)", process, version))
	}
	return nil
}

// majorMinor returns nil for a text that is no version number.
func majorMinor(version string) []int {
	var major, minor int
	if _, err := fmt.Sscanf(version, "v%d.%d", &major, &minor); err != nil {
		return nil
	}
	return []int{major, minor}
}

// TooOld returns the ErrIncompatible for a process that is older than Oldest. Both processes log it.
func TooOld(process string) error {
	return fmt.Errorf("%w: %s is older than %s, and cannot work with %s; "+
		"stop all processes and start the new release on their data, or upgrade them all to %[3]s first",
		ErrIncompatible, process, Oldest, Version())
}
