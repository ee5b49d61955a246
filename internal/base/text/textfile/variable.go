package textfile

import (
	"fmt"
	"io"
	"os"
	"strings"
)

// Variable returns NAME if a path has the form env:NAME. The content is then the value of that environment
// variable, for platforms that pass secrets in no other way. A file that has such a name takes precedence.
func Variable(path string) (name string, ok bool) {
	name, ok = strings.CutPrefix(path, "env:")
	if !ok {
		return "", false
	}
	_, err := os.Lstat(path)
	return name, err != nil
}

// Open opens a file, or the variable that its path names.
func Open(path string) (io.ReadCloser, error) {
	name, ok := Variable(path)
	if !ok {
		f, err := os.Open(path)
		if err != nil {
			return nil, HideSecret(err)
		}
		return f, nil
	}
	value := os.Getenv(name)
	if value == "" {
		return nil, fmt.Errorf("the environment variable %s is not set", name)
	}
	return io.NopCloser(strings.NewReader(value)), nil
}
