package valuestore

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/parleychat/parley/internal/access/revocation"
)

func TestACorruptRevocationIsNotImported(t *testing.T) {
	ban := func(at int64) string { return (&revocation.Entry{At: at, Kind: revocation.Ban}).String() }
	corrupt := strings.Replace(string(revocation.Lines([]string{ban(2)})), "-0-", "-1-", 1)
	data, text := t.TempDir(), "\n"+ban(1)+corrupt+string(revocation.Lines([]string{ban(3)})) // the first is from 0.6.0
	if err := os.WriteFile(filepath.Join(data, revocation.File), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	var keys []string
	err := importRevocations(data, func(key string, _ []byte) error {
		keys = append(keys, key)
		return nil
	})
	if err != nil || !slices.Equal(keys, []string{revocation.Prefix + ban(1), revocation.Prefix + ban(3)}) {
		t.Errorf("imported %q: %v", keys, err)
	}
}
