package main

import (
	"bufio"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/testenv"
)

// quickStartAddress is the server address that the quick start uses.
const quickStartAddress = "127.0.0.1:8080"

// TestQuickStart runs the commands of docs/start/quickstart.md in an empty directory and
// compares their output with the page. Only the port differs.
func TestQuickStart(t *testing.T) {
	page := quickStartSections(t)
	want := []string{
		"Get a token",
		"Send a message with Go",
		"Send a message with JavaScript", // run by clients/js/test/quickstart.test.ts
		"Send a message with curl",
		"Start a server",
	}
	if got := slices.Sorted(maps.Keys(page)); !slices.Equal(got, want) {
		t.Fatalf("sections with examples are %q, but the tests run %q", got, want)
	}

	bin, dir := t.TempDir(), t.TempDir()
	if err := server.Link(bin); err != nil {
		t.Fatal(err)
	}
	shell := func(script string) *exec.Cmd {
		cmd := exec.CommandContext(t.Context(), "sh", "-euc", script)
		cmd.Dir = dir
		cmd.Env = append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"), "GOPROXY=off", "GOSUMDB=off", "GOWORK=off")
		cmd.Stderr = t.Output()
		return cmd
	}
	start := page["Start a server"]
	first := firstLineOf(t, shell("exec "+strings.TrimSpace(start["sh"])+" --listen 127.0.0.1:0"))
	address := strings.TrimPrefix(strings.TrimSpace(first), "listening on http://")
	local := strings.NewReplacer(quickStartAddress, address).Replace
	if first != local(start["text"]) {
		t.Fatalf("the server printed %q, the page shows %q", first, start["text"])
	}
	check := func(t *testing.T, script, want string) {
		t.Helper()
		if got, err := shell(local(script)).Output(); err != nil || string(got) != want {
			t.Errorf("got %q, %v; the page shows %q", got, err, want)
		}
	}

	t.Run("token", func(t *testing.T) {
		got, err := shell(page["Get a token"]["sh"]).Output()
		if err != nil || !regexp.MustCompile(`^[\w-]+\.[\w-]+\.[\w-]+\n$`).Match(got) {
			t.Errorf("got %q, %v; want a JWT", got, err)
		}
	})
	t.Run("curl", func(t *testing.T) {
		testenv.Require(t, "curl", "jq")
		section := page["Send a message with curl"]
		check(t, section["sh"], section["text"])
	})
	t.Run("Go", func(t *testing.T) {
		section := page["Send a message with Go"]
		if err := os.WriteFile(filepath.Join(dir, "main.go"), []byte(local(section["go"])), 0o600); err != nil {
			t.Fatal(err)
		}
		root, err := filepath.Abs("../..")
		if err != nil {
			t.Fatal(err)
		}
		// Make "go get" resolve Parley to this checkout instead of the published module.
		replace := "go mod edit -replace 'github.com/parleychat/parley=" + root + "'\n"
		check(t, strings.Replace(section["sh"], "go get ", replace+"go get ", 1), section["text"])
	})
}

// quickStartSections returns the page's code blocks by heading and language.
func quickStartSections(t *testing.T) map[string]map[string]string {
	t.Helper()
	page, err := os.ReadFile("../../docs/start/quickstart.md")
	if err != nil {
		t.Fatal(err)
	}
	fenced := regexp.MustCompile("(?s)```(\\w*)\n(.*?)```")
	sections := make(map[string]map[string]string)
	for section := range strings.SplitSeq(string(page), "\n## ") {
		heading, _, _ := strings.Cut(section, "\n")
		for _, block := range fenced.FindAllStringSubmatch(section, -1) {
			if sections[heading] == nil {
				sections[heading] = make(map[string]string)
			}
			sections[heading][block[1]] += block[2]
		}
	}
	return sections
}

// firstLineOf starts a command bound to the test's context and returns the first line
// that it prints.
func firstLineOf(t *testing.T, cmd *exec.Cmd) string {
	t.Helper()
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() }) // the context has killed it by then
	line, err := bufio.NewReader(out).ReadString('\n')
	if err != nil {
		t.Fatalf("%v: %v", cmd, err)
	}
	return line
}
