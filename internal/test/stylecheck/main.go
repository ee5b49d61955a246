// Stylecheck reports three kinds of compressed code in the Go files that it is given:
//
//   - An assignment to a field or an outer variable in the header of an if or a switch. Declarations are fine.
//   - A condition that mixes && and || without brackets.
//   - A line above 140 columns. A tab counts as one column. A struct tag does not count, because it cannot be split.
//
// It reads syntax only, so it is fast and sees the files of every system and build tag. It skips generated files.
// scripts/lint.sh selects the files.
package main

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"log"
	"os"
	"slices"
	"strings"
	"unicode/utf8"
)

const maxColumns = 140

type finding struct {
	line    int
	message string
}

func main() {
	log.SetFlags(0)
	status := 0
	for _, name := range os.Args[1:] {
		source, err := os.ReadFile(name)
		if err != nil {
			log.Fatal(err)
		}
		findings, err := check(name, string(source))
		if err != nil {
			log.Fatal(err)
		}
		for _, f := range findings {
			fmt.Printf("%s:%d: %s\n", name, f.line, f.message)
			status = 1
		}
	}
	os.Exit(status)
}

// check returns the findings in one file, ordered by line.
func check(name, source string) ([]finding, error) {
	positions := token.NewFileSet()
	file, err := parser.ParseFile(positions, name, source, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	if ast.IsGenerated(file) {
		return nil, nil
	}
	findings := slices.Concat(headerAssignments(positions, file), mixedConditions(positions, file), longLines(positions, file, source))
	slices.SortStableFunc(findings, func(a, b finding) int { return cmp.Compare(a.line, b.line) })
	return findings, nil
}

func headerAssignments(positions *token.FileSet, file *ast.File) []finding {
	var findings []finding
	for node := range ast.Preorder(file) {
		var header ast.Stmt
		switch s := node.(type) {
		case *ast.IfStmt:
			header = s.Init
		case *ast.SwitchStmt:
			header = s.Init
		case *ast.TypeSwitchStmt:
			header = s.Init
		}
		if assigns(header) {
			line := positions.Position(header.Pos()).Line
			findings = append(findings, finding{line, "assignment in the header of an if or a switch; make it a statement of its own"})
		}
	}
	return findings
}

// assigns reports whether a statement changes something that it does not declare.
func assigns(statement ast.Stmt) bool {
	switch s := statement.(type) {
	case *ast.AssignStmt:
		return s.Tok != token.DEFINE
	case *ast.IncDecStmt:
		return true
	}
	return false
}

func mixedConditions(positions *token.FileSet, file *ast.File) []finding {
	var findings []finding
	for node := range ast.Preorder(file) {
		if or, ok := node.(*ast.BinaryExpr); ok && or.Op == token.LOR && (isAnd(or.X) || isAnd(or.Y)) {
			line := positions.Position(or.OpPos).Line
			findings = append(findings, finding{line, "&& and || without brackets; name a part of the condition, or add brackets"})
		}
	}
	return slices.Compact(findings)
}

func isAnd(e ast.Expr) bool {
	binary, ok := e.(*ast.BinaryExpr)
	return ok && binary.Op == token.LAND
}

func longLines(positions *token.FileSet, file *ast.File, source string) []finding {
	tagColumns := make(map[int]int) // by line
	for node := range ast.Preorder(file) {
		if field, ok := node.(*ast.Field); ok && field.Tag != nil {
			tagColumns[positions.Position(field.Tag.Pos()).Line] += utf8.RuneCountInString(field.Tag.Value)
		}
	}
	var findings []finding
	for i, text := range strings.Split(source, "\n") {
		line := i + 1
		if columns := utf8.RuneCountInString(text) - tagColumns[line]; columns > maxColumns {
			findings = append(findings, finding{line, fmt.Sprintf("line has %d columns; the limit is %d", columns, maxColumns)})
		}
	}
	return findings
}
