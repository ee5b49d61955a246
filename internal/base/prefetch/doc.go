// Package prefetch asks for memory before it is needed. A line that is in no cache costs a
// walk to memory; asked for some steps ahead, many of them come at the same time. Nothing is
// learnt by it, and an address that is wrong costs nothing.
package prefetch

import "unsafe"

// Address is that of what a pointer leads to.
func Address[T any](p *T) uintptr { return uintptr(unsafe.Pointer(p)) }

// Field returns the address at an offset from p. Unlike &p.field, it does not load *p to check for nil.
func Field[T any](p *T, offset uintptr) uintptr { return Address(p) + offset }
