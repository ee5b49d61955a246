package main

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// A repository works out the inputs of suites and rows, from imports and from the paths that test code names.
type repository struct {
	packages    packages
	files       map[string]bool
	directories map[string]bool
	makefiles   string
	named       map[string][]string // the results of namedBy
}

// openRepository reads the repository in the working directory. The files in deleted count as if they were still there.
func openRepository(deleted ...string) (*repository, error) {
	packages, err := listPackages()
	if err != nil {
		return nil, err
	}
	files, err := listFiles()
	if err != nil {
		return nil, err
	}
	r := &repository{packages: packages, files: map[string]bool{}, directories: map[string]bool{}, named: map[string][]string{}}
	for _, file := range slices.Concat(files, deleted) {
		r.files[file] = true
		for dir := path.Dir(file); dir != "."; dir = path.Dir(dir) {
			r.directories[dir] = true
		}
	}
	for _, name := range makefiles {
		text, err := os.ReadFile(name)
		if err != nil {
			return nil, err
		}
		r.makefiles += "\n" + string(text)
	}
	return r, nil
}

// glob returns the files that match a pattern and exist.
func (r *repository) glob(pattern string) []string {
	files, _ := filepath.Glob(pattern) // patterns have no special character but the asterisk
	return slices.DeleteFunc(files, func(file string) bool { return !r.files[file] })
}

// baseInputs returns the inputs that every suite and row has.
func (r *repository) baseInputs() *inputs {
	in := newInputs()
	for _, file := range pinnedVersions {
		in.files[file] = true
	}
	return in
}

// add adds inputs by name. A name is one of these:
//
//   - a Go package such as "./wal", which brings the packages that it imports, or product;
//   - a file, which brings what it names if it is a script;
//   - a directory or a pattern; see inputs. A pattern of JavaScript tests also brings what they name;
//   - the output of a build, which brings that build's inputs.
func (r *repository) add(in *inputs, names ...string) {
	for _, name := range names {
		dir, isPackage := strings.CutPrefix(name, "./")
		switch {
		case name == product:
			r.addProduct(in)
		case isPackage:
			r.addPackage(in, dir)
		case buildOf(name) != "":
			r.addBuild(in, buildOf(name))
		case strings.Contains(name, "*.test."):
			in.addPattern(name)
			r.add(in, r.glob(name)...)
		case strings.Contains(name, "*"):
			in.addPattern(name)
		case r.directories[name]:
			in.directories[name] = true
		default:
			r.addFile(in, name)
		}
	}
}

func (in *inputs) addPattern(pattern string) {
	if !slices.Contains(in.patterns, pattern) {
		in.patterns = append(in.patterns, pattern)
	}
}

var (
	scriptFile     = regexp.MustCompile(`\.(sh|py|mjs|jsx?|tsx?)$`)
	javaScriptFile = regexp.MustCompile(`\.(mjs|jsx?|tsx?)$`)
)

func (r *repository) addFile(in *inputs, file string) {
	if in.files[file] {
		return
	}
	in.files[file] = true
	if javaScriptFile.MatchString(file) {
		// Scripts also use the libraries and settings of other packages than their own.
		in.addPattern("*package.json")
		in.addPattern("*package-lock.json")
		in.addPattern("tsconfig*.json")
	}
	if scriptFile.MatchString(file) {
		r.add(in, r.namedBy(file)...)
	}
}

func (r *repository) addPackage(in *inputs, dir string) {
	if in.packages[dir] {
		return
	}
	in.packages[dir] = true
	p := r.packages[dir]
	for _, file := range slices.Concat(p.EmbedFiles, p.SFiles) {
		if name := path.Join(dir, file); !isBelow(name, bundle) {
			in.files[name] = true
		}
	}
	r.addImports(in, p.Imports)
	if isTestSupport(dir) {
		for _, file := range p.GoFiles {
			r.add(in, r.namedBy(path.Join(dir, file))...)
		}
	}
}

// product names all Go packages except those that support tests.
const product = "./..."

func (r *repository) addProduct(in *inputs) {
	for dir := range r.packages {
		if !isTestSupport(dir) {
			r.addPackage(in, dir)
		}
	}
}

func isTestSupport(dir string) bool {
	return strings.HasPrefix(dir, "internal/test/") || strings.HasSuffix(dir, "test")
}

func (r *repository) addImports(in *inputs, importPaths []string) {
	for _, importPath := range importPaths {
		if dir, ok := directory(importPath); ok {
			r.addPackage(in, dir)
		}
	}
}

// addGoTests adds the inputs of a package's tests: its files and data, all that it imports, and all that the tests name.
func (r *repository) addGoTests(in *inputs, dir string) {
	p := r.packages[dir]
	r.addPackage(in, dir)
	r.addImports(in, slices.Concat(p.TestImports, p.XTestImports))
	in.addPattern(path.Join(dir, "*"))
	for sub := range r.directories {
		if path.Dir(sub) == dir && !r.hasPackages(sub) {
			in.directories[sub] = true
		}
	}
	for _, file := range slices.Concat(p.TestGoFiles, p.XTestGoFiles) {
		r.add(in, r.namedBy(path.Join(dir, file))...)
	}
	r.add(in, unnamedInputs[dir]...)
}

// hasPackages reports whether a directory is a Go package or has one below it.
func (r *repository) hasPackages(dir string) bool {
	for p := range r.packages {
		if isBelow(p, dir) {
			return true
		}
	}
	return false
}

// isBelow reports whether a path is a directory or is below it.
func isBelow(name, dir string) bool { return name == dir || strings.HasPrefix(name, dir+"/") }

func (r *repository) addBuild(in *inputs, name string) {
	if slices.Contains(in.needs, name) {
		return
	}
	in.needs = append(in.needs, name)
	r.add(in, builds[name].inputs...)
}

// addTarget adds the makefiles, and the files and Go packages that a target's recipe names.
func (r *repository) addTarget(in *inputs, target string) {
	for _, file := range makefiles {
		in.files[file] = true
	}
	rule := regexp.MustCompile(`\n` + regexp.QuoteMeta(target) + `:.*((?:\n\t.*)+)`)
	if match := rule.FindStringSubmatch(r.makefiles); match != nil {
		r.addCommand(in, match[1])
	}
}

var changeDirectory = regexp.MustCompile(`\bcd (\S+) &&`)

// addCommand adds the files and Go packages that lines of shell commands name. A directory is only where one runs.
func (r *repository) addCommand(in *inputs, command string) {
	for line := range strings.Lines(command) {
		from := "Makefile"
		if match := changeDirectory.FindStringSubmatch(line); match != nil {
			from = path.Join(match[1], from)
		}
		for _, name := range r.namedIn(from, line) {
			if !r.directories[name] && !strings.Contains(name, "*") {
				r.add(in, name)
			}
		}
	}
}
