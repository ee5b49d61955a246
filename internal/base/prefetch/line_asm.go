//go:build amd64 || arm64

package prefetch

// Line asks for the line at an address, and does not wait for it. The address may be any
// number: where there is no memory, nothing happens.
//
//go:noescape
func Line(at uintptr)

// Lines asks for the line at an address and the three behind it.
//
//go:noescape
func Lines(at uintptr)
