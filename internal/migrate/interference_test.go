package migrate_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/parleychat/parley/clients/server/admin"
	"github.com/parleychat/parley/internal/migrate"
	"github.com/parleychat/parley/internal/migrate/export"
)

// remembering returns the options for an export of the test's group, with a progress file.
func (s *target) remembering(t *testing.T, path string, messages ...string) migrate.Options {
	o := s.options(exportOf(t, "parley", "", messages).write(t) + "/e")
	o.ProgressFile = path
	return o
}

// interfering runs a migration, and calls f before the first request that matches.
func (s *target) interfering(t *testing.T, o migrate.Options, matches func(*http.Request) bool, f func()) {
	forward := httputil.NewSingleHostReverseProxy(admin.Must(url.Parse(s.URL())))
	var once sync.Once
	p := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if matches(r) {
			once.Do(f)
		}
		forward.ServeHTTP(w, r)
	}))
	defer p.Close()
	o.URL = p.URL
	admin.Must(run(t, o))
	once.Do(func() { t.Error("no request has matched") })
}

func isImport(r *http.Request) bool {
	return r.Method == http.MethodPost && strings.HasSuffix(r.URL.Path, "/messages")
}

// isLastLook matches the request whose result goes into the progress file.
func isLastLook(r *http.Request) bool {
	return r.Method == http.MethodGet && filepath.Dir(r.URL.Path) == "/v1/admin/conversations" && !strings.Contains(r.URL.Path, "external:")
}

// backUp copies the server's data, and returns a function that restores it.
func (s *target) backUp(t *testing.T) (restore func()) {
	backup := t.TempDir()
	replace := func(to, from string) {
		admin.Must(0, s.Stop())
		admin.Must(0, os.RemoveAll(to))
		admin.Must(0, os.CopyFS(to, os.DirFS(from)))
		admin.Must(0, s.Start())
	}
	replace(backup, s.Data)
	return func() { replace(s.Data, backup) }
}

func TestRestoredServer(t *testing.T) {
	t.Parallel()
	to, path := start(t, 0), filepath.Join(t.TempDir(), "progress")
	a, b, c := line(1, "ann", "a", ""), line(2, "bob", "b", ""), line(3, "ann", "c", "")
	edited := line(1, "ann", "edited", editedAt(5))
	admin.Must(run(t, to.remembering(t, path, a, b)))
	restore := to.backUp(t)

	t.Log("between two runs")
	for range 2 { // the run with the edit records nothing
		admin.Must(run(t, to.remembering(t, path, edited, b, c)))
	}
	restore()
	admin.Must(run(t, to.remembering(t, path, edited, b, c)))
	equal(t, to.shown(t), "edited@5,b,c")

	t.Log("during a run that has stored nothing")
	check(t, os.Remove(path))
	to.interfering(t, to.remembering(t, path, edited, b, c), isLastLook, restore)
	admin.Must(run(t, to.remembering(t, path, edited, b, c)))
	equal(t, to.shown(t), "edited@5,b,c")

	t.Log("during a run that has stored a message")
	restore()
	to.interfering(t, to.remembering(t, path, a, b, c), isLastLook, restore)
	admin.Must(run(t, to.remembering(t, path, a, b, c)))
	equal(t, to.shown(t), "a,b,c")
}

func TestTwoRuns(t *testing.T) {
	a, b := line(1, "ann", "a", ""), line(2, "bob", "b", "")
	overlap := func(matches func(*http.Request) bool, want string, older, newer []string) func(*testing.T, *target) {
		return func(t *testing.T, to *target) {
			path := filepath.Join(t.TempDir(), "progress")
			other, o := to.remembering(t, path, older...), to.remembering(t, path, newer...)
			to.interfering(t, o, matches, func() { admin.Must(run(t, other)) })
			admin.Must(run(t, o))
			equal(t, to.shown(t), want)
		}
	}
	eachCase(t, map[string]func(*testing.T, *target){
		"same export":   testSameExportTwice,
		"older text":    overlap(isImport, "new@now,b", []string{a, b}, []string{line(1, "ann", "new", ""), b}),
		"older message": overlap(isLastLook, "a,", []string{a, b}, []string{a, line(2, "bob", "", `,"deleted":true`)}),
	})
}

func testSameExportTwice(t *testing.T, to *target) {
	var messages, want []string
	for i := 1; i <= 60; i++ {
		more := ""
		if i%3 == 0 { // it ends a batch
			more = fmt.Sprintf(`,"reply_to":%d`, i-1)
		}
		messages, want = append(messages, line(i, []string{"ann", "bob"}[i%2], fmt.Sprint(i), more)), append(want, fmt.Sprint(i))
	}
	o := to.remembering(t, filepath.Join(t.TempDir(), "progress"), messages...)
	o.Progress = func(string, uint64, uint64) {}
	var running sync.WaitGroup
	for range 2 {
		running.Go(func() {
			if err := migrate.Run(t.Context(), o, &export.Report{}); err != nil {
				contains(t, err.Error(), "another import is writing")
			}
		})
	}
	running.Wait()
	equal(t, admin.Must(run(t, o)).Failed, 0)
	to.wantTexts(t, "ann", strings.Join(want, ","))
}
