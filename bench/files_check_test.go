package bench

import (
	"slices"
	"testing"
)

func TestFileCheckFindsAChangedByteInAnyPiece(t *testing.T) {
	want := stamp{run: 7, conversation: 1, sender: 2, number: 3}
	file := want.append(nil, poolSize+1000, fileNoise)
	for _, size := range []int{bodyHead - 1, 64 << 10} {
		intact := func() bool {
			var c fileCheck
			for piece := range slices.Chunk(file, size) {
				_, _ = c.Write(piece)
			}
			return !c.differs && c.stamp == want && c.size == len(file)
		}
		if !intact() {
			t.Errorf("pieces of %d: the intact file is rejected", size)
		}
		for _, at := range []int{0, bodyHead - 1, bodyHead, len(file) - 1} {
			file[at]++
			if intact() {
				t.Errorf("pieces of %d: a change of byte %d is not found", size, at)
			}
			file[at]--
		}
	}
}
