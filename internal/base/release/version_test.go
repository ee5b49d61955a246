package release

import (
	"os"
	"runtime/debug"
	"strings"
	"testing"
)

func TestEveryBuildHasANumber(t *testing.T) {
	for built, want := range map[string]string{
		"":                                   "v" + Number,
		"(devel)":                            "v" + Number,
		"v0.0.0-20261227115518-81bd375b003d": "v" + Number + "+81bd375b003d",
		"v0.2.1-0.20261227115518-81bd375b003d+dirty": "v" + Number + "+81bd375b003d.dirty",
		"v1.2.3": "v1.2.3",
		"v0.1.0": "v" + Number,
	} {
		parley := debug.Module{Path: "github.com/parleychat/parley", Version: built}
		embedding := &debug.BuildInfo{Main: debug.Module{Path: "example.com/app", Version: "v9.0.0"}, Deps: []*debug.Module{&parley}}
		if alone, embedded := of(&debug.BuildInfo{Main: parley}), of(embedding); alone != want || embedded != want {
			t.Errorf("%q: got %q, and %q as a dependency; want %q", built, alone, embedded, want)
		}
	}
}

func TestChangelogBeginsWithThisVersion(t *testing.T) {
	changelog, err := os.ReadFile("../../../CHANGELOG.md")
	if err != nil {
		t.Fatal(err)
	}
	_, sections, _ := strings.Cut(string(changelog), "\n## ")
	first, _, _ := strings.Cut(sections, "\n")
	if want := strings.Replace(Number, "-dev", " (unreleased)", 1); first != want {
		t.Errorf("the first section of CHANGELOG.md is %q, want %q", first, want)
	}
}
