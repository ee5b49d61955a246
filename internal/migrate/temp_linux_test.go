package migrate_test

import (
	"crypto/rand"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"testing"

	"github.com/parleychat/parley/internal/migrate"
	"github.com/parleychat/parley/internal/migrate/export"
	"github.com/parleychat/parley/internal/test/testenv"
)

// The files at any moment of a run are what SIGKILL would leave.
func TestTemporaryFilesHoldNoToken(t *testing.T) {
	const count = 400 // enough for the database to write to disk
	token := rand.Text()
	var day strings.Builder
	for i := range count {
		fmt.Fprintf(&day, `{"user_id":"ann","cid":"team:t","id":"%d","created_at":1700000000,"attachments":[{"asset_url":%q}],"text":%q}`,
			i, "http://127.0.0.1/a?t="+token, strings.Repeat("a", 24<<10))
	}
	dir := tree{"inner.zip": streamChannel("team:t", "", "bob").with("m.json", day.String()).zipped(t)}.write(t)
	t.Setenv("TMPDIR", t.TempDir())
	temp, tables := os.DirFS(os.TempDir()), 0
	inspect := func(name string, _ fs.DirEntry, err error) error {
		content, _ := fs.ReadFile(temp, name) // a compaction may have removed it
		if strings.Contains(string(content), token) || strings.HasPrefix(string(content), "PK\x03\x04") {
			t.Errorf("%s has the token", name)
		}
		if strings.HasSuffix(name, ".sst") && len(content) > 0 {
			tables++
		}
		return err
	}
	o := migrate.Options{Format: "stream", Paths: []string{dir}, DryRun: true, Progress: func(phase string, done, _ uint64) {
		if done != count {
			return
		}
		testenv.Eventually(t, "the database's flush", func() bool {
			check(t, fs.WalkDir(temp, ".", inspect))
			return tables > 0 || phase != "reading"
		})
	}}
	check(t, migrate.Run(t.Context(), o, &export.Report{}))
	if tables == 0 {
		t.Error("the database wrote nothing to disk")
	}
}
