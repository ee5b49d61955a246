package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

var (
	flagInMessage    = regexp.MustCompile(`(?:^|[\s("])--([a-z][a-z0-9-]*[a-z0-9])(?:$|[^a-z0-9%*-])`)
	commandInMessage = regexp.MustCompile("(?m)(?:[\"`]|^ +)parley ([a-z][^\"`\n|&;]*)")
)

// TestMessagesNameRealFlags checks the flags in all strings of the server and its tools.
func TestMessagesNameRealFlags(t *testing.T) {
	root, files := rootCommand(), token.NewFileSet()
	cluster, _, err := root.Find([]string{"cluster"})
	if err != nil {
		t.Fatal(err)
	}
	checked := 0
	check := func(at ast.Node, text string, cmd *cobra.Command) {
		for _, m := range flagInMessage.FindAllStringSubmatch(strings.ReplaceAll(text, " ", "  "), -1) {
			checked++
			if !takesFlag(cmd, m[1]) && !namesFamily(text, m[1]) {
				t.Errorf("%v: %q has no flag --%s", files.Position(at.Pos()), cmd.CommandPath(), m[1])
			}
		}
	}
	visit := func(n ast.Node) bool {
		if call, ok := n.(*ast.CallExpr); ok && strings.Contains(files.File(n.Pos()).Name(), "/placement/") {
			if name, ok := call.Fun.(*ast.Ident); ok && name.Name == "refuse" { // the answer to a "parley cluster" command
				check(n, literalText(call.Args[0]), cluster)
			}
		}
		text := literalText(n)
		check(n, text, root)
		for _, m := range commandInMessage.FindAllStringSubmatch(text, -1) {
			if cmd, _, err := root.Find(strings.Fields(m[1])); err == nil {
				check(n, m[1], cmd)
			}
		}
		return text == ""
	}
	otherPrograms := []string{
		"bench", "benchrecord", "bin", "clients", "examples", "node_modules", "stylecheck", "testdata", "tools", ".git",
	}
	err = filepath.WalkDir("../..", func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && (slices.Contains(otherPrograms, d.Name()) || strings.HasSuffix(path, "test")):
			return filepath.SkipDir
		case !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go"):
			return nil
		}
		file, err := parser.ParseFile(files, path, nil, parser.SkipObjectResolution)
		if err == nil {
			ast.Inspect(file, visit)
		}
		return err
	})
	if err != nil || checked == 0 {
		t.Fatalf("checked %d flags: %v", checked, err)
	}
}

// namesFamily reports whether a text uses a name as the prefix of several flags, as in "the other --apns flags".
func namesFamily(text, name string) bool {
	return slices.Contains([]string{"apns", "backup-keep", "restore"}, name) &&
		(strings.Contains(text, "--"+name+" flag") || strings.Contains(text, "--"+name+" settings"))
}

// takesFlag reports whether a command or one below it has a flag.
func takesFlag(cmd *cobra.Command, name string) bool {
	below := func(sub *cobra.Command) bool { return takesFlag(sub, name) }
	return name == "help" || cmd.Flag(name) != nil || slices.ContainsFunc(cmd.Commands(), below)
}

// literalText returns the value of a string literal or a sum of them, or else "".
func literalText(n ast.Node) string {
	switch n := n.(type) {
	case *ast.BasicLit:
		text, _ := strconv.Unquote(n.Value) // "" for a number
		return text
	case *ast.BinaryExpr:
		if x, y := literalText(n.X), literalText(n.Y); x != "" && y != "" {
			return x + y
		}
	}
	return ""
}
