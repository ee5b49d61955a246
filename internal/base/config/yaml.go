package config

import (
	"bytes"
	"errors"
	"io"
	"regexp"
	"sort"
	"strconv"

	"go.yaml.in/yaml/v3"
)

// decode returns the root of each non-empty document. The YAML parser handles byte
// order marks, UTF-16 and CRLF.
func decode(text []byte) ([]*yaml.Node, error) {
	var roots []*yaml.Node
	for decoder := yaml.NewDecoder(bytes.NewReader(text)); ; {
		var document yaml.Node
		if err := decoder.Decode(&document); errors.Is(err, io.EOF) {
			return roots, nil
		} else if err != nil {
			return nil, err
		}
		if root := document.Content[0]; !isNull(root) {
			roots = append(roots, root)
		}
	}
}

var syntaxError = regexp.MustCompile(`(?s)^(?:yaml: )?(?:line (\d+): )?(.*)`)

// locate returns the line and the description of a syntax error in text. The parser's
// own line number is often missing, or marks the start of the enclosing block, so
// locate searches from there for the shortest prefix of text that fails the same way.
func locate(text []byte, err error) (line int, problem string) {
	match := syntaxError.FindStringSubmatch(err.Error())
	reported, _ := strconv.Atoi(match[1])
	line, problem = max(reported, 1), match[2]
	lines := bytes.SplitAfter(text, []byte("\n"))
	remaining := len(lines) - line + 1
	offset := sort.Search(remaining, func(i int) bool {
		_, err := decode(bytes.Join(lines[:line+i], nil))
		return err != nil && syntaxError.FindStringSubmatch(err.Error())[2] == problem
	})
	if offset < remaining {
		line += offset
	}
	return line, problem
}

// resolve follows a YAML alias.
func resolve(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		return n.Alias
	}
	return n
}

func isNull(n *yaml.Node) bool { return n.ShortTag() == "!!null" }
