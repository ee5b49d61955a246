package fleet

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"math"
	"strconv"
	"strings"
)

// errUnits is that of a formula that adds or compares what cannot be.
var errUnits = errors.New("units do not match")

// formula is an expression in Go's syntax: numbers, names of lines, measurements as
// file.field, + - * /, min, max, ceil and power2, which rounds up to a power of two.
// first(a, b) is b where the results lack a measurement of a.
type formula struct {
	tree         ast.Expr
	names        []string // of lines
	measurements []string
}

func parseFormula(text string) (*formula, error) {
	tree, err := parser.ParseExpr(text)
	if err != nil {
		return nil, fmt.Errorf("fleet: %q: %w", text, err)
	}
	f := &formula{tree: tree}
	ast.Inspect(tree, f.collect)
	return f, nil
}

// collect notes what a node refers to.
func (f *formula) collect(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.SelectorExpr:
		f.measurements = append(f.measurements, path(n))
		return false
	case *ast.Ident:
		if _, is := functions[n.Name]; !is {
			f.names = append(f.names, n.Name)
		}
	}
	return true
}

// path is a.b.c of an expression that says so.
func path(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.SelectorExpr:
		return path(e.X) + "." + e.Sel.Name
	case *ast.Ident:
		return e.Name
	}
	return ""
}

var functions = map[string]func(a, b float64) float64{
	"first": nil, // see computeCall

	"min":  math.Min,
	"max":  math.Max,
	"ceil": func(a, _ float64) float64 { return math.Ceil(a - 1e-9) }, // 3.0000000001 machines are three

	"power2": func(a, _ float64) float64 { return math.Exp2(math.Ceil(math.Log2(a) - 1e-9)) },
}

// compute evaluates an expression; look says what names and measurements are.
func compute(e ast.Expr, look func(name string) (quantity, error)) (quantity, error) {
	switch e := e.(type) {
	case *ast.BasicLit:
		v, err := strconv.ParseFloat(strings.ReplaceAll(e.Value, "_", ""), 64)
		return quantity{value: v}, err
	case *ast.Ident, *ast.SelectorExpr:
		return look(path(e))
	case *ast.ParenExpr:
		return compute(e.X, look)
	case *ast.BinaryExpr:
		return computeBoth(e, look)
	case *ast.CallExpr:
		return computeCall(e, look)
	}
	return quantity{}, fmt.Errorf("unsupported expression %T", e)
}

func computeBoth(e *ast.BinaryExpr, look func(string) (quantity, error)) (quantity, error) {
	a, err := compute(e.X, look)
	if err != nil {
		return a, err
	}
	b, err := compute(e.Y, look)
	if err != nil {
		return b, err
	}
	switch e.Op {
	case token.MUL:
		return a.times(b), nil
	case token.QUO:
		return a.over(b), nil
	}
	if a.of != b.of {
		return a, errUnits
	}
	switch e.Op {
	case token.ADD:
		return quantity{a.value + b.value, a.of}, nil
	case token.SUB:
		return quantity{a.value - b.value, a.of}, nil
	}
	return a, fmt.Errorf("unsupported operator %s", e.Op)
}

func computeCall(e *ast.CallExpr, look func(string) (quantity, error)) (quantity, error) {
	apply, ok := functions[path(e.Fun)]
	if !ok || len(e.Args) == 0 {
		return quantity{}, fmt.Errorf("unsupported function %s()", path(e.Fun))
	}
	result, err := compute(e.Args[0], look)
	if apply == nil && errors.Is(err, errMissing) && len(e.Args) == 2 {
		return compute(e.Args[1], look)
	}
	if apply == nil || err != nil {
		return result, err
	}
	if len(e.Args) == 1 {
		result.value = apply(result.value, result.value)
	}
	for _, argument := range e.Args[1:] {
		next, err := compute(argument, look)
		if err != nil {
			return next, err
		}
		if next.of != result.of {
			return next, errUnits
		}
		result.value = apply(result.value, next.value)
	}
	return result, nil
}
