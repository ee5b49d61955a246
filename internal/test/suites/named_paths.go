package main

import (
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
)

var (
	comment       = regexp.MustCompile(`(?m)(^|\s)(//|#) .*|^\s*(/\*|\* ).*`)
	shellVariable = regexp.MustCompile(`\$\w+`)
	joinCall      = regexp.MustCompile(`[jJ]oin\(.*`)
	// pathLike matches a word with a slash or a dot, or one in quotes, such as "Dockerfile".
	pathLike = regexp.MustCompile(`[\w*@-]*[./][\w*@./-]*|"\w+"`)
)

// namedBy returns what the code in a file may refer to, as names for repository.add.
func (r *repository) namedBy(file string) []string {
	names, known := r.named[file]
	if !known {
		text, _ := os.ReadFile(file) // the suite that needs a missing file reports it
		names = r.namedIn(file, string(text))
		r.named[file] = names
	}
	return names
}

func (r *repository) namedIn(file, code string) []string {
	code = comment.ReplaceAllString(code, "")
	code = shellVariable.ReplaceAllString(code, " ")
	for _, call := range joinCall.FindAllString(code, -1) { // filepath.Join("..", "docs", "page.md")
		code += "\n" + strings.ReplaceAll(call, `", "`, "/")
	}
	words := pathLike.FindAllString(code, -1)
	slices.Sort(words)
	var names []string
	for _, word := range slices.Compact(words) {
		if name := r.resolve(file, strings.Trim(word, `"`)); name != "" {
			names = append(names, name)
		}
	}
	return names
}

// resolve takes a word as a path from the directory of its file, or else from a directory above that.
func (r *repository) resolve(file, word string) string {
	if dir, ok := directory(word); ok {
		return "./" + dir
	}
	isPath := strings.Contains(word, "/")
	if isPath && strings.HasSuffix(word, "-") { // "../docs/reference/protocol-" + topic + ".md"
		word += "*"
	}
	word = strings.TrimSuffix(word, ".")
	if strings.HasPrefix(strings.TrimLeft(word, "./"), "*") { // a pattern without a directory is of URLs or media types
		return ""
	}
	for base := path.Dir(file); ; base = path.Dir(base) {
		name := path.Join(base, word)
		if r.files[name] {
			return name
		}
		// A path to a directory above the file only finds the root of a package or of the repository.
		if isPath && !isBelow(file, name) {
			if found := r.lookUp(name); found != "" {
				return found
			}
		}
		if base == "." {
			return ""
		}
	}
}

// lookUp returns the name under which a path that is no file is an input, or "".
func (r *repository) lookUp(name string) string {
	if _, isPackage := r.packages[name]; isPackage && name != "." {
		return "./" + name
	}
	isPattern := strings.Contains(name, "*") && len(r.glob(name)) > 0
	if isPattern || r.directories[name] || buildOf(name) != "" {
		return name
	}
	// A TypeScript import has the extension of the compiled file, or none.
	for _, extension := range []string{".ts", ".tsx"} {
		if source := strings.TrimSuffix(name, ".js") + extension; r.files[source] {
			return source
		}
	}
	return ""
}
