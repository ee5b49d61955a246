package migrate_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/parleychat/parley/clients/server/admin"
	"github.com/parleychat/parley/internal/migrate"
	"github.com/parleychat/parley/internal/migrate/export"
	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/testenv"
)

// TestMain keeps the command's progress files out of the user's cache directory.
func TestMain(m *testing.M) {
	cache := admin.Must(os.MkdirTemp("", "cache-"))
	admin.Must(server.Binary()) // first, because Go's build cache is in that directory too
	admin.Must(0, os.Setenv("XDG_CACHE_HOME", cache))
	m.Run()
	admin.Must(0, os.RemoveAll(cache))
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func contains(t testing.TB, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is missing in:\n%s", part, text)
		}
	}
}

// tree is the content of files by path.
type tree map[string]string

func (files tree) write(t testing.TB) (dir string) {
	dir = t.TempDir()
	for name, content := range files {
		check(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700))
		check(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
	}
	return dir
}

func jsonLines[T any](values ...T) string {
	var text strings.Builder
	for _, v := range values {
		text.Write(append(admin.Must(json.Marshal(v)), '\n'))
	}
	return text.String()
}

// run migrates in this process, and checks that each record is migrated or listed with a reason.
func run(t testing.TB, o migrate.Options) (*export.Report, error) {
	t.Helper()
	var details bytes.Buffer
	report := &export.Report{Details: &details}
	o.Progress = func(string, uint64, uint64) {}
	if err := migrate.Run(t.Context(), o, report); err != nil {
		return nil, err
	}
	listed := map[string]int{}
	for line := range bytes.Lines(details.Bytes()) {
		var row struct {
			Outcome, Kind, Reason, Where string
			Count                        int
		}
		check(t, json.Unmarshal(line, &row))
		if row.Outcome == "skipped" && row.Reason != "" && row.Where != "" {
			listed[row.Kind] += row.Count
		}
	}
	for kind, name := range strings.Fields("users conversations members messages files reactions pins") {
		if report.Migrated[kind]+listed[name] != report.Total[kind] || listed[name] != report.Skipped[kind] {
			t.Errorf("the %s do not add up, with %d listed:\n%s", name, listed[name], report)
		}
	}
	if strings.Contains(details.String(), "SECRET") {
		t.Errorf("the report has a token:\n%s", &details)
	}
	return report, nil
}

// target is a server with an API key.
type target struct {
	*server.Process
	key string
	api *admin.Client
}

func start(t testing.TB, shards int, flags ...string) *target {
	s := &target{}
	if shards == 0 {
		s.Process = server.Serve(t.TempDir(), append(flags, "--media-reserve", "16MiB", "--listen", server.FreeAddress())...)
		server.Start(t, s.Process)
	} else {
		c := server.StartCluster(t, 1, append(flags, "--shards", fmt.Sprint(shards), "--replicas", "1")...)
		check(t, c.AwaitShards(t.Context(), shards))
		s.Process = c.Nodes[0]
	}
	s.key = s.newKey(t, "tokens,users,conversations,messages,read")
	s.api = admin.New(s.URL(), s.key)
	return s
}

func (s *target) newKey(t testing.TB, scopes string) string {
	key, err := server.Run(t.Context(), "key", "create", fmt.Sprint("key", len(scopes)), "--data", s.Data, "--scope", scopes)
	check(t, err)
	check(t, server.Await(func() error {
		_, err := admin.New(s.URL(), key).ListUsers(t.Context(), admin.ListUsersQuery{})
		return err
	}))
	return key
}

func eachLayout(t *testing.T, test func(*testing.T, *target)) {
	t.Parallel()
	layouts := map[string]int{"standalone": 0}
	if testenv.Long() {
		layouts["shards"] = 2
	}
	for name, shards := range layouts {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, start(t, shards))
		})
	}
}

func (s *target) options(dir string) migrate.Options {
	return migrate.Options{Format: "parley", Paths: []string{dir}, URL: s.URL(), Key: s.key}
}

func (s *target) command(url, dir string) *server.Process {
	return &server.Process{Args: []string{"admin", "migrate", "--from", "parley", dir, "--url", url}, Env: []string{"PARLEY_KEY=" + s.key}}
}

func (s *target) migrate(t testing.TB, files tree) *export.Report {
	t.Helper()
	o := s.options(files.write(t))
	o.FileHosts = []string{"none"}
	report, err := run(t, o)
	check(t, err)
	if regexp.MustCompile("failed|refused|not set|not changed").MatchString(report.String()) {
		t.Fatal(report)
	}
	return report
}

// visible returns the messages that a user gets with their own token, without system messages.
func (s *target) visible(t testing.TB, user, conversation string) (messages []admin.Message) {
	token := admin.Must(s.api.CreateToken(t.Context(), admin.CreateTokenRequest{User: user})).Token
	for after := int64(0); ; {
		var page admin.Messages
		url := fmt.Sprint(s.URL(), "/v1/conversations/", conversation, "/messages?limit=100&after=", after)
		check(t, server.Await(func() error { // within the user's rate limit
			err := server.Request(t.Context(), server.Web, http.MethodGet, url, token, "", &page)
			if !strings.Contains(fmt.Sprint(err), "not_member") {
				return err
			}
			return nil
		}))
		for _, m := range page.Messages {
			if m.Event == nil {
				messages = append(messages, m)
			}
		}
		if page.To >= page.Last || page.To <= after {
			return messages
		}
		after = page.To
	}
}

func (s *target) download(t testing.TB, conversation, media string) string {
	ticket, err := s.api.DownloadAnyMedia(t.Context(), conversation, media)
	check(t, err)
	var content strings.Builder
	check(t, server.Request(t.Context(), server.Web, http.MethodGet, s.URL()+ticket.URL, "", "", &content))
	return content.String()
}
