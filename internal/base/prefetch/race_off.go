//go:build !race

package prefetch

// Peeks says whether memory may be looked at without its lock, to find out what to ask for.
// The race detector would tell of it.
const Peeks = true
