package directio

// LongFile is the size from which it pays to read or write a file through a Pair.
const LongFile = 8 << 20

// hugePage is the size of a huge page on amd64, and on arm64 with pages of 4 KiB.
const hugePage = 2 * bufferSize

// Pair is two aligned buffers of 1 MiB: one for the disk to work on while the program uses the other.
// They share a huge page where the system has one, so that a transfer is one piece of memory instead of 256.
type Pair struct {
	A, B []byte

	release func()
}

// NewPair allocates a pair, which the caller must release.
func NewPair() *Pair {
	b, release := mapHugePage()
	if b == nil {
		b = Buffer(hugePage)
	}
	return &Pair{A: b[:bufferSize:bufferSize], B: b[bufferSize:], release: release}
}

// Release returns the memory to the system. Nothing may use the buffers any more.
func (p *Pair) Release() {
	if p.release != nil {
		p.release()
	}
	*p = Pair{}
}
