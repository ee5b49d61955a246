package repository

import (
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const (
	floorsPage  = "docs/internals/packages.md"
	testSupport = "internal/test"
)

// directoryOf returns the directory at the top, or directly in internal, that contains a package.
func directoryOf(pkg string) string {
	top, below, _ := strings.Cut(pkg, "/")
	if top != "internal" {
		return top
	}
	below, _, _ = strings.Cut(below, "/")
	return top + "/" + below
}

// floors reads the floor of each directory from the manual's picture.
func floors(t *testing.T) map[string]int {
	t.Helper()
	found := make(map[string]int)
	for _, row := range regexp.MustCompile(`(?m)^ ?(\d+) │ ([^│]+)│`).FindAllStringSubmatch(read(t, floorsPage), -1) {
		floor, _ := strconv.Atoi(row[1])
		for dir := range strings.FieldsSeq(strings.NewReplacer("[", "internal/", "]", "").Replace(row[2])) {
			found[dir] = floor
		}
	}
	return found
}

func TestEveryDirectoryHasAFloor(t *testing.T) {
	t.Chdir(root)
	dirs := make(map[string]bool)
	for pkg := range sources(t) {
		dirs[directoryOf(pkg)] = true
	}
	delete(dirs, testSupport)
	if drawn, want := slices.Sorted(maps.Keys(floors(t))), slices.Sorted(maps.Keys(dirs)); !slices.Equal(drawn, want) {
		t.Errorf("the picture in %s has\n%v\nbut the directories with Go code are\n%v", floorsPage, drawn, want)
	}
}

// Every import between two directories goes down, so no directories import each other in a circle.
func TestImportsGoDown(t *testing.T) {
	t.Chdir(root)
	floor := floors(t)
	for _, e := range edges(t) {
		from, to := directoryOf(e.from), directoryOf(e.to)
		switch {
		case !e.own || e.inTest() || from == testSupport || from == to:
		case to == testSupport:
			t.Errorf("%s imports %s: product code must not import test support", e.file, e.to)
		case floor[to] >= floor[from]:
			t.Errorf("%s (floor %d) imports %s (floor %d): imports must go down; see %s", e.file, floor[from], e.to, floor[to], floorsPage)
		}
	}
}

func TestDirectoriesAreFew(t *testing.T) {
	t.Chdir(root)
	for parent, limit := range map[string]int{"": 20, "internal/": 16} {
		dirs := make(map[string]bool)
		for _, file := range trackedFiles(t, parent+"*") {
			if dir, _, nested := strings.Cut(strings.TrimPrefix(file, parent), "/"); nested {
				dirs[dir] = true
			}
		}
		if len(dirs) > limit {
			t.Errorf("./%s has %d directories, want at most %d: %v", parent, len(dirs), limit, slices.Sorted(maps.Keys(dirs)))
		}
	}
}
