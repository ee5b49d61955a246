//go:build !linux

package directio

type ring struct{}

func newRing(int) *ring { return nil }

func (*ring) read([]byte, []read) {}

func (*ring) close() {}
