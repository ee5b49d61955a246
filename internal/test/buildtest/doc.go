// Package buildtest guards the time that the server takes to compile, and the size of its binary. It counts symbols,
// so its results do not depend on the machine's speed.
package buildtest
