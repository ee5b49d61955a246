package directio

import (
	"os"
	"syscall"
)

// allocated is what a file takes on its disk.
func allocated(info os.FileInfo) (bytes int64, ok bool) {
	s, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return 0, false
	}
	return s.Blocks * 512, true
}
