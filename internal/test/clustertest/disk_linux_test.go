package clustertest

import (
	"bytes"
	"math/rand/v2"
	"os"
	"path/filepath"
)

// storeFiles are the kinds of file that a node repairs without an operator.
var storeFiles = []string{
	"raft/log-*/*.wal", "segments/*.seg", "catalogue/MANIFEST*", "raft/STATE-*", "catalogue/*.sst", "catalogue/*.log", "catalogue/OPTIONS*",
}

// damage flips a bit in a file of a stopped node, or truncates the file. Each call takes the next kind of file.
func (c *cluster) damage(n *node, truncate bool) {
	for range storeFiles {
		c.damaged++
		paths, err := filepath.Glob(filepath.Join(n.Data, storeFiles[(c.damaged-1)%len(storeFiles)]))
		c.must(err)
		rand.Shuffle(len(paths), func(i, j int) { paths[i], paths[j] = paths[j], paths[i] })
		for _, path := range paths {
			content, err := os.ReadFile(path)
			c.must(err)
			used := len(bytes.TrimRight(content, "\x00")) // logs are preallocated
			if used == 0 {
				continue
			}
			at := rand.IntN(used)
			if truncate {
				content = content[:at]
			} else {
				content[at] ^= 1 << rand.IntN(8)
			}
			c.t.Logf("damaging %s at byte %d of %d; truncated: %v", path[len(n.Data)+1:], at, used, truncate)
			c.must(os.WriteFile(path, content, 0o600))
			return
		}
	}
	c.t.Fatalf("%s has no files", n.Name)
}
