// Mutants proves that the tests of the WebSockets notice: it puts the mistakes of
// faults.go into the server, one at a time, and runs the test that must fail.
//
//	go run ./internal/test/wsconform/mutants [NAME...]
//
// The sources stay as they are. The compiler is given edited copies of the files
// (go build -overlay), in which all faults stand at once, each behind a condition;
// PARLEY_MUTANT says which one is alive. So one build serves all.
package main

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "mutants:", err)
		os.Exit(1)
	}
}

func run(names []string) error {
	root, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}").Output()
	if err != nil {
		return fmt.Errorf("find the module: %w", err)
	}
	dir, err := os.MkdirTemp("", "parley-mutants")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	b := bench{root: strings.TrimSpace(string(root)), dir: dir}
	if err := b.build(); err != nil {
		return err
	}
	missed := 0
	for _, f := range append([]fault{{name: "", by: "TestFrames|TestCompressedFrames|TestHandshakes"}, {name: "", by: "wire Test"}}, faults...) {
		if len(names) > 0 && f.name != "" && !slices.Contains(names, f.name) {
			continue
		}
		begun := time.Now()
		said, failed := b.try(f)
		verdict := ""
		if failed != (f.name != "") {
			verdict = "  WRONG\n" + said[max(len(said)-2000, 0):]
			missed++
		}
		fmt.Printf("%-32s %-44s %5.1f s%s\n", f.name, f.by, time.Since(begun).Seconds(), verdict)
	}
	if missed > 0 {
		return fmt.Errorf("%d tests did not see what they should", missed)
	}
	return nil
}

// bench is where the faults are tried.
type bench struct{ root, dir string }

// build makes the server with all faults in it, and the tests: those of wire with the
// faults, the others without.
func (b bench) build() error {
	overlay, err := b.edit()
	if err != nil {
		return err
	}
	for _, args := range [][]string{
		{"build", "-overlay", overlay, "-tags", "mutants", "-o", filepath.Join(b.dir, "parley"), "./cmd/parley"},
		{"test", "-c", "-overlay", overlay, "-tags", "mutants", "-o", filepath.Join(b.dir, "wire.test"), "./wire"},
		{"test", "-c", "-o", filepath.Join(b.dir, "wsconform.test"), "./internal/test/wsconform"},
	} {
		cmd := exec.Command("go", args...)
		cmd.Dir = b.root
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("go %s: %w\n%s", strings.Join(args, " "), err, out)
		}
	}
	return nil
}

// edit writes the edited files, and what tells the compiler of them.
func (b bench) edit() (overlay string, err error) {
	edited := make(map[string]string)
	for _, f := range faults {
		path := filepath.Join(b.root, f.file)
		if edited[path] == "" {
			source, err := os.ReadFile(path)
			if err != nil {
				return "", err
			}
			head, rest, _ := strings.Cut(string(source), "\n\nimport ")
			edited[path] = head + "\n\nimport \"github.com/parleychat/parley/internal/base/mutant\"\nimport " + rest
			if rest == "" {
				head, rest, _ = strings.Cut(string(source), "\n\n")
				edited[path] = head + "\n\nimport \"github.com/parleychat/parley/internal/base/mutant\"\n\n" + rest
			}
		}
		if n := strings.Count(edited[path], f.old); n != 1 {
			return "", fmt.Errorf("fault %s: its text stands %d times in %s", f.name, n, f.file)
		}
		edited[path] = strings.Replace(edited[path], f.old, strings.ReplaceAll(f.new, "ON", fmt.Sprintf("mutant.On(%q)", f.name)), 1)
	}
	replace := make(map[string]string)
	for path, text := range edited {
		replace[path] = filepath.Join(b.dir, strings.ReplaceAll(strings.TrimPrefix(path, b.root+"/"), "/", "-"))
		if err := os.WriteFile(replace[path], []byte(text), 0o600); err != nil {
			return "", err
		}
	}
	text, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return "", err
	}
	overlay = filepath.Join(b.dir, "overlay.json")
	return overlay, os.WriteFile(overlay, text, 0o600)
}

// try runs the test of a fault, with the fault alive.
func (b bench) try(f fault) (said string, failed bool) {
	test, binary, dir := f.by, "wsconform.test", "internal/test/wsconform"
	if name, ok := strings.CutPrefix(f.by, "wire "); ok {
		test, binary, dir = name, "wire.test", "wire"
	}
	cmd := exec.Command(filepath.Join(b.dir, binary), "-test.failfast", "-test.v", "-test.run", test)
	cmd.Dir = filepath.Join(b.root, dir)
	cmd.Env = append(os.Environ(), "PARLEY_TEST_BINARY="+filepath.Join(b.dir, "parley"), "PARLEY_MUTANT="+f.name)
	if f.name != "" {
		cmd.Env = append(cmd.Env, "PARLEY_PATIENCE=2s")
	}
	out, err := cmd.CombinedOutput()
	if !strings.Contains(string(out), "--- ") { // no test ran
		return string(out), f.name == ""
	}
	return string(out), err != nil
}
