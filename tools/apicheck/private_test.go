package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"go/types"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

const (
	privateSource = "type Key struct{ valid bool }; type Set struct{}"
	service       = "type Service struct{};"
)

// chatWith returns the packages of a module whose package chat has this source, and imports package private as q.
func chatWith(t *testing.T, source string) map[string]*types.Package {
	t.Helper()
	p, err := version(t, "private", "chat", privateSource, source).Import(module + "/chat")
	must(t, err)
	return map[string]*types.Package{p.Path(): p}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestOnlyFunctionsWithAKeyArePrivate(t *testing.T) {
	const namesKey = ": names the internal type internal/private.Key"
	released := []*baseline{version(t, "private", "chat", privateSource, service)}
	for source, want := range map[string]string{
		"func F(q.Key, *Service) q.Set":   "",
		"func (*Service) F(q.Key) *q.Set": "",
		"func F(q.Set)":                   "chat.F: names the internal type internal/private.Set",
		"func F(*q.Key)":                  "chat.F" + namesKey,
		"func F(...q.Key)":                "chat.F" + namesKey,
		"func F(int, q.Key)":              "chat.F" + namesKey,
		"func F(func(q.Key))":             "chat.F" + namesKey,
		"func F() q.Key":                  "chat.F" + namesKey,
		"var F func(q.Key)":               "chat.F" + namesKey,
		"type F func(q.Key)":              "chat.F" + namesKey,
		"type Key = q.Key":                "chat.Key" + namesKey,
		"type I interface{ F(q.Key) }":    "chat.I.F" + namesKey + "\nchat.I" + namesKey,
	} {
		current := chatWith(t, service+source)
		if got := strings.Join(checkAdditions(released, current), "\n"); got != want {
			t.Errorf("%s\ngot  %q\nwant %q", source, got, want)
		}
		if unlisted := checkListed(released, current, ""); (len(unlisted) == 0) != (want == "") {
			t.Errorf("%s: only a private function needs no line, but the unlisted names are %q", source, unlisted)
		}
	}
}

// record returns the baseline that apistub writes for the given files.
func record(t *testing.T, files map[string]string) *baseline {
	t.Helper()
	_, err := os.ReadFile("../apistub/main.go") // so that a change there invalidates the cached test result
	must(t, err)
	var sources, compressed bytes.Buffer
	archive := tar.NewWriter(&sources)
	for name, source := range files {
		must(t, archive.WriteHeader(&tar.Header{Name: name, Size: int64(len(source))}))
		_, err := archive.Write([]byte(source))
		must(t, err)
	}
	must(t, archive.Close())
	zipper := gzip.NewWriter(&compressed)
	stub := exec.Command("go", "run", "../apistub")
	stub.Stdin = &sources
	stub.Stdout = zipper
	stub.Stderr = os.Stderr
	must(t, stub.Run())
	must(t, zipper.Close())
	file := filepath.Join(t.TempDir(), "go-api.txtar.gz")
	must(t, os.WriteFile(file, compressed.Bytes(), 0o644))
	b, err := parseBaseline(file)
	must(t, err)
	return b
}

func TestReleaseDoesNotPromisePrivateFunctions(t *testing.T) {
	released := record(t, map[string]string{
		"internal/private/private.go": "package private;" + privateSource,
		"chat/chat.go": `package chat; import "` + module + `/internal/private";` + service +
			"func Open() {}; func Sweep(private.Key) private.Set {}; func (*Service) State(key private.Key) {}",
	})
	for source, want := range map[string]string{
		"func Open()":                         "",
		"func Open(); func Sweep(q.Key, int)": "",
		"":                                    "chat.Open: removed",
		"func Open(q.Key)":                    "chat.Open: changed from func() to func(internal/private.Key)",
	} {
		released.current = chatWith(t, service+source)
		if got := strings.Join(compare(released), "\n"); got != want {
			t.Errorf("%s\ngot  %q\nwant %q", source, got, want)
		}
	}
	// Without its key, the function is a new export, although the release had its name.
	got := checkListed([]*baseline{released}, chatWith(t, service+"func Open(); func Sweep()"), "")
	if want := "chat.Sweep: is not listed"; strings.Join(got, "\n") != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
