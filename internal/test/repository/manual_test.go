package repository

import (
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// trackedFiles returns the files in Git that match the patterns, test data aside.
func trackedFiles(t *testing.T, patterns ...string) []string {
	t.Helper()
	out, err := exec.Command("git", append([]string{"ls-files", "-z", "--", ":!*/testdata/*"}, patterns...)...).Output()
	if err != nil {
		t.Fatalf("git ls-files: %v", err)
	}
	var files []string
	for file := range strings.SplitSeq(string(out), "\x00") {
		if info, err := os.Lstat(file); err == nil && info.Mode().IsRegular() {
			files = append(files, file)
		}
	}
	if len(files) == 0 {
		t.Fatalf("no file matches %q", patterns)
	}
	return files
}

// TestPathsIntoTheManualResolve covers what is not a Markdown link: error messages, help, alerts and comments.
func TestPathsIntoTheManualResolve(t *testing.T) {
	t.Chdir(root)
	reference := regexp.MustCompile(`(?:^|[^\w/-]|\.\./|/main/)(docs/[\w/.-]+\.(?:md|json|svg))\b(#[\w-]+)?`)
	// The release tools also name the pages of earlier releases, and recorded results the files that their commands wrote.
	files := trackedFiles(t, ".", ":!*.png", ":!*.gz", ":!*.wasm", ":!internal/test/compat", ":!scripts/release*", ":!docs/bench")
	for _, file := range files {
		text := read(t, file)
		if !strings.Contains(text, "docs/") {
			continue
		}
		for _, m := range reference.FindAllStringSubmatch(text, -1) {
			page, err := os.ReadFile(m[1])
			if err != nil || (m[2] != "" && !hasAnchor(string(page), m[2][1:])) {
				t.Errorf("%s names %s%s, which does not exist", file, m[1], m[2])
			}
		}
	}
}

func TestReadmeIsShort(t *testing.T) {
	t.Chdir(root)
	const limit = 7000
	if size := len(read(t, "README.md")); size > limit {
		t.Errorf("README.md has %d bytes, want at most %d; move details to a page in docs", size, limit)
	}
}

func TestIndexListsEveryPage(t *testing.T) {
	t.Chdir(root)
	for index, pattern := range map[string]string{
		"docs/README.md":                     "docs/*/*.md",
		"docs/internals/decisions/README.md": "docs/internals/decisions/*.md",
	} {
		text := read(t, index)
		pages, _ := filepath.Glob(pattern)
		if len(pages) == 0 {
			t.Errorf("no page matches %s", pattern)
		}
		for _, page := range pages {
			target := strings.TrimPrefix(page, path.Dir(index)+"/")
			if page != index && !strings.Contains(text, "]("+target+")") {
				t.Errorf("%s does not link to %s", index, page)
			}
		}
	}
}

func TestUpgradingListsTheCommandsOfEachRulesVersion(t *testing.T) {
	t.Chdir(root)
	const page, table = "docs/operate/upgrading.md", "internal/chat/rules/table.go"
	listed := map[string]string{}
	for _, row := range regexp.MustCompile(`(?m)^\| (\d+) \| .+ \| (.+) \|$`).FindAllStringSubmatch(read(t, page), -1) {
		for name := range strings.SplitSeq(row[2], ", ") {
			listed[strings.Trim(name, "`")] = row[1]
		}
	}
	source := read(t, table)
	commands := regexp.MustCompile(`name:\s+"([\w-]+)",\s+since:\s+Version(\d+)`).FindAllStringSubmatch(source, -1)
	if want := strings.Count(source, "since:"); want == 0 || len(commands) != want {
		t.Fatalf("read %d of the %d versioned commands in %s; since must follow name", len(commands), want, table)
	}
	for _, command := range commands {
		name, version := command[1], command[2]
		if listed[name] != version {
			t.Errorf("%s does not list the command %s under rules version %s", page, name, version)
		}
		delete(listed, name)
	}
	for name, version := range listed {
		t.Errorf("%s lists the command %s, which rules version %s does not add", page, name, version)
	}
}

func TestEveryDependencyIsListed(t *testing.T) {
	t.Chdir(root)
	const page = "docs/internals/decisions/dependencies.md"
	listed := read(t, page)
	// The first expression finds the sections of a manifest that hold dependencies, and the second the names in them.
	for _, manifest := range []struct{ pattern, section, name string }{
		{"*go.mod", `(?ms)^require \(.*?^\)|^require [^(]*?$`, `(?m)^(?:require |\t)(\S+) v\S+$`},
		{"*package.json", `(?s)"\w*[dD]ependencies": \{.*?\}`, `"([^"]+)": "`},
		{"clients/mls/crate/Cargo.toml", `(?s)\[dependencies\].*?\n\n`, `(?m)^([\w-]*[a-z]2?) =`},
		{"clients/kotlin/*pom.xml", `(?s)<dependencies>.*?</dependencies>`, `<artifactId>([\w-]+?)(?:-jvm)?<`},
		{"clients/swift/Package.swift", `\.(?:apt|package)\(.*`, `"([^"]+)"`},
		{"*pyproject.toml", `(?ms)^(?:dependencies|requires) = .*?\]$`, `"([a-z][\w-]*)`},
		{"*requirements.txt", `(?s).+`, `(?m)^([\w-]+)==`},
	} {
		found := 0
		for _, file := range trackedFiles(t, manifest.pattern) {
			sections := strings.Join(regexp.MustCompile(manifest.section).FindAllString(read(t, file), -1), "\n")
			for _, m := range regexp.MustCompile(manifest.name).FindAllStringSubmatch(sections, -1) {
				found++
				if !strings.Contains(m[1], "parley") && !strings.Contains(listed, m[1]+"`") {
					t.Errorf("%s depends on %s, which %s does not list", file, m[1], page)
				}
			}
		}
		if found == 0 {
			t.Errorf("found no dependency in %s", manifest.pattern)
		}
	}
}

func TestEachProviderRecipeSaysWhoCanSignIn(t *testing.T) {
	t.Chdir(root)
	step, recipes := regexp.MustCompile(`\n\d\. \*\*Who can sign in:`), 0
	for section := range strings.SplitSeq(read(t, "docs/backend/identity-providers.md"), "\n## ") {
		if provider, text, _ := strings.Cut(section, "\n"); strings.Contains(text, "\nissuer: ") {
			recipes++
			if !step.MatchString(text) {
				t.Errorf(`the recipe for %s has no step "Who can sign in"`, provider)
			}
		}
	}
	if recipes == 0 {
		t.Error("the page has no recipes")
	}
}
