package compat

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/testenv"
)

const root = "../../.."

// dependOnSources makes go test discard its cached result when a Go file of the
// module changes. It tracks the directories that a test reads, with the size and
// time of their files, but not what a child process reads.
var dependOnSources = sync.OnceValue(func() error {
	return filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err == nil && path != root && d.IsDir() && slices.Contains([]string{".git", "bin", "node_modules"}, d.Name()) {
			return fs.SkipDir
		}
		if os.IsNotExist(err) { // removed by a test of another package
			return nil
		}
		return err
	})
})

// releasesFrom returns a release and all later ones.
func releasesFrom(first string) []string { return Releases()[slices.Index(Releases(), first):] }

// command prepares a run of the current parley command in dir.
func command(t *testing.T, dir string, args ...string) *server.Process {
	t.Helper()
	must(t, dependOnSources())
	return &server.Process{Args: args, Prepare: func(cmd *exec.Cmd) { cmd.Dir = dir }}
}

// run runs the parley command in dir, requires it to succeed, and returns its standard output.
func run(t *testing.T, dir string, args ...string) string {
	t.Helper()
	out, err := command(t, dir, args...).Run(t.Context())
	must(t, err)
	return out
}

// refused runs the parley command, and requires it to fail with a message.
func refused(t *testing.T, dir, message string, args ...string) {
	t.Helper()
	if out, err := command(t, dir, args...).Command(t.Context()).CombinedOutput(); err == nil || !strings.Contains(string(out), message) {
		t.Fatalf("parley %s: %v, want a failure with %q\n%s", strings.Join(args, " "), err, message, out)
	}
}

// api calls the REST API of a development server, node or gateway.
type api struct {
	*server.Process
	tokens map[string]string
}

func apiOf(p *server.Process) *api { return &api{p, make(map[string]string)} }

// storeFlags suit the stores of the fixtures. Their events must outlive the default retention.
var storeFlags = []string{"--partitions", "4", "--media-reserve", "1MiB", "--events-retention", "200y"}

// serve starts the current server on the directory "data" in dir.
func serve(t *testing.T, dir string, flags ...string) *api {
	t.Helper()
	must(t, dependOnSources())
	return apiOf(server.Start(t, server.Serve(filepath.Join(dir, "data"), slices.Concat(storeFlags, flags)...)))
}

// token returns a token from the development endpoint, for a user such as "ann", or "ann@7" in tenant 7.
func (s *api) token(t *testing.T, user string) string {
	t.Helper()
	if s.tokens[user] == "" {
		name, tenant, _ := strings.Cut(user, "@")
		var answer struct{ Token string }
		s.call(t, "", "POST", "/v1/dev/token", fmt.Sprintf(`{"user": %q, "tenant": %s}`, name, cmp.Or(tenant, "0")), &answer)
		s.tokens[user] = answer.Token
	}
	return s.tokens[user]
}

// call requires status 200 and decodes the JSON response into answer.
func (s *api) call(t *testing.T, bearer, method, path, body string, answer any) {
	t.Helper()
	status, got := request(t, bearer, method, s.URL()+path, body)
	if status != http.StatusOK {
		t.Fatalf("%s %s: status %d: %s", method, path, status, got)
	}
	must(t, json.Unmarshal(got, answer))
}

// download returns the content of the file at the path of a conversation's media.
func (s *api) download(t *testing.T, bearer, path string) string {
	t.Helper()
	var ticket struct{ URL string }
	s.call(t, bearer, "GET", path, "", &ticket)
	status, content := request(t, "", "GET", s.URL()+ticket.URL, "")
	if status != http.StatusOK {
		t.Fatalf("downloading %s: status %d: %s", path, status, content)
	}
	return string(content)
}

// request reports every success as status 200. It repeats a GET that an election makes unavailable,
// and any request above the user's rate limit: a fixture has more reads than one burst allows.
func request(t *testing.T, bearer, method, url, body string) (status int, response []byte) {
	t.Helper()
	return requestWith(t, server.Web, bearer, method, url, body)
}

func requestWith(t *testing.T, web *http.Client, bearer, method, url, body string) (status int, response []byte) {
	t.Helper()
	var page strings.Builder
	var err error
	_ = testenv.Poll(testenv.Patience, func() error { // err has the last answer
		page.Reset()
		err = server.Request(t.Context(), web, method, url, bearer, body, &page)
		e, ok := errors.AsType[*server.StatusError](err)
		unavailable := ok && e.Code == http.StatusServiceUnavailable && method == http.MethodGet
		limited := ok && e.Code == http.StatusTooManyRequests && strings.Contains(e.Body, `"overloaded"`)
		if unavailable || limited {
			return err
		}
		return nil
	})
	if failure, ok := errors.AsType[*server.StatusError](err); ok {
		return failure.Code, []byte(failure.Body)
	}
	must(t, err)
	return http.StatusOK, []byte(page.String())
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
