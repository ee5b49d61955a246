// Package clock decides how far a node trusts its wall clock.
//
// A Monitor compares the wall clock with the machine's uptime, which nobody sets, and in a cluster
// with the clocks of the other voters. It gives two times:
//
//	m := clock.New(clock.Options{})
//	stamp := m.Now()  // for timestamps
//	due := m.Safe()   // for whatever deletes
//
// They are equal while all is well. In doubt, Now is the later of the candidates and Safe the earlier,
// so an error can only keep data for longer. The owner calls Check about once a second.
//
// The reference is the wall clock on a standalone server, and the majority's time in a cluster. The
// steady time is the last accepted reference plus the uptime since. A jump is a difference between the two.
package clock
